// This module holds the manual pages of the utility and concurrency commands, and of the built-in
// server. `parsePages` reads this text. Its line markers are `#` command, `-` example title, `<`
// hidden setup, `$` example command, `!` reason why the example is not run for the docs, and `*`
// note for scripts.
export const toolPages = `# version
Prints the etcdctl version that tsctl is compatible with, and the API version.
- print the etcdctl and API versions
$ tsctl version
- also print the version of tsctl
$ tsctl --version
! changes with every release

# make-mirror
Copies all keys, or those that begin with --prefix, to another cluster, and then replicates every
change until it is interrupted. The destination is an endpoint or a context name. Leases are not
copied. The number of copied keys is printed every 30 seconds. For a copy that resumes after a
restart and shows its lag, use \`mirror follow\`.

In the source cluster, the user needs only the permission to read the prefix.
- mirror /app/ to another cluster
$ tsctl make-mirror --prefix /app/ other.example.com:2379
! runs until interrupted

# check
Runs a load test against a cluster and reports whether it passes.
- test the speed with a small load
$ tsctl check perf --load s
- measure the memory that a small load needs
$ tsctl check datascale --load s

# check perf
Writes keys for one minute at the rate that --load selects (s, m, l, xl), and reports whether
throughput and latency are sufficient. Do not run it against a cluster that is in use.
- run a small load
$ tsctl check perf --load s
! takes a minute
* The exit code is 1 if the cluster is too slow.

# check datascale
Writes many keys and reports how much memory the server uses for them. The keys are deleted
afterwards; to reclaim their space, run \`compaction\` and \`defrag\`.
- run a small load
$ tsctl check datascale --load s
! takes a minute

# top
Shows which prefixes are written most, and why the cluster is slow. It lists the problems that it
finds, with their remedies. docs/guides/monitoring.md describes the report.

On a terminal, it shows the last 10 seconds continuously. Press ? to list the shortcuts. If you pass
--for, choose an output format or redirect the output, the command prints one report. By default, it
measures for 10 seconds.

The command reads the members' /metrics and watches the prefix. etcd's API shows neither which keys
are read nor which client writes.
- watch the cluster live
$ tsctl top
! runs until you press q
- put a report into a job summary
$ tsctl top /registry --for 30s -w markdown
! prints rates that vary
- find out what was written last night
$ tsctl top --from /backup/prod --since 02:00 --until 03:00
! needs a backup
* The problems that the command finds do not change the exit code. The exit code is 1 if nothing
could be measured.

# doctor
Diagnoses connection and cluster problems, and prints the command or flag that fixes each. It checks
every step of a request, from the host name to a write. It then checks the members' space, alarms,
clocks, latency and load, and the backup that the context names. docs/reference/recovery.md lists
the problems.

The command also compares the members' data. The comparison needs the role root, and makes each
member in turn read its whole database. If the database is nearly full, the command reads keys for
up to 20 seconds to find out what fills it.

The command changes nothing. Its test write is a transaction whose condition is always false, so it
uses no quota and creates no revision.

With --from, the command checks whether etcd can start on the data directory of a stopped member,
whether the data is intact, and what would break an upgrade. If the directory is damaged, the
command prints a recovery plan. For a snapshot or a backup, it skips the checks that need a
write-ahead log.
- diagnose the cluster
$ tsctl doctor
! prints times and sizes that vary
- diagnose another endpoint, using the flags of the failing command
$ tsctl doctor --endpoints=https://10.0.0.7:2379 --cacert=ca.crt --user=alice
! needs a TLS server
- check a stopped member before an upgrade
$ tsctl doctor --from /var/lib/etcd
! needs a data directory
- plan the recovery of a cluster whose members m2 and m3 will not return
$ tsctl doctor --from /var/lib/etcd --lost m2 --lost m3
! needs a data directory
- list the problems in a script
$ tsctl doctor --where 'problem!=' --columns problem
! depends on the cluster
* The exit code is 1 if a check fails or, with --strict, if there is a warning.
* A failing endpoint is only a warning if another endpoint works.

# completion
Prints a shell script that completes commands, flags, flag values, keys and lease IDs.
- enable completion in bash, now and for new shells
$ eval "$(tsctl completion bash)"
$ echo 'eval "$(tsctl completion bash)"' >> ~/.bashrc
! changes a home directory
- enable completion in zsh, for new shells
$ echo "autoload -U compinit; compinit; source <(tsctl completion zsh)" >> ~/.zshrc
! changes a home directory
- enable completion in fish
$ mkdir -p ~/.config/fish/completions
$ tsctl completion fish > ~/.config/fish/completions/tsctl.fish
! changes a home directory
- enable completion in PowerShell (add the line to $PROFILE for new shells)
$ tsctl completion powershell | Out-String | Invoke-Expression
! only PowerShell has these commands

# options
Lists the global flags, which every command accepts.

# help
Prints the description, flags and examples of a command. It also has the topics \`environment\`,
\`exit-codes\`, \`formatting\` and \`sources\`.
- show help for a subcommand
$ tsctl help lease grant
- list the environment variables
$ tsctl help environment

# server
Runs one member of an etcd-compatible cluster, with nothing else to install. It accepts etcd's
flags, their ETCD_ environment variables, and --config-file. The data directory has etcd's format,
so etcd and \`tsctl server\` can each start on the other's directory.

By default, it serves clients on localhost:2379 and stores its data in ./default.etcd. For a
temporary server that keeps nothing, use \`run\`.
- run a single member
$ tsctl server
! runs until interrupted
- run a second server, on a free port
$ tsctl server --name second --listen-client-urls=http://127.0.0.1:0 --listen-peer-urls=
! runs until interrupted
- use the configuration of an existing etcd
$ tsctl server --config-file /etc/etcd/etcd.conf.yml
! runs until interrupted
* SIGTERM and SIGINT stop the server cleanly.
* Once the server is ready, it prints \`serving clients on URL\` to standard output. The log goes to
standard error. If both streams have the same destination, only log lines are written.

# run
Starts an in-memory server on a free port, runs a command, and stops the server when the command
exits. The server's address is passed to the command in ETCDCTL_ENDPOINTS and TSCTL_SERVER_URL. The
variables for TLS, the user, discovery and the context are removed from the command's environment.

The --load-* flags load keys as \`import\` does, and users and roles as \`auth import\` does. If the
file of --load-access enables authentication, the command has to log in.

Unlike \`tsctl server\`, this server logs only warnings and errors by default, and does not warn
about slow requests.
- run a test suite that needs etcd
$ tsctl run -- npm test
! needs a project
- run several commands
$ tsctl run -- sh -c 'tsctl put a 1; tsctl get a'
- start with the keys of a file
< echo 'mode: test' > app.yaml
$ tsctl run --load-keys /app=app.yaml -- tsctl get /app/mode
* tsctl exits with the command's exit code.

# lock
Acquires the lock NAME and runs a command. Without a command, it prints the lock's key and holds the
lock until it is interrupted. The lock is compatible with those of etcdctl and Go clients.

The lock has a lease of --ttl seconds, so it is released after that time if this machine fails. It
excludes only other clients that acquire the same lock, and does not prevent anyone from writing
keys.
- run a job on only one machine at a time
$ tsctl lock nightly -- echo working
- give up if another machine is running the job
$ tsctl lock nightly --wait 0 -- echo working
* tsctl exits with the command's exit code, or with 7 if the lock is still taken when --wait
expires.
* The exit code is 1 if the cluster does not respond. Even with a very short --wait, tsctl waits up
to --command-timeout for that response.
* The command inherits standard input, unless you add --stdin=false or pipe a password to tsctl.
* The command receives the lock's key in ETCD_LOCK_KEY and its revision in ETCD_LOCK_REV.
* The lock is released when the command exits, even if its background processes keep running.
* To cancel a job that waits for the lock, revoke its lease. tsctl notices that within a third of
--ttl, and takes it for an expiry if an outage that is longer than --ttl begins first.
* If the lock is lost, tsctl terminates the command and its processes, and exits with 1.
docs/reference/exit-codes.md has the details.

# elect
Campaigns to become the leader in the election NAME. The proposal is the value that the leader
publishes, usually its host name. Once elected, it prints the key and the proposal, and remains
leader until it is interrupted.
- become the leader
$ tsctl elect scheduler host-1
! runs until interrupted
- observe leader changes
$ tsctl elect --listen scheduler
! runs until interrupted
`
