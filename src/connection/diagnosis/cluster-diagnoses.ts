// This table lists the problems that can occur after a server has been reached: with users,
// members, the database and clocks. `atStep` groups them by the step of `tsctl doctor` that checks
// for them. Each entry has two texts, a cause and a remedy. `diagnose` fills in their `{name}`
// placeholders, such as {where} for the endpoint. {tsctl}, {root} and {anyone} stand for a tsctl
// command line for this cluster: as the current user, as root, and without a user.
// {defrag} stands for the command that defragments every member, and {beforeDefrag} for a
// precaution that is empty unless a member is sending a snapshot.
import {
  atStep,
  formatCommandLines,
  permanent,
  transient,
  variant,
  warning,
} from './diagnosis-entry.js'

/** On a large database, compacting and defragmenting take longer than the default 5 seconds. */
const longTimeout = '--command-timeout 10m'
const compactAll = `{tsctl} compaction --keep 0 --physical ${longTimeout}`
const disarm = '{tsctl} alarm disarm'
const rollingDefrag = '{tsctl} defrag --cluster --rolling'
const compactAndDefrag = formatCommandLines([`${rollingDefrag} --compact 0`])
const defragAndDisarm = formatCommandLines([`{defrag} --disarm ${longTimeout}`])
const compactDefragAndDisarm = formatCommandLines([`{defrag} --compact 0 --disarm ${longTimeout}`])
const repeatable = 'if the role already exists, first check with `role get` what else it allows'
const checkKeys = 'delete the keys that you do not need ({keysHint})'
const reduceKeys =
  'delete keys (`du` lists the largest), or restart the members with a larger --quota-backend-bytes'
const reduceLeases =
  'stop the client that creates the leases, ' +
  'and revoke them (`lease list` has their IDs) or wait until they expire'
const replaceWrongMember =
  'save a snapshot of every member, because the majority may be wrong too; then replace only ' +
  'a member whose data is wrong, with `member replace`'
const completeOrUndoRestore =
  'if a restore has reached only some members, choose which data to keep\n' +
  'for the restored data: stop the other members, restore them with the same snapshot, ' +
  'members, --start-revision and token, and start them\n' +
  'for the old data: stop the restored members, put back their old files (`snapshot restore ' +
  '--replace` keeps them as member.DATE beside member), and start them'
const unexplained = 'for an unknown reason'
const tryAnyway = 'try to compact and defragment'

const lostMembersRemedy =
  'if they will not return, `doctor --from DATA_DIR --lost NAME` plans the recovery on a ' +
  'remaining, stopped member'

