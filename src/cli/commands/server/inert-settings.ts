// inert-settings.ts: the settings of etcd that set nothing in this server, with the reason.
//
//     ignored    nothing that anybody relies on depends on it, so any text is taken
//     refused    ignoring it would let somebody in, or split a cluster: only the listed texts pass

export interface InertSetting {
  readonly flag: string
  /** Why it sets nothing. */
  readonly about: string
  readonly former?: readonly string[]
  readonly keys?: readonly string[]
  readonly isKeyOnly?: boolean
  readonly isSwitch?: boolean
  /** Refused, but for these texts and an empty one. */
  readonly only?: readonly string[]
  /** These ask for what is done anyway, so the log does not mention them. */
  readonly same?: readonly string[]
  /** What etcd logs when it is given, in the place of words of our own. */
  readonly notice?: string
}

type Flag = string | Omit<InertSetting, 'about'>

const inert = (about: string, flags: readonly Flag[]): InertSetting[] =>
  flags.map((flag) => ({ about, ...(typeof flag === 'string' ? { flag } : flag) }))

const refused = (about: string, flags: readonly Flag[]): InertSetting[] =>
  inert(about, flags).map((setting) => ({ only: [], ...setting }))

const toggle = (flag: string) => ({ flag, isSwitch: true })
/** What etcd tried out under another name first. */
const tried = (flag: string) => ({ flag, former: [`experimental-${flag}`] })
const inFile = (flag: string, key: string) => ({ flag, keys: [key] })
const keyOnly = (flag: string) => ({ flag, isKeyOnly: true })
const discovery = (name: string, key: string) =>
  inFile(`discovery-${name}`, `discovery-config.client.${key}`)

export const inertSettings: readonly InertSetting[] = [
  ...inert('members keep as many files as they need', [
    {
      flag: 'max-snapshots',
      notice: '--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.',
    },
    'max-wals',
  ]),
  ...inert('the database is in memory and is written whole', [
    ...['backend-batch-interval', 'backend-batch-limit', 'backend-bbolt-freelist-type'],
    'experimental-backend-bbolt-freelist-type',
    { ...tried('memory-mlock'), isSwitch: true },
    { ...tried('txn-mode-write-with-shared-buffer'), isSwitch: true },
    { ...tried('stop-grpc-service-on-defrag'), isSwitch: true },
  ]),
  ...inert('ports are never shared, and a free port can be used again at once', [
    { ...inFile('socket-reuse-port', 'socket-options.reuse-port'), isSwitch: true },
    { ...inFile('socket-reuse-address', 'socket-options.reuse-address'), isSwitch: true },
  ]),
  ...inert('connections between members have fixed limits', [
    ...['raft-read-timeout', 'raft-write-timeout'],
  ]),
  ...inert('a first election does not wait', [toggle('initial-election-tick-advance')]),
  ...inert('a downgrade is checked at once', [tried('downgrade-check-time')]),
  ...inert('a compaction has no pauses to set', [
    ...[tried('compaction-batch-limit'), tried('compaction-sleep-interval')],
  ]),
  ...inert('the JSON gateway calls the server without a connection', [
    inFile('client-cert-file', 'client-transport-security.client-cert-file'),
    inFile('client-key-file', 'client-transport-security.client-key-file'),
  ]),
  ...inert('clients may come from any address', [
    {
      ...keyOnly('client-skip-client-san-verification'),
      keys: ['client-transport-security.skip-client-san-verification'],
    },
  ]),
  ...inert('it is about the runtime of Go', [toggle('enable-pprof')]),
  ...inert('no traces are sent', [
    { ...tried('enable-distributed-tracing'), isSwitch: true, same: ['false'] },
    ...['address', 'instance-id', 'service-name', 'sampling-rate'].map((name) => {
      return tried(`distributed-tracing-${name}`)
    }),
  ]),
  ...inert('there is one log for all parts', [
    ...[{ flag: 'logger', same: ['zap'] }, 'log-package-levels', toggle('debug')],
  ]),

  // Of several members that look for each other in vain, each would begin a cluster of its own.
  ...refused('each member would start its own cluster', [
    ...['discovery', 'discovery-proxy', 'discovery-srv', 'discovery-srv-name'],
    {
      flag: 'discovery-endpoints',
      keys: ['discovery-config.client.endpoints', 'discovery-config.endpoints'],
    },
    inFile('discovery-token', 'discovery-config.token'),
  ]),
  ...inert('it means nothing without discovery', [
    discovery('dial-timeout', 'dial-timeout'),
    discovery('request-timeout', 'request-timeout'),
    discovery('keepalive-time', 'keepalive-time'),
    discovery('keepalive-timeout', 'keepalive-timeout'),
    { ...discovery('insecure-transport', 'secure.insecure-transport'), isSwitch: true },
    { ...discovery('insecure-skip-tls-verify', 'secure.insecure-skip-tls-verify'), isSwitch: true },
    discovery('cert', 'secure.cert'),
    discovery('key', 'secure.key'),
    discovery('cacert', 'secure.cacert'),
    discovery('user', 'auth.username'),
    discovery('password', 'auth.password'),
    keyOnly('discovery-config.client.secure.server-name'),
    keyOnly('discovery-config.client.auth.token'),
    keyOnly('discovery-config.client.max-request-bytes'),
    keyOnly('discovery-config.client.max-recv-bytes'),
    'discovery-fallback',
  ]),

  ...refused('this server has no proxy for clients', [{ flag: 'proxy', only: ['off', 'false'] }]),
  ...inert('there is no proxy to set', [
    ...['proxy-failure-wait', 'proxy-refresh-interval', 'proxy-dial-timeout'],
    ...['proxy-write-timeout', 'proxy-read-timeout'],
  ]),
  ...inert('this server does not have the API of etcd 2', [
    { ...toggle('enable-v2'), same: ['false'] },
    {
      flag: 'v2-deprecation',
      notice:
        '--v2-deprecation is deprecated and scheduled for removal in v3.8. ' +
        'The default value is enforced, ignoring user input.',
    },
  ]),
  ...refused('clients of the API of etcd 2 would find no keys', [
    { flag: 'experimental-enable-v2v3', former: ['enable-v2v3'] },
  ]),
  ...inert('only a program in Go can set it', [keyOnly('grpc-additional-server-options')]),
  ...inert(
    'etcd ignores it, too',
    [
      ...['cluster-active-size', 'cluster-remove-delay', 'cluster-sync-interval', 'config'],
      ...['force', 'max-result-buffer', 'max-retry-attempts', 'peer-heartbeat-interval'],
      ...['peer-election-timeout', 'retry-interval', 'snapshot', 'v', 'vv'],
      ...['test.coverprofile', 'test.outputdir'],
    ].map(toggle),
  ),
]
