// This module lists every setting of the server, with etcd's names and defaults. Everything else is
// derived from this table: the configuration type, the flags and their environment variables, the
// keys of configuration files, the help, the manual page and the first log line. Unless a row names
// its flag, the flag name follows from the key: `heartbeatIntervalMs` is `--heartbeat-interval`.
//
// Settings of etcd that have no effect on this server are declared separately, as `InertSetting`
// values.
import { clusterVersion } from '../protocol/etcd/version.js'
import {
  type ConfigOf,
  choice,
  defaultsOf,
  row,
  type SettingRows,
  type Settings,
  type WithFlags,
  withFlags,
} from './setting.js'

const { commonNames, directory, duration, file, int, json, level, ms, names } = row
const { origins, retention, signed, text, toggle, token, urls, version } = row

const peerUrl = 'http://localhost:2380'
const clientUrl = 'http://localhost:2379'

const log = { log: true } as const
const nonEmptyAndLogged = { isEmptyDefault: true, log: true } as const
const zeroIsDefault = { isZeroDefault: true } as const
const experimental = { wasExperimental: true } as const

const member = withFlags({
  name: text('default', 'name of this member', log),
  dataDir: directory('default.etcd', 'directory of this member; empty: keep nothing', log),
  walDir: directory(undefined, 'directory of the log', log),
  listenClientUrls: urls(
    [clientUrl],
    'where to listen for clients; port 0: a free one',
    nonEmptyAndLogged,
  ),
  listenClientHttpUrls: urls([], 'where to serve HTTP apart from gRPC'),
  /** If this is empty, no peer can reach the member, so it stays a single-member cluster. */
  listenPeerUrls: urls([peerUrl], 'where to listen for other members; empty: nowhere', log),
  /** This is also the length of one Raft tick. */
  heartbeatIntervalMs: ms(100, 'milliseconds between heartbeats', log),
  /** It must be at least five heartbeat intervals and at most 50 seconds. */
  electionTimeoutMs: ms(1000, 'milliseconds without a leader', log),
  /** Entries that are applied while a checkpoint is being written do not count. */
  snapshotCount: int(10_000, 'entries that the database file may lack', {
    ...zeroIsDefault,
    ...log,
  }),
  /** The number of entries before the applied index that stay in memory. */
  snapshotCatchupEntries: int(5_000, 'entries kept for slow followers', {
    ...zeroIsDefault,
    ...log,
    ...experimental,
    keys: ['experimental-snapshot-catch-up-entries'],
  }),
  /** A negative value disables the quota. */
  quotaBackendBytes: signed(0, 'size of the database that raises an alarm; 0: 2 GiB', log),
  bootstrapDefragThresholdMegabytes: signed(
    0,
    'unused MB in the database file from which a start rewrites it; 0: never',
    experimental,
  ),
  /** The limit applies to the request as it is encoded in the Raft log. */
  maxRequestBytes: int(1.5 * 1024 * 1024, 'largest request', log),
  maxTxnOps: int(128, 'most operations in a transaction'),
  maxConcurrentStreams: int(4_294_967_295, 'most calls on a connection; 0: no limit', {
    ...zeroIsDefault,
    ...log,
  }),
  /** A client that pings more often than this is disconnected. */
  grpcKeepaliveMinTimeMs: duration(5_000, 'a client may ping this often'),
  grpcKeepaliveIntervalMs: duration(2 * 60 * 60 * 1000, 'silence before a client is pinged'),
  grpcKeepaliveTimeoutMs: duration(20_000, 'time to answer before it is cut'),
  watchProgressNotifyIntervalMs: duration(10 * 60 * 1000, 'between progress reports', {
    ...zeroIsDefault,
    ...experimental,
  }),
  enableGrpcGateway: toggle(true, 'serve the API as JSON, too'),
  /** This is only suitable for disposable servers. */
  unsafeNoFsync: toggle(false, 'answer before the log is on disk'),
})

