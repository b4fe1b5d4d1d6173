// This module lists every setting of the server, with etcd's names and, except for `--cors`, its
// defaults. Everything else is derived from these tables: the configuration type, the flags and
// their environment variables, the keys of configuration files, the help, the manual page and the
// configuration that is logged at startup.
//
// A row has the form `key: kind(default value, help text, options)`. Unless its options name the
// flag, the flag name follows from the key: `heartbeatIntervalMs` is `--heartbeat-interval`.
//
// Settings of etcd that have no effect on this server are declared separately, as
// `UnsupportedSetting` values.
import { clusterVersion } from '../protocol/etcd/version.js'
import {
  type ConfigOf,
  choice,
  defaultsOf,
  rowFactories,
  type SettingRows,
  type Settings,
  type WithFlags,
  withFlags,
} from './setting.js'

const { commonNames, directory, duration, file, int, json, level, ms, names } = rowFactories
const { hosts, retention, signed, text, toggle, token, urls, version } = rowFactories

const peerUrl = 'http://localhost:2380'
const clientUrl = 'http://localhost:2379'

const logged = { log: true } as const
const nonEmptyAndLogged = { isEmptyDefault: true, log: true } as const
const zeroIsDefault = { isZeroDefault: true } as const
const experimental = { wasExperimental: true } as const

const member = withFlags({
  name: text('default', 'name of this member', logged),
  /** Only the test server leaves this undefined, which keeps the data in memory. */
  dataDir: directory('default.etcd', 'data directory of this member', nonEmptyAndLogged),
  walDir: directory(undefined, 'directory of the write-ahead log', logged),
  listenClientUrls: urls(
    [clientUrl],
    'URLs to listen on for clients; port 0 selects a free port',
    nonEmptyAndLogged,
  ),
  listenClientHttpUrls: urls([], 'URLs to serve HTTP on, separately from gRPC'),
  /** If this is empty, no peer can reach the member, so it stays a single-member cluster. */
  listenPeerUrls: urls([peerUrl], 'URLs to listen on for peers; empty: do not listen', logged),
  /** This is also the length of one Raft tick. */
  heartbeatIntervalMs: ms(100, 'milliseconds between heartbeats', logged),
  /** It must be at least five heartbeat intervals and at most 50 seconds. */
  electionTimeoutMs: ms(1000, 'milliseconds without a leader before an election starts', logged),
  /**
   * Entries that are applied while the database file is being written do not count toward this
   * number.
   */
  snapshotCount: int(10_000, 'number of applied entries that triggers a snapshot to disk', {
    ...zeroIsDefault,
    ...logged,
  }),
  /** The number of entries before the applied index that stay in memory. */
  snapshotCatchupEntries: int(5_000, 'entries kept for slow followers', {
    ...zeroIsDefault,
    ...logged,
    ...experimental,
    keys: ['experimental-snapshot-catch-up-entries'],
  }),
  /** A negative value disables the quota. */
  quotaBackendBytes: signed(0, 'database size in bytes that raises an alarm; 0: 2 GiB', logged),
  bootstrapDefragThresholdMegabytes: signed(
    0,
    'defragment at startup if this many MB can be freed; 0: never',
    experimental,
  ),
  /** The limit applies to the request as it is encoded in the Raft log. */
  maxRequestBytes: int(1.5 * 1024 * 1024, 'maximum request size in bytes', logged),
  maxTxnOps: int(128, 'maximum number of operations in a transaction'),
  maxConcurrentStreams: int(4_294_967_295, 'maximum concurrent calls per connection; 0: no limit', {
    ...zeroIsDefault,
    ...logged,
  }),
  /** A client that pings more often than this is disconnected. */
  grpcKeepaliveMinTimeMs: duration(5_000, 'minimum interval between pings from a client'),
  grpcKeepaliveIntervalMs: duration(2 * 60 * 60 * 1000, 'idle time before a client is pinged'),
  grpcKeepaliveTimeoutMs: duration(20_000, 'time to wait for a ping response before disconnecting'),
  watchProgressNotifyIntervalMs: duration(
    10 * 60 * 1000,
    'interval between watch progress notifications',
    {
      ...zeroIsDefault,
      ...experimental,
    },
  ),
  enableGrpcGateway: toggle(true, 'also serve the API as JSON over HTTP'),
  /** This is only suitable for disposable servers. */
  unsafeNoFsync: toggle(false, 'respond before the log is synced to disk; risks data loss'),
})

