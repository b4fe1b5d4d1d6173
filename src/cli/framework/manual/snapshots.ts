// This module holds the manual pages of the `backup` and `snapshot` commands.
export const snapshotPages = `# backup
A backup that keeps every change of a cluster, in a folder. Commands with --from read it at any
moment: FOLDER@14:05, FOLDER@20m, FOLDER@1756. For one file, see \`snapshot save\`.

# backup follow
Takes a snapshot, then writes down every change as it happens, until it is stopped. After a crash it
goes on where it was. Standard error says what a person on call should know. The folder may be in a
bucket: s3://BUCKET/PREFIX, see --s3-endpoint.
- keep everything
$ tsctl backup follow /backup/prod
! needs a follower that runs
- keep it in a bucket
$ tsctl backup follow s3://backups/prod
! needs a follower that runs
- what has changed in the last 20 minutes
$ tsctl diff /app/ --from /backup/prod@20m
! needs a follower that runs
* Exit code 0 after SIGINT or SIGTERM.

# backup status
Prints up to when a backup has everything, which revisions are lost, and when it was compared with
the cluster. It looks at the folder only.
- a probe for a monitor
$ tsctl backup status /backup/prod --max-lag 1m
! needs a follower that runs
* Exit code 1 when the backup ends longer ago than --max-lag.

# backup verify
Reads all of a backup, makes each snapshot again from the one before it and the changes since, and
compares both. With --live the cluster has to have the same hash, too.
- prove that a backup is good
$ tsctl backup verify /backup/prod --live
! needs a follower that runs
* Exit code 1 when there is anything wrong.

# backup prune
Removes the oldest snapshots of a backup, each with the changes up to the next one. Every moment of
the time that is kept can still be read. The newest snapshot stays, and the one that was last
compared with the cluster.
- keep two weeks, and look first
$ tsctl backup prune /backup/prod --keep-for 14d --dry-run
$ tsctl backup prune /backup/prod --keep-for 14d
! needs a follower that runs

# snapshot
A snapshot is the whole database of a member in one file: all keys, their history, leases, users and
roles. One member has everything, so one file is a backup of the cluster.

# snapshot save
Writes a snapshot of the member behind the endpoint to a file, which appears only when all of it is
on disk. \`-\` stands for standard output.
- a backup with the date in its name
$ tsctl snapshot save "backup-$(date +%F).db"
- compressed
$ tsctl snapshot save - | gzip > backup.db.gz
- what a backup that follows the cluster had at a time
$ tsctl snapshot save before.db --from /backup/prod@14:05
! needs a follower that runs
- in a bucket
$ tsctl snapshot save s3://backups/prod.db
! needs a bucket
* Exit code 5 when it was interrupted; nothing is left behind then.

# snapshot status
Prints hash, revision, number of keys and size of a snapshot file, and checks its digest.
- what is in a backup
< tsctl put a 1
< tsctl snapshot save backup.db
$ tsctl snapshot status backup.db -w table
* Exit code 1 when the file is damaged.

# snapshot verify
Reads every page and every record of a snapshot file and says what is wrong. A backup that passes
can be restored.
- prove that a backup is good
< tsctl snapshot save backup.db
$ tsctl snapshot verify backup.db
* Exit code 1 when there is anything wrong.

# snapshot hashkv
Prints the hash that \`endpoint hashkv\` gives for a member with the same keys.
- compare a backup with the cluster
< tsctl snapshot save backup.db
$ tsctl snapshot hashkv backup.db

# snapshot restore
Makes the data directory of a new member from a snapshot file. For a cluster of several members
restore the same file once for each, with its own --name and --initial-advertise-peer-urls and the
same --initial-cluster. The old cluster must not run any more.
- a single member
< tsctl snapshot save backup.db
$ tsctl snapshot restore backup.db --data-dir restored.etcd
- the first of three members
$ tsctl snapshot restore backup.db --name m1 --data-dir m1.etcd \\
$   --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 \\
$   --initial-advertise-peer-urls http://10.0.0.1:2380
- for clients that remember revisions, as Kubernetes does: none may be used twice
$ tsctl snapshot restore backup.db --data-dir later.etcd --bump-revision 1000000000 --mark-compacted
* A data directory that exists is never overwritten: exit code 1.
`
