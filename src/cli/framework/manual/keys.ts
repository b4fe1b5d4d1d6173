// This module holds the manual pages of the commands that read, write and watch keys, and of the
// lease commands. `parsePages` reads this text. Its line markers are `#` command, `-` example
// title, `<` hidden setup, `$` example command, `!` reason why the example is not run for the docs,
// and `*` note for scripts.
export const keyPages = `# get
Prints keys and their values: a single key, the range from KEY up to but not including RANGE_END,
or, with --prefix, all keys that begin with KEY.
- get one key
< tsctl put /app/name shop
$ tsctl get /app/name
- print only the value
$ tsctl get /app/name --print-value-only
- list the keys that begin with /app/, without values
< tsctl put /app/port 80
$ tsctl get /app/ --prefix --keys-only
- pretty-print a JSON value
< tsctl put /limits '{"cpu":2,"zones":["a","b"]}'
$ tsctl get --decode /limits
- count keys
$ tsctl get /app/ --prefix --count-only
- print fields of the JSON values that meet a condition
$ tsctl get /limits --columns key,value.zones.0 --where value.cpu=2
- get the value at an older revision
< tsctl put /app/port 8080
$ tsctl get /app/port --rev 4 --print-value-only
- save the exact bytes of a value in a file
$ tsctl get /limits --raw > limits.json
- read a setting that may be missing
$ tsctl get /app/mode --default live
- test whether any key begins with /jobs/; only the exit code 7 means that none does
$ tsctl get /jobs/ --prefix --keys-only --limit 1 --exit-code
* A missing key prints nothing, and the exit code is 0.
* --raw prints one value without a final newline, whatever ETCDCTL_WRITE_OUT and ETCDCTL_HEX are.
The exit code is 7 if the key is missing, and 0 if its value is empty. With --columns value.PATH, it
prints that field, or exits with 7. --default replaces a missing key or field, but no failure.
* Each key and each value is followed by a newline. If they may contain newlines, use -w jsonl,
which prints one object per line.

# put
Stores a value under a key. Without VALUE, it reads the value from standard input, byte for byte.
- store a string
$ tsctl put greeting hello
- store the contents of a file
< echo mode=live > settings.ini
$ tsctl put settings < settings.ini
- store a value that begins with a dash
$ tsctl put offset -- -1
- attach the key to a lease, so that it expires unless the lease is renewed
$ tsctl put --lease=32695410dcc0ca06 worker/1 alive
- print the previous value
$ tsctl put greeting goodbye --prev-kv
- write only if the key does not exist
< tsctl put owner host-1
$ tsctl put owner host-2 --if-absent
- write only if the key still has the value that you read
$ tsctl put owner host-3 --if-value host-1
- store a key that expires after 30 seconds
$ tsctl put worker/2 alive --ttl 30s
- register a service for as long as its command runs
< printf "#!/bin/sh\\necho serving\\n" > serve
< chmod +x serve
$ tsctl put worker/3 http://10.0.0.7:80 --while -- ./serve
* \`OK\` means that a majority of the members have the value on disk.
* If the condition of --if-absent, --if-rev or --if-value fails, nothing is written and the exit
code is 7.
* With --while, the exit code is the command's, or 7 if the command was not started because the key
exists. A key that is lost in an outage is written again. If this machine fails, the key expires
after 10 seconds, or after --ttl. If the key has expired and the cluster refuses the user or the
client certificate, the command is terminated, and the exit code is 1.

# del
Deletes a single key, the range from KEY up to RANGE_END, or, with --prefix, all keys that begin
with KEY. Prints the number of deleted keys.
- delete one key
< tsctl put a 1
$ tsctl del a
- delete all keys that begin with tmp/, and print them
< tsctl put tmp/x 1
< tsctl put tmp/y 2
$ tsctl del tmp/ --prefix --prev-kv
- delete the keys whose JSON value meets a condition
< tsctl put /jobs/1 '{"state":"done"}'
< tsctl put /jobs/2 '{"state":"running"}'
$ tsctl del /jobs/ --prefix --where value.state=done
* Deleting a missing key prints 0, and the exit code is 0.
* With --where, --name or --regex, the keys are deleted in batches, not at one revision. A key that
has changed since it was read stays, and the exit code is 7. A value that lacks the field stays too.

# txn
Reads a transaction from standard input in three sections: the comparisons, the requests to run if
all of them succeed, and the requests to run otherwise. An empty line ends each section. The
transaction is applied atomically, at a single revision.

A comparison has the form FIELD("KEY") OPERATOR "VALUE". The fields are value, version, create, mod
and lease, and the operators are =, !=, < and >. The requests are get, put and del, with their
flags. Each --then or --else takes one request, in which a value with spaces needs quotes.
- create a key only if it does not exist
$ tsctl txn <<END
$ create("leader") = "0"
$
$ put leader host-1
$
$ get leader
$
$ END
- run it again, now that the key exists
$ tsctl txn <<END
$ create("leader") = "0"
$
$ put leader host-2
$
$ get leader
$
$ END
* The first line of the output is SUCCESS or FAILURE. After a failed comparison, the exit code is 0,
but 7 if there is an --if and no --else.
* Invalid input exits with code 3 and changes nothing.

# compaction
Discards the history of all keys before a revision. Current values are kept. The freed space is
reused for new data; run \`defrag\` to return it to the file system.

If the context's backup lacks some of these revisions, the command waits for its agent (2 seconds,
or 10 for a bucket) and then warns. It also warns if it cannot read the backup within 5 seconds.
After a warning, --keep asks for confirmation on a terminal.
- keep only the latest value of each key
< tsctl put a 1
< tsctl put a 2
$ tsctl compaction 3
- older revisions can no longer be read
$ tsctl get a --rev 2
* A revision that is already compacted or in the future is an error, with exit code 1.
* With --keep, a cluster that is already compacted that far is not an error.

# watch
Prints changes to a key, a range or, with --prefix, all keys that begin with KEY, until it is
interrupted. After a lost connection or a quick restart, it resumes without losing or repeating
events. As in etcdctl, it exits with 5 if its member has no leader for some seconds. With --state,
it reports that outage and waits, and exits with 5 only if --timeout ends the wait.

If a command follows \`--\`, it is run for each event, with ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY,
ETCD_WATCH_VALUE and ETCD_WATCH_REVISION set. As in etcdctl, the first three include quotes. For
the keys of --initial, the revision is that at which they were read. With
\`-w jsonl\`, the command also receives the event on standard input as a line of JSON, and a
variable that is too large for the system (128 KiB on Linux) is left unset.

With --state, the watch resumes where its previous run stopped; give each watch its own file. After
a kill or a failed command, the last events may be repeated. If the saved revision is compacted, it
exits with 1, or with --initial continues and warns that it may miss deletions. The same
happens if it finds that the cluster was restored. A missing or empty file means a first run. To
wait for a cluster that is unavailable from the start, add --timeout.

With -i, each line of standard input is \`progress\` or \`watch KEY\`. A line takes only --prefix,
--rev, --prev-kv and --progress-notify. --decode and --where go on the command line.

With --where, other events are not printed or counted, and run no command. A deletion has no value:
value.state=done omits deletions, and value.state!=done includes them.
- watch all keys under /app/
$ tsctl watch /app/ --prefix
! runs until interrupted
- show which fields of JSON values change
$ tsctl watch /app/ --prefix --diff --decode
! runs until interrupted
- show events with timestamps in a table
$ tsctl watch /app/ --prefix --time -w table
! runs until interrupted
- include past changes since revision 100
$ tsctl watch /app/ --prefix --rev 100
! runs until interrupted
- reload a program when its settings change
$ tsctl watch settings -- pkill -HUP nginx
! runs until interrupted
- pass each event to a program, and resume after a restart
$ tsctl watch jobs/ --prefix --initial --state jobs.rev -w jsonl -- ./work
! runs until interrupted
* Each event is three lines: PUT or DELETE, the key, and the value (empty for DELETE).
* A compacted --rev gives exit code 5. A command that fails ends the watch with exit code 1.

# edit
Opens the value of a key in the editor set by VISUAL or EDITOR, and stores the result when the
editor exits. A value that was valid JSON or YAML must remain valid. If the key was modified
concurrently, nothing is written, and the path of a file with your edit is printed.

The key keeps its lease. If the value had no trailing newline, the one that editors add is removed.
For Kubernetes objects, use \`kubectl edit\`.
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
Waits until a key exists, is deleted or has a value. Use it in scripts that start services in order.

A key matches if it exists and meets --value and --where. With --prefix, the command waits until
--count keys match at the same revision or, with --deleted, until none does.
- return immediately if the key already exists
< tsctl put db/ready yes
$ tsctl wait db/ready
- wait for at most one second
$ tsctl wait db/migrated --timeout 1s; echo "exit code $?"
- wait for a field of a JSON value
< tsctl put jobs/42 '{"state":"done"}'
$ tsctl wait jobs/42 --where value.state=done
- wait until no job is running
$ tsctl wait jobs/ --prefix --deleted --where value.state=running
* The exit code is 7 if the timeout expires.

# lease
A lease is a timer on the server. Keys that are attached to it (\`put --lease\`) are deleted when it
expires. A program renews its lease while it runs, so its keys are deleted if it dies.
- create a lease of 60 seconds
$ tsctl lease grant 60
- renew it until Ctrl-C
$ tsctl lease keep-alive 32695410dcc0ca06
- list the leases with their remaining time and keys
$ tsctl lease list --columns id,ttl,keys

# lease grant
Creates a lease that expires after TTL seconds, and prints its ID.
- create a one-minute lease
$ tsctl lease grant 60
* The ID is the second field of the output. With --columns id, it is the whole output.

# lease revoke
Revokes a lease immediately and deletes its keys.
- revoke a lease and delete its keys
$ tsctl lease revoke 32695410dcc0ca06

# lease timetolive
Prints the remaining TTL of a lease in seconds.
- show the remaining TTL and the attached keys
< tsctl put --lease=32695410dcc0ca06 worker/1 alive
$ tsctl lease timetolive 32695410dcc0ca06 --keys
* An expired lease prints "already expired", and the exit code is 0.

# lease list
Prints the IDs of all leases. On a terminal, -w table adds the remaining time and the first keys.
- list all leases
$ tsctl lease list
- show the TTL that each lease was granted, and its keys
$ tsctl lease list --columns id,grantedTtl,keys

# lease keep-alive
Renews a lease until the command is interrupted or the lease expires.
- renew once
$ tsctl lease keep-alive --once 32695410dcc0ca06
`
