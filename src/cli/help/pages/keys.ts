// This module holds the manual pages of the commands that read, write and watch keys, and of the
// lease commands. `parsePages` reads this text. Its line markers are `#` command, `-` example
// title, `<` hidden setup, `$` example command, `>` its output, `!` reason why the example is not
// run for the docs, `*` note for scripts, and `+` special case, which only the reference prints.
export const keyPages = `# get
Prints keys and their values: a single key, the range from KEY up to but not including RANGE_END,
or, with --prefix, all keys that begin with KEY.
- get one key
< tsctl put /app/name shop
$ tsctl get /app/name
- print only the value
$ tsctl get /app/name --print-value-only
- get all keys that begin with /app/
< tsctl put /app/port 80
$ tsctl get /app/ --prefix
- list these keys without their values
$ tsctl get /app/ --prefix --keys-only
- list every key in the cluster
$ tsctl get "" --prefix --keys-only
- count keys
$ tsctl get /app/ --prefix --count-only
- print a sorted table
$ tsctl get /app/ --prefix -w table --columns key,value,size --sort-by size
> +-----------+-------+------+
> |    KEY    | VALUE | SIZE |
> +-----------+-------+------+
> | /app/port | 80    |  2 B |
> | /app/name | shop  |  4 B |
> +-----------+-------+------+
- pretty-print a JSON value
< tsctl put /limits '{"cpu":2,"zones":["a","b"]}'
$ tsctl get --decode /limits
- print fields of the JSON values that meet a condition
$ tsctl get /limits --columns key,value.zones.0 --where value.cpu=2
- list the two keys with the largest values
$ tsctl get / --prefix --sort-by size --order descend --limit 2 \\
$   --columns key,size
- print a table with your own column titles
$ tsctl get /limits --columns NAME:key,CPUS:value.cpu -w table
- compare a number, a size or a time; the shell needs the quotes
$ tsctl get /limits --columns key --where 'value.cpu>=2' --where 'size<1k'
- get the value at an older revision
< tsctl put /app/port 8080
$ tsctl get /app/port --rev 4 --print-value-only
- save the exact bytes of a value in a file
$ tsctl get /limits --raw > limits.json
- read a setting that may be missing
$ tsctl get /app/mode --default live
- exit with code 7 if no key begins with /jobs/
$ tsctl get /jobs/ --prefix --keys-only --limit 1 --exit-code
* A missing key prints nothing, and the exit code is 0.
* Each key and each value is followed by a newline. If your values contain newlines, use -w jsonl,
which prints one object per line.
* Keys and values are printed as raw bytes. To see unprintable bytes, use -w table or --hex.
+ --raw adds no newline, and ignores ETCDCTL_WRITE_OUT and ETCDCTL_HEX.
+ With --columns value.PATH, --raw and --default apply to that field of a JSON or YAML value.
+ --default does not hide a failed request.

# put
Stores a value under a key. Without VALUE, it reads the value from standard input, byte for byte.
With --set or --unset, it changes fields of the JSON value that the key has.
- store a string
$ tsctl put greeting hello
- store the contents of a file
< echo mode=live > settings.ini
$ tsctl put settings < settings.ini
- store a key that expires after 30 seconds
$ tsctl put worker/2 alive --ttl 30s
- write only if the key does not exist
< tsctl put owner host-1
$ tsctl put owner host-2 --if-absent
- change two fields of a JSON value, which keep their types
< tsctl put /flags/pay '{"rollout":5,"owner":"web","expires":"May"}'
$ tsctl put /flags/pay --set rollout=50 --set owner=payments
- add a field with any JSON, and remove another field
$ tsctl put /flags/pay --set 'regions:=["eu"]' --unset expires
- append an item to a list
$ tsctl put /flags/pay --set 'regions[]:="us"'
- add a field whose text is in a variable, and may contain quotes
$ X='say "hi"' && tsctl put /flags/pay --set 'note:=""' --set "note=$X"
- write only if the key still has the value that you read
$ tsctl put owner host-3 --if-value host-1
- print the previous value
$ tsctl put greeting goodbye --prev-kv
- store a value that begins with a dash
$ tsctl put offset -- -1
- attach the key to a lease, so that it expires unless the lease is renewed
$ tsctl put --lease=32695410dcc0ca06 worker/1 alive
- register a service for as long as its command runs
< printf "#!/bin/sh\\necho serving\\n" > serve
< chmod +x serve
$ tsctl put worker/3 http://10.0.0.7:80 --while -- ./serve
* \`OK\` means that a majority of the members have the value on disk.
* A plain put removes the key's lease, so that the key no longer expires. --ignore-lease keeps it.
* If the condition of --if-absent, --if-rev or --if-value is false, nothing is written and the exit
code is 7.
* --set and --unset lose no change of another client, and keep the lease of the key. If the key does
not exist, the exit code is 7.
* With --while, tsctl exits with the exit code of your command.
+ The path of --set and --unset is that of --columns: \`db.host\`, \`.db.host\` and
\`value.db.host\` name the same field, and \`tags[0]\` names an item of a list. If the JSON has a
field \`value\`, write \`.value.a\` or \`.a\` instead of \`value.a\`. The first \`=\` ends the path.
+ \`PATH=TEXT\` changes a string, a number or a boolean that exists. A string takes the text as it
is, so \`zip=01234\` stays a string. A number or a boolean takes only its own kind.
+ A TEXT is refused if it is empty, is \`@\` with the name of an existing file, or has a comma that
is followed by another field and \`=\`. \`:=\` stores such a text, as in \`--set 'note:=""'\`. Both
forms need UTF-8.
+ \`PATH:=JSON\` sets any JSON, and may add the last name of the path. An index must exist.
\`PATH[]:=JSON\` appends to a list, and creates the list if it is missing.
+ --unset removes a field of an object, but no item of a list. A missing field causes a warning. It
is refused with --strict, or if the object has a similar field.
+ --set and --unset may be repeated. They apply in their order, and are written together or not at
all. All other bytes of the value stay, and a new field follows the layout of the field before it.
+ If another client changes the key first, --set and --unset start again with the new value, until
--command-timeout. They need permission to read and to write the key. On a terminal, they print a
command that undoes the change.
+ --set and --unset refuse a Kubernetes object, a value that is not a JSON object or list, and a
field that occurs twice. Use \`edit\` to change YAML.
+ The size of a value is limited by --max-request-bytes. The server has its own limit, 1.5 MiB by
default.
+ If the key already exists, --while does not start your command, and the exit code is 7.
+ With --while, the key has a lease of 10 seconds, unless you set --ttl. If the key expires during
an outage, tsctl writes it again. If the cluster then rejects your credentials, tsctl terminates
your command and exits with 1.

# del
Deletes a single key, with --range all keys from KEY up to RANGE_END, or, with --prefix, all keys
that begin with KEY. Prints the number of deleted keys.
- delete one key
< tsctl put a 1
$ tsctl del a
- list the keys that begin with tmp/, without deleting them
< tsctl put tmp/x 1
< tsctl put tmp/y 2
$ tsctl del tmp/ --prefix --dry-run
- delete these keys, and print them with their values
$ tsctl del tmp/ --prefix --prev-kv
- delete the keys whose JSON value meets a condition
< tsctl put /jobs/1 '{"state":"done"}'
< tsctl put /jobs/2 '{"state":"running"}'
$ tsctl del /jobs/ --prefix --where value.state=done
* Deleting a missing key prints 0, and the exit code is 0.
* If KEY is empty or /, --prefix and --from-key need --yes. Without that flag, the exit code is 7.
+ With --where, --name or --regex, the deletion is not atomic. If another client changes a key after
tsctl has read it, that key is kept, and the exit code is 7.
+ --where [selects more cautiously](output-formats.md#conditions-in-del) than in \`get\`.

# txn
Runs a transaction atomically: if all comparisons are true, one list of requests runs, and otherwise
another list. Pass the transaction as flags or on standard input.

A comparison has the form FIELD("KEY") OPERATOR "VALUE". The fields are value, version, create, mod
and lease, and the operators are =, !=, < and >. The requests are get, put and del, with their
flags.

Standard input has three sections: the comparisons, the requests for success, and the requests for
failure. An empty line ends each section.
- change two keys together, but only if the value of a is 1
< tsctl put a 1
$ tsctl txn --if 'value("a") = "1"' --then 'put a 2' --then 'put b 2'
- from standard input: create a key if it is missing, or else read it
$ tsctl txn <<END
$ create("leader") = "0"
$
$ put leader host-1
$
$ get leader
$
$ END
- try to create the key again, which gives exit code 7
$ tsctl txn --if 'create("leader") = "0"' --then 'put leader host-2'
* The first line of the output is SUCCESS or FAILURE. After FAILURE, the exit code is 7 if you used
--if without --else, and 0 otherwise.
* Invalid input changes nothing. On standard input, it gives exit code 3.
* Each --then or --else takes one request. A value with spaces needs its own quotes, as in --then
'put a "b c"'.
* A request cannot span lines. Inside double quotes, write a line break as \\n and a quote as \\".

# compaction
Discards the history of all keys before a revision. Current values are kept. The freed space is
reused for new data; run \`defrag\` to return it to the file system.

If the context names a continuous backup, the command gives it a few seconds to catch up. It needs
--yes if the backup cannot be read, or still lacks revisions that will be discarded.
- keep only the latest value of each key
< tsctl put a 1
< tsctl put a 2
$ tsctl compaction 3
- older revisions can no longer be read
$ tsctl get a --rev 2
* A revision that is already compacted or in the future is an error, with exit code 1.
* With --keep, the command succeeds even if the old revisions are already compacted.

# watch
Prints changes to a key, a range or, with --prefix, all keys that begin with KEY, until it is
interrupted. It reconnects without losing or repeating events.
- watch all keys under /app/
$ tsctl watch /app/ --prefix
! runs until interrupted
- include past changes since revision 100
$ tsctl watch /app/ --prefix --rev 100
! runs until interrupted
- show which fields of JSON values change
$ tsctl watch /app/ --prefix --diff --decode
! runs until interrupted
- show events with timestamps in a table
$ tsctl watch /app/ --prefix --time -w table
! runs until interrupted
- run a command after each change
$ tsctl watch settings -- pkill -HUP nginx
! runs until interrupted
- pass each event to a program, and resume after a restart
$ tsctl watch jobs/ --prefix --initial --state jobs.rev -w jsonl -- ./work
! runs until interrupted
* Each event is three lines: PUT or DELETE, the key, and the value.
* A command after \`--\` gets the event in ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY, ETCD_WATCH_VALUE
and ETCD_WATCH_REVISION. The first three are in double quotes, with escapes such as \\n. If the
command fails, the watch exits with 1.
* If no server is reachable, the watch keeps trying. If --timeout expires during an outage, the
exit code is 2.
* If its member loses its leader, the watch continues on another member, or waits for a leader. With
-i, the watch is canceled instead.
* The exit code is 5 if changes were compacted before the watch received them, if the cluster was
restored, or if the server cancels the watch. With --state, a rejected login gives 2 instead, and a
missing permission gives 1.
+ The value of a DELETE event is an empty line.
+ With --user or --initial, the watch fails if no server is reachable at the start. To make it wait,
add --timeout or --state.
+ Once --timeout has expired, a running command finishes, and no other is started. With --state, the
next run handles the remaining events, and otherwise the exit code is 5. After an outage, the watch
first takes up to --command-timeout more to catch up. A new watch waits up to 300 ms for past
events.
+ --initial can [continue after a compaction](file-formats.md#state-file-of-a-watch). For the keys
that it lists, ETCD_WATCH_REVISION is the revision at which tsctl read them.
+ With \`-w jsonl\`, your command also gets the event on standard input, as one line of JSON. Read
large values from there, because tsctl then omits any ETCD_WATCH_ variable that exceeds the system's
size limit (128 KiB on Linux).
+ The state file is saved after each batch of events. If your command fails or is interrupted, the
next run continues after the last success. After SIGKILL, it repeats the whole batch.
+ A repeated event has its original value. To start again from the current values, delete the state
file and use --initial. Also delete what your command has stored, because that run reports no
earlier deletions.
+ If your command fails in the first batch of --initial, the next run may report the keys that were
deleted since then, and list the current values. Your command must therefore accept the deletion of
a key that it has not received.
+ With -i, each line of standard input is \`progress\` or \`watch KEY\`. Such a line accepts only
--prefix, --range, --rev, --prev-kv and --progress-notify.

# edit
Opens the value of a key in the editor set by VISUAL or EDITOR, and stores the result when the
editor exits. A value that was valid JSON or YAML must remain valid. If another client has changed
the key in the meantime, the command writes nothing, and prints the path of a file that contains
your edit.

The key keeps its lease. If the original value did not end with a newline, tsctl removes the final
newline that the editor adds. For Kubernetes objects, use \`kubectl edit\`.
- use a graphical editor, which needs a flag to wait
$ export EDITOR="code --wait"
$ tsctl edit app/settings
! opens an editor
- use a non-interactive program as the editor
< tsctl put limits '{"cpu":2}'
$ EDITOR="sed -i s/2/4/" tsctl edit limits
$ tsctl get limits
* The exit code is 7 if the key was modified concurrently, 1 if the editor fails, and 0 if the value
is unchanged.

# wait
Waits until a key exists, is deleted or has a value.

A key matches if it exists and meets --value and --where. With --prefix and --count N, the command
waits until at least N keys match at the same time. With --deleted, it waits until no key matches.
- return immediately if the key already exists
< tsctl put db/ready yes
$ tsctl wait db/ready
- wait for at most one second
$ tsctl wait db/migrated --timeout 1s; echo "exit code $?"
- wait for a field of a JSON value
< tsctl put jobs/42 '{"state":"done"}'
$ tsctl wait jobs/42 --where value.state=done
- wait until a number reaches a limit
< tsctl put jobs/finished 12
$ tsctl wait jobs/finished --where 'value>=10'
- wait until no job is running
$ tsctl wait jobs/ --prefix --deleted --where value.state=running
* The exit code is 7 if the timeout expires, or 2 if it expires during an outage. The command first
takes up to --command-timeout more to reach a server and to check the changes that it has missed.
* The exit code is 4 if a key that --where cannot judge still exists at the timeout.

# lease
A lease is a timer on the server. When it expires, its keys are deleted, and a watch of those keys
gets DELETE events. A program renews its lease while it runs, so the keys disappear if the program
dies.
- list the leases with their remaining time and keys
$ tsctl lease list --columns id,ttl,keys
- create a lease of 60 seconds, and print its ID
$ tsctl lease grant 60
- attach a key to the lease
$ tsctl put worker/1 alive --lease 32695410dcc0ca06
- renew the lease until Ctrl-C
$ tsctl lease keep-alive 32695410dcc0ca06
- end the lease now, and delete its keys
$ tsctl lease revoke 32695410dcc0ca06

# lease grant
Creates a lease that expires after TTL seconds, and prints its ID.
- create a one-minute lease
$ tsctl lease grant 60
* To print only the ID, add \`--columns id\`.

# lease revoke
Revokes a lease immediately and deletes its keys.
- revoke a lease and delete its keys
$ tsctl lease revoke 32695410dcc0ca06
* Commands take a lease ID in hexadecimal, but \`-w json\` prints it in decimal, which jq and
JavaScript may round. To get the hexadecimal ID of a key's lease, run \`get KEY --columns lease\`.

# lease timetolive
Prints the remaining TTL of a lease in seconds.
- show the remaining TTL and the attached keys
< tsctl put --lease=32695410dcc0ca06 worker/1 alive
$ tsctl lease timetolive 32695410dcc0ca06 --keys
* For an expired lease, the command prints "already expired", and exits with 0. With --exit-code, it
exits with 7.

# lease list
Prints the IDs of all leases.
- list all leases
$ tsctl lease list
- show the TTL that each lease was granted, and its keys
$ tsctl lease list --columns id,grantedTtl,keys

# lease keep-alive
Renews a lease until the command is interrupted or the lease expires.
- renew once
$ tsctl lease keep-alive --once 32695410dcc0ca06
* If the lease has expired or does not exist, the command prints "expired or revoked", and exits
with 1. With --once, it exits with 2 instead.
* The exit code is 2 if no server has responded for a whole TTL, because the lease may still exist.
`