const cluster = withFlags({
  initialAdvertisePeerUrls: urls(
    [peerUrl],
    'peer URLs to advertise to other members',
    nonEmptyAndLogged,
  ),
  advertiseClientUrls: urls([clientUrl], 'client URLs to advertise to clients', nonEmptyAndLogged),
  /** The list includes this member. */
  initialCluster: text(`default=${peerUrl}`, 'members of a new cluster: name=url,...', logged),
  // An empty value is an error, because a user who left it empty by mistake may have meant to join
  // a cluster.
  initialClusterState: choice(['new', 'existing'])(
    'new',
    '"new" to create a cluster, or "existing" to join a running one',
    {
      isEmptyDefault: false,
      ...logged,
    },
  ),
  initialClusterToken: text(
    'etcd-cluster',
    'token that distinguishes this cluster from others',
    logged,
  ),
  /** The members never agree on a cluster version that is newer than this. */
  maxClusterVersion: version(
    clusterVersion,
    'upper limit for the cluster version (3.4, 3.5 ...), so that older members can join',
  ),
  preVote: toggle(true, 'run a pre-vote before starting an election', logged),
  forceNewCluster: toggle(
    false,
    'remove all other members and start as a one-member cluster',
    logged,
  ),
  initialCorruptCheck: toggle(false, 'check for data corruption before serving', {
    flag: 'experimental-initial-corrupt-check',
    gate: 'InitialCorruptCheck',
    log: 'initial-corrupt-check',
  }),
  /**
   * If enabled, the leader writes the remaining TTL of long leases to the Raft log, so that the
   * next leader can resume from it.
   */
  leaseCheckpoint: toggle(
    false,
    'save the remaining TTL of leases every 5 minutes, for the next leader',
    {
      flag: 'experimental-enable-lease-checkpoint',
      gate: 'LeaseCheckpoint',
    },
  ),
  /** This setting exists for compatibility: this server always persists lease checkpoints. */
  leaseCheckpointPersist: toggle(false, 'also persist the remaining TTL of leases to disk', {
    flag: 'experimental-enable-lease-checkpoint-persist',
    gate: 'LeaseCheckpointPersist',
  }),
  corruptCheckTimeMs: duration(0, 'interval between corruption checks; 0: off', {
    ...experimental,
    log: 'corrupt-check-time-interval',
  }),
  strictReconfigCheck: toggle(true, 'reject membership changes that would cause a loss of quorum'),
  maxLearners: int(1, 'maximum number of learners; must be the same on all members', {
    ...experimental,
    ...logged,
  }),
})

const compaction = withFlags({
  autoCompactionMode: choice(['periodic', 'revision'])('periodic', 'periodic or revision', logged),
  autoCompactionRetention: retention(
    0,
    'history to keep: hours, a duration, or a number of revisions; 0: off',
    logged,
  ),
  compactHashCheck: toggle(false, 'make the leader compare the compaction hashes of all members', {
    flag: 'experimental-compact-hash-check-enabled',
    former: ['compact-hash-check-enabled'],
    gate: 'CompactHashCheck',
  }),
  compactHashCheckTimeMs: duration(60_000, 'interval between compaction hash checks', {
    ...experimental,
    log: 'compact-check-time-interval',
  }),
})

/**
 * Gives each row a key within `section` of a configuration file. The key is the flag name without
 * its port prefix (`peer-`, or the `client-cert-` or `peer-cert-` before `allowed`). For example,
 * `--peer-cert-file` is `peer-transport-security.cert-file`.
 */
function inSection<T extends SettingRows>(section: string, rows: T): WithFlags<T> {
  const entries = Object.entries(withFlags(rows)).map(([name, setting]) => {
    const key = setting.flag.replace(/^(client-cert-(?=allowed)|peer-(cert-(?=allowed))?)/, '')
    return [name, { keys: [`${section}.${key}`], ...setting }]
  })
  // The cast is safe, because the keys and the value types are unchanged.
  return Object.fromEntries(entries) as WithFlags<T>
}

const pemFile = (about: string) => file(undefined, about)

/** These settings apply to https and unixs URLs. */
const clientPort = inSection('client-transport-security', {
  certFile: pemFile('certificate of the client port'),
  keyFile: pemFile('private key of the client port'),
  trustedCaFile: pemFile('CA certificate for verifying client certificates'),
  clientCertAuth: toggle(false, "use a client certificate's common name as the user name"),
  autoTls: toggle(false, 'generate a self-signed certificate for the client port'),
  clientCertAllowedCn: names([], 'allowed common names in client certificates', {
    isKeyOnly: true,
  }),
  clientCertAllowedHostname: names([], 'allowed host names in client certificates'),
  clientCrlFile: file(undefined, 'revocation list for client certificates', {
    keys: ['ClientTLSInfo.CRLFile'],
  }),
})

