// This module holds the manual pages of the commands that explore many keys at once.
export const browsingPages = `# ls
Lists the names one level below PREFIX, like a directory listing. A name that ends with a slash has
more below it. It jumps from name to name, so it is quick above any number of keys.
- the top level
< tsctl put /app/db/host db1
< tsctl put /app/db/port 5432
< tsctl put /app/mode live
$ tsctl ls
- one level below, with the number of keys
$ tsctl ls -l /app
- two levels as a tree
$ tsctl ls /app --depth 2
- what a backup has
< tsctl snapshot save backup.db
$ tsctl ls /app --from backup.db
* A name that is a key and has keys below it is listed twice: as \`app\` and as \`app/\`.
* A level without names prints nothing, and the exit code is 0.

# find
Prints the keys at and below PREFIX for which all conditions hold. The first key comes at once, and
memory does not grow with the number of keys. With --sort-by it reads all keys before it prints the
first.
- by the last name of the key
< tsctl put /app/db/host db1
< tsctl put /app/db/port 5432
$ tsctl find /app --name 'h*'
- by the value
$ tsctl find --value 5432
- what has a text in its name or its value
$ tsctl find --text db
- the largest values
< tsctl put /app/log "$(seq 500)"
$ tsctl find -l --sort-by size | head -2
- what was changed after revision 2
$ tsctl find --newer-than 2
- delete what was found
$ tsctl find /app --name 'h*' -0 | xargs -0 -n1 tsctl del
* Keys may hold line feeds: -0 ends each with a NUL byte, -w jsonl prints an object a line.
* Sizes are as they are printed: 10k is 10,000 bytes, 10Ki is 10,240.
* Regular expressions are those of JavaScript; \`(?i)\` in front ignores case.

# du
Prints how much space each name one level below PREFIX takes: the size of keys and values, and the
number of keys, the largest first. For a snapshot file it also prints, in the second column, the
space of old revisions and deleted keys: \`compaction\` and then \`defrag\` free that space.
- what takes the most
< tsctl put /app/log "$(seq 500)"
< tsctl put /app/mode live
$ tsctl du /app
- what old revisions take, in a backup
< tsctl put /app/log short
< tsctl snapshot save backup.db
$ tsctl du /app --from backup.db -w table
* -w jsonl has sizes in bytes.

# browse
Shows keys, their values and their past on one screen of the terminal. Arrows move, / finds, h shows
the history of a key, ? lists all keys.

Each change is shown before it is made, written only if nobody else was faster, and can be undone
with u. With --from it shows a backup or another moment, and changes nothing.
- a cluster
$ tsctl browse /app/
! needs a person
- last night, without a server
$ tsctl browse --from backup.db
! needs a person
* It needs a terminal. Scripts use \`ls\`, \`get\`, \`find\` and \`history\`.

# ui
Serves a page for the browser on this machine, and prints its address: keys by level with their
values, their history, every revision that is left, what takes the space, how the members are, and
who may do what. With --from it shows a backup or the directory of a stopped member.

It changes nothing unless --write is given. Then each change is shown before it is made, written
only if nobody else was faster, and can be undone.
- a cluster
$ tsctl ui /app/
! goes on until it is stopped
- last night, without a server
$ tsctl ui --from backup.db
! goes on until it is stopped
- of another machine, over ssh
$ ssh -L 8379:127.0.0.1:8379 server tsctl ui --port 8379
! needs another machine
* The address is on standard output. It holds a token and works until the command ends.

# history
Prints every change of a key, the newest last; with a slash at the end, of all keys below that
prefix. etcd keeps changes until they are compacted; of a key that was not changed since then, only
the last change is left.

With --who it names the user who made each change, if authentication was on. Only the log of a
member knows that: --from must be the directory of a stopped member, or a copy. Where two users are
possible, it names both. Objects of Kubernetes name the program that changed them last.
- of one key
< tsctl put /app/mode live
< tsctl put /app/mode test
$ tsctl history /app/mode
- of all keys below /app/, with what each change did to the value
< tsctl del /app/mode
$ tsctl history /app/ --diff
- who changed what, by the log of a stopped member
$ tsctl history /app/ --who --from /var/lib/etcd
! needs such a directory
* Long values are cut off. -w jsonl has them whole, in the fields of \`watch\`; with --diff also
what was there before, as \`previous\`.

# diff
Compares the keys at and below PREFIX: \`+\` is a new key, \`-\` a deleted one, \`~\` one with
another value. --from is the old side and --to the new one; a missing side is the cluster now. Only
values count, not when or how often they were written.

With two prefixes it compares what is below them, and names keys as below the second one.
- with an older revision
< tsctl put /app/mode live
< tsctl put /app/port 80
< tsctl put /app/mode test
$ tsctl diff /app --from 2
- with a backup
< tsctl snapshot save backup.db
< tsctl del /app/port
$ tsctl diff --from backup.db --keys-only
- with what was exported before a change
< tsctl export /app > before.jsonl
< tsctl put /app/mode debug
$ tsctl diff --from before.jsonl
- between two prefixes
< tsctl put /test/mode debug
< tsctl put /test/port 81
$ tsctl diff /app /test
- with another cluster
$ tsctl diff /app --from https://10.0.0.7:2379
! there is no such cluster
* --exit-code ends with exit code 7 when something differs. Errors have others.
* -w jsonl has \`change\` (added, removed, changed), \`key\`, and the values \`before\` and
\`after\`.
`
