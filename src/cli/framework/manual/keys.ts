// This module holds the manual pages of the commands that read, write and watch keys, and of the
// lease commands.
export const keyPages = `# get
Prints keys and their values: one key, the keys from KEY up to RANGE_END (which is not included), or
with --prefix all keys that begin with KEY.

With --rev it prints them as they were at an older revision, as long as that was not compacted. With
--snapshot it reads a backup file and needs no server.

With --decode it shows objects of Kubernetes as YAML, and JSON in lines.
- one key
< tsctl put /app/name shop
$ tsctl get /app/name
- the value alone
$ tsctl get /app/name --print-value-only
- all keys that begin with /app/, without their values
< tsctl put /app/port 80
$ tsctl get /app/ --prefix --keys-only
- JSON in lines that a person can read
< tsctl put /limits '{"cpu":2,"zones":["a","b"]}'
$ tsctl get --decode /limits
- how many there are
$ tsctl get /app/ --prefix --count-only -w fields
- the value before the last change
< tsctl put /app/port 8080
$ tsctl get /app/port --rev 4 --print-value-only
* A key that does not exist prints nothing, and the exit code is 0.
* Each key and each value ends with a line feed. Where they have line feeds of their own, -w jsonl
prints an object a line instead.

# put
Stores a value under a key. Without VALUE it reads the value from standard input, byte for byte.
- a text
$ tsctl put greeting hello
- a file
< echo mode=live > settings.ini
$ tsctl put settings < settings.ini
- a value that begins with a dash
$ tsctl put offset -- -1
- a key that goes away unless its lease is renewed
$ tsctl put --lease=32695410dcc0ca06 worker/1 alive
- print what was there before
$ tsctl put greeting goodbye --prev-kv
- only if nobody else was first
< tsctl put owner host-1
$ tsctl put owner host-2 --if-absent
- for a while
$ tsctl put worker/2 alive --ttl 30s
- for as long as a command runs: a service that others find
< printf "#!/bin/sh\\necho serving\\n" > serve
< chmod +x serve
$ tsctl put worker/3 http://10.0.0.7:80 --while -- ./serve
* \`OK\` means that a majority of the cluster has the value on disk.
* Exit code 7, and nothing written, when --if-absent, --if-rev or --if-value does not hold.
* With --while the exit code is that of the command, or 7 if it did not start because the key
exists. A key that is lost in an outage is written again. When the machine dies, it stays for 10
seconds, or as long as --ttl says.

# del
Deletes one key, the keys from KEY up to RANGE_END, or with --prefix all keys that begin with KEY,
and prints how many there were.
- one key
< tsctl put a 1
$ tsctl del a
- all keys that begin with tmp/, printed before they go
< tsctl put tmp/x 1
< tsctl put tmp/y 2
$ tsctl del tmp/ --prefix --prev-kv
* Deleting what is not there prints 0, and the exit code is 0.

# txn
Reads a transaction from standard input: comparisons, then what to do when all of them hold, then
what to do when one does not. An empty line ends each part. Everything happens at one revision, or
not at all.

A comparison is FIELD("KEY") OPERATOR "VALUE"; fields are value, version, create, mod and lease,
operators =, !=, < and >. The other lines are get, put and del with their flags.
- create a key only if it does not exist
$ tsctl txn <<END
$ create("leader") = "0"
$
$ put leader host-1
$
$ get leader
$
$ END
- the same again: now it exists
$ tsctl txn <<END
$ create("leader") = "0"
$
$ put leader host-2
$
$ get leader
$
$ END
* The first line of the output is SUCCESS or FAILURE. A failed comparison is no error: the exit code
is 0.
* Input that cannot be read ends with exit code 3, and nothing was changed.

# compaction
Drops the history of all keys before a revision. The keys themselves stay. It frees space for new
data; \`defrag\` gives the space back to the file system.
- keep the newest value of each key, and nothing older
< tsctl put a 1
< tsctl put a 2
$ tsctl compaction 3
- older revisions are gone
$ tsctl get a --rev 2
* A revision that was compacted before, or is in the future, is an error: exit code 1.

# watch
Prints changes of a key, of a range, or with --prefix of all keys that begin with KEY, as they
happen, until it is interrupted. After a restart of the cluster or a lost connection it goes on
without losing or repeating a change.

With a command behind \`--\` it runs that command for each change; the change is in
ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and ETCD_WATCH_REVISION. With \`-w jsonl\`
the command also gets it on standard input, as a line of JSON.

With --state a watch goes on where its last run ended. A change counts as handled when it is printed
and its command has ended; after a kill the last ones may be repeated.
- every change below /app/
$ tsctl watch /app/ --prefix
! no end
- with the time of each, as one table
$ tsctl watch /app/ --prefix --time -w table
! no end
- what has changed since revision 100, too
$ tsctl watch /app/ --prefix --rev 100
! no end
- reload a program when its settings change
$ tsctl watch settings -- pkill -HUP nginx
! no end
- hand each change to a program, and miss none when this is restarted
$ tsctl watch jobs/ --prefix --initial --state jobs.rev -w jsonl -- ./work
! no end
* Each change is three lines: PUT or DELETE, the key, the value (empty after a DELETE).
* A start revision that was compacted is an error: exit code 1.

# edit
Opens the value of a key in the editor that VISUAL or EDITOR names, and stores it when the editor
ends. A value that was JSON or YAML must still be. If somebody else changed the key meanwhile,
nothing is written, and your edit is kept in a file that is named.

The key keeps its lease. Where the last line of the value was not ended, the line end that editors
add is left out. With --decode, JSON that is stored on one line is shown on many, and stored on one
line again. Objects that Kubernetes stores are refused, also with --decode: use \`kubectl edit\`.
- an editor with a window of its own needs a flag to wait
$ export EDITOR="code --wait"
$ tsctl edit app/settings
! opens an editor
- a program can be the editor, too
< tsctl put limits '{"cpu":2}'
$ EDITOR="sed -i s/2/4/" tsctl edit limits
$ tsctl get limits
* Exit code 7 when somebody else changed the key meanwhile, 1 when the editor fails, 0 when it
changes nothing.

# wait
Waits until a key exists, with --deleted until it is gone, with --value until it has that value. For
scripts that start things in order.
- a key that is there already
< tsctl put db/ready yes
$ tsctl wait db/ready
- at most a second
$ tsctl wait db/migrated --timeout 1s; echo "exit code $?"
* Exit code 7 when the time is over.

# lease
A lease is a countdown on the server. Keys that are attached to it (\`put --lease\`) are deleted
when it ends. A program renews its lease for as long as it runs; when it dies, its keys are deleted.

# lease grant
Makes a lease of TTL seconds and prints its ID.
- a lease of a minute
$ tsctl lease grant 60
* The ID is the second word of the output.

# lease revoke
Ends a lease at once and deletes its keys.
- end a lease and its key
$ tsctl lease revoke 32695410dcc0ca06

# lease timetolive
Prints how many seconds a lease has left, with --keys also the keys attached to it.
- what is left, and for which keys
< tsctl put --lease=32695410dcc0ca06 worker/1 alive
$ tsctl lease timetolive 32695410dcc0ca06 --keys
* A lease that has ended prints "already expired", and the exit code is 0.

# lease list
Prints the IDs of all leases.
- all leases
$ tsctl lease list

# lease keep-alive
Renews a lease until it is interrupted or the lease ends. With --once it renews it one time.
- renew once
$ tsctl lease keep-alive --once 32695410dcc0ca06
`
