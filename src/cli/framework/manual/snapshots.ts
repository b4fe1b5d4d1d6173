// This module holds the manual pages of the `backup` and `snapshot` commands. `parsePages` reads
// this text. Its line markers are `#` command, `-` example title, `<` hidden setup, `$` example
// command, `!` reason why the example is not run for the docs, and `*` note for scripts.
export const snapshotPages = `# backup
A continuous backup records every change to a cluster in a directory. Commands with --from can read
the backup as it was at a time (FOLDER@14:05), some time ago (FOLDER@20m) or at a revision
(FOLDER@1756). For a single-file backup, see \`snapshot save\`.
- record every change until Ctrl-C
$ tsctl backup follow /backup/prod
- check that the backup is up to date
$ tsctl backup status /backup/prod --max-lag 1m

# backup follow
Runs the backup agent, which takes a snapshot and then records every change until it is stopped.
After a crash, it resumes where it left off. The agent verifies each new snapshot, and replaces a
snapshot that can no longer be used. With --keep-for, it also removes old data. The backup can also
be in an S3 bucket: s3://BUCKET/PREFIX.
- back up to a directory
$ tsctl backup follow /backup/prod --keep-for 14d
! needs a running backup agent
- back up to an S3 bucket
$ tsctl backup follow s3://backups/prod
! needs a running backup agent
- log JSON lines for a log collector
$ tsctl backup follow /backup/prod --log-format json
! needs a running backup agent
- show what has changed in the last 20 minutes
$ tsctl diff /app/ --from /backup/prod@20m
! needs a running backup agent
* The exit code is 0 after SIGINT or SIGTERM.

# backup status
Prints the time up to which a backup is complete, any missing revisions, and when it was last
compared with the cluster. With FOLDER, it does not contact the cluster.
Without FOLDER, it uses the backup that the context names.
- check the backup from a monitoring system
$ tsctl backup status /backup/prod --max-lag 1m
! needs a running backup agent
- list the ranges that can be restored
$ tsctl backup status /backup/prod --ranges
! needs a running backup agent
* The exit code is 1 if the backup lacks the files to restore its newest state, or if it is further
behind than --max-lag. Only \`backup verify\` reads the snapshots, and finds damage in them.
* Without FOLDER, the exit code is also 1 if the backup belongs to another cluster, or if the
cluster has lost its data and started empty.

# backup verify
Reads the whole backup, and checks that each snapshot equals the previous snapshot plus the changes
that were recorded in between. With --live, it also compares the backup's hash with the cluster's.
Without FOLDER, it uses the backup that the context names.
- verify a backup against the cluster
$ tsctl backup verify /backup/prod --live
! needs a running backup agent
* The exit code is 1 if a file is damaged, or if the newest state cannot be restored.

# backup prune
Removes the oldest snapshots of a backup, each with the changes up to the next snapshot. Every point
in time within the retention period remains readable. Before it removes anything, the command
verifies the oldest snapshot that will remain. Without FOLDER, it uses the backup that the context
names.

A jump of the agent's clock, or a pause of the agent for more than a day, does not count toward the
age of a snapshot.
- keep two weeks, with a preview first
$ tsctl backup prune /backup/prod --keep-for 14d --dry-run
$ tsctl backup prune /backup/prod --keep-for 14d
! needs a running backup agent

# snapshot
A snapshot is a member's whole database in one file: all keys, their history, leases, users and
roles. Every member has all the data, so one snapshot is a backup of the cluster.
- save a snapshot
$ tsctl snapshot save backup.db
- check it
$ tsctl snapshot verify backup.db
- create a data directory from it
$ tsctl snapshot restore backup.db --data-dir restored.etcd

# snapshot save
Saves a snapshot of a member to a file. Among several endpoints, the command chooses a healthy
member. The file appears only once it is completely on disk. Use \`-\` to write to standard
output.

With --keep, the argument is an existing folder or s3://BUCKET/PREFIX. The command saves a snapshot
of a healthy member there, under the name etcd-CLUSTER-TIME-rREVISION.db, and verifies it. It then
removes the oldest files that have such a name and belong to the same cluster.
docs/reference/backup.md has the rules.
- save a snapshot with the date in its name
$ tsctl snapshot save "backup-$(date +%F).db"
- keep the 14 newest snapshots in a folder
$ tsctl snapshot save /backup --keep 14
! needs a folder for backups
- compress the snapshot
$ tsctl snapshot save nightly.db && gzip -f nightly.db
- encrypt the snapshot, which contains every secret of the cluster
$ (set -o pipefail; tsctl snapshot save - | age -R recipients.txt > new.age) && mv new.age db.age
! needs age
- create a snapshot from a point in time of a continuous backup
$ tsctl snapshot save before.db --from /backup/prod@14:05
! needs a running backup agent
- save to an S3 bucket
$ tsctl snapshot save s3://backups/prod.db
! needs a bucket
- recover the data of a member that no longer starts
$ tsctl snapshot save salvaged.db --from /var/lib/etcd --salvage
! needs a stopped member
* If the command is interrupted, it leaves no file behind and exits with code 5.
* An existing file is replaced, unless --if-absent is set. If the path is a symbolic link, the
snapshot replaces the link itself, and the command warns.
* With --keep, the exit code is 7 if the cluster's revision is lower than that of an earlier
snapshot in the folder, as after a restore. The new snapshot is saved, but no old snapshot is
removed.
* If the cluster has lost its data and started empty, you must tell --from which state of its
continuous backup to save. For example, FOLDER@h1 is the last state before the cluster's first loss
or restore. If you give only FOLDER, the exit code is 7.
* --salvage never writes to its source. If the saved snapshot may be incomplete, the command prints
what may be missing, and exits with code 7.

# snapshot status
Prints the hash, revision, key count and size of a snapshot file, and checks the file against its
digest, which is the checksum at the end of the file.

You can also pass several files, or the folder or S3 prefix that \`snapshot save --keep\` writes to.
The output then has the additional column \`file\`. When tsctl is invoked as etcdctl, it accepts
only one file.
- inspect a snapshot
< tsctl put a 1
< tsctl snapshot save backup.db
$ tsctl snapshot status backup.db -w table
- list several snapshots
< tsctl snapshot save before-upgrade.db
$ tsctl snapshot status *.db -w table
* A damaged file does not keep the others from being listed. -w json prints a line for each file.
* The exit code is 1 if a database page is damaged, or if the digest does not match. A copy of
member/snap/db has no digest, so damage inside its values goes unnoticed.

# snapshot verify
Reads every page and record of a snapshot file and reports any problems. Like \`snapshot status\`,
it takes several files.

Damage inside a value can be detected only through the digest, which is the checksum at the end of
the file. A copy of member/snap/db has no digest. For such a file, the command checks only the
structure and prints "digest missing", and a restore needs --skip-hash-check.
- verify a snapshot
< tsctl snapshot save backup.db
$ tsctl snapshot verify backup.db
* The exit code is 1 if any problem is found.

# snapshot hashkv
Prints the hash that \`endpoint hashkv\` would report for a member with the same keys.
- compute the hash to compare with the cluster
< tsctl snapshot save backup.db
$ tsctl snapshot hashkv backup.db

# snapshot restore
Creates the data directory of a new member from a snapshot file, or from a continuous backup such as
/backup/prod@20m.

With --replace, a stopped member is restored in its own data directory, which must exist. If etcd
runs with --wal-dir, pass the same flag here. The old files move to the folder member.DATE inside
the data directory. The directory keeps its owner, mode, links and mount points. If the command is
interrupted while it moves files, etcd does not start until you run the command again.

To restore a cluster of several members, stop all of them, and restore the same file once for each
member, with the same --start-revision. docs/guides/disaster-recovery.md has the procedure. Without
--initial-cluster, --replace takes the members, the name and the peer URLs from the old files, and
prints them. In a new or empty directory, give each member its own --name and
--initial-advertise-peer-urls, and give all members the same --initial-cluster.

Clients may have seen revisions that are newer than the snapshot. --start-revision keeps the
restored cluster from using those numbers again. Unless you pass it or --bump-revision, --replace
starts a cluster of one member at \`clock\`, and refuses a cluster of several members. If the
snapshot, the backup or the old member has reached the clock's revision, \`clock\` means a billion
above the highest revision of these.
- restore a single member
< tsctl snapshot save backup.db
$ tsctl snapshot restore backup.db --data-dir restored.etcd
- restore the first of three members
$ tsctl snapshot restore backup.db --name m1 --data-dir m1.etcd \\
$   --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 \\
$   --initial-advertise-peer-urls http://10.0.0.1:2380 --start-revision 18000000000000
- avoid reusing revisions, for clients that cache them, such as Kubernetes
$ tsctl snapshot restore backup.db --data-dir later.etcd --start-revision clock
- restore the stopped member of a cluster of one in place
$ tsctl snapshot restore backup.db --data-dir /var/lib/etcd --replace
! needs a stopped member
* The error "snapshot missing hash" means that the file is an incomplete snapshot, or a copy of a
member's database. Use --skip-hash-check only for such a copy. \`snapshot verify\` checks either
file.
* The database file of a member, DATA/member/snap/db, may lack the last writes, which are only in
the member's write-ahead log (WAL). To include those writes, run \`snapshot save FILE --from DATA\`,
and restore FILE. If you restore the database file itself with --skip-hash-check, the command warns
about the WAL and continues.
* Without --replace, the command exits with 1 if the data directory is not empty.
* With --replace, --data-dir must be the directory that etcd runs with, such as
/var/lib/etcd/default on Debian. If a direct subfolder has a member, the restore is refused unless
you add --force.
* --replace needs --initial-cluster if the directory is empty or unreadable, or if it lists a
learner or a member that has never started.
* If you name DATA/member instead of DATA, --replace is refused. If DATA/member is itself a data
directory with a database, the command restores into it, and warns that a server that uses DATA will
not see the restored data. If such a server is running, the restore is refused.
`