const cluster = withFlags({
  initialAdvertisePeerUrls: urls([peerUrl], 'where members are told to come', nonEmptyAndLogged),
  advertiseClientUrls: urls([clientUrl], 'where clients are told to come', nonEmptyAndLogged),
  /** The list includes this member. */
  initialCluster: text(`default=${peerUrl}`, 'members of a new cluster: name=url,...', log),
  // An empty value is an error, because a user who left it empty by mistake may have meant to join
  // a cluster.
  initialClusterState: choice(['new', 'existing'])('new', 'new, or existing to join', {
    isEmptyDefault: false,
    ...log,
  }),
  initialClusterToken: text('etcd-cluster', 'keeps clusters apart', log),
  /** The members never agree on a cluster version that is newer than this. */
  maxClusterVersion: version(clusterVersion, 'lets older members join: 3.4, 3.5 ...'),
  preVote: toggle(true, 'ask before a campaign', log),
  forceNewCluster: toggle(false, 'go on without the other members', log),
  initialCorruptCheck: toggle(false, 'compare data before serving', {
    flag: 'experimental-initial-corrupt-check',
    gate: 'InitialCorruptCheck',
    log: 'initial-corrupt-check',
  }),
  /** Writes the remaining TTL of long leases to the Raft log, for the next leader. */
  leaseCheckpoint: toggle(false, 'keep what leases have left', {
    flag: 'experimental-enable-lease-checkpoint',
    gate: 'LeaseCheckpoint',
  }),
  /** This server always persists lease checkpoints. */
  leaseCheckpointPersist: toggle(false, 'on disk, too', {
    flag: 'experimental-enable-lease-checkpoint-persist',
    gate: 'LeaseCheckpointPersist',
  }),
  corruptCheckTimeMs: duration(0, 'between comparisons; 0: none', {
    ...experimental,
    log: 'corrupt-check-time-interval',
  }),
  strictReconfigCheck: toggle(
    true,
    'refuse changes of the membership that would cost the majority',
  ),
  maxLearners: int(1, 'learners at a time; the same for all members', {
    ...experimental,
    ...log,
  }),
})

const compaction = withFlags({
  autoCompactionMode: choice(['periodic', 'revision'])('periodic', 'periodic or revision', log),
  autoCompactionRetention: retention(0, 'hours, a duration, or revisions; 0: off', log),
  compactHashCheck: toggle(false, 'the leader compares what compactions left behind', {
    flag: 'experimental-compact-hash-check-enabled',
    former: ['compact-hash-check-enabled'],
    gate: 'CompactHashCheck',
  }),
  compactHashCheckTimeMs: duration(60_000, 'between these comparisons', {
    ...experimental,
    log: 'compact-check-time-interval',
  }),
})

/**
 * Adds each row's key within `section` of a configuration file. There is one section per port, and
 * its keys omit the prefix that names the port.
 */
function inSection<T extends SettingRows>(section: string, rows: T): WithFlags<T> {
  const entries = Object.entries(withFlags(rows)).map(([name, setting]) => {
    const key = setting.flag.replace(/^(client-cert-(?=allowed)|peer-(cert-(?=allowed))?)/, '')
    return [name, { keys: [`${section}.${key}`], ...setting }]
  })
  return Object.fromEntries(entries) as WithFlags<T> // The keys and the value types are unchanged.
}

const pemFile = (about: string) => file(undefined, about)

/** These settings apply to https and unixs URLs. */
const clientPort = inSection('client-transport-security', {
  certFile: pemFile('certificate of the client port'),
  keyFile: pemFile('private key of the client port'),
  trustedCaFile: pemFile('authority that clients must be vouched for by'),
  clientCertAuth: toggle(false, "take a certificate's common name for its user"),
  autoTls: toggle(false, 'make a certificate for the client port'),
  clientCertAllowedCn: names([], "common names that clients' certificates may have", {
    isKeyOnly: true,
  }),
  clientCertAllowedHostname: names([], "hosts that clients' certificates may be for"),
  clientCrlFile: file(undefined, 'certificates of clients that were revoked', {
    keys: ['ClientTLSInfo.CRLFile'],
  }),
})

