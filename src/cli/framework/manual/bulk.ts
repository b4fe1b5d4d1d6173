// This module holds the manual pages of the bulk commands, which export, import, copy and restore
// many keys. `parsePages` reads this text. Its line markers are `#` command, `-` example title, `<`
// hidden setup, `$` example command, `!` reason why the example is not run for the docs, and `*`
// note for scripts.
export const bulkPages = `# export
Prints the keys at and under PREFIX with their values, from the cluster or, with --from, from a
backup or an older revision. Binary values are base64-encoded, in fields named accordingly. The last
line marks the export as complete. Other commands can read the file with --from, like a backup.

With --nested, it writes nested YAML for editing, which \`import --to-prefix PREFIX\` reads. Keys
with a lease are left out, and all others must be text.

With --to-dir, it writes one file per key, for up to 100,000 keys, into a directory that \`import\`
can read. A later export removes only the files that an earlier one wrote.
docs/reference/file-formats.md describes the file names.

With --manifest, it writes Kubernetes objects for kubectl: a single object, all objects of a kind, a
namespace, or a CustomResourceDefinition with its objects. It leaves out what Kubernetes or an
operator recreates. Standard error names what may not come back and, for an earlier moment of a
cluster, the commands to run. If an object cannot be read or converted, the exit code is 1.
docs/guides/kubernetes.md has the procedures.

With --manifest and --deleted, it exports the last state before the deletion began, and writes
nothing unless every object can be read. --from then names the history to search, such as a backup,
and a moment in it ends the search. For a key or a prefix, --since skips earlier deletions.

With --format env, keys become environment variables, named as for \`env\`.
- export everything under app
< tsctl put app/name shop
< tsctl put app/port 80
$ tsctl export app
- export as YAML for editing and version control
$ tsctl export app --nested > app.yaml
$ tsctl import app.yaml --to-prefix app --prune --dry-run
- export one file per key, edit a file, and import the result
$ tsctl export app --to-dir conf
$ echo 8080 > conf/port
$ tsctl import conf
- export for a shell or a \`.env\` file
$ tsctl export app --format env
- restore a deleted Kubernetes namespace
$ tsctl export --manifest -n db --deleted | kubectl apply --server-side --field-manager restore -f -
! needs another cluster
- undo a change to a Deployment
$ tsctl export --manifest /registry/deployments/shop/web --from 20m | kubectl replace -f -
! needs another cluster
- restore a Kubernetes namespace from a snapshot
$ tsctl export --manifest -n shop --from backup.db --to-dir shop
$ kubectl apply --server-side --field-manager restore -f shop
! needs another cluster

# env
Runs a command with the keys at and under PREFIX as environment variables. With the prefix \`app\`,
the key \`app/db/host\` becomes DB_HOST. The keys are read once, before the command starts, and
override existing variables of the same name.

The command is not started if two keys map to the same variable, if a value is not text, or if a key
maps to PATH, NODE_OPTIONS, BASH_ENV, LD_… or DYLD_…, because these control which code runs.
Others, such as PYTHONPATH, cause a warning. No such list is complete, so use --only if others may
write under PREFIX.
- run a program that is configured through its environment
< tsctl put app/db/host db1
$ tsctl env app -- sh -c 'echo $DB_HOST'
- set only the variables that the program needs
$ tsctl env app --only DB_HOST -- sh -c 'echo $DB_HOST'
- use the settings from a snapshot
$ tsctl env app --from backup.db -- sh -c 'echo $DB_HOST'
! needs a snapshot file
* The command inherits standard input and receives signals, and tsctl exits with its exit code. The
exit code is 1 if a key prevents the command from starting, or if there are no keys.

# import
Writes the keys from a file, or from standard input if the file is \`-\`. It accepts JSON or YAML
(nested names become path segments), \`.env\`, Java's \`.properties\`, and the output of \`export\`,
\`get -w json\`, \`get -w jsonl\` or \`consul kv export\`. Values are stored exactly as written, so
1.10 stays 1.10. docs/reference/file-formats.md has the rules of each format.

Only an export shows that it is complete. With any other input, --prune needs --to-prefix and
deletes no leased key, whatever --leases says. --prune also refuses likely mistakes, such as a
\`.json\` file that is not JSON.

Keys that are modified concurrently are skipped, and so by default are keys with a lease in the file
or the cluster. After an interruption, run the same command again to finish.
- import an existing settings file
< echo '{"db":{"host":"a","port":5432}}' > settings.json
$ tsctl import settings.json --to-prefix shop
$ tsctl get shop --prefix
- preview the changes
< tsctl export shop > shop.jsonl
< tsctl del shop/db/port
$ tsctl import shop.jsonl --dry-run
- import a list as numbered keys
< echo 'servers: [{url: a}, {url: b}]' > proxy.yaml
$ tsctl import proxy.yaml --to-prefix proxy --lists index --dry-run
- check in a pipeline whether a prefix still matches its file
$ tsctl import settings.json --to-prefix shop --prune --dry-run --exit-code
* The exit codes are the same as for \`rollback\`.

# rollback
Restores changed or deleted keys.

--deleted restores the keys that no longer exist, with their last values, and changes no other key.
If they come from several deletions, it lists those and asks for a confirmation. With --from, it
restores the keys that exist or once existed in that source and are missing from the cluster.

--from alone restores the state at a revision or time, or that of a backup or another cluster. On a
terminal, it asks before it overwrites a value. Newer keys are kept unless --prune is set.

--changes undoes the given revisions. With a key and none of these flags, the command changes
nothing and exits with 128, but prints the command that restores the key's previous value.

Keys that are modified concurrently are skipped, and so by default are keys with a lease, now or in
the source. After an interruption, run the same command again to finish.
- restore deleted keys
< tsctl txn --then "put app/a 1" --then "put app/b 2"
< tsctl del app/ --prefix
$ tsctl rollback app --deleted
- undo a change, using the revision that \`history\` shows
< tsctl put app/a wrong
$ tsctl rollback --changes 5
- restore a single key from a snapshot
< tsctl snapshot save backup.db
< tsctl put app/a wrong
$ tsctl rollback app/a --from backup.db
- preview the changes
< tsctl put app/b 3
$ tsctl rollback app --from backup.db --dry-run --diff
* In a script, deleting keys needs --yes, and so does restoring keys from several deletions. Without
it, nothing is written and the exit code is 7.
* The exit code is also 7 if keys were modified concurrently; those keys are listed.
* Compacted deletions, leased keys, and keys that --changes leaves because they were written again
cause only warnings. The exit code is then 0, except in a move.
* With --exit-code, it is 7 if a key was skipped or --deleted restored nothing. With --dry-run too,
it is 7 if there are changes or a leased key differs. docs/reference/exit-codes.md has the cases.

# copy
Copies a key and everything under it to another prefix or, with --to, to another cluster. With
--prune, it also deletes destination keys that are not in the source. It refuses a new prefix that
seems to lack a shell variable, as \`/prod/$APP\` or an empty one can, unless --force is set.

With --move, it renames the keys within one cluster. Each key is written and deleted in the same
transaction, so a key that is skipped keeps its old name. The exit code is then 7.

Keys that are modified concurrently are skipped, and so by default are keys with a lease on either
side. After an interruption, run the same command again to finish.
- keep a copy before a change
< tsctl put app/a 1
$ tsctl copy app old/app
- rename a prefix
< tsctl put shop/a 1
$ tsctl copy shop store --move --yes
- copy to another cluster
$ tsctl copy app --to https://other.example.com:2379
! needs another cluster
- copy from a snapshot
< tsctl snapshot save backup.db
$ tsctl copy app restored --from backup.db
* The exit codes are the same as for \`rollback\`.
`
