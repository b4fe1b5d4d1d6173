// This table lists the problems that can occur after a server has been reached: with users,
// members, the database and clocks. `atStep` groups them by the step of `tsctl doctor` that checks
// for them. Each entry has two texts, a cause and a remedy. `diagnose` fills in their `{name}`
// placeholders, such as {where} for the endpoint. {tsctl}, {root} and {anyone} stand for a tsctl
// command line for this cluster: as the current user, as root, and without a user.
// {defrag} stands for the command that defragments every member, and {beforeDefrag} for a
// precaution that is empty unless a member is sending a snapshot.
import { atStep, permanent, transient, variant, warning } from './diagnosis-entry.js'

/** On a large database, compacting and defragmenting take longer than the default 5 seconds. */
const longTimeout = '--command-timeout 10m'
const compactAll = `{tsctl} compaction --keep 0 --physical ${longTimeout}`
const defragAndDisarm = `{defrag} ${longTimeout} && {tsctl} alarm disarm`
const rollingDefrag = '{tsctl} defrag --cluster --rolling'
const checkKeys = 'if current keys fill it ({keysHint}), delete some'
const reduceKeys =
  'a compaction alone frees too little, so delete keys (`du` lists the largest) or restart the ' +
  'members with a larger --quota-backend-bytes'
const reduceLeases =
  'stop the client that grants them, and revoke them (`lease list` has their IDs) or wait until ' +
  'they expire'
const unexplained = 'its current keys ({usage}), leases and old revisions do not explain its size'
const tryAnyway = 'pages that are no longer needed may still count as used, so try to make room'

