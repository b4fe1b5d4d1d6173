// Tests the validation and defaults of the server configuration. The error messages are etcd's
// (server/embed/config.go: Validate).
import { expect, test } from 'vitest'
import { ConfigError, resolveServerConfig, type ServerConfig } from '../../src/server/config.js'

const invalidConfigs: readonly (readonly [given: Partial<ServerConfig>, problem: string])[] = [
  [{ heartbeatIntervalMs: 0 }, '--heartbeat-interval must be >0 (set to 0ms)'],
  [{ electionTimeoutMs: 0 }, '--election-timeout must be >0 (set to 0ms)'],
  [{ maxRequestBytes: 0 }, '--max-request-bytes=0 would reject every request'],
  [
    { heartbeatIntervalMs: 100, electionTimeoutMs: 499 },
    '--election-timeout[499ms] should be at least as 5 times as --heartbeat-interval[100ms]',
  ],
  [
    { electionTimeoutMs: 50_001 },
    '--election-timeout[50001ms] is too long, and should be set less than 50000ms',
  ],
  [
    { leaseCheckpointPersist: true },
    'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
  ],
  [
    { listenClientUrls: ['http://127.0.0.1:238O'] },
    '--listen-client-urls: parse "http://127.0.0.1:238O": invalid port ":238O" after host',
  ],
  [
    { listenClientUrls: ['http://127.0.0.1:23790'], advertiseClientUrls: ['http://a b:1'] },
    '--advertise-client-urls: parse "http://a b:1": invalid character " " in host name',
  ],
  [
    { listenPeerUrls: ['http://127.0.0.1:238000'] },
    '--listen-peer-urls: URL has a port above 65535: http://127.0.0.1:238000',
  ],
  [
    { dataDir: undefined, initialCluster: 'default=http://localhost:2380,b=http://127.0.0.1:238O' },
    'parse "http://127.0.0.1:238O": invalid port ":238O" after host',
  ],
  [
    { dataDir: undefined, initialCluster: 'default=http://localhost:2380,b=http://127.0.0.1:2390' },
    'a member without a data directory must be the only member of its cluster',
  ],
]

test.each(invalidConfigs)('%o is rejected', (settings, problem) => {
  expect(() => resolveServerConfig(settings)).toThrow(new ConfigError(problem))
})

test('ignores whitespace around a URL and a trailing slash', () => {
  const listenClientUrls = ['http://127.0.0.1:2379/', ' http://[::1]:2379']
  expect(resolveServerConfig({ listenClientUrls })).toMatchObject({
    listenClientUrls: ['http://127.0.0.1:2379', 'http://[::1]:2379'],
    advertiseClientUrls: ['http://127.0.0.1:2379', 'http://[::1]:2379'],
  })
})

test('derives defaults from related settings', () => {
  const settings = { name: 'm1', initialAdvertisePeerUrls: ['http://a:1', 'http://b:2'] }
  expect(resolveServerConfig({ ...settings, listenClientUrls: ['http://c:3'] })).toMatchObject({
    dataDir: 'm1.etcd',
    initialCluster: 'm1=http://a:1,m1=http://b:2',
    advertiseClientUrls: ['http://c:3'],
  })
})

test('zero selects the default for settings where zero is unusable', () => {
  const zeros = {
    snapshotCount: 0,
    snapshotCatchupEntries: 0,
    maxConcurrentStreams: 0,
    watchProgressNotifyIntervalMs: 0,
    authTokenTtlSeconds: 0,
    selfSignedCertValidityYears: 0,
  }
  expect(resolveServerConfig(zeros)).toEqual(resolveServerConfig({}))
  expect(resolveServerConfig({ watchProgressNotifyIntervalMs: 1 })).toMatchObject({
    watchProgressNotifyIntervalMs: 100,
  })
})
