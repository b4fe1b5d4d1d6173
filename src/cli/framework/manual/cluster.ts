// This module holds the manual pages of the commands for members, endpoints and cluster
// maintenance. `parsePages` reads this text. Its line markers are `#` command, `-` example title,
// `<` hidden setup, `$` example command, `!` reason why the example is not run for the docs, and
// `*` note for scripts.
export const clusterPages = `# status
Prints the state of the whole cluster, whichever member --endpoints points to: each member's role,
health, database size, lag and response time, the alarms, and how many more failures the cluster can
tolerate. The members must agree on the cluster, its leader, its members and the revision. Only
\`doctor\` compares their data.

If the context names a backup, the output on a terminal also shows how up to date it is. A backup
that has stopped or cannot be restored, or whose cluster has started empty, causes a warning on
standard error, which does not change the exit code.
- check whether the cluster is healthy
$ tsctl status
- refresh continuously until Ctrl-C
$ tsctl status --watch
! runs until interrupted
- wait for a cluster that is starting
$ tsctl status --wait 1m --columns name,health
- wait until three members have joined, and all are healthy
$ tsctl status --wait 5m --count 3
! needs a cluster of three
- print the name of the leader
$ tsctl status --where role=leader --columns name
* The exit code is 1 if a member is unhealthy or cannot be checked, or if an alarm is active. With
--wait, it is 7 instead. --where does not change it. With --exit-code, --wait also waits until a
member matches --where.
* With --count, the exit code is 7 if the cluster is healthy but too few members match. Learners
count too, unless you add \`--where role!=learner\`.
* A login needs a leader. If the members that respond have none, each row is named after an
endpoint, and the exit code is 1. Any other failed login gives 2.
* With --columns in \`simple\`, and in \`json\`, \`jsonl\`, \`yaml\` and \`csv\`, standard output
contains only the members, and the summary line is reported as the error.

# member
A cluster of 3 members tolerates 1 failure, and a cluster of 5 tolerates 2. Change one member at a
time, and wait until it is healthy before you change the next.
You can give a member's name or peer URL instead of its ID.
- list the members
$ tsctl member list -w table
- add a member that does not vote yet
$ tsctl member add m3 --learner --peer-urls http://10.0.0.3:2380
- give it a vote after it has started
$ tsctl member promote m3

# member list
Lists the members of the cluster with their ID, status, name, peer and client URLs, and whether they
are learners.
- print a table
$ tsctl member list -w table
- print plain text for a script
$ tsctl member list
* A member that was added but has not started yet is \`unstarted\` and has no name.
* The list does not show the leader. Use \`status\`, or \`endpoint status --cluster\`.
* \`-w json\` prints IDs in decimal. Add --hex to get the hexadecimal IDs that other commands take.

# member add
Adds a member to the cluster and prints the settings to start it with. With --learner, the new
member receives all data but does not vote, so it cannot cause a loss of quorum. Use \`member
promote\` to make it a voting member later.
- add a non-voting member
$ tsctl member add host-2 --learner --peer-urls=http://10.0.0.2:2380
- add it in a script that may run again
$ tsctl member add host-2 --learner --peer-urls=http://10.0.0.2:2380 --if-absent
* \`--columns id\` prints only the member's ID, in hexadecimal, as other commands take it.
\`-w json\` prints IDs in decimal, unless you add --hex.
* The lines that begin with ETCD_ can be sourced by the shell that starts the member.
* --if-absent accepts a member that has exactly these peer URLs, and this name or none yet, whether
or not it is a learner. The exit code is 1 if another member has the name or one of the URLs.
* Without a quorum, --if-absent waits for --command-timeout, and then accepts only a member that has
not started. A login with a password fails without a quorum.

# member remove
Permanently removes a member from the cluster. The member stops, and its data directory cannot be
reused. To add another member in its place, use \`member replace\`.
- remove a member by name or ID
$ tsctl member remove m3
! needs a cluster of three
- remove the member on a machine that was shut down, in a script that may run again
$ tsctl member remove 10.0.0.3 --if-present
* A host selects a member if no member has that ID or name, and exactly one has the host in a peer
or client URL. Names are not resolved in DNS. Under the name etcdctl, only IDs are accepted.
* If --if-present finds no member, it says so on standard error, and the exit code is 0. \`-w json\`
and \`-w protobuf\` then print the members as after a removal, and the other formats print no row.
* --if-present needs a quorum. The exit code is 1 if the argument is ambiguous, or may be another
spelling of a member, such as its ID in decimal or its client URL.
* A member has no name until it starts. While the cluster has such a member, --if-present accepts
only an ID, a URL or an IP address as absent.

# member replace
Removes a member, whether it has failed or not, and adds a learner with the same name. It then
prints the commands that start and promote the new member. On the member's own machine, --data-dir
also empties its data directory. With that flag, a member that was already removed can be named by
its ID. On a terminal, the command asks before it removes a member that has not failed.
- replace the lost machine of m3 with 10.0.0.9
$ tsctl member replace m3 --peer-urls http://10.0.0.9:2380
! needs a cluster of three
- let m3, whose files are damaged, join again on the same machine
$ tsctl member replace m3 --data-dir /var/lib/etcd
! needs a cluster of three
* The commands are printed to standard error. If the old member was removed but the new one could
not be added, the exit code is 1, and the printed command completes the replacement.

# member update
Changes the peer URLs at which the other members reach a member.
- update a member that has moved
$ tsctl member update m3 --peer-urls=http://10.0.0.7:2380
! needs a cluster of three

# member promote
Promotes a learner to a voting member. The server rejects this until the learner has caught up.
- promote a learner by name or ID
$ tsctl member promote m3
! needs a learner

# endpoint
Queries each endpoint in --endpoints individually or, with --cluster, every member of the cluster.
- check every member
$ tsctl endpoint health --cluster
- show the leader and the database sizes
$ tsctl endpoint status --cluster -w table

# endpoint health
Reads a key through each endpoint. An endpoint is healthy if it responds, its cluster has a leader
and no alarm, and it does not report a full disk or full memory. Use --local for liveness probes
that restart members.
- check every member
$ tsctl endpoint health --cluster -w table
- run a liveness probe for one member
$ tsctl endpoint health --local
* The exit code is 1 if any endpoint is unhealthy.

# endpoint status
Prints the version, database size, leader, Raft term and index, and alarms of each endpoint. IN USE
is the size that the database would have after \`defrag\`. For scripts that expect the columns of
etcdctl 3.4 or 3.5, set TSCTL_STATUS_COLUMNS=3.5.
- print a table
$ tsctl endpoint status -w table
* An endpoint that does not respond is left out of the output, even with -w json. It is named on
standard error, and the command fails. \`endpoint health -w json\` lists every endpoint.

# endpoint hashkv
Prints a hash of all keys and their history up to a revision. Members at the same revision must have
the same hash; if they do not, one of them has corrupt data.
- compare all members
$ tsctl endpoint hashkv --cluster -w table

# alarm
A member raises an alarm when its database is full (NOSPACE) or its data is corrupt (CORRUPT). The
cluster rejects writes until the alarm is disarmed.
- check for alarms
$ tsctl alarm list
- clear them after fixing the cause
$ tsctl alarm disarm

# alarm list
Lists the active alarms. Prints nothing if there are none.
- check for alarms
$ tsctl alarm list

# alarm disarm
Clears all alarms. Fix the cause first; \`tsctl doctor\` prints the commands for that.
- clear the alarm after freeing space
$ tsctl alarm disarm

# defrag
Returns the free space in the database file to the file system. An etcd member does not serve
requests during defragmentation, so defragment one member at a time. With --cluster --rolling, each
member must be healthy and caught up before the next one starts. The leader goes last, and first
transfers leadership if another member took longer than a second.
- defragment the members in --endpoints
$ tsctl defrag
- defragment a cluster that is in use
$ tsctl defrag --cluster --rolling
- in a scheduled job, keep 1000 revisions, and skip members with less than 40% free space
$ tsctl defrag --cluster --rolling --compact 1000 --min-free 40%
- make a full database take writes again, discarding all old revisions
$ tsctl defrag --cluster --compact 0 --disarm
- defragment a member that cannot start because its disk is full
$ tsctl defrag --data-dir /var/lib/etcd
! needs a data directory
* The exit code is 1 if any endpoint fails. The other endpoints are still defragmented.
* Without --rolling, a member has --command-timeout to finish, by default 5 seconds. After that,
the error is "context deadline exceeded". For a large database, pass --command-timeout 5m.
* A member that --min-free skips is not a failure. One whose free space is unknown is defragmented.
* --compact N first does \`compaction --keep N --physical\`, unless --rolling finds a member
unhealthy. On etcd 3.4, the free space is unknown after it.
* --disarm never disarms CORRUPT. It disarms nothing, and the exit code is 1, if a member has failed
or is known to be still over its quota. A member that is skipped does not prevent it.
* --rolling stops at the first failure and lists the remaining members.
* --cluster waits for a member that is down, and then fails. With --skip-unreachable, it names that
member on standard error and succeeds. A member that status shows as not checked is not skipped.

# move-leader
Transfers leadership to another member, for example before you stop the leader. --endpoints must
include the current leader, or a load balancer in front of it. With --cluster, the endpoint of any
voting member will do.
- transfer leadership before shutting down the leader's machine
$ tsctl move-leader m2
! needs a cluster of three
- do the same without knowing which member leads
$ tsctl move-leader m2 --cluster
! needs a cluster of three
- list the IDs of the members that can take over
$ tsctl endpoint status --cluster --where isLeader=false --where isLearner=false --columns id
! needs a cluster of three
* --cluster connects to the leader at its client URL, or else through --endpoints. Other members may
be down. The variable ETCDCTL_CLUSTER does not apply to this command.

# downgrade
Prepares a cluster for members of the previous minor version. Run \`validate\`, then \`enable\`, and
then replace the members one at a time.
- check a downgrade to 3.6
$ tsctl downgrade validate 3.6
- start it
$ tsctl downgrade enable 3.6

# downgrade validate
Checks whether the cluster can be downgraded to a version, without changing anything.
- check a downgrade to 3.6
$ tsctl downgrade validate 3.6

# downgrade enable
Switches the cluster to the behavior of the older version, so that older members can join.
- start a downgrade to 3.6
$ tsctl downgrade enable 3.6

# downgrade cancel
Cancels a downgrade in which no member has been replaced yet.
- stay on the current version
< tsctl downgrade enable 3.6
$ tsctl downgrade cancel
`
