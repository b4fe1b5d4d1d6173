// What each value of the field `problem` of `doctor` and `top` means. Each group becomes one table
// of docs/reference/recovery.md, below the comment `<!-- problems: GROUP -->`.

/** These problems need no row in the table, because their message says what they mean. */
const selfExplanatory = (names: string): Record<string, string> =>
  Object.fromEntries(
    names
      .trim()
      .split(/\s+/)
      .map((name) => [name, '']),
  )

const connection = {
  ...selfExplanatory(`
    badEndpoint noSuchHost noNameServer noSocket forbidden proxyDown notProxy proxyLoginFailed
    proxyTargetFailed refused noAnswer other silent hungUp otherService httpProxy badGateway
    gatewayBadRequest gatewayDenied gatewaySizeLimit gatewayRateLimit gatewayFailed grpcOnly
    noHttp2OverTls notEtcd unknownRequest
  `),
  noRoute:
    'There is no route to an endpoint, or tsctl [cannot reach a member](#reaching-a-member).',
  peerPort:
    "The endpoint is etcd's peer port instead of its client port. If a member advertises that " +
    "port to clients, correct the member's `--advertise-client-urls`.",
  oldServer: 'The server runs etcd 3.4 or older, which no longer receives fixes.',
}

const tls = {
  ...selfExplanatory(`
    speaksTls speaksPlain unknownAuthority expired notYetValid wrongName noNames wrongPurpose
    certificateMissing certificateRefused ownExpired tlsFailed missingFile unreadableFile
    unfitFile noKeyInFile keyEncrypted keyOfAnother noKey noCertificate
  `),
  expiresSoon:
    'A server, peer or client certificate has less than 30 days left. ' +
    'An expired peer certificate has this name too.',
}

const login = {
  ...selfExplanatory(`
    authFailed userEmpty passwordMissing passwordCommandFailed invalidAuthToken loginTimeout
    permissionDenied rootNeeded
  `),
  slowLogin: 'The login takes more than a second, not counting network delay.',
  authOff: 'You have named a user, but authentication is off.',
}

const members = {
  ...selfExplanatory(`
    noMajority noLeader memberCutOff memberStalled memberNotServing notServing neverMet
    noClusterBehind learnerOnly severalClusters membershipDiffers dataDiffers tooSlow
  `),
  memberDown: 'A member does not respond, or has never joined. The cluster works without it.',
  separateCluster: "Another cluster responds at a member's URL.",
  clockDiffers: "A member's clock differs from your machine's clock by more than 5 seconds.",
  checkFailed: 'A check failed with an unexpected error. `doctor --from` also uses this name.',
}

const space = {
  ...selfExplanatory(`
    noSpace corrupt dataDirLost diskFull memoryFull
  `),
  quotaNearlyFull: 'A database uses at least 80% of its quota.',
  alarmLeft: 'The database has free space again, but the NOSPACE alarm is still active.',
  fragmented: 'At least half of a database file is free space, and the file has 100 MB or more.',
  longHistory: 'The cluster keeps more than a million old revisions.',
}

const backup = {
  ...selfExplanatory(`
    backupDamaged backupUnrestorable backupUnreadable backupOfOtherHistory
  `),
  backupStopped: 'The backup [has fallen behind](backup.md#when-a-backup-counts-as-stopped).',
  startedEmpty:
    'The cluster [has lost the data](backup.md#a-cluster-that-started-empty) that the backup has.',
}

const latency = {
  slowRead: 'The test read of `doctor` takes more than 100 ms, not counting network delay.',
  slowWrite: 'The test write of `doctor` takes more than 100 ms, not counting network delay.',
  writeStalled:
    'While `doctor` measured, one test write took more than 500 ms, not counting network delay.',
  slowDisk:
    'A member syncs its log slowly. The median is above 16 ms, or the 99th percentile is above ' +
    '32 ms. For `tsctl server`, the limit of the 99th percentile is 128 ms.',
  slowCommit:
    'etcd saves its database slowly. The median is above 64 ms, or the 99th percentile is above ' +
    '128 ms.',
  slowPeer:
    'Round trips between two members are slow. The median is above 102 ms, or the 99th ' +
    "percentile is above 204 ms. These figures cover the time since the member's start.",
  frequentElections: 'The leader changes more than 4 times an hour.',
  leaderChanged: 'The leader changed while `top` measured.',
  lateHeartbeats: "The leader's heartbeats are late at least once in 10 seconds.",
  leaderStalls:
    "The leader's heartbeats are late at least once in 10 seconds, and tsctl cannot suggest " +
    'another member as the leader. If tsctl can suggest a member, it reports `lateHeartbeats` ' +
    'instead.',
  slowRequests:
    "At least one request in 2 seconds exceeds etcd's `--warning-apply-duration`. Neither a slow " +
    'disk nor late heartbeats explain the delay.',
  longApply: 'One log entry took more than 819 ms to apply. etcd 3.4 does not report this.',
  failedProposals: 'A write failed or timed out in Raft.',
  unavailable: 'The cluster does not serve the watch of `top`, and may have lost its quorum.',
}

