// The flags of a server: each as a flag and as a variable, what it sets, and what it refuses.
import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import {
  declareServerFlags,
  parseServerSettings,
} from '../../../../src/cli/commands/server/flags.js'
import { createFlagLookup } from '../../../../src/cli/commands/server/setting.js'
import { resolveServerAction } from '../../../../src/cli/commands/server.js'
import { UsageError } from '../../../../src/cli/framework/command.js'
import type { ServerConfig } from '../../../../src/server/config.js'

const settings = (typed: Record<string, unknown>, env: Record<string, string> = {}) =>
  parseServerSettings(createFlagLookup(typed, env), { logLevel: 'info' })

const cases: readonly (readonly [flag: string, text: string, config: Partial<ServerConfig>])[] = [
  ['name', 'm1', { name: 'm1' }],
  ['max-learners', '3', { maxLearners: 3 }],
  ['strict-reconfig-check', 'false', { strictReconfigCheck: false }],
  ['data-dir', '/data', { dataDir: '/data' }],
  ['data-dir', '', { dataDir: undefined }],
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
  ['cors', 'http://a:1, https://b:2', { cors: ['http://a:1', 'https://b:2'] }],
  ['host-whitelist', 'a,b', { hostWhitelist: ['a', 'b'] }],
  // As etcd does, whatever its help says: nothing is listed then but no name at all.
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
const variable = (name: string): string => `ETCD_${name.toUpperCase().replaceAll('-', '_')}`

describe('sets', () => {
  test.each(cases)('--%s=%s', (flag, text, config) => {
    expect(settings({ [camelCase(flag)]: text }).overrides).toMatchObject(config)
    if (text === '') return // an empty variable is none: see below
    expect(settings({}, { [variable(flag)]: text }).overrides).toMatchObject(config)
  })

  test.each([
    ['periodic', '2', 2 * 60 * 60 * 1000],
    ['periodic', '10m', 10 * 60 * 1000],
    ['revision', '1000', 1000],
  ])('--auto-compaction-retention in mode %s: %s', (mode, text, retention) => {
    const typed = { autoCompactionMode: mode, autoCompactionRetention: text }
    expect(settings(typed).overrides.autoCompactionRetention).toBe(retention)
  })

  test('a flag beats its variable', () => {
    const env = {
      ETCD_NAME: 'variable',
      ETCD_LOG_LEVEL: 'error',
      ETCD_AUTO_COMPACTION_RETENTION: '5',
    }
    const typed = { name: 'flag', logLevel: 'debug', autoCompactionRetention: '1' }
    const { overrides, log } = settings(typed, env)
    expect([overrides.name, log.level, overrides.autoCompactionRetention]).toEqual([
      'flag',
      'debug',
      3_600_000,
    ])
  })
})

test('an empty --data-dir is warned of, as nothing is kept', () => {
  const work = resolveServerAction({ dataDir: '' }, [], { env: {} })
  const warnings = ['data-dir was empty; nothing is kept on disk']
  expect(work).toMatchObject({ kind: 'serve', options: { warnings } })
})

test('an empty variable is none', () => {
  const env = {
    ETCD_DATA_DIR: '',
    ETCD_NAME: '',
    ETCD_DISCOVERY_SRV: '',
    ETCD_QUOTA_BACKEND_BYTES: '',
  }
  expect(settings({}, env)).toEqual(settings({}))
})

describe('what files of variables leave around a value', () => {
  const cluster = { name: 'm1', initialCluster: 'm1=http://a:1,m2=http://b:1', preVote: false }

  test.each([
    ['double quotes', (text: string) => `"${text}"`],
    ['single quotes', (text: string) => `'${text}'`],
    ['blanks', (text: string) => ` ${text}\t`],
    ['a CR', (text: string) => `${text}\r`],
    ['quotes and a CR', (text: string) => `"${text}"\r`],
  ])('%s do not count', (_, around) => {
    const env = {
      ETCD_NAME: around('m1'),
      ETCD_DATA_DIR: around('/my data'),
      ETCD_INITIAL_CLUSTER: around(cluster.initialCluster),
      ETCD_PRE_VOTE: around('false'),
      ETCD_LOG_OUTPUTS: around('stderr,/a.log'),
      ETCD_DISCOVERY_SRV: around(''),
      ETCD_FEATURE_GATES: around('LeaseCheckpoint=true'),
    }
    const { overrides, log, ignored } = settings({}, env)
    expect(overrides).toEqual({ ...cluster, dataDir: '/my data', leaseCheckpoint: true })
    expect([log.outputs, ignored]).toEqual([['stderr', '/a.log'], []])
  })

  test('the byte-order mark of the file does not hide its first variable', () => {
    expect(settings({}, { '\ufeffETCD_DATA_DIR': '/data' }).overrides).toEqual({ dataDir: '/data' })
  })

  test('quotes inside a value are its own', () => {
    const env = { ETCD_CLIENT_CERT_ALLOWED_HOSTNAME: '"a","b"', ETCD_NAME: `it's` }
    const given = { clientCertAllowedHostname: ['a', 'b'], name: `it's` }
    expect(settings({}, env).overrides).toEqual(given)
  })

  test.each([
    ['data-dir', '"/data', 'a quotation mark'],
    ['wal-dir', '/wal"', 'a quotation mark'],
    ['initial-cluster-token', "'token", 'a quotation mark'],
  ])('%s=%s is refused', (flag, text, what) => {
    const message = `invalid value "${text}" for flag --${flag}: ${what} at its end would be part of it`
    expect(() => settings({}, { [variable(flag)]: text })).toThrow(message)
  })

  test.each(['"/data"', '/data\r', ' /data'])('a flag keeps them, so %j is refused', (dataDir) => {
    expect(() => settings({ dataDir })).toThrow('for flag --data-dir: ')
  })
})

test.each([
  ['log-level', 'INFO', 'info'],
  ['log-level', 'Warning', 'warn'],
  ['log-level', '', 'info'],
])('--%s=%s is %s', (_, text, level) => {
  expect(settings({ logLevel: text }).log.level).toBe(level)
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
])('--%s= is as good as nothing: templates leave it so', (flag) => {
  expect(settings({ [camelCase(flag)]: '' })).toEqual(settings({}))
})

describe('sets nothing and says so', () => {
  test.each([
    ['logger', 'capnslog'],
    ['enable-v2', 'true'],
    ['enable-pprof', 'true'],
  ])('--%s=%s', (flag, text) => {
    expect(settings({ [camelCase(flag)]: text }).ignored).toEqual([flag])
    expect(settings({}, { [variable(flag)]: text }).ignored).toEqual([flag])
  })
})

test('gates that set nothing are named, beside one that does', () => {
  const featureGates = 'CompactHashCheck=true,LeaseCheckpoint=true,StopGRPCServiceOnDefrag=false'
  const { overrides, ignored } = settings({ featureGates })
  expect(overrides).toMatchObject({ leaseCheckpoint: true })
  expect(ignored).toEqual(['feature-gates=StopGRPCServiceOnDefrag'])
})

test.each([
  ['proxy', 'off'],
  ['logger', 'zap'],
  ['enable-v2', 'F'],
  ['discovery-srv', ''],
])('--%s=%s asks for what is done anyway', (flag, text) => {
  expect(settings({ [camelCase(flag)]: text })).toEqual(settings({}))
})

test.each([
  ['discovery-srv', 'example.com', ''],
  ['discovery-endpoints', 'http://a:1', ''],
  ['proxy', 'on', ', only off, only false'],
])('--%s=%s would be missed, so it is refused', (flag, text, taken) => {
  const message = `--${flag}=${text} is not supported here${taken}`
  expect(() => settings({ [camelCase(flag)]: text })).toThrow(message)
  expect(() => settings({}, { [variable(flag)]: text })).toThrow(message)
})

describe('refuses', () => {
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
    const refused = () => settings({ [camelCase(flag)]: text })
    expect(refused).toThrow(UsageError)
    expect(refused).toThrow(`invalid value "${text}" for flag --${flag}: ${problem}`)
  })

  test('words beside flags', () => {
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
