// Tests the server settings, each as a flag and as an environment variable: what they set and which
// values are rejected.
import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { UsageError } from '../../../../src/cli/command.js'
import {
  declareServerFlags,
  parseServerSettings,
} from '../../../../src/cli/commands/server/flags.js'
import { createFlagLookup } from '../../../../src/cli/commands/server/setting.js'
import { resolveServerAction } from '../../../../src/cli/commands/server.js'
import type { ServerConfig } from '../../../../src/server/config.js'

const parseSettings = (flags: Record<string, unknown>, env: Record<string, string> = {}) =>
  parseServerSettings(createFlagLookup(flags, env), { logLevel: 'info' })

const cases: readonly (readonly [flag: string, text: string, config: Partial<ServerConfig>])[] = [
  ['name', 'm1', { name: 'm1' }],
  ['max-learners', '3', { maxLearners: 3 }],
  ['strict-reconfig-check', 'false', { strictReconfigCheck: false }],
  ['data-dir', '/data', { dataDir: '/data' }],
  ['wal-dir', '/log', { walDir: '/log' }],
  [
    'listen-client-urls',
    'http://a:1,http://b:2',
    { listenClientUrls: ['http://a:1', 'http://b:2'] },
  ],
  ['listen-client-http-urls', 'http://a:3', { listenClientHttpUrls: ['http://a:3'] }],
  ['listen-client-http-urls', '', { listenClientHttpUrls: [] }],
  ['listen-peer-urls', '', { listenPeerUrls: [] }],
  ['advertise-client-urls', 'http://a:1', { advertiseClientUrls: ['http://a:1'] }],
  ['initial-cluster-state', 'existing', { initialClusterState: 'existing' }],
  ['heartbeat-interval', '50', { heartbeatIntervalMs: 50 }],
  ['election-timeout', '500', { electionTimeoutMs: 500 }],
  ['pre-vote', 'false', { preVote: false }],
  ['quota-backend-bytes', '-1', { quotaBackendBytes: -1 }],
  ['max-request-bytes', '1000', { maxRequestBytes: 1000 }],
  ['max-txn-ops', '9', { maxTxnOps: 9 }],
  ['watch-progress-notify-interval', '90s', { watchProgressNotifyIntervalMs: 90_000 }],
  ['experimental-watch-progress-notify-interval', '9s', { watchProgressNotifyIntervalMs: 9_000 }],
  ['feature-gates', 'InitialCorruptCheck=true', { initialCorruptCheck: true }],
  ['feature-gates', 'LeaseCheckpoint=true', { leaseCheckpoint: true }],
  ['experimental-enable-lease-checkpoint', 'true', { leaseCheckpoint: true }],
  ['corrupt-check-time', '4m', { corruptCheckTimeMs: 240_000 }],
  ['experimental-corrupt-check-time', '4m', { corruptCheckTimeMs: 240_000 }],
  ['experimental-snapshot-catchup-entries', '7', { snapshotCatchupEntries: 7 }],
  ['auto-compaction-mode', 'revision', { autoCompactionMode: 'revision' }],
  ['enable-grpc-gateway', 'false', { enableGrpcGateway: false }],
  [
    'listen-metrics-urls',
    'http://a:4,https://b:5',
    { listenMetricsUrls: ['http://a:4', 'https://b:5'] },
  ],
  ['listen-metrics-urls', '', { listenMetricsUrls: [] }],
  ['cors', '*', { cors: ['*'] }],
  ['cors', '', { cors: [] }],
  ['cors', 'http://a:1, https://b:2', { cors: ['http://a:1', 'https://b:2'] }],
  ['host-whitelist', 'a,b', { hostWhitelist: ['a', 'b'] }],
  // This matches etcd's behavior rather than its help text: the list then contains only the empty
  // name.
  ['host-whitelist', '', { hostWhitelist: [''] }],
  ['metrics', 'extensive', { metrics: 'extensive' }],
  ['metrics', 'EXTENSIVE', { metrics: 'extensive' }],
  ['cert-file', 'c.pem', { certFile: 'c.pem' }],
  ['key-file', 'k.pem', { keyFile: 'k.pem' }],
  ['key-file', '', { keyFile: undefined }],
  ['trusted-ca-file', 'ca.pem', { trustedCaFile: 'ca.pem' }],
  ['client-cert-auth', 'true', { clientCertAuth: true }],
  ['auto-tls', '1', { autoTls: true }],
  ['peer-cert-allowed-cn', 'a, b,', { peerCertAllowedCn: ['a', 'b'] }],
  ['peer-cert-allowed-cn', '', { peerCertAllowedCn: [] }],
  ['client-cert-allowed-hostname', 'a', { clientCertAllowedHostname: ['a'] }],
  ['experimental-peer-skip-client-san-verification', 't', { peerSkipClientSanVerification: true }],
  ['self-signed-cert-validity', '2', { selfSignedCertValidityYears: 2 }],
  ['unsafe-no-fsync', 't', { unsafeNoFsync: true }],
  ['cipher-suites', 'A,B', { cipherSuites: ['A', 'B'] }],
  ['cipher-suites', '', { cipherSuites: [] }],
  ['tls-min-version', 'TLS1.3', { tlsMinVersion: 'TLS1.3' }],
  ['tls-max-version', 'TLS1.2', { tlsMaxVersion: 'TLS1.2' }],
]

