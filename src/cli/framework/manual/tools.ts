// This module holds the manual pages of the utility and concurrency commands, and of the built-in
// server.
export const toolPages = `# version
Prints the version of etcdctl that tsctl is compatible with, and that of the API.
- both
$ tsctl version
- that of tsctl, too
$ tsctl --version
! changes with every release

# make-mirror
Copies all keys, or those that begin with --prefix, to another cluster, then every change as it
happens, until it is interrupted. The destination is an endpoint or the name of a context. Leases
are not copied. It prints how many keys it has copied every 30 seconds.
- keep a copy of /app/ in another cluster
$ tsctl make-mirror --prefix /app/ other.example.com:2379
! no end

# check
Puts load on a cluster and says whether it is fit for its job.

# check perf
Writes keys for a minute at the rate that --load names (s, m, l, xl) and says whether throughput and
latency are good enough. Do not run it against a cluster that is in use.
- a small load
$ tsctl check perf --load s
! a minute
* Exit code 1 when the cluster is too slow.

# check datascale
Writes many keys and says how much memory the server takes for them. The keys are deleted
afterwards; their space needs a compaction and \`defrag\`.
- a small load
$ tsctl check datascale --load s
! a minute

# doctor
Answers "why does it not work?". It follows a call step by step: name, address, TCP, TLS, HTTP/2,
version, login, permissions, quorum, leader, a read, a write, quota, fragmentation, alarms, clock,
history. For each it says what it saw, and for a fault the command or the flag that helps. All
endpoints are asked at once.

It changes nothing. The write is a transaction whose condition never holds: it goes through the log
to the disks of a majority, takes no space of the quota, leaves no key and no revision, and works in
a full database, too.

With --from it examines the data directory of a stopped member, or a snapshot, without any server:
is it sound, which versions of etcd open it, and what would go wrong in an upgrade? That is members
that come back or lose their vote with etcd 3.6, requests in the log that etcd 3.7.0 to 3.7.3 cannot
read, and objects of Kubernetes that are stored in a version which a later Kubernetes no longer
knows.
- why does it not work?
$ tsctl doctor
! names times and sizes
- another endpoint, with the flags of the command that fails
$ tsctl doctor --endpoints=https://10.0.0.7:2379 --cacert=ca.crt --user=alice
! needs such a server
- before an upgrade, on a member that is stopped
$ tsctl doctor --from /var/lib/etcd
! needs such a directory
- what is wrong, for a script
$ tsctl doctor -w jsonl | jq -r 'select(.problem) | .problem'
! needs jq
* Exit code 1 for a failure, with --strict also for a warning.
* An endpoint that fails while another one works is a warning.
* A member that takes longer than a second counts as down. On a slow link, raise --timeout.

# completion
Prints a script with which a shell completes commands, flags and their values.
- bash, now and for every new shell
$ source <(tsctl completion bash)
$ echo "source <(tsctl completion bash)" >> ~/.bashrc
! changes a home directory
- zsh
$ tsctl completion zsh > "\${fpath[1]}/_tsctl"
! changes a home directory
- fish
$ tsctl completion fish > ~/.config/fish/completions/tsctl.fish
! changes a home directory
- PowerShell, now; as a line of $PROFILE, for every new shell
$ tsctl completion powershell | Out-String | Invoke-Expression
! only PowerShell has these commands

# options
Prints the flags that every command takes, and which help leaves out.

# help
Prints help about a command: what it is for, its flags, and examples.
- a command below another
$ tsctl help lease grant

# server
Runs one member of a cluster: an etcd without anything else to install. It takes the flags of etcd,
their ETCD_ variables and a --config-file. Its data directory is that of etcd: each of the two can
go on with what the other left.

It serves clients on localhost:2379 and keeps its data in ./default.etcd unless told otherwise.
- one member
$ tsctl server
! no end
- on a free port, with nothing on disk
$ tsctl server --data-dir= --listen-client-urls=http://127.0.0.1:0
! no end
- with the settings of an existing etcd
$ tsctl server --config-file /etc/etcd/etcd.conf.yml
! no end
* SIGTERM and SIGINT stop it cleanly.
* When it serves, standard output says \`serving clients on URL\`; the log is on standard error.
Where both end up in one place, every line is one of the log.

# run
Starts a server on a free port with its data in memory, runs a command, and stops the server when
the command ends. Made for tests and CI jobs. The command finds the server in ETCDCTL_ENDPOINTS and
TSCTL_SERVER_URL.
- a test suite that needs etcd
$ tsctl run -- npm test
! needs a project
- any commands
$ tsctl run -- sh -c 'tsctl put a 1; tsctl get a'
* The exit code is that of the command.

# lock
Waits until it holds the lock NAME, then runs a command, or without one prints the key of the lock
and holds it until it is interrupted. Locks of etcdctl and of Go programs with the same name exclude
each other.

The lock has a lease of --ttl seconds: when this machine dies, others get it after that time.
- one backup at a time, on whatever machine
$ tsctl lock nightly -- echo working
* The exit code is that of the command.
* The command finds the key of the lock in ETCD_LOCK_KEY and its revision in ETCD_LOCK_REV.
* When the lease is lost the command gets SIGTERM, and two seconds later SIGKILL.

# elect
Runs for leader in the election NAME with a proposal, usually the name of the host. It prints the
key and the proposal once it leads, and leads until it is interrupted. With --listen it prints each
leader instead.
- become the leader
$ tsctl elect scheduler host-1
! no end
- watch who leads
$ tsctl elect --listen scheduler
! no end
`
