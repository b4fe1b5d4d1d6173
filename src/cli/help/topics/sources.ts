// This module holds the text of `tsctl help sources`, which lists the values of --from.
export const sourcesHelp = `With --from, a command reads one of these sources:

  1800                    the cluster at revision 1800
  20m, 14:05, yesterday   the cluster at that time, if its context has --backup
  backup.db               a snapshot file
  backup.db@1800          an older revision in a snapshot file
  /backup/prod            the newest state in a continuous backup
  /backup/prod@20m        a continuous backup at a time or revision
  s3://backups/prod       a continuous backup or a snapshot in a bucket
  app.jsonl               the output of \`tsctl export\`
  /var/lib/etcd           the data directory of a stopped member
  https://10.0.0.7:2379   another cluster
  prod, prod@1800         the cluster of a context, now or at a time or revision
`
