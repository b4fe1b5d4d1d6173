// settings.ts: every setting that this server has, with etcd's names and defaults. All else follows
// from this table: the type of the configuration, flags and their variables, keys of configuration
// files, help, the manual's page and the first line of the log. A flag is called like its setting,
// where nothing else stands here: heartbeatIntervalMs is --heartbeat-interval.
//
// Settings of etcd that set nothing here are in commands/server/inert-settings.ts.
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
  /** Empty: no other member can reach this one, so it stays alone. */
  listenPeerUrls: urls([peerUrl], 'where to listen for other members; empty: nowhere', log),
  /** One tick of raft. */
  heartbeatIntervalMs: ms(100, 'milliseconds between heartbeats', log),
  /** At least five heartbeats, at most 50 s. */
  electionTimeoutMs: ms(1000, 'milliseconds without a leader', log),
  /** What has been applied since does not count. */
  snapshotCount: int(10_000, 'entries that the database file may lack', {
    ...zeroIsDefault,
    ...log,
  }),
  /** Behind the applied index, in memory. */
  snapshotCatchupEntries: int(5_000, 'entries kept for slow followers', {
    ...zeroIsDefault,
    ...log,
    ...experimental,
    keys: ['experimental-snapshot-catch-up-entries'],
  }),
  /** Negative: no limit. */
  quotaBackendBytes: signed(0, 'size of the database that raises an alarm; 0: 2 GiB', log),
  bootstrapDefragThresholdMegabytes: signed(
    0,
    'unused MB in the database file from which a start rewrites it; 0: never',
    experimental,
  ),
  /** Counted as the request stands in the log. */
  maxRequestBytes: int(1.5 * 1024 * 1024, 'largest request', log),
  maxTxnOps: int(128, 'most operations in a transaction'),
  maxConcurrentStreams: int(4_294_967_295, 'most calls on a connection; 0: no limit', {
    ...zeroIsDefault,
    ...log,
  }),
  /** Pings of a client closer together than this end its connection. */
  grpcKeepaliveMinTimeMs: duration(5_000, 'a client may ping this often'),
  grpcKeepaliveIntervalMs: duration(2 * 60 * 60 * 1000, 'silence before a client is pinged'),
  grpcKeepaliveTimeoutMs: duration(20_000, 'time to answer before it is cut'),
  watchProgressNotifyIntervalMs: duration(10 * 60 * 1000, 'between progress reports', {
    ...zeroIsDefault,
    ...experimental,
  }),
  enableGrpcGateway: toggle(true, 'serve the API as JSON, too'),
  /** For throw-away servers only. */
  unsafeNoFsync: toggle(false, 'answer before the log is on disk'),
})

const cluster = withFlags({
  initialAdvertisePeerUrls: urls([peerUrl], 'where members are told to come', nonEmptyAndLogged),
  advertiseClientUrls: urls([clientUrl], 'where clients are told to come', nonEmptyAndLogged),
  /** This member included. */
  initialCluster: text(`default=${peerUrl}`, 'members of a new cluster: name=url,...', log),
  // Who leaves it empty by mistake may have meant to join.
  initialClusterState: choice(['new', 'existing'])('new', 'new, or existing to join', {
    isEmptyDefault: false,
    ...log,
  }),
  initialClusterToken: text('etcd-cluster', 'keeps clusters apart', log),
  /** Members agree on no newer one. */
  maxClusterVersion: version(clusterVersion, 'lets older members join: 3.4, 3.5 ...'),
  preVote: toggle(true, 'ask before a campaign', log),
  forceNewCluster: toggle(false, 'go on without the other members', log),
  initialCorruptCheck: toggle(false, 'compare data before serving', {
    flag: 'experimental-initial-corrupt-check',
    gate: 'InitialCorruptCheck',
    log: 'initial-corrupt-check',
  }),
  /** Has the log say how much time long leases have left, for the next leader. */
  leaseCheckpoint: toggle(false, 'keep what leases have left', {
    flag: 'experimental-enable-lease-checkpoint',
    gate: 'LeaseCheckpoint',
  }),
  /** Taken for granted here. */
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

/** Files have a section for each port, with names that do not tell the port again. */
function inSection<T extends SettingRows>(section: string, rows: T): WithFlags<T> {
  const entries = Object.entries(withFlags(rows)).map(([name, setting]) => {
    const key = setting.flag.replace(/^(client-cert-(?=allowed)|peer-(cert-(?=allowed))?)/, '')
    return [name, { keys: [`${section}.${key}`], ...setting }]
  })
  return Object.fromEntries(entries) as WithFlags<T> // the same names, and rows of the same types
}

const pemFile = (about: string) => file(undefined, about)

/** For URLs of https and unixs. */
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
  /** Nobody checks whose it is. */
  peerAutoTls: toggle(false, 'make a certificate for the other members'),
})

const tlsVersion = choice(['TLS1.2', 'TLS1.3'])

export const portTlsSettings = withFlags({
  ...clientPort,
  ...peerPort,
  /** None: Node's choice. */
  cipherSuites: names([], 'suites of TLS 1.2, comma separated'),
  tlsMinVersion: tlsVersion('TLS1.2', 'TLS1.2 or TLS1.3'),
  /** Undefined: the newest there is. */
  tlsMaxVersion: tlsVersion(undefined, 'TLS1.2 or TLS1.3'),
  // Etcd takes 0 from a file for the default, and ends by it as a flag.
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
  /** 2 to the power of this; what is out of range is 10. */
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

/** What is logged is the business of the program around a member. */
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

/** In the order of the manual. */
export const settingGroups: Readonly<Record<string, Settings>> = {
  Member: member,
  Cluster: cluster,
  Compaction: compaction,
  'TLS and users': access,
  Monitoring: monitoring,
  Log: logSettings,
}

/** Settings of one member. Everything has a value; `defaultConfig` is etcd's own choice. */
export type ServerConfig = ConfigOf<typeof settings>
export type LogSettings = ConfigOf<typeof logSettings>

export const defaultConfig: ServerConfig = defaultsOf(settings)