const peerPort = inSection('peer-transport-security', {
  peerCertFile: pemFile('certificate presented to peers'),
  peerKeyFile: pemFile('private key for --peer-cert-file'),
  peerTrustedCaFile: pemFile('CA certificate for verifying peer certificates'),
  peerClientCertAuth: toggle(false, 'verify peer certificates; always on if a peer CA is set'),
  peerClientCertFile: pemFile('separate certificate for outgoing peer connections'),
  peerClientKeyFile: pemFile('private key for --peer-client-cert-file'),
  peerCertAllowedCn: commonNames([], 'allowed common names in peer certificates'),
  peerCertAllowedHostname: names([], 'allowed host names in peer certificates'),
  peerCrlFile: file(undefined, 'revocation list for peer certificates', {
    keys: ['PeerTLSInfo.CRLFile'],
  }),
  peerSkipClientSanVerification: toggle(
    false,
    'accept peers from addresses that their certificates do not list',
    experimental,
  ),
  /** Peers do not verify the identity in a self-signed certificate. */
  peerAutoTls: toggle(false, 'generate a self-signed certificate for peer connections'),
})

const tlsVersion = choice(['TLS1.2', 'TLS1.3'])

export const portTlsSettings = withFlags({
  ...clientPort,
  ...peerPort,
  /** An empty list selects the default cipher suites of Node.js. */
  cipherSuites: names([], 'TLS 1.2 cipher suites, comma-separated'),
  tlsMinVersion: tlsVersion('TLS1.2', 'TLS1.2 or TLS1.3'),
  /** Undefined selects the newest supported version. */
  tlsMaxVersion: tlsVersion(undefined, 'TLS1.2 or TLS1.3'),
  // Zero selects the default. etcd does the same for a configuration file, but exits if the flag is
  // 0.
  selfSignedCertValidityYears: int(
    1,
    'validity of self-signed certificates in years',
    zeroIsDefault,
  ),
})

const access = withFlags({
  ...portTlsSettings,
  cors: names([], 'origins of the websites that may send requests; *: all', logged),
  hostWhitelist: hosts(['*'], 'host names accepted in HTTP requests without TLS; *: all', logged),
  authToken: token({ kind: 'simple' }, 'kind of token: simple, or jwt,sign-method=...'),
  authTokenTtlSeconds: int(300, 'seconds until an unused simple token expires', zeroIsDefault),
  /**
   * Hashing takes 2 to the power of this many rounds. A value that is out of range is replaced by
   * 10.
   */
  bcryptCost: int(10, 'bcrypt cost for hashing passwords, 4 to 31'),
})

const monitoring = withFlags({
  metrics: choice(['basic', 'extensive'])(
    'basic',
    'level of detail: "basic", or "extensive" to add gRPC latency histograms',
  ),
  listenMetricsUrls: urls([], 'URLs that serve only metrics and health checks', logged),
  warningApplyDurationMs: duration(
    100,
    'warn about requests that take longer than this to apply or read',
    experimental,
  ),
  warningUnaryRequestDurationMs: duration(
    300,
    'warn about unary gRPC calls that take longer than this in total',
    experimental,
  ),
})

/** The log settings are separate, because the program that hosts a member configures logging. */
export const logSettings = withFlags({
  level: level('info', 'debug, info, warn, error, panic or fatal', { flag: 'log-level' }),
  outputs: names(['default'], 'log destinations: stderr, stdout or file paths', {
    flag: 'log-outputs',
    former: ['log-output'],
    isPath: true,
    isEmptyDefault: true,
  }),
  format: choice(['json', 'console'])('json', '"json", or "console" for human-readable lines', {
    flag: 'log-format',
  }),
  isRotated: toggle(false, 'rotate the log file when it reaches its maximum size', {
    flag: 'enable-log-rotation',
  }),
  rotation: json(
    '{}',
    'log rotation settings: maxsize (MB), maxage (days), maxbackups, localtime, compress',
    { flag: 'log-rotation-config-json' },
  ),
})

export const settings = {
  ...member,
  ...cluster,
  ...compaction,
  ...access,
  ...monitoring,
}

/** The settings by group, in the order of the manual. */
export const settingGroups: Readonly<Record<string, Settings>> = {
  Member: member,
  Cluster: cluster,
  Compaction: compaction,
  'TLS and users': access,
  Monitoring: monitoring,
  Log: logSettings,
}

/** The settings of one member. Every setting has a value, and `defaultConfig` has the defaults. */
export type ServerConfig = ConfigOf<typeof settings>
export type LogSettings = ConfigOf<typeof logSettings>

export const defaultConfig: ServerConfig = defaultsOf(settings)