const camelCase = (name: string): string =>
  name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
const variableName = (name: string): string => `ETCD_${name.toUpperCase().replaceAll('-', '_')}`

describe('the configuration is set by', () => {
  test.each(cases)('--%s=%s', (flag, text, config) => {
    expect(parseSettings({ [camelCase(flag)]: text }).overrides).toMatchObject(config)
    if (text === '') return // An empty variable counts as unset, which is tested below.
    expect(parseSettings({}, { [variableName(flag)]: text }).overrides).toMatchObject(config)
  })

  test.each([
    ['periodic', '2', 2 * 60 * 60 * 1000],
    ['periodic', '10m', 10 * 60 * 1000],
    ['revision', '1000', 1000],
  ])('--auto-compaction-retention in mode %s: %s', (mode, text, retention) => {
    const flags = { autoCompactionMode: mode, autoCompactionRetention: text }
    expect(parseSettings(flags).overrides.autoCompactionRetention).toBe(retention)
  })

  test('a flag in preference to its variable', () => {
    const env = {
      ETCD_NAME: 'variable',
      ETCD_LOG_LEVEL: 'error',
      ETCD_AUTO_COMPACTION_RETENTION: '5',
    }
    const flags = { name: 'flag', logLevel: 'debug', autoCompactionRetention: '1' }
    const { overrides, log } = parseSettings(flags, env)
    expect([overrides.name, log.level, overrides.autoCompactionRetention]).toEqual([
      'flag',
      'debug',
      3_600_000,
    ])
  })
})

test('an empty --data-dir selects the default directory', () => {
  const work = resolveServerAction({ name: 'm1', dataDir: '' }, [], { env: {} })
  expect(work).toMatchObject({ options: { config: { dataDir: 'm1.etcd' }, warnings: [] } })
})

test('an empty variable counts as unset', () => {
  const env = {
    ETCD_DATA_DIR: '',
    ETCD_NAME: '',
    ETCD_DISCOVERY_SRV: '',
    ETCD_QUOTA_BACKEND_BYTES: '',
  }
  expect(parseSettings({}, env)).toEqual(parseSettings({}))
})

describe('characters that environment files leave around a value', () => {
  const cluster = { name: 'm1', initialCluster: 'm1=http://a:1,m2=http://b:1', preVote: false }

  test.each([
    ['double quotes', (text: string) => `"${text}"`],
    ['single quotes', (text: string) => `'${text}'`],
    ['blanks', (text: string) => ` ${text}\t`],
    ['a CR', (text: string) => `${text}\r`],
    ['quotes and a CR', (text: string) => `"${text}"\r`],
  ])('%s: removed from the value', (_, wrap) => {
    const env = {
      ETCD_NAME: wrap('m1'),
      ETCD_DATA_DIR: wrap('/my data'),
      ETCD_INITIAL_CLUSTER: wrap(cluster.initialCluster),
      ETCD_PRE_VOTE: wrap('false'),
      ETCD_LOG_OUTPUTS: wrap('stderr,/a.log'),
      ETCD_DISCOVERY_SRV: wrap(''),
      ETCD_FEATURE_GATES: wrap('LeaseCheckpoint=true'),
    }
    const { overrides, log, ignored } = parseSettings({}, env)
    expect(overrides).toEqual({ ...cluster, dataDir: '/my data', leaseCheckpoint: true })
    expect([log.outputs, ignored]).toEqual([['stderr', '/a.log'], []])
  })

  test('a byte-order mark does not hide the first variable of the file', () => {
    expect(parseSettings({}, { '\ufeffETCD_DATA_DIR': '/data' }).overrides).toEqual({
      dataDir: '/data',
    })
  })

  test('quotes inside a value are kept', () => {
    const env = { ETCD_CLIENT_CERT_ALLOWED_HOSTNAME: '"a","b"', ETCD_NAME: `it's` }
    const given = { clientCertAllowedHostname: ['a', 'b'], name: `it's` }
    expect(parseSettings({}, env).overrides).toEqual(given)
  })

  test.each([
    ['data-dir', '"/data', 'a quotation mark'],
    ['wal-dir', '/wal"', 'a quotation mark'],
    ['initial-cluster-token', "'token", 'a quotation mark'],
  ])('%s=%s is rejected for its unbalanced quote', (flag, text, what) => {
    const reason = `${what} at the start or end would become part of the value`
    const message = `invalid value "${text}" for flag --${flag}: ${reason}`
    expect(() => parseSettings({}, { [variableName(flag)]: text })).toThrow(message)
  })

  test.each(['"/data"', '/data\r', ' /data'])(
    'they are not removed from a flag, so %j is rejected',
    (dataDir) => {
      expect(() => parseSettings({ dataDir })).toThrow('for flag --data-dir: ')
    },
  )
})

