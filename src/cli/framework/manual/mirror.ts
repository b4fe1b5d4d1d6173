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
Copies the keys under PREFIX to another cluster, and then every change, until it is stopped. Its
position is stored in the destination, so it resumes after a restart. A second agent waits as a
standby. At the first start, the destination prefix must be empty or equal to the source.

The mirror stops if the source was restored or another client changes the copy, because the copy may
then hold the only newer data.
- keep a copy of /app in the cluster of the context dr
$ tsctl mirror follow /app --to dr
! runs until interrupted
- use another prefix, and serve metrics
$ tsctl mirror follow /app /standby/app --to dr --metrics 127.0.0.1:9380
! runs until interrupted
* The exit code is 0 after a signal, or after a promotion while the agent runs.
* It is 7 if the mirror has stopped, was promoted earlier, or cannot start.

# mirror status
Prints the state, the lag and the number of keys of the mirrors in a destination, or of the one with
this destination prefix. It does not need the source. An idle mirror shows a lag of up to 15 s.
- check all mirrors from a monitoring system
$ tsctl mirror status --to dr --max-lag 1m
! needs a second cluster
* The exit code is 1 if there is no mirror, or if one has stopped or cannot be read.
* With --max-lag, it is also 1 if a mirror is promoted or further behind, or its copy was changed.

# mirror promote
Ends a mirror, so that applications can write to the copy. Stop the writers of the source first.
The command waits for the last changes, compares all keys, and makes every agent exit. A copy that
is already promoted is compared again. The keys of Kubernetes need a destination that is compacted
beyond the revision of the source.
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
* It is 1 or 2 if a cluster does not respond, for example because it has no quorum.

# mirror reset
Makes the copy equal to the source, as \`copy --prune\` does, so that an agent can continue.
Whatever exists only in the copy is deleted. Stop the agents first, and start them again afterwards.
- restart a mirror that has stopped, with a preview first
$ tsctl mirror reset /app --to dr --dry-run
$ tsctl mirror reset /app --to dr
! needs a second cluster
* Without a terminal, overwriting or deleting keys, or taking over a promoted copy, needs --yes.
* A reset that fails after it may have changed a key leaves the mirror stopped.
`
