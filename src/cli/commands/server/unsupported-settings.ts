// This module lists the etcd settings that have no effect in this server, each with the reason.
// There are two kinds:
//
//     ignored    Nothing important depends on the setting, so any value is accepted.
//     rejected   Ignoring the setting could allow unauthorized access or split a cluster, so only
//                the listed values are accepted.

/** An etcd setting that this server recognizes but does not implement. */
export interface UnsupportedSetting {
  readonly flag: string
  /** The reason why the setting has no effect or is rejected. */
  readonly about: string
  /** Former names of the flag, which are also accepted. */
  readonly former?: readonly string[]
  /** Additional keys for the setting in a configuration file. */
  readonly keys?: readonly string[]
  /** Whether the setting exists only in configuration files, not as a flag. */
  readonly isKeyOnly?: boolean
  /** Whether the flag is a boolean, which needs no value. */
  readonly isSwitch?: boolean
  /** If present, the setting is rejected unless its value is empty or one of these. */
  readonly allowedValues?: readonly string[]
  /** The values that match what this server does anyway, for which no warning is logged. */
  readonly silentValues?: readonly string[]
  /**
   * The warning that etcd logs for this setting. It is logged instead of this server's generic
   * warning.
   */
  readonly warning?: string
}

type FlagSpec = string | Omit<UnsupportedSetting, 'about'>

const ignoredGroup = (about: string, flags: readonly FlagSpec[]): UnsupportedSetting[] =>
  flags.map((flag) => ({ about, ...(typeof flag === 'string' ? { flag } : flag) }))

const rejectedGroup = (about: string, flags: readonly FlagSpec[]): UnsupportedSetting[] =>
  ignoredGroup(about, flags).map((setting) => ({ allowedValues: [], ...setting }))

const booleanFlag = (flag: string) => ({ flag, isSwitch: true })
/** Describes a flag that etcd first introduced with the `experimental-` prefix. */
const formerlyExperimental = (flag: string) => ({ flag, former: [`experimental-${flag}`] })
const withConfigKey = (flag: string, key: string) => ({ flag, keys: [key] })
const configKeyOnly = (flag: string) => ({ flag, isKeyOnly: true })
const discoveryFlag = (name: string, key: string) =>
  withConfigKey(`discovery-${name}`, `discovery-config.client.${key}`)