const load = {
  ...selfExplanatory(`
    manyLogins manyLeaseGrants manyKeepAlives manyReads manyWatchRequests manyMaintenanceCalls
    manyCalls ineffectiveWrites largeReads watchFanOut slowWatchers watcherLeak watchStreamLeak
    leaseLeak largeValues hotObject massDeletion unchangedWrites
  `),
  stalledSnapshot:
    'A client is downloading a snapshot from etcd, but has read nothing for 2.5 seconds. ' +
    'A download from `tsctl server` is not reported.',
  growthNotFreed:
    '`doctor --for` expects the database to reach its quota within an hour, in spite of ' +
    'compactions. Measure for at least 5 seconds.',
  quotaForecast:
    '`top` expects the database to reach its quota within an hour. Measure for at least 5 seconds.',
}

const missing = {
  ...selfExplanatory(`
    noMetrics restarted metricsInterrupted noWatch partlyReadable watchInterrupted
    backupIncomplete
  `),
  growthNotWatched:
    'The database grows, but the cause is writes to keys that `top` does not watch.',
  behind: '`top` cannot keep up with the writes. After 10 seconds of delay, it skips ahead.',
  manyPrefixes:
    'Clients wrote to more than 2,000 prefixes. `top` cannot track so many, so its figures for ' +
    'the less active prefixes are too low.',
}

const files = {
  ...selfExplanatory(`
    missingDatabase damagedDatabase outdatedDatabase damagedLog shortLog damagedSnapFile fullDisk
    noInodes readOnlyDisk wrongOwner wrongMode closedParent proxyDirectory removedMember
    notCompared damagedBackup malformedObject
  `),
  emptyLog: 'The WAL has no entries. This is normal only for a member that was just added.',
  wrongValues: 'The database does not contain what the requests in the WAL have written.',
  differentValues:
    'The database does not match the WAL, but the cause may be harmless, so this is only a ' +
    'warning. Either a write is lost, or etcd rejected a request in the WAL, for example because ' +
    'the user lacked a permission.',
  otherHistory:
    'This stopped member may have writes that the running members lack. Do not start the ' +
    'stopped member yet.',
  noQuorum:
    'The other members have no quorum, so the cluster needs a recovery. ' +
    '`doctor` reports this only with `--member-dir` or `--lost`.',
}

const upgrade = {
  returningMembers: 'Removed members will reappear in etcd 3.6, and count toward the quorum.',
  forgottenPromotion:
    'Promoted members will become learners again in etcd 3.6. If there are two such members, ' +
    'every member fails with `too many learner members in cluster`.',
  membersUnknown:
    'A snapshot of etcd 3.5 or older lists a learner. If that learner was promoted, it will ' +
    'become a learner again in etcd 3.6. Check a data directory to find out.',
  markedRemoved:
    'The database marks a current member as removed. As soon as any member runs etcd 3.6, the ' +
    'marked member exits with `the member has been permanently removed`. Replace it on etcd 3.5, ' +
    'as the remedy describes.',
  recentMembers:
    'A member was added on etcd 3.4, and no key was written afterwards. After an upgrade, etcd ' +
    '3.5.26 and later may mark that member as removed (see `markedRemoved`).',
  v2Keys:
    'The member has data of the v2 API. etcd 3.6 will fail with `detected disallowed custom ' +
    'content in v2store`. Snapshots do not contain that data.',
  v2Writes:
    'The WAL has writes of the v2 API. etcd 3.6 will panic with `detected disallowed v2 WAL`.',
  v2Reads:
    'The WAL has reads of the v2 API, which cause the same panic. `/health` makes such reads in ' +
    'etcd 3.4, and in etcd 3.5 with `--enable-v2`.',
  oldRequests:
    'The WAL has v2 requests that etcd itself made while the cluster ran etcd 3.5 or older. ' +
    'etcd 3.7.0 to 3.7.3 will panic on them. This warning appears only if the cluster runs etcd ' +
    '3.6.',
  oldStoredVersion:
    'Some Kubernetes objects are stored in an API version that a later Kubernetes release ' +
    'cannot read. This check also works if `--from` names a snapshot or a running cluster.',
}

export const problemMeanings: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  connection,
  tls,
  login,
  members,
  space,
  backup,
  latency,
  load,
  missing,
  files,
  upgrade,
}