export const clusterDiagnoses = {
  ...atStep('login', {
    authFailed: permanent(
      'there is no user {user} with this password',
      'check --user and --password, or set a new password as root (`user list` shows the users): ' +
        '{root} user passwd {user}',
    ),
    rootAuthFailed: variant(
      'authFailed',
      permanent(
        'the password of user root is wrong',
        'if it is lost, stop a member and set a new password with `user passwd --data-dir`',
      ),
    ),
    twoPasswords: variant(
      'authFailed',
      permanent(
        '{userSource} and {passwordSource} both give a password, so all of {userSource} was ' +
          "sent as the user's name",
        'remove {passwordSource}, or give only the name in {userSource}; if the name does have ' +
          'a colon, check the password',
      ),
    ),
    passwordLineBreak: variant(
      'authFailed',
      permanent(
        'the rejected password of user {user} contains a line break',
        'remove the line break, which often comes from the end of a file',
      ),
    ),
    noPasswordUser: variant(
      'authFailed',
      permanent(
        'user {user} has no password, and can log in only with a client certificate',
        'remove the user and the password, and give a certificate for that name: {certFlag}FILE',
      ),
    ),
    certificateWithoutUser: variant(
      'userEmpty',
      permanent(
        'the client certificate has no common name, so it names no user',
        "log in with {userFlag}NAME, or use a certificate whose CN is a user's name",
      ),
    ),
    userEmpty: permanent(
      'this cluster requires a user',
      'log in with {userFlag}NAME (type the password at the prompt, or {givePassword}); ' +
        'credentials in a URL are not used',
    ),
    passwordMissing: permanent(
      'the password of user {user} is missing or empty',
      '{givePassword}, or type the password at the prompt; in CI, ' +
        'check that the secret with the password is passed to the job',
    ),
    passwordIgnored: variant(
      'passwordMissing',
      permanent(
        'ETCDCTL_PASSWORD is ignored, because it may be meant for another cluster or user',
        'unset {variables}, or type the password of user {user} at the prompt',
      ),
    ),
    passwordCommandFailed: permanent(
      'the password cannot be read: {detail}',
      'correct the command with `context set NAME --password-command COMMAND`',
    ),
    invalidAuthToken: permanent(
      'the cluster does not accept this token, which may have expired or be from another cluster',
      'get a new one with `auth token`, or remove ETCDCTL_AUTH_JWT_TOKEN and --auth-jwt-token ' +
        'and log in with {userFlag}NAME',
    ),
    loginTokenRejected: variant(
      'invalidAuthToken',
      permanent(
        'a member does not accept the token from the login of user {user}',
        'check that all endpoints belong to one cluster, and that its members have the same ' +
          '--auth-token',
      ),
    ),
    loginTimeout: transient(
      '{where} responds, but the login of user {user} does not finish in time',
      'allow more time with --dial-timeout=30s (common causes are a slow link or disk, and other ' +
        'clients that log in for every request)',
    ),
    slowLogin: warning(
      'a login takes {ms} ms at {where}, not counting the distance from here',
      'a login is a write, so repair a slow disk first; otherwise make clients reuse their token ' +
        'instead of logging in for every request, or start the members with a lower ' +
        '--bcrypt-cost and set the passwords again',
    ),
    authOff: warning(
      'authentication is off: all clients have full access, and --user has no effect',
      'leave out --user, or turn authentication on, which locks out every client without a ' +
        'user; if the user root exists, make sure that you know its password:' +
        formatCommandLines(['{anyone} user add root', '{anyone} auth enable']),
    ),
  }),
  ...atStep('permissions', {
    permissionDenied: permanent('{caller} has no {what}', 'to grant access {whom}, run:{grant}'),
    rangeTooWide: variant(
      'permissionDenied',
      permanent(
        'this request covers keys that {caller} may not {action}',
        'limit the command to what this user may {action}: {permitted}',
      ),
    ),
    noRole: variant(
      'permissionDenied',
      permanent(
        '{caller} has no role, and so no {what}',
        `grant access through a new role{scope}; ${repeatable}:{grant}`,
      ),
    ),
    noSuchUser: variant(
      'permissionDenied',
      permanent(
        'the client certificate is for {caller}, who does not exist in this cluster',
        `use the certificate of another user, or add this one{scope}; ${repeatable}:{grant}`,
      ),
    ),
    rootNeeded: permanent(
      'this request needs the role root, which {caller} does not have',
      'run the command as a user with that role: {userFlag}root',
    ),
  }),
  ...atStep('quorum', {
    severalClusters: permanent(
      'the endpoints belong to {count} clusters: {clusters}',
      'use the endpoints of only one cluster: {endpointsFlag}HOST:PORT,HOST:PORT',
    ),
    overlappingClusters: variant(
      'severalClusters',
      permanent(
        'the endpoints belong to {count} clusters that list the same peer URLs: {clusters}',
        completeOrUndoRestore,
      ),
    ),
    memberCopies: variant(
      'severalClusters',
      permanent(
        'the endpoints {endpoints} have one member ID, but lead to separate clusters',
        'this follows a restore without --name, --initial-cluster and ' +
          '--initial-advertise-peer-urls; stop the clients, save a snapshot of each endpoint, ' +
          'and compare them with `diff`; then restore the right one on every member with these ' +
          'flags',
      ),
    ),
    noMajority: transient(
      'only {count} of {total} members respond, too few for a quorum',
      'check and restart the members that do not respond: {members}; for one that does not ' +
        `start, \`doctor --from DATA_DIR\` plans the recovery; ${lostMembersRemedy}`,
    ),
    noMajorityFromHere: variant(
      'noMajority',
      transient(
        'only {count} of {total} members can be reached from here, and they show no quorum',
        'check whether the others are running: {members}; {routeAdvice}',
      ),
    ),
    noMemberResponds: variant(
      'noMajority',
      transient(
        'no member responds from here, so the state of the quorum is not known',
        'check that the members run and can be reached; on a slow link, give `status` and ' +
          '`doctor` a longer --timeout',
      ),
    ),
    neverMet: transient(
      '{where} has not yet connected to the other members of its cluster',
      'start the other members listed in --initial-cluster; ' +
        "this member's log names the peers that it cannot reach",
    ),
    noClusterBehind: transient(
      '{where} is a proxy, and the cluster behind it does not respond',
      "check the members and the proxy's endpoints, or connect to a member directly: " +
        '{endpointsFlag}HOST:PORT',
    ),
    learnerOnly: permanent(
      '{where} is a learner, which cannot serve this request',
      'use a voting member: {endpointsFlag}{voter}',
    ),
    memberDown: warning(
      'member {member} does not respond; the cluster works without it',
      'restart it with its existing data directory; if it does not start, check that with ' +
        '`doctor --from`, or let it join again: {tsctl} member replace {id} --data-dir DATA_DIR',
    ),
    memberDownFromHere: variant(
      'memberDown',
      warning(
        'member {member} is down or cannot be reached from here; the cluster works without it',
        'check whether it is running; {routeAdvice}',
      ),
    ),
    memberNotStarted: variant(
      'memberDown',
      warning(
        'member {member} has never joined this cluster, which works without it',
        'if the cluster was restored, stop this member, restore it with the same snapshot, ' +
          'members, --start-revision and token, and start it\n' +
          'if the member was added, start it with ' +
          '--initial-cluster-state=existing and an empty data directory, or remove it if that ' +
          'was a mistake: {tsctl} member remove {id}',
      ),
    ),
    memberCutOff: transient(
      'member {member} responds, but has no connection to the leader, and receives no writes',
      'check its peer URL, its peer certificates and the network; its log names the peers that ' +
        'it cannot reach',
    ),
    memberStalled: transient(
      "member {member} is behind the leader, and does not apply the leader's log",
      'check its connection to the peer URL of the leader, its disk and its log',
    ),
    memberNotServing: transient(
      'member {member} reports its status, but does not serve a linearizable read',
      'check whether its disk or its log output hangs, and whether its messages reach the ' +
        'leader; stop or remove no other member until it is repaired',
    ),
    notServing: transient(
      'no member serves a linearizable read, although {members} reported a leader',
      "check whether the members' disks or log outputs hang, and the network between them",
    ),
    separateCluster: permanent(
      'member {member} runs a cluster of its own, so its clients read and write other data',
      'stop it, and keep its data directory, which has the writes that it has accepted; if the ' +
        'other members have the right data and a leader, add it again: ' +
        '{tsctl} member replace {id} --data-dir DATA_DIR',
    ),
    otherClusterAtUrl: variant(
      'separateCluster',
      permanent(
        'another cluster responds at {url}, the URL of member {member}',
        `${completeOrUndoRestore}\nif there was no restore, stop that server, and let the member ` +
          'join again: {tsctl} member replace {id} --data-dir DATA_DIR',
      ),
    ),
  }),
  ...atStep('leader', {
    noLeader: transient(
      '{count} of {total} members respond, but they have no leader',
      'check that they can reach each other at their peer URLs: {peers}',
    ),
    loginWithoutLeader: variant(
      'noLeader',
      transient(
        '{where} has no leader, so no user can log in',
        'start the other members, and check that they can reach each other at their peer URLs; ' +
          lostMembersRemedy,
      ),
    ),
  }),
  ...atStep('consistency', {
    membershipDiffers: permanent(
      'member {member} has another member list than the other members',
      'compare `member list` at the endpoint of each member, and change no membership until you ' +
        'know which list is right',
    ),
    hashesDiffer: variant(
      'dataDiffers',
      permanent(
        'the members have different data at the same revision; the hash differs on {members}',
        `find the keys that differ with \`diff\`, and ${replaceWrongMember}`,
      ),
    ),
    revisionsDiffer: variant(
      'dataDiffers',
      permanent(
        'the members have applied the same log with different results; the revision differs on ' +
          '{members}',
        `find the lost writes with \`diff\`, and ${replaceWrongMember}`,
      ),
    ),
  }),
  ...atStep('read', {
    tooSlow: transient(
      'the cluster is reachable, but did not respond in time',
      'allow more time with --command-timeout=30s, and find out what is slow: {tsctl} top',
    ),
    checkFailed: transient(
      'the check failed with an unexpected error: {detail}',
      'look for that error in the logs of the members and of any proxy in front of them',
    ),
    slowRead: warning(
      'a read takes {ms} ms at {where}, not counting the distance from here',
      'check the load on its machine, and the network between the members',
    ),
  }),
  ...atStep('write', {
    slowWrite: warning(
      'a write takes {ms} ms at {where}, not counting the distance from here',
      'find out whether a disk is slow or a client writes too much: {tsctl} top',
    ),
  }),
  ...atStep('disk', {
    slowDisk: warning(
      'member {member} has a slow disk: {percentile} of its fsync times is above {ms} ms ' +
        '(warning threshold: {limit} ms; {count} samples)',
      'check whether its machine is short of CPU; ' +
        'if not, move its data directory to a dedicated SSD',
    ),
    slowCommit: warning(
      'member {member} is slow to save its database: ' +
        '{percentile} of its commit times is above {ms} ms (warning threshold: {limit} ms; ' +
        '{count} samples)',
      'give it a faster disk and enough CPU, or make clients write less data',
    ),
  }),
  ...atStep('peers', {
    slowPeer: warning(
      'member {member} has a slow connection to {peer}: since the member started, ' +
        '{percentile} of the round-trip times is above {ms} ms (warning threshold: {limit} ms; ' +
        '{count} samples)',
      'check the network and the load of both machines; if they are far apart, raise ' +
        '--heartbeat-interval to the round-trip time and --election-timeout to ten times that',
    ),
  }),
  ...atStep('elections', {
    lateHeartbeats: warning(
      'the leader {member} stalls: its heartbeats were late {count} times in {duration}',
      'give it more CPU, for example by raising its CPU limit, and check its disk; ' +
        'until then, transfer the leadership: {atLeader} move-leader {id}',
    ),
    leaderStalls: warning(
      'the leader {member} stalls: its heartbeats were late {count} times in {duration}, and no ' +
        'other member could be checked as a replacement',
      'give it more CPU, for example by raising its CPU limit, and check its disk',
    ),
    frequentElections: warning(
      'member {member} has seen {count} leader changes in {duration} (warning threshold: ' +
        '{limit} per hour)',
      'if restarts do not explain them, look for a slow disk, ' +
        'a slow network or a CPU shortage; raise --election-timeout only as a last resort',
    ),
  }),
  ...atStep('watchers', {
    slowWatchers: warning(
      'member {member} has watchers that lag behind the writes: {count}',
      'find the clients that read their events too slowly, and make them watch fewer keys',
    ),
    watcherLeak: warning(
      'member {member} has {count} watchers, and their number keeps rising by {rate} per second',
      'make clients cancel the watches that they no longer use; restarting such a client frees ' +
        'its watchers',
    ),
    watchStreamLeak: warning(
      'member {member} has {count} watch streams, ' +
        'and their number keeps rising by {rate} per second',
      'make clients share one connection and close the streams that they no longer use; ' +
        'restarting such a client frees its streams',
    ),
  }),
  ...atStep('quota', {
    quotaNearlyFull: warning(
      'the database of {where} uses {percent}% of its quota',
      `{beforeDefrag}${checkKeys}\nthen compact and defragment, ` +
        'which removes all old revisions:' +
        compactAndDefrag,
    ),
    nearlyFullOfKeys: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} uses {percent}% of its quota, mainly for current keys ({usage})',
        `{beforeDefrag}${reduceKeys}\nthen compact and defragment, ` +
          'which removes all old revisions:' +
          compactAndDefrag,
      ),
    ),
    nearlyFullOfHistory: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} uses {percent}% of its quota, much of it for old revisions',
        `{beforeDefrag}compact and defragment, which removes all old revisions:${compactAndDefrag}`,
      ),
    ),
    nearlyFullOfLeases: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} uses {percent}% of its quota, much of it for {leases} leases',
        `{beforeDefrag}${reduceLeases}\nthen defragment, which pauses one member at a time: ` +
          rollingDefrag,
      ),
    ),
    nearlyFullWithSnapshot: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} uses {percent}% of its quota, ' +
          'much of it for old revisions or for pages held by a snapshot download in progress',
        '{beforeDefrag}when the download has ended, compact and defragment, ' +
          `which removes all old revisions:${compactAndDefrag}`,
      ),
    ),
    nearlyFullUnexplained: variant(
      'quotaNearlyFull',
      warning(
        `the database of {where} uses {percent}% of its quota ${unexplained}`,
        `{beforeDefrag}${tryAnyway}, which removes all old revisions:${compactAndDefrag}`,
      ),
    ),
    nearlyFullOfFreePages: variant(
      'quotaNearlyFull',
      warning(
        'the database of {where} uses {percent}% of its quota, much of it for free pages',
        `{beforeDefrag}defragment, which pauses one member at a time: ${rollingDefrag}`,
      ),
    ),
  }),
  ...atStep('fragmentation', {
    fragmented: warning(
      '{percent}% of the database file of {where} is free space',
      '{beforeDefrag}when traffic is low, defragment, which pauses one member at a time: ' +
        rollingDefrag,
    ),
  }),
  ...atStep('alarms', {
    noSpace: permanent(
      'the database is full, and the cluster refuses writes',
      `{beforeDefrag}${checkKeys}\nthen compact and defragment, ` +
        'which removes all old revisions:' +
        compactDefragAndDisarm,
    ),
    quotaReached: variant(
      'noSpace',
      permanent(
        'the database of {members} has reached its quota, so the next write raises NOSPACE',
        `{beforeDefrag}${checkKeys}\nthen compact and defragment, ` +
          'which removes all old revisions, ' +
          `and disarm the alarm in case it was raised:${compactDefragAndDisarm}`,
      ),
    ),
    fullOfKeys: variant(
      'noSpace',
      permanent(
        'the database is full of current keys ({usage}), and the cluster refuses writes',
        `{beforeDefrag}${reduceKeys}\nthen compact and defragment, ` +
          'which removes all old revisions:' +
          compactDefragAndDisarm,
      ),
    ),
    fullOfHistory: variant(
      'noSpace',
      permanent(
        'the database is full of old revisions and free pages, and the cluster refuses writes',
        '{beforeDefrag}compact and defragment, which removes all old revisions:' +
          compactDefragAndDisarm,
      ),
    ),
    fullOfLeases: variant(
      'noSpace',
      permanent(
        'the database is full of leases ({leases} exist), and the cluster refuses writes',
        `{beforeDefrag}${reduceLeases}\nthen defragment, ` +
          `which removes no data:${defragAndDisarm}`,
      ),
    ),
    fullWithSnapshot: variant(
      'noSpace',
      permanent(
        'the database is full, and the cluster refuses writes; a client is downloading a ' +
          'snapshot, so even a compaction frees no space',
        '{beforeDefrag}when the download has ended, compact and defragment, ' +
          `which removes all old revisions:${compactDefragAndDisarm}`,
      ),
    ),
    fullUnexplained: variant(
      'noSpace',
      permanent(
        `the database is full ${unexplained}, and the cluster refuses writes`,
        `{beforeDefrag}${tryAnyway}, which removes all old revisions:${compactDefragAndDisarm}`,
      ),
    ),
    fullOfFreePages: variant(
      'noSpace',
      permanent(
        'the database is full although much of it is free pages, and the cluster refuses writes',
        `{beforeDefrag}defragment, which removes no data:${defragAndDisarm}`,
      ),
    ),
    alarmLeft: permanent(
      'the database has free space, but the NOSPACE alarm is still active, so the cluster ' +
        'refuses writes',
      'disarm the alarm: {tsctl} alarm disarm',
    ),
    dataDirLost: permanent(
      '{member} has lost its data directory (its log has the cause), and refuses writes',
      'if the other members have a quorum, use `member replace`; otherwise, run ' +
        '`snapshot save FILE --consistency s` at its endpoint before you stop it, ' +
        'and restore that snapshot',
    ),
    diskFull: permanent(
      'the disk of {member} is full, and it refuses writes',
      'free up space on that disk (see df -h); the member then resumes automatically',
    ),
    memoryFull: permanent(
      'the memory of {member} is full, and the cluster refuses writes',
      'restart it with more memory (its log shows the limits), or delete keys, leases or users\n' +
        'then remove all history and allow writes again:' +
        formatCommandLines([compactAll, disarm]),
    ),
    corrupt: permanent(
      'members hold different data (alarm CORRUPT)',
      'find the member that differs: {tsctl} endpoint hashkv --cluster\n' +
        `remove it and add it again, and then disarm the alarm: ${disarm}`,
    ),
  }),
  ...atStep('clock', {
    clockDiffers: warning(
      'the clocks of this machine and of {where} differ by {duration}',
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
    startedEmpty: permanent(
      'the cluster has started without the data that the backup in {path} has',
      'save the earlier data, and restore every member from it with `snapshot restore --replace`:' +
        formatCommandLines(['{tsctl} snapshot save {file} --if-absent --from {lostData}']) +
        '\nif the cluster has the right keys, give `backup follow` and the context a new location',
    ),
    backupStopped: warning(
      'the backup in {path} has stopped',
      'if `backup follow` is running, read its log; otherwise start it: ' +
        '{tsctl} backup follow {path}',
    ),
    backupOfOtherHistory: warning(
      'the backup in {path} belongs to another cluster, ' +
        'or was made before this cluster was restored',
      'if this cluster was restored or replaced, ' +
        'start a backup agent for it: {tsctl} backup follow {path}',
    ),
    backupUnrestorable: warning(
      'the newest state of the backup in {path} cannot be restored',
      'a running backup agent will take a new snapshot; if none is running, start one: ' +
        '{tsctl} backup follow {path}',
    ),
    backupDamaged: warning(
      'a file of the backup in {path} is missing or damaged',
      'find out what is lost: {tsctl} backup verify {path}',
    ),
    backupUnreadable: warning(
      'the backup in {path} cannot be read',
      "check its permissions, or correct the context's backup location: " +
        'tsctl context set NAME --backup FOLDER',
    ),
  }),
}
