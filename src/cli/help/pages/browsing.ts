// This module holds the manual pages of the commands that explore many keys at once. `parsePages`
// reads this text. Its line markers are `#` command, `-` example title, `<` hidden setup, `$`
// example command, `!` reason why the example is not run for the docs, and `*` note for scripts.
export const browsingPages = `# ls
Lists the entries directly under PREFIX, like a directory listing. An entry that ends with a slash
has more keys under it. The command skips over those keys, so their number does not slow it down.
- list the top level
< tsctl put /app/db/host db1
< tsctl put /app/db/port 5432
< tsctl put /app/mode live
$ tsctl ls
- list a prefix, with key counts
$ tsctl ls -l /app
- show two levels as a tree
$ tsctl ls /app --depth 2
- list the contents of a snapshot
< tsctl snapshot save backup.db
$ tsctl ls /app --from backup.db
* An entry that is both a key and a prefix is listed twice: as \`app\` and as \`app/\`.
* A prefix without keys prints nothing, and the exit code is 0.

# find
Prints the keys at and under PREFIX that match all conditions. Regular expressions have JavaScript's
syntax, and ^ and $ match at every line break.

To match only at the start of a value, begin the expression with (?s)^(?<!.)

With --deleted, the command searches for deleted keys in the cluster's history, and in the
continuous backup if the context names one.
- match the last path segment of the key
< tsctl put /app/db/host db1
< tsctl put /app/db/port 5432
$ tsctl find /app --name 'h*'
- match the value
$ tsctl find --value 5432
- search both keys and values
$ tsctl find --text db
- show the largest values
< tsctl put /app/log "$(seq 500)"
$ tsctl find -l --sort-by size --limit 2
- list the keys that were written most often
$ tsctl find -l --sort-by version --limit 2
- find keys modified after revision 2
$ tsctl find --newer-than 2
- delete the matching keys
$ tsctl find /app --name 'h*' -0 | xargs -0 -r -n1 tsctl del
- list deleted keys: the time and revision of the deletion, and the last size
$ tsctl find /app --deleted -l
* Keys may contain newlines, so use -0 or -w jsonl.
* A size of 10k is 10,000 bytes, and 10Ki is 10,240.
* Start a regular expression with \`(?i)\` to ignore case.
* A regular expression with lookaround or backreferences fails with exit code 1 if it needs too many
steps, or more than 30 seconds for one key or value.

# du
Prints the space used by each entry directly under PREFIX, largest first: the size of its keys and
values, and the number of keys. For a snapshot file, the second column shows the space used by old
revisions and deleted keys. To free that space, run \`compaction\` and then \`defrag\`.
- show what uses the most space
< tsctl put /app/log "$(seq 500)"
< tsctl put /app/mode live
$ tsctl du /app
- show the space used by old revisions in a snapshot
< tsctl put /app/log short
< tsctl snapshot save backup.db
$ tsctl du /app --from backup.db -w table
* There is no row with the total. For the total of /app/, run \`du /\`, and read the row app/.
\`--columns bytes\` prints exact numbers.

# browse
Opens a terminal UI for keys, their values and their history. Press ? to list the shortcuts.

The UI previews each change, and writes it only if no other client has changed the key in the
meantime. Press u to undo a change. With --from, the UI shows a backup or an earlier state, which
you cannot change.
- browse a cluster
$ tsctl browse /app/
! interactive
- browse a snapshot, without a server
$ tsctl browse --from backup.db
! interactive

# ui
Serves a web UI on this machine and prints its URL. The UI shows the key tree with values and
history, all retained revisions, space usage, member health and permissions. With --from, it shows a
backup or the data directory of a stopped member.

The UI is read-only unless --write is set.
- browse a cluster
$ tsctl ui /app/
! runs until interrupted
- browse a snapshot, without a server
$ tsctl ui --from backup.db
! runs until interrupted
- run it on another machine, over ssh
$ ssh -L 8379:127.0.0.1:8379 server tsctl ui --port 8379
! needs another machine
* The URL is printed to standard output. It contains a token and is valid until the command exits.
* The browser is started with another URL, which works only once, because other users of the machine
can see it in the process list.

# history
Prints every change to a key, oldest first. With a trailing slash, prints the changes to all keys
under that prefix. etcd keeps changes until they are compacted. For a key that has not changed since
the last compaction, only its latest change remains.

With --who, the command shows the user who made each change, if authentication was enabled. User
names are recorded only in a member's write-ahead log (WAL), so --from must name the data directory
of a stopped member. For a Kubernetes object, --who shows the program that made the change.

A deletion has no value: --where value.state=done omits deletions, and value.state!=done includes
them.
- show the history of one key
< tsctl put /app/mode live
< tsctl put /app/mode test
$ tsctl history /app/mode
- show the history of all keys under /app/, with value diffs
< tsctl del /app/mode
$ tsctl history /app/ --diff
- show who made each change, using the log of a stopped member
$ tsctl history /app/ --who --from /var/lib/etcd
! needs a data directory
* Long values are truncated. -w jsonl prints them in full.
* If the history does not cover the period of --since, the command prints the rest and exits with 4.

# diff
Compares the keys at and under PREFIX. \`+\` marks an added key, \`-\` a deleted key, and \`~\` a
changed value. --from is the old side, and --to is the new side. Only values are compared, not when
or how often they were written.

With two prefixes, the command compares the keys under the first prefix with the keys under the
second. The output shows each key with the second prefix.

--from and --to also accept any file that \`import\` reads. The names in a settings file, or in a
folder that you read with --files, are relative to PREFIX. The output of \`export\` and \`get\` has
full keys instead.
- compare with an older revision
< tsctl put /app/mode live
< tsctl put /app/port 80
< tsctl put /app/mode test
$ tsctl diff /app --from 2
- compare with a snapshot
< tsctl snapshot save backup.db
< tsctl del /app/port
$ tsctl diff --from backup.db --keys-only
- compare with an earlier export
< tsctl export /app > before.jsonl
< tsctl put /app/mode debug
$ tsctl diff --from before.jsonl
- compare with a hand-written file
< printf 'mode: live\\n' > app.yaml
$ tsctl diff /app --to app.yaml
- compare two prefixes
< tsctl put /test/mode debug
< tsctl put /test/port 81
$ tsctl diff /app /test
- compare with another cluster
$ tsctl diff /app --from https://10.0.0.7:2379
! needs another cluster
`
