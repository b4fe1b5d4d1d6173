// This module holds the manual pages of the commands for members, endpoints and cluster
// maintenance. `parsePages` reads this text. Its line markers are `#` command, `-` example title,
// `<` hidden setup, `$` example command, `!` reason why the example is not run for the docs, and
// `*` note for scripts.
export const clusterPages = `# status
Prints the state of the whole cluster, whichever member --endpoints points to: each member's role,
health, database size, lag and response time, the alarms, and how many more failures the cluster can
tolerate. To compare the members' data, use \`doctor\`.

If the context names a continuous backup, the command warns if the backup has stopped or cannot be
restored, or if the cluster has lost its data and started empty. These warnings do not change the
exit code.
- check whether the cluster is healthy
$ tsctl status
- refresh continuously until Ctrl-C
$ tsctl status --watch
! runs until interrupted
- wait for a cluster that is starting
$ tsctl status --wait 1m --columns name,health
- wait until a job can use the cluster, even if a member is down
$ tsctl status --quorum --wait 1m --columns name,health
- wait until three members have joined, and all are healthy
$ tsctl status --wait 5m --count 3
! needs a cluster of three
- print the name of the leader
$ tsctl status --where role=leader --columns name
* The exit code is 1 if a member is unhealthy or cannot be checked, or if an alarm is active. With
--wait, the exit code is 7 instead. The command checks all members, even those that --where does not
select.
* --quorum requires only that a voting member in --endpoints serves a linearizable read, and that no
alarm or full database refuses writes. It writes nothing, and its user needs no role.
* With --wait, the command also waits until a check such as --count or --require passes.
* When --wait expires, the command prints the last check of the members that has finished. The first
check always finishes, so it may take as long as a plain \`status\`.
* --count includes learners and members that are down, unless --where excludes them.
* If the cluster has no leader, tsctl cannot log in to read the member list. It then prints one row
for each endpoint.
* The formats \`json\`, \`jsonl\`, \`yaml\` and \`csv\` omit the summary line.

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
Lists the members of the cluster. To see which member is the leader, use \`status\`.
- print a table
$ tsctl member list -w table
- print plain text for a script
$ tsctl member list
* A member that was added but has not started yet is \`unstarted\` and has no name.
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
* A shell can source the lines that begin with ETCD_.
* With --if-absent, a member counts as already added if it has exactly the given peer URLs, and
either has the given name or has not started yet. The exit code is 1 if a different member has the
name or one of the URLs.
* Without a quorum, --if-absent succeeds only for a member that has not started yet, and only if you
do not log in with a password.

# member remove
Permanently removes a member from the cluster. The member stops, and its data directory cannot be
reused. To add another member in its place, use \`member replace\`.
- remove a member by name or ID
$ tsctl member remove m3
! needs a cluster of three
- remove the member on a machine that was shut down, in a script that may run again
$ tsctl member remove 10.0.0.3 --if-present
* You can also name the member by its host, if exactly one member has that host in a peer or client
URL. Host names are not resolved in DNS. Under the name etcdctl, a line with only etcdctl's
flags accepts only IDs.
* --if-present needs a quorum. It fails if the argument is ambiguous or only resembles a member, as
an ID in decimal does. An unknown name is ambiguous while the cluster has a member that has not
started.

# member replace
Removes a member, and adds a learner with the same name. It then prints the commands that start and
promote the new member. If the member has not failed, or if the quorum would be lost, the command
needs --yes.

To reuse the member's machine, run the command there with --data-dir. With that flag, you can also
give the ID of a member that was already removed.
- replace the lost machine of m3 with 10.0.0.9
$ tsctl member replace m3 --peer-urls http://10.0.0.9:2380
! needs a cluster of three
- let m3, whose files are damaged, join again on the same machine
$ tsctl member replace m3 --data-dir /var/lib/etcd
! needs a cluster of three
* The commands are printed to standard error. If the old member was removed but the new one could
not be added, the exit code is 1. Run the printed command to complete the replacement.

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
A member that has not started counts as down, and is named by its peer URL.
- check every member
$ tsctl endpoint health --cluster
- show the leader and the database sizes
$ tsctl endpoint status --cluster -w table

# endpoint health
Reads a key through each endpoint. An endpoint is healthy if it responds, if its cluster has a
leader and no alarm, and if the member does not report a full disk or full memory. For a liveness
probe that restarts the member when it fails, use --local.
- check every member
$ tsctl endpoint health --cluster -w table
- run a liveness probe for one member
$ tsctl endpoint health --local
* The exit code is 1 if any endpoint is unhealthy.

# endpoint status
Prints the version, database size, leader, Raft term and index, and alarms of each endpoint. IN USE
is the size that the database would have after \`defrag\`. TSCTL_STATUS_COLUMNS=3.5 selects the
columns of etcdctl 3.5.
- print a table
$ tsctl endpoint status -w table
* An endpoint that does not respond is left out of the output, even with -w json. It is named on
standard error, and the command fails. \`endpoint health -w json\` lists every endpoint.

# endpoint hashkv
Prints a hash of all keys and their history up to a revision. If members at the same revision have
different hashes, one of them has corrupt data.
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
requests during defragmentation, so defragment one member at a time. With --cluster --rolling, the
command waits until each member is healthy and has caught up before it starts the next one.

With --rolling, the leader is defragmented last. If any other member took longer than a second to
defragment, the leader first transfers leadership.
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
* The exit code is 1 if any endpoint fails. The command continues with the other endpoints, except
with --rolling.
* Without --rolling, each member must finish within --command-timeout. For a large database, pass
--command-timeout 5m.
* --min-free does not skip a member whose free space is unknown, as it is on etcd 3.4 after
--compact.
* --compact N first runs \`compaction --keep N --physical\`. With --rolling, nothing is compacted if
a member is unhealthy.
* If a member fails, or is still over its quota, --disarm leaves the alarm active, and the exit code
is 1. The alarm is cleared even if --skip-unreachable has skipped a member.
* --skip-unreachable does not skip a member that \`status\` shows as "not checked", because that
member may be running.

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
Cancels a downgrade. Use it only before the first member has been replaced.
- stay on the current version
< tsctl downgrade enable 3.6
$ tsctl downgrade cancel
`