const peerPort = inSection('peer-transport-security', {
  peerCertFile: pemFile('certificate shown to other members'),
  peerKeyFile: pemFile('private key of that certificate'),
  peerTrustedCaFile: pemFile('authority of the other members'),
  peerClientCertAuth: toggle(false, 'with an authority members are always checked'),
  peerClientCertFile: pemFile('certificate shown when dialling members, when it is another'),
  peerClientKeyFile: pemFile('private key of that certificate'),
  peerCertAllowedCn: commonNames([], 'common names that other members may have'),
  peerCertAllowedHostname: names([], "hosts that other members' certificates may be for"),
  peerCrlFile: file(undefined, 'certificates of members that were revoked', {
    keys: ['PeerTLSInfo.CRLFile'],
  }),
  peerSkipClientSanVerification: toggle(
    false,
    'let members come from addresses that their certificates do not name',
    experimental,
  ),
  /** Peers do not verify the identity in such a certificate. */
  peerAutoTls: toggle(false, 'make a certificate for the other members'),
})

const tlsVersion = choice(['TLS1.2', 'TLS1.3'])

export const portTlsSettings = withFlags({
  ...clientPort,
  ...peerPort,
  /** An empty list selects the default cipher suites of Node.js. */
  cipherSuites: names([], 'suites of TLS 1.2, comma separated'),
  tlsMinVersion: tlsVersion('TLS1.2', 'TLS1.2 or TLS1.3'),
  /** Undefined selects the newest supported version. */
  tlsMaxVersion: tlsVersion(undefined, 'TLS1.2 or TLS1.3'),
  // etcd treats 0 in a configuration file as the default, but exits if the flag is 0.
  selfSignedCertValidityYears: int(
    1,
    'years that a certificate is good that the server makes',
    zeroIsDefault,
  ),
})

const access = withFlags({
  ...portTlsSettings,
  cors: origins(['*'], 'origins that may read answers over HTTP; *: all', log),
  hostWhitelist: origins(['*'], 'names for this server in HTTP without TLS; *: all', log),
  authToken: token({ kind: 'simple' }, 'kind of token: simple, or jwt,sign-method=...'),
  authTokenTtlSeconds: int(300, 'seconds that a simple token lives unused', zeroIsDefault),
  /**
   * Hashing takes 2 to the power of this many rounds. A value that is out of range is replaced by
   * 10.
   */
  bcryptCost: int(10, 'work of hashing a password, 4 to 31'),
})

const monitoring = withFlags({
  metrics: choice(['basic', 'extensive'])('basic', 'basic, or extensive: with durations of calls'),
  listenMetricsUrls: urls([], 'where to serve metrics and health alone', log),
  warningApplyDurationMs: duration(
    100,
    'warn of requests that take longer to apply or to read',
    experimental,
  ),
  warningUnaryRequestDurationMs: duration(
    300,
    'warn of calls that take longer, waiting included',
    experimental,
  ),
})

/** The log settings are separate, because the program that hosts a member configures logging. */
export const logSettings = withFlags({
  level: level('info', 'debug, info, warn, error, panic or fatal', { flag: 'log-level' }),
  outputs: names(['default'], 'stderr, stdout and files that the log goes to', {
    flag: 'log-outputs',
    former: ['log-output'],
    isEmptyDefault: true,
  }),
  format: choice(['json', 'console'])('json', 'json, or console: for people', {
    flag: 'log-format',
  }),
  isRotated: toggle(false, 'begin a new file when the log is full', {
    flag: 'enable-log-rotation',
  }),
  rotation: json('{}', 'maxsize (MB), maxage (days), maxbackups, localtime, compress', {
    flag: 'log-rotation-config-json',
  }),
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

/**
 * The settings of one member. Every setting has a value, and `defaultConfig` holds etcd's defaults.
 */
export type ServerConfig = ConfigOf<typeof settings>
export type LogSettings = ConfigOf<typeof logSettings>

export const defaultConfig: ServerConfig = defaultsOf(settings)
