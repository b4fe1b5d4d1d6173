// This module holds the manual pages of `mirror`. page.ts describes their format.

export const mirrorPages = `
# mirror
A mirror keeps a copy of a prefix in another cluster, as a standby or to move an application. The
source is the current cluster, and --to names the destination. A mirror repeats a mistaken deletion
at once, so it does not replace a backup.
- keep a copy of /app in the cluster of the context dr
$ tsctl mirror follow /app --to dr
- check that the copy is up to date
$ tsctl mirror status --to dr --max-lag 1m

# mirror follow
Runs the mirror agent, which copies the keys under PREFIX to another cluster, and then copies every
change until it is stopped. The agent stores its position in the destination, so it resumes after a
restart. If you start a second agent for the same mirror, that agent waits as a standby. At the
first start, the destination prefix must be empty or have the same keys and values as the source.

The mirror stops if the source was restored or another client changes the copy, because the copy may
then hold the only newer data.
- keep a copy of /app in the cluster of the context dr
$ tsctl mirror follow /app --to dr
! runs until interrupted
- use another prefix, and serve metrics
$ tsctl mirror follow /app /standby/app --to dr --metrics 127.0.0.1:9380
! runs until interrupted
* The exit code is 0 after SIGINT or SIGTERM, or if the mirror is promoted while the agent runs.
* The exit code is 7 if the mirror has stopped, was promoted earlier, or cannot start.

# mirror status
Prints the state, the lag and the number of keys of each mirror in the destination cluster. With
PREFIX, it prints only the mirror that has this destination prefix. The command does not need the
source cluster. An idle mirror shows a lag of up to 15 seconds.
- check all mirrors from a monitoring system
$ tsctl mirror status --to dr --max-lag 1m
! needs a second cluster
* The exit code is 1 if there is no mirror or if another client has changed the copy. It is also 1
if a mirror has stopped, cannot be read, or fails --max-lag.

# mirror promote
Ends a mirror, so that applications can write to the copy. First stop the applications that write to
the source. The command waits for the last changes, compares all keys, and makes every agent exit.
If the mirror is already promoted, the command compares the keys again.

To promote a copy of the keys of Kubernetes, the destination must be compacted at a higher revision
than the source has reached. docs/guides/mirror.md describes how to prepare the destination.
- rehearse the switch
$ tsctl mirror promote /app --to dr --dry-run
! needs a second cluster
- switch to the copy
$ tsctl mirror promote /app --to dr
! needs a second cluster
- switch to the copy after the source was lost
$ tsctl mirror promote /app --to dr --force
! needs a second cluster
* The exit code is 7 if a check refused the promotion, or if --force promoted an unusable copy.

# mirror reset
Makes the copy equal to the source, as \`copy --prune\` does, so that an agent can continue.
Whatever exists only in the copy is deleted. Stop the agents first, and start them again afterwards.
- restart a mirror that has stopped, with a preview first
$ tsctl mirror reset /app --to dr --dry-run
$ tsctl mirror reset /app --to dr
! needs a second cluster
* In a script, you must add --yes to overwrite or delete keys, or to reset a mirror that was
promoted.
`