export const unsupportedSettings: readonly UnsupportedSetting[] = [
  ...ignoredGroup('this server keeps a fixed number of old snapshot and WAL files', [
    {
      flag: 'max-snapshots',
      warning: '--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.',
    },
    'max-wals',
  ]),
  ...ignoredGroup(
    'this server keeps its database in memory, and writes it to disk only at checkpoints',
    [
      'backend-batch-interval',
      'backend-batch-limit',
      'backend-bbolt-freelist-type',
      'experimental-backend-bbolt-freelist-type',
      { ...formerlyExperimental('memory-mlock'), isSwitch: true },
      { ...formerlyExperimental('txn-mode-write-with-shared-buffer'), isSwitch: true },
      { ...formerlyExperimental('stop-grpc-service-on-defrag'), isSwitch: true },
    ],
  ),
  ...ignoredGroup(
    'this server never sets SO_REUSEPORT, and can rebind its ports immediately after a restart',
    [
      { ...withConfigKey('socket-reuse-port', 'socket-options.reuse-port'), isSwitch: true },
      { ...withConfigKey('socket-reuse-address', 'socket-options.reuse-address'), isSwitch: true },
    ],
  ),
  ...ignoredGroup('connections between members have fixed timeouts', [
    'raft-read-timeout',
    'raft-write-timeout',
  ]),
  ...ignoredGroup('the first election is not delayed', [
    booleanFlag('initial-election-tick-advance'),
  ]),
  ...ignoredGroup('this server does not poll the downgrade status at a configurable interval', [
    formerlyExperimental('downgrade-check-time'),
  ]),
  ...ignoredGroup('compaction has no configurable pauses', [
    formerlyExperimental('compaction-batch-limit'),
    formerlyExperimental('compaction-sleep-interval'),
  ]),
  ...ignoredGroup('the JSON gateway runs inside this server, so it needs no client certificate', [
    withConfigKey('client-cert-file', 'client-transport-security.client-cert-file'),
    withConfigKey('client-key-file', 'client-transport-security.client-key-file'),
  ]),
  ...ignoredGroup('this server never compares the address of a client with its certificate', [
    {
      ...configKeyOnly('client-skip-client-san-verification'),
      keys: ['client-transport-security.skip-client-san-verification'],
    },
  ]),
  ...ignoredGroup('it applies only to the Go runtime', [booleanFlag('enable-pprof')]),
  ...ignoredGroup('no traces are sent', [
    {
      ...formerlyExperimental('enable-distributed-tracing'),
      isSwitch: true,
      silentValues: ['false'],
    },
    ...['address', 'instance-id', 'service-name', 'sampling-rate'].map((name) => {
      return formerlyExperimental(`distributed-tracing-${name}`)
    }),
  ]),
  ...ignoredGroup('all components share one log', [
    { flag: 'logger', silentValues: ['zap'] },
    'log-package-levels',
    booleanFlag('debug'),
  ]),

  // Discovery is not implemented. If these flags were ignored, the members would not find each
  // other, and each would start its own cluster.
  ...rejectedGroup('this server has no discovery, so each member would start its own cluster', [
    'discovery',
    'discovery-proxy',
    'discovery-srv',
    'discovery-srv-name',
    {
      flag: 'discovery-endpoints',
      keys: ['discovery-config.client.endpoints', 'discovery-config.endpoints'],
    },
    withConfigKey('discovery-token', 'discovery-config.token'),
  ]),
  ...ignoredGroup('it applies only to discovery', [
    discoveryFlag('dial-timeout', 'dial-timeout'),
    discoveryFlag('request-timeout', 'request-timeout'),
    discoveryFlag('keepalive-time', 'keepalive-time'),
    discoveryFlag('keepalive-timeout', 'keepalive-timeout'),
    { ...discoveryFlag('insecure-transport', 'secure.insecure-transport'), isSwitch: true },
    {
      ...discoveryFlag('insecure-skip-tls-verify', 'secure.insecure-skip-tls-verify'),
      isSwitch: true,
    },
    discoveryFlag('cert', 'secure.cert'),
    discoveryFlag('key', 'secure.key'),
    discoveryFlag('cacert', 'secure.cacert'),
    discoveryFlag('user', 'auth.username'),
    discoveryFlag('password', 'auth.password'),
    configKeyOnly('discovery-config.client.secure.server-name'),
    configKeyOnly('discovery-config.client.auth.token'),
    configKeyOnly('discovery-config.client.max-request-bytes'),
    configKeyOnly('discovery-config.client.max-recv-bytes'),
    'discovery-fallback',
  ]),

  ...rejectedGroup('this server has no proxy for clients', [
    { flag: 'proxy', allowedValues: ['off', 'false'] },
  ]),
  ...ignoredGroup('there is no proxy to configure', [
    'proxy-failure-wait',
    'proxy-refresh-interval',
    'proxy-dial-timeout',
    'proxy-write-timeout',
    'proxy-read-timeout',
  ]),
  ...ignoredGroup('this server does not implement the etcd v2 API', [
    { ...booleanFlag('enable-v2'), silentValues: ['false'] },
    {
      flag: 'v2-deprecation',
      warning:
        '--v2-deprecation is deprecated and scheduled for removal in v3.8. ' +
        'The default value is enforced, ignoring user input.',
    },
  ]),
  ...rejectedGroup('this server has no v2 API, so clients of the etcd v2 API would find no keys', [
    { flag: 'experimental-enable-v2v3', former: ['enable-v2v3'] },
  ]),
  ...ignoredGroup('this setting is only for Go programs that embed etcd', [
    configKeyOnly('grpc-additional-server-options'),
  ]),
  ...ignoredGroup(
    'etcd ignores it, too',
    [
      'cluster-active-size',
      'cluster-remove-delay',
      'cluster-sync-interval',
      'config',
      'force',
      'max-result-buffer',
      'max-retry-attempts',
      'peer-heartbeat-interval',
      'peer-election-timeout',
      'retry-interval',
      'snapshot',
      'v',
      'vv',
      'test.coverprofile',
      'test.outputdir',
    ].map(booleanFlag),
  ),
]
