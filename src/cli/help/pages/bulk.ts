// This module holds the manual pages of the bulk commands, which export, import, copy and restore
// many keys. `parsePages` reads this text. Its line markers are `#` command, `-` example title, `<`
// hidden setup, `$` example command, `!` reason why the example is not run for the docs, and `*`
// note for scripts.
export const bulkPages = `# export
Prints the keys at and under PREFIX with their values. \`import\` reads the result, and other
commands can read it with --from, like a backup. docs/reference/file-formats.md describes the
formats.

With --nested, all keys and values must be text, and keys with a lease are left out.

--to-dir writes up to 100,000 keys. A later export into the same directory removes or changes only
the files that an earlier export wrote, unless you add --prune.

With --manifest, the command writes Kubernetes objects for kubectl, except those that Kubernetes or
an operator recreates. It warns about anything that applying the export may not restore. If an
object cannot be read or converted, the exit code is 1. docs/guides/kubernetes.md has the
procedures.

With --manifest and --deleted, the command writes nothing unless it can read every object. To search
the history of a backup, name the backup in --from. With FOLDER@14:05, the search ends at that time.

--format env writes the same variables as \`tsctl env\`. A variable for which \`env\` needs --allow
causes only a warning.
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
override existing variables of the same name. If --only spells a name with lowercase letters, as in
TF_VAR_region, that spelling is set too. A variable that --only names is unset if its key is
missing. An empty key for a folder, such as \`app/db/\`, is ignored.

The command is not started if two keys map to the same variable, or if a value is not text. It is
also not started if a key maps to PATH, NODE_OPTIONS, BASH_ENV, LD_… or DYLD_…, because these
variables control which code runs. Other risky variables, such as HOME, JAVA_OPTS or HTTPS_PROXY,
are refused unless --allow or --only names them. tsctl cannot know every dangerous variable, so use
--only if other people can write under PREFIX.
- run a program that is configured through its environment
< tsctl put app/db/host db1
$ tsctl env app -- sh -c 'echo $DB_HOST'
- set only the variables that the program needs
$ tsctl env app --only DB_HOST -- sh -c 'echo $DB_HOST'
- let a key set a proxy
$ tsctl put app/https_proxy http://proxy:3128
$ tsctl env app --allow HTTPS_PROXY -- sh -c 'echo $DB_HOST $HTTPS_PROXY'
- use the settings from a snapshot
$ tsctl env app --from backup.db -- sh -c 'echo $DB_HOST'
! needs a snapshot file
* The command inherits standard input, and tsctl exits with its exit code. The exit code is 1 if a
key prevents the command from starting, or if there are no keys.

# import
Writes the keys from a file, or from standard input if the file is \`-\`. It accepts JSON or YAML
(nested names become path segments), \`.env\`, Java's \`.properties\`, and the output of \`export\`,
\`get -w json\`, \`get -w jsonl\` or \`consul kv export\`. Values are stored exactly as written.
docs/reference/file-formats.md has the rules of each format.

--prune deletes the keys that are not in the file. Unless the file was written by \`export\`, tsctl
cannot check that it is complete. For such a file, --prune needs --to-prefix.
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
* The rules for skipped keys and the exit codes are the same as for \`rollback\`.

# rollback
Restores changed or deleted keys.

--deleted restores the keys that no longer exist, with their last values, and changes no other key.
If you add --from, the command restores every key that the cluster lacks and that the source has or
once had.

--from without --deleted restores the keys as they were at a revision or time, or as they are in a
backup or another cluster. On a terminal, the command asks before it overwrites a value. Keys that
do not exist in the source are kept, unless you add --prune.

--changes undoes the changes that were made in the given revisions.

A key is skipped if another client changes it meanwhile, and by default if it has a lease.
docs/reference/sources.md has the rules of --leases. After an interruption, run the same command
again to finish.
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
* In a script, you must add --yes to delete keys, or to restore keys from several separate
deletions. Without --yes, nothing is written and the exit code is 7.
* If a key is skipped, or if the history does not cover the period of --since, the command does the
rest and exits with 7. docs/reference/exit-codes.md has the exceptions, such as --leases skip.
* --deleted exits with 7 if it restores nothing, and no key exists at or below its argument.

# copy
Copies a key and everything under it to another prefix or, with --to, to another cluster.

With --move, the command renames the keys within one cluster. One transaction writes the new key and
deletes the old key. If a key is skipped, it keeps its old name, and the command exits with 7.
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
* The rules for skipped keys and the exit codes are the same as for \`rollback\`.
`
