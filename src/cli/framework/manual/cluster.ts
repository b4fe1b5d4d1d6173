// This module holds the manual pages of the commands for members, endpoints and cluster
// maintenance.
export const clusterPages = `# status
Prints the state of the whole cluster, whichever member --endpoints names: the leader, how large
each database is and how much of it is in use, how many log entries a member has yet to apply, how
long it takes to answer, and alarms. Members are asked at the same time, so one that is down delays
nothing. The last line says how many more may fail.
- whether the cluster is healthy
$ tsctl status
- keep looking, until Ctrl-C
$ tsctl status --watch
! goes on until it is interrupted
- one column for a script
$ tsctl status -w csv --columns name,health
* Exit code 1 when a member is not healthy or an alarm is raised.
* In \`json\`, \`jsonl\`, \`yaml\` and \`csv\` standard output holds only the members; the last line
is then the error.

# member
A cluster of 3 members goes on when 1 fails, one of 5 when 2 fail. Change one member at a time, and
wait until it is healthy before you change the next.

# member list
Prints the members of the cluster: ID, status, name, peer and client URLs, learner or not.
- for people
$ tsctl member list -w table
- for scripts
$ tsctl member list
* A member that was added and has not started yet is \`unstarted\` and has no name.

# member add
Tells the cluster about a new member, and prints the settings with which that member has to be
started. With --learner the new member receives all data but does not vote, so that it cannot cost
the cluster its majority; \`member promote\` makes it a voter later.
- add a member that does not vote yet
$ tsctl member add host-2 --learner --peer-urls=http://10.0.0.2:2380
* The lines that begin with ETCD_ can be sourced by the shell that starts the member.
* Only on a terminal it asks before the majority is lost. Exit code 7 for a no.

# member remove
Removes a member from the cluster for good: it stops, and its data directory is useless. To put
another one in its place, use \`member replace\`.
- by its name or its ID
$ tsctl member remove m3
! needs a cluster of three
* Only on a terminal it asks before the majority is lost. Exit code 7 for a no.

# member replace
Removes a broken member and adds a new one in its place, as a learner with the same name. Then it
prints the command that starts the new member, and the one that gives it a vote. Without --peer-urls
the new member is at the place of the old one, with an empty disk.
- the machine of m3 is gone, and 10.0.0.9 takes its place
$ tsctl member replace m3 --peer-urls http://10.0.0.9:2380
! needs a cluster of three
* The commands are on standard error. If the old member is gone and the new one could not be added,
the exit code is 1, and the command printed is the one that does the rest.
* Only on a terminal it asks before the majority is lost. Exit code 7 for a no.

# member update
Changes the URLs at which the other members reach a member.
- a member has moved
$ tsctl member update m3 --peer-urls=http://10.0.0.7:2380
! needs a cluster of three

# member promote
Makes a learner a voting member. The server refuses while the learner lacks data.
- by its name or its ID
$ tsctl member promote m3
! needs a learner

# endpoint
Asks each endpoint of --endpoints by itself, or with --cluster each member that the cluster knows
of.

# endpoint health
Reads a key through each endpoint: a healthy one answers, and its cluster has a leader. With --local
it only asks whether the member itself is alive, which needs no user and no leader: use that for
probes that restart members.
- every member
$ tsctl endpoint health --cluster -w table
- a probe beside one member
$ tsctl endpoint health --local
* Exit code 1 when an endpoint is not healthy.

# endpoint status
Prints version, size, leader, raft term and index, and alarms of each endpoint. IN USE is what the
size would be after \`defrag\`.
- for people
$ tsctl endpoint status -w table

# endpoint hashkv
Prints a hash over all keys and their history up to a revision. Members with the same revision must
have the same hash; when they do not, one of them has damaged data.
- compare all members
$ tsctl endpoint hashkv --cluster -w table

# alarm
A member raises an alarm when its database is full (NOSPACE) or its data is damaged (CORRUPT). Until
the alarm is disarmed, the cluster refuses writes.

# alarm list
Prints all alarms, and nothing when there are none.
- whether there is an alarm
$ tsctl alarm list

# alarm disarm
Clears all alarms. First remove the cause: \`tsctl doctor\` prints the commands that do.
- after there is space again
$ tsctl alarm disarm

# defrag
Gives the free space in the database file back to the file system. A member of a real etcd answers
nothing meanwhile, so go through a cluster one member at a time: with --cluster --rolling each has
to be healthy and up to date before the next begins. The leader comes last, and hands over first if
the others took longer than a second.
- the member that --endpoints names
$ tsctl defrag
- a cluster that is in use
$ tsctl defrag --cluster --rolling
- a member that does not start, because its disk is full
$ tsctl defrag --data-dir /var/lib/etcd
! there is no such directory
* Exit code 1 when it failed for one of several endpoints; the others are done.
* --rolling stops at the first failure and names the members that are not done.

# move-leader
Makes another member the leader, for instance before the leader is stopped. One of --endpoints must
be the current leader.
- before the machine of the leader is stopped
$ tsctl move-leader m2
! needs a cluster of three

# downgrade
Prepares a cluster for members of the minor version before its own. Check with \`validate\`, begin
with \`enable\`, then replace the members one by one.

# downgrade validate
Says whether the cluster could go back to a version. Changes nothing.
- whether it could go back to 3.6
$ tsctl downgrade validate 3.6

# downgrade enable
Makes the cluster work as the older version does, so that older members can join.
- go back to 3.6
$ tsctl downgrade enable 3.6

# downgrade cancel
Ends a downgrade in which no member was replaced yet.
- stay
< tsctl downgrade enable 3.6
$ tsctl downgrade cancel
`