test.each([
  ['log-level', 'INFO', 'info'],
  ['log-level', 'Warning', 'warn'],
  ['log-level', '', 'info'],
])('--%s=%s selects the level %s', (_, text, level) => {
  expect(parseSettings({ logLevel: text }).log.level).toBe(level)
})

test.each([
  'advertise-client-urls',
  'auth-token',
  'auto-compaction-mode',
  'auto-compaction-retention',
  'initial-advertise-peer-urls',
  'listen-client-urls',
  'metrics',
  'tls-min-version',
  'tls-max-version',
])('an empty --%s= counts as unset, because templates leave it empty', (flag) => {
  expect(parseSettings({ [camelCase(flag)]: '' })).toEqual(parseSettings({}))
})

describe('an ignored setting is reported', () => {
  test.each([
    ['logger', 'capnslog'],
    ['enable-v2', 'true'],
    ['enable-pprof', 'true'],
  ])('--%s=%s', (flag, text) => {
    expect(parseSettings({ [camelCase(flag)]: text }).ignored).toEqual([flag])
    expect(parseSettings({}, { [variableName(flag)]: text }).ignored).toEqual([flag])
  })
})

test('ignored feature gates are reported, while a supported one takes effect', () => {
  const featureGates = 'CompactHashCheck=true,LeaseCheckpoint=true,StopGRPCServiceOnDefrag=false'
  const { overrides, ignored } = parseSettings({ featureGates })
  expect(overrides).toMatchObject({ leaseCheckpoint: true })
  expect(ignored).toEqual(['feature-gates=StopGRPCServiceOnDefrag'])
})

test.each([
  ['proxy', 'off'],
  ['logger', 'zap'],
  ['enable-v2', 'F'],
  ['discovery-srv', ''],
])('--%s=%s is accepted because it matches the built-in behavior', (flag, text) => {
  expect(parseSettings({ [camelCase(flag)]: text })).toEqual(parseSettings({}))
})

test.each([
  ['discovery-srv', 'example.com', ''],
  ['discovery-endpoints', 'http://a:1', ''],
  ['proxy', 'on', ', only off, only false'],
])('--%s=%s is rejected because it cannot be safely ignored', (flag, text, allowedValues) => {
  const message = `--${flag}=${text} is not supported by this server${allowedValues}`
  expect(() => parseSettings({ [camelCase(flag)]: text })).toThrow(message)
  expect(() => parseSettings({}, { [variableName(flag)]: text })).toThrow(message)
})

describe('the server rejects', () => {
  test.each([
    ['metrics', 'all', 'all is not one of basic, extensive'],
    ['max-txn-ops', 'many', 'strconv.ParseUint: parsing "many": invalid syntax'],
    ['feature-gates', 'Nothing=true', 'unrecognized feature gate: Nothing'],
    [
      'feature-gates',
      'CompactHashCheck=maybe',
      'invalid value of CompactHashCheck=maybe, err: strconv.ParseBool: parsing "maybe": invalid syntax',
    ],
    ['feature-gates', 'InitialCorruptCheck', 'missing bool value for InitialCorruptCheck'],
    ['auto-tls', 'maybe', 'strconv.ParseBool: parsing "maybe": invalid syntax'],
    ['initial-cluster-state', 'old', 'old is not one of new, existing'],
    ['auth-token-ttl', '-1', 'strconv.ParseUint: parsing "-1": invalid syntax'],
    ['log-level', 'loud', 'loud is not one of debug, info, warn, error, panic, fatal'],
  ])('--%s=%s', (flag, text, problem) => {
    const parse = () => parseSettings({ [camelCase(flag)]: text })
    expect(parse).toThrow(UsageError)
    expect(parse).toThrow(`invalid value "${text}" for flag --${flag}: ${problem}`)
  })

  test('positional arguments', () => {
    expect(() => resolveServerAction({}, ['word'], { env: {} })).toThrow(
      "'word' is not a valid flag",
    )
  })
})

test('flags that a command decides by itself are not declared, and their variables are not read', () => {
  const except = ['data-dir', 'feature-gates']
  const command = new Command()
  declareServerFlags(command, { except })
  const declared = command.options.map(({ long }) => long)
  expect(declared).toContain('--max-txn-ops')
  expect(declared).not.toContain('--data-dir')
  const env = { ETCD_DATA_DIR: '/x', ETCD_FEATURE_GATES: 'Nothing' }
  const { overrides } = parseServerSettings(createFlagLookup({}, env), { logLevel: 'warn', except })
  expect(overrides).not.toHaveProperty('dataDir')
})