export const clusterDiagnoses = {
  ...atStep('login', {
    authFailed: permanent(
      'there is no user {user} with this password',
      'check --user and --password, or let root set a new one (`user list` has the names): ' +
        '{root} user passwd {user}',
    ),
    userEmpty: permanent(
      'this cluster requires a user',
      'name one, and give its password at the prompt or in ETCDCTL_PASSWORD: --user=NAME',
    ),
    passwordMissing: permanent(
      'the password of user {user} is missing or empty',
      'set ETCDCTL_PASSWORD, or type the password at the prompt; in a pipeline, check that the ' +
        'job receives its secret',
    ),
    invalidAuthToken: permanent(
      'the cluster does not accept this token; it may have expired',
      'get a new one, or log in with --user=NAME instead of --auth-jwt-token',
    ),
    loginTimeout: transient(
      '{where} responds, but the login of user {user} does not finish in time',
      'allow more time with --dial-timeout=30s; logins queue up if clients log in for every ' +
        'request instead of keeping their token',
    ),
    slowLogin: warning(
      'a login takes {ms} ms at {where}',
      'let clients keep their token instead of logging in for every request, or start the ' +
        'members with a lower --bcrypt-cost and set the passwords again',
    ),
    authOff: warning(
      'authentication is off: all clients have full access, and --user has no effect',
      'leave out --user, or turn authentication on, which locks out every client without a ' +
        'user: {anyone} user add root && {anyone} auth enable',
    ),
  }),
  ...atStep('permissions', {
    permissionDenied: permanent('user {user} may not {what}', 'let root allow it {whom}: {grant}'),
    rootNeeded: permanent(
      'this is for users with the role root, which {user} does not have',
      'use such a user: --user=root',
    ),
  }),
  ...atStep('quorum', {
    severalClusters: permanent(
      'the endpoints belong to {count} clusters: {clusters}',
      'name endpoints of one cluster only: --endpoints=HOST:PORT,HOST:PORT',
    ),
    noMajority: transient(
      'only {count} of {total} members answer, too few for a majority',
      'start these again: {members}',
    ),
    neverMet: transient(
      '{where} has not met the other members of its cluster yet',
      'start those that its --initial-cluster names; its log says whom it cannot reach',
    ),
    noClusterBehind: transient(
      '{where} is a proxy, and the cluster behind it does not answer',
      'start the members there, or correct the endpoints of the proxy; for details ask a ' +
        'member directly: --endpoints=HOST:PORT',
    ),
    learnerOnly: permanent(
      '{where} is a learner, which cannot do this',
      'use a voting member: --endpoints={voter}',
    ),
    memberDown: warning(
      'member {member} does not answer; the cluster works without it',
      'start it again on its data directory',
    ),
  }),
  ...atStep('leader', {
    noLeader: transient(
      '{count} of {total} members answer, but they have no leader',
      'check that they can reach each other at their peer URLs: {peers}',
    ),
    loginWithoutLeader: variant(
      'noLeader',
      transient(
        '{where} has no leader, so no user can log in',
        'start the other members, and check that they can reach each other at their peer URLs',
      ),
    ),
  }),
  ...atStep('read', {
    tooSlow: transient(
      'the cluster works, but did not answer in time',
      'allow more time with --command-timeout=30s, and find out what is slow: {tsctl} top',
    ),
    checkFailed: transient(
      'the check failed with an unexpected error: {detail}',
      'look for that error in the logs of the members and of any proxy in front of them',
    ),
    slowRead: warning(
      'a read takes {ms} ms at {where}',
      'use a nearer endpoint, and find out what else runs there',
    ),
  }),
  ...atStep('write', {
    slowWrite: warning(
      'a write takes {ms} ms at {where}',
      'find out whether a disk is slow or a client writes too much: {tsctl} top',
    ),
  }),
  ...atStep('disk', {
    slowDisk: warning(
      'member {member} has a slow disk: {percentile} of its syncs is above {ms} ms ' +
        '(limit: {limit} ms; {count} measured)',
      'unless its machine lacks processor time, move its data directory to an SSD that no other ' +
        'program writes to',
    ),
    slowCommit: warning(
      'member {member} is slow to save its database: {percentile} of its commits is above ' +
        '{ms} ms (limit: {limit} ms; {count} measured)',
      'give it a faster disk and enough processor time, or write fewer bytes',
    ),
  }),
  ...atStep('peers', {
    slowPeer: warning(
      'member {member} has a slow connection to {peer}: since its start, {percentile} of the ' +
        'round trips is above {ms} ms (limit: {limit} ms; {count} measured)',
      'check the network and the load of both machines; if they are far apart, raise ' +
        '--heartbeat-interval to the round trip and --election-timeout to ten times that',
    ),
  }),
  ...atStep('elections', {
    lateHeartbeats: warning(
      'the leader {member} stalls: its heartbeats were late {count} times in {duration}',
      'give it more processor time, for example by raising its CPU limit, and check its disk; ' +
        'until then, transfer the leadership: {atLeader} move-leader {id}',
    ),
    leaderStalls: warning(
      'the leader {member} stalls: its heartbeats were late {count} times in {duration}, and no ' +
        'successor could be examined',
      'give it more processor time, for example by raising its CPU limit, and check its disk',
    ),
    frequentElections: warning(
      'member {member} has seen {count} leader changes in {duration} (limit: {limit} an hour)',
      'unless members were restarted, look for a slow disk, a slow network or a lack of ' +
        'processor time, and only then raise --election-timeout',
    ),
  }),
  ...atStep('watchers', {
    slowWatchers: warning(
      'member {member} has watchers that stay behind the writes: {count} (limit: 0)',
      'find the clients that read their events too slowly, and let them watch fewer keys',
    ),
    watcherLeak: warning(
      'member {member} has {count} watchers, and their number keeps rising by {rate} a second',
      'let clients cancel the watches that they no longer use; restarting such a client frees ' +
        'its watchers',
    ),
    watchStreamLeak: warning(
      'member {member} has {count} watch streams, and their number keeps rising by {rate} a second',
      'let clients share one connection and close the streams that they no longer use; ' +
        'restarting such a client frees its streams',
    ),
  }),
  ...atStep('quota', {
    quotaNearlyFull: warning(
      'the database of {where} takes {percent}% of its quota',
      `{beforeDefrag}${checkKeys}; then make room, which removes all history: ` +
        `${compactAll} && ${rollingDefrag}`,
    ),
    nearlyFullOfKeys: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} takes {percent}% of its quota, mainly for current keys ({usage})',
        `{beforeDefrag}${reduceKeys}; then make room, which removes all history: ` +
          `${compactAll} && ${rollingDefrag}`,
      ),
    ),
    nearlyFullOfHistory: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} takes {percent}% of its quota, much of it for old revisions',
        `{beforeDefrag}make room, which removes all history: ${compactAll} && ${rollingDefrag}`,
      ),
    ),
    nearlyFullOfLeases: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} takes {percent}% of its quota, much of it for {leases} leases',
        `{beforeDefrag}${reduceLeases}; then make room, which pauses one member at a time: ` +
          rollingDefrag,
      ),
    ),
    nearlyFullWithSnapshot: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} takes {percent}% of its quota, much of it for pages that an ' +
          'open snapshot holds or for old revisions',
        `{beforeDefrag}after the snapshot, make room, which removes all history: ` +
          `${compactAll} && ${rollingDefrag}`,
      ),
    ),
    nearlyFullUnexplained: variant(
      'quotaNearlyFull',
      warning(
        `the database of {where} takes {percent}% of its quota, and ${unexplained}`,
        `{beforeDefrag}${tryAnyway}, which removes all history: ` +
          `${compactAll} && ${rollingDefrag}`,
      ),
    ),
    nearlyFullOfFreePages: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} takes {percent}% of its quota, much of it for free pages',
        `{beforeDefrag}make room, which pauses one member at a time: ${rollingDefrag}`,
      ),
    ),
  }),
  ...atStep('fragmentation', {
    fragmented: warning(
      '{percent}% of the database file of {where} is free space',
      `{beforeDefrag}free it in a quiet hour, because members do not answer meanwhile: ` +
        rollingDefrag,
    ),
  }),
  ...atStep('alarms', {
    noSpace: permanent(
      'the database is full, and the cluster refuses writes',
      `{beforeDefrag}${checkKeys}; then make room, which removes all history: ` +
        `${compactAll} && ${defragAndDisarm}`,
    ),
    fullOfKeys: variant(
      'noSpace',
      permanent(
        'the database is full of current keys ({usage}), and the cluster refuses writes',
        `{beforeDefrag}${reduceKeys}; then make room, which removes all history: ` +
          `${compactAll} && ${defragAndDisarm}`,
      ),
    ),
    fullOfHistory: variant(
      'noSpace',
      permanent(
        'the database is full of old revisions and free pages, and the cluster refuses writes',
        `{beforeDefrag}make room, which removes all history: ${compactAll} && ${defragAndDisarm}`,
      ),
    ),
    fullOfLeases: variant(
      'noSpace',
      permanent(
        'the database is full of {leases} leases, and the cluster refuses writes',
        `{beforeDefrag}${reduceLeases}; then make room, ` +
          `which removes no data: ${defragAndDisarm}`,
      ),
    ),
    fullWithSnapshot: variant(
      'noSpace',
      permanent(
        'the database is full of pages that an open snapshot holds or of old revisions, and the ' +
          'cluster refuses writes',
        `{beforeDefrag}after the snapshot, make room, which removes all history: ` +
          `${compactAll} && ${defragAndDisarm}`,
      ),
    ),
    fullUnexplained: variant(
      'noSpace',
      permanent(
        `the database is full, and the cluster refuses writes, but ${unexplained}`,
        `{beforeDefrag}${tryAnyway}, which removes all history: ` +
          `${compactAll} && ${defragAndDisarm}`,
      ),
    ),
    fullOfFreePages: variant(
      'noSpace',
      permanent(
        'the database is full of free pages, and the cluster refuses writes',
        `{beforeDefrag}make room, which removes no data: ${defragAndDisarm}`,
      ),
    ),
    alarmLeft: permanent(
      'the database has room, but the alarm NOSPACE is still on, so the cluster refuses writes',
      'switch the alarm off: {tsctl} alarm disarm',
    ),
    diskFull: permanent(
      'the disk of {member} is full, and it refuses writes',
      'make room there (df -h shows where); it continues by itself',
    ),
    memoryFull: permanent(
      'the memory of {member} is full, and the cluster refuses writes',
      'start it with more memory, or delete keys; then remove all history and allow writes ' +
        `again: ${compactAll} && {tsctl} alarm disarm`,
    ),
    corrupt: permanent(
      'members hold different data (alarm CORRUPT)',
      'find the one that differs ({tsctl} endpoint hashkv --cluster), remove it and add it ' +
        'again, then: {tsctl} alarm disarm',
    ),
  }),
  ...atStep('clock', {
    clockDiffers: warning(
      'the clocks here and at {where} differ by {seconds} s',
      'synchronize both with a time server: sudo timedatectl set-ntp true',
    ),
  }),
  ...atStep('history', {
    longHistory: warning(
      'more than {count} old revisions are kept',
      'remove all but the newest 10,000: {tsctl} compaction --keep 10000; or start etcd with ' +
        '--auto-compaction-retention=1h',
    ),
  }),
  ...atStep('backup', {
    backupStopped: warning(
      'the backup in {path} has stopped',
      'read the log of its agent, or start one: {tsctl} backup follow {path}',
    ),
    backupOfOtherHistory: warning(
      'the backup in {path} belongs to another history',
      'if this cluster was restored or replaced, start the agent: {tsctl} backup follow {path}',
    ),
    backupUnrestorable: warning(
      'the newest state of the backup in {path} cannot be restored',
      'a running agent takes a new snapshot; if none runs: {tsctl} backup follow {path}',
    ),
    backupDamaged: warning(
      'a file of the backup in {path} is missing or damaged',
      'find out what is lost: {tsctl} backup verify {path}',
    ),
    backupUnreadable: warning(
      'the backup in {path} cannot be read',
      'get access to it, or correct the context: tsctl context set NAME --backup FOLDER',
    ),
  }),
}
