// This module holds the manual pages of the bulk commands, which export, import, copy and roll back
// many keys.
export const bulkPages = `# export
Prints the keys at and below PREFIX with their values, for a file: from the cluster, or with --from
out of a backup or an older revision. Values that are not text are base64, in fields whose names say
so. The last line shows that the file is complete. Other commands read the file with --from, like a
backup.

With --to-dir each key gets a file of its own, in a folder that \`import\` reads again, for up to
100,000 keys. docs/formats.md describes the names of the files.

With --manifest it writes objects of Kubernetes for \`kubectl apply\`: one, those of a kind, or a
namespace, without what the server and controllers write. It names objects that it cannot read, and
the exit code is then 1.

With --format env keys become variables, as \`env\` has them.
- everything below app
< tsctl put app/name shop
< tsctl put app/port 80
$ tsctl export app
- into a file that git can compare
$ tsctl export app --format yaml > app.yaml
- a file for each key: change them and load them again
$ tsctl export app --to-dir conf
$ echo 8080 > conf/port
$ tsctl import conf
- for a shell, or a program that reads a file \`.env\`
$ tsctl export app --format env
- a namespace of Kubernetes, out of a backup and back into the cluster
$ tsctl export --manifest --namespace shop --from backup.db | kubectl apply -f -
! there is no such cluster

# env
Runs a command with the keys at and below PREFIX as its environment variables: below \`app\`, the
key \`app/db/host\` is DB_HOST. They are read once, before the command starts, and win over
variables of the same name.

The command does not start when two keys would be the same variable, when a value is no text, or
when a key would be PATH, NODE_OPTIONS, BASH_ENV, LD_… or DYLD_…: these decide what code runs.
- a program that is configured by variables
< tsctl put app/db/host db1
$ tsctl env app -- sh -c 'echo $DB_HOST'
- with the settings of yesterday
$ tsctl env app --from backup.db -- sh -c 'echo $DB_HOST'
! there is no such backup
* The command has our input and gets our signals, and its exit code is that of tsctl. Exit code 1
when it did not start because of a key, or when there is none.

# import
Writes the keys of a file, or of standard input for \`-\`: what \`export\` wrote, an object of JSON
or YAML, whose nested names become levels, a \`.env\` file, what \`consul kv export\` wrote, or what
\`get\` printed with -w json or -w jsonl: a line {"key":…,"value":…} for each key. Values stay as
they are written: 1.10 is stored as 1.10. An export that is not complete changes nothing.

A key that somebody else changes meanwhile stays as it is. After an interruption, the same command
does the rest.
- settings that are in a file anyway
< echo '{"db":{"host":"a","port":5432}}' > settings.json
$ tsctl import settings.json --to-prefix shop
$ tsctl get shop --prefix
- what would change
< tsctl export shop > shop.jsonl
< tsctl del shop/db/port
$ tsctl import shop.jsonl --dry-run
* Exit codes as for \`rollback\`. \`--prune\` takes only files of \`export\`.

# rollback
Puts back what was changed or deleted: with --from as it was at a revision, in a backup or in
another cluster; with --changes by taking back what some revisions did. Keys that are newer stay,
unless --prune deletes them.

A key that somebody else changes meanwhile stays as it is. After an interruption, the same command
does the rest.
- take back a deletion, whose revision \`history\` shows
< tsctl txn --then "put app/a 1" --then "put app/b 2"
< tsctl del app/ --prefix
$ tsctl rollback --changes 3
- a single key out of a backup
< tsctl snapshot save backup.db
< tsctl put app/a wrong
$ tsctl rollback app/a --from backup.db
- look first
< tsctl put app/b 3
$ tsctl rollback app --from backup.db --dry-run --diff
* A change that deletes keys needs --yes in a script; without it, exit code 7 and nothing written.
* Exit code 7 also when somebody else changed keys meanwhile; they are listed.

# copy
Copies a key and everything below it to another prefix, or with --to into another cluster. With
--prune it also deletes what the source does not have.

A key that somebody else changes meanwhile stays as it is. After an interruption, the same command
does the rest.
- keep a copy before a change
< tsctl put app/a 1
$ tsctl copy app old/app
- into another cluster
$ tsctl copy app --to https://other.example.com:2379
! another cluster
- from a backup
< tsctl snapshot save backup.db
$ tsctl copy app restored --from backup.db
* Exit codes as for \`rollback\`.
`
