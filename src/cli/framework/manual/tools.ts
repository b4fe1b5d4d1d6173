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
- mirror /app/ to another cluster
$ tsctl make-mirror --prefix /app/ other.example.com:2379
! runs until interrupted

# check
Runs a load test against a cluster and reports whether it passes.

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
Shows which prefixes are written most, and why the cluster is slow. For each member, it shows reads,
writes and sent bytes per second, disk latency, watchers and the size of the database, and it shows
the rate of each kind of call. For each prefix, it shows writes and bytes per second, the number of
keys written, the share of writes that did not change the value, the growth of its current keys, and
any key that receives most of the writes. Warnings and missing measurements are listed below the
tables.

On a terminal, it shows the last 10 seconds and redraws every second. Press / to filter, p to pause
and ? to list all shortcuts. With --for, with another format or in a pipe, it measures once (10
seconds by default) and prints a report. With --from or --since, it reports on the prefixes in a
past period of a continuous backup.

It changes nothing: it reads the members' /metrics and the alarms, and watches the prefix. etcd's
API shows neither which keys are read nor which client writes.
- watch the cluster live
$ tsctl top
! runs until you press q
- put a report into a job summary
$ tsctl top /registry --for 30s -w markdown
! prints rates that vary
- find out what was written last night
$ tsctl top --from /backup/prod --since 02:00 --until 03:00
! needs a backup
* Findings do not change the exit code. It is 1 if nothing could be measured.
* json and yaml print one object. jsonl, csv and --columns print one list of rows, whose column
\`kind\` gives the type of each.

# doctor
Diagnoses connection and cluster problems. It checks each step of a request: name, address, TCP,
TLS, HTTP/2, version, login, permissions, quorum, leader, a read, a write, quota, fragmentation,
alarms, clock, history, and the backup that the context names. For a problem, it prints the command
or flag that fixes it. On a terminal, it leaves out the checks that passed and ends with a verdict,
which says what was examined and what could not be measured. All endpoints are checked in parallel.
If the database is full or nearly full, it reads the keys for up to 20 seconds to find the cause.

From the members' metrics, it finds slow disks, slow peers, a stalling leader, frequent elections,
slow watchers, and load such as too many logins. If something looks slow, it repeats its test write
for up to 3 seconds to confirm it. If these checks pass, they are listed only with --all or --for.
Their warnings make --strict fail only with --for.

It assesses the members as \`status\` does, and also compares the hashes of their data at one
revision. For that, each member in turn reads its whole database, which needs the role root.

It changes nothing. The test write is a transaction whose condition is always false. It is committed
to the log of a majority of the members, but uses no quota, creates no key or revision, and works
even if the database is full.

With --from, it checks without a server whether etcd will start on the data directory of a stopped
member, and with the right data. It checks the structure of the database and the WAL, compares the
values with the WAL, and checks the free space, the owners of the files, and whether the member was
removed. With --endpoints or --context, it checks that the running members have this one's writes.
It says which values are too old to verify. It also reports which etcd versions can open the files,
and what would break an upgrade: members that reappear or lose their vote, data and requests of the
v2 API, and Kubernetes objects that are malformed or stored in a removed API version. For a snapshot
or backup, it verifies the checksums, and runs the checks that need no WAL.

For a damaged data directory, it plans the recovery. It checks whether the other members have a
quorum. If they do not, it compares the copies of their directories (--member-dir) and the context's
backup, says what each would lose, and prints the commands that restore every member from the best.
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
$ tsctl doctor -w jsonl | jq -r 'select(.problem) | .problem'
! needs jq
* The exit code is 1 if a check fails or, with --strict, if there is a warning.
* A failing endpoint is only a warning if another endpoint works.
* A member that takes longer than a second to respond counts as down. On a slow link, raise
--timeout. A login may take up to 15 seconds, and is a failure if it exceeds --dial-timeout.

# completion
Prints a shell script that completes commands, flags, flag values and keys.
- enable completion in bash, now and for new shells
$ source <(tsctl completion bash)
$ echo "source <(tsctl completion bash)" >> ~/.bashrc
! changes a home directory
- enable completion in zsh
$ tsctl completion zsh > "\${fpath[1]}/_tsctl"
! changes a home directory
- enable completion in fish
$ tsctl completion fish > ~/.config/fish/completions/tsctl.fish
! changes a home directory
- enable completion in PowerShell (add the line to $PROFILE for new shells)
$ tsctl completion powershell | Out-String | Invoke-Expression
! only PowerShell has these commands

# options
Lists the global flags, which every command accepts. The help of a command does not repeat them.

# help
Prints the description, flags and examples of a command.
- show help for a subcommand
$ tsctl help lease grant

# server
Runs one member of an etcd-compatible cluster, with nothing else to install. It accepts etcd's
flags, their ETCD_ environment variables, and --config-file. The data directory has etcd's format,
so each server can take over from the other.

By default, it serves clients on localhost:2379 and stores its data in ./default.etcd.
- run a single member
$ tsctl server
! runs until interrupted
- run on a free port, with the data in memory
$ tsctl server --data-dir= --listen-client-urls=http://127.0.0.1:0
! runs until interrupted
- use the configuration of an existing etcd
$ tsctl server --config-file /etc/etcd/etcd.conf.yml
! runs until interrupted
* SIGTERM and SIGINT stop it cleanly.
* Once it is ready, it prints \`serving clients on URL\` to standard output. The log goes to
standard error. If both streams have the same destination, only log lines are written.

# run
Starts an in-memory server on a free port, runs a command, and stops the server when the command
exits. It is intended for tests and CI jobs. The server's address is passed to the command in
ETCDCTL_ENDPOINTS and TSCTL_SERVER_URL.
The variables for TLS, the user, discovery and the context are removed.

The --load flags fill the server first: with keys, as \`import\` does, and with users and roles, as
\`auth import\` does. If that enables authentication, the command has to log in.

Unlike \`server\`, it logs only warnings and errors by default, and none about slow requests.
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

The lock has a lease of --ttl seconds, so it is released after that time if this machine fails.
- run a job on only one machine at a time
$ tsctl lock nightly -- echo working
- give up if another machine is running the job
$ tsctl lock nightly --wait 0 -- echo working
* tsctl exits with the command's exit code, or with 7 if --wait has passed. However short --wait is,
the cluster has --command-timeout to respond. If it does not, the exit code is 1.
* After a signal, the lock is held until the command and the processes that it started have ended.
A daemon that has detached itself with setsid is neither signaled nor waited for.
* If the command exits by itself, the lock is released and its background processes keep running.
* The command receives the lock's key in ETCD_LOCK_KEY and its revision in ETCD_LOCK_REV.
* If the lease cannot be renewed, the command and the processes that it started receive SIGTERM, and
then SIGKILL before the lease expires. If it is revoked, SIGKILL follows after two seconds. On
Windows they are killed immediately.
* If only the lock's key is deleted, tsctl prints a warning and the command continues without the
lock.

# elect
Campaigns in the election NAME with a proposal, usually the host name. Once elected, it prints the
key and the proposal, and remains leader until it is interrupted. With --listen, it prints each
leader instead of campaigning.
- become the leader
$ tsctl elect scheduler host-1
! runs until interrupted
- observe leader changes
$ tsctl elect --listen scheduler
! runs until interrupted
`
