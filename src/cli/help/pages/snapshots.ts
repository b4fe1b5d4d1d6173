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
snapshot that can no longer be used. FOLDER may also be s3://BUCKET/PREFIX.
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
that were recorded in between. Without FOLDER, it uses the backup that the context names.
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

With --keep, the argument is an existing folder or s3://BUCKET/PREFIX. The command saves and
verifies a snapshot there, and then removes the cluster's oldest snapshots. docs/reference/backup.md
has the rules.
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
- save the data of a member that has no leader
$ tsctl snapshot save last-copy.db --consistency s
* If the command is interrupted, it leaves no file behind and exits with code 5.
* If the member has no leader, its data may be outdated. The command saves the snapshot, and then
exits with code 7, unless --consistency is s.
* An existing file is replaced, unless --if-absent is set.
* With --keep, the exit code is 7 if the cluster's revision is lower than that of an earlier
snapshot in the folder, as after a restore. The new snapshot is saved, but no old snapshot is
removed.
* --salvage never writes to its source. If the saved snapshot may be incomplete, the command prints
what may be missing, and exits with code 7.

# snapshot status
Prints the hash, revision, key count and size of a snapshot file, and checks the file against its
digest, which is the checksum at the end of the file.

You can also pass several files, or the folder or S3 prefix that \`snapshot save --keep\` writes to.
- inspect a snapshot
< tsctl put a 1
< tsctl snapshot save backup.db
$ tsctl snapshot status backup.db -w table
- list several snapshots
< tsctl snapshot save before-upgrade.db
$ tsctl snapshot status *.db -w table
* A damaged file does not keep the others from being listed. -w json prints a line for each file.
* The exit code is 1 if a database page is damaged, or if the digest does not match. Only
\`snapshot verify\` fails if the digest is missing.

# snapshot verify
Reads every page and record of a snapshot file and reports any problems. Like \`snapshot status\`,
it takes several files.

Only the digest, which is the checksum at the end of a snapshot, shows damage inside a value. A file
without it therefore needs --skip-hash-check.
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
member, with the same --start-revision and --initial-cluster. docs/guides/disaster-recovery.md has
the procedure.

Clients may have seen revisions that are newer than the snapshot. --start-revision keeps the
restored cluster from using those numbers again. With --replace, it defaults to \`clock\` for a
cluster of one member. docs/reference/recovery.md has the rules.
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
* With --replace, --data-dir must be the directory that etcd runs with, such as
/var/lib/etcd/default on Debian. If you name DATA/member instead of DATA, and that folder is itself
a data directory, the command restores into it and only warns.
`
