// Tests reading an etcd configuration file into the string values of the equivalent flags.
import { describe, expect, test } from 'vitest'
import { parseCsvList } from '../../../../src/cli/command-line/arguments/flag-values.js'
import { parseConfigFile } from '../../../../src/cli/commands/server/config-file.js'
import { parseServerSettings } from '../../../../src/cli/commands/server/flags.js'
import { decodeTextFile } from '../../../../src/data/documents/file-text.js'

// These keys come from etcd's sample configuration, with values in the forms that are used in
// practice.
const sample = `
# Human-readable name for this member.
name: 'm1'
data-dir:
snapshot-count: 10000
quota-backend-bytes: 8589934592
listen-peer-urls: http://localhost:2380
listen-client-urls: "http://a:1,http://b:2"
cors:
discovery-fallback: 'proxy'
discovery-srv:
initial-cluster: >-
  m1=http://localhost:2380,m2=http://b:2380
strict-reconfig-check: false
enable-pprof: true
watch-progress-notify-interval: 5000000000
client-transport-security:
  cert-file: server.pem
  key-file:
  client-cert-auth: yes
peer-transport-security:
  cert-file: /peer.pem
  client-cert-auth: true
  auto-tls: false
  allowed-cn: member
log-level: debug
log-outputs: [stderr]
auto-compaction-retention: "1"
tls-min-version: 'TLS1.2'
colour: blue
`

test('keys map to flags, with the TLS keys in their own sections', () => {
  const { flagLookup, unknownKeys } = parseConfigFile(sample)
  const { overrides, log, ignored } = parseServerSettings(flagLookup, { logLevel: 'info' })
  expect(overrides).toEqual({
    name: 'm1',
    snapshotCount: 10_000,
    strictReconfigCheck: false,
    quotaBackendBytes: 8_589_934_592,
    listenPeerUrls: ['http://localhost:2380'],
    listenClientUrls: ['http://a:1', 'http://b:2'],
    initialCluster: 'm1=http://localhost:2380,m2=http://b:2380',
    watchProgressNotifyIntervalMs: 5_000,
    certFile: 'server.pem',
    clientCertAuth: true,
    peerCertFile: '/peer.pem',
    peerClientCertAuth: true,
    peerAutoTls: false,
    peerCertAllowedCn: ['member'],
    autoCompactionRetention: 3_600_000,
    tlsMinVersion: 'TLS1.2',
  })
  expect(log).toMatchObject({ level: 'debug', outputs: ['stderr'] })
  expect(ignored.toSorted()).toEqual(['discovery-fallback', 'enable-pprof'])
  expect(unknownKeys).toEqual(['colour'])
})

test('a JSON file is accepted', () => {
  const { flagLookup } = parseConfigFile('{"name": "m2", "pre-vote": false}')
  expect([flagLookup('name'), flagLookup('pre-vote'), flagLookup('data-dir')]).toEqual([
    'm2',
    'false',
    undefined,
  ])
})

test('an unquoted number keeps its exact text', () => {
  const { flagLookup } = parseConfigFile('initial-cluster-token: 12345678901234567890')
  expect(flagLookup('initial-cluster-token')).toBe('12345678901234567890')
})

test('list items may contain commas', () => {
  const { flagLookup } = parseConfigFile('peer-transport-security: {allowed-cn: ["Doe, J", b]}')
  expect(parseCsvList(flagLookup('peer-cert-allowed-cn') ?? '')).toEqual(['Doe, J', 'b'])
})

test.each([
  ['discovery-config: {token: t, client: {endpoints: [a:1]}}', 'discovery-endpoints=a:1'],
  ['Discovery-Config: {endpoints: [a:1, b:2]}', 'discovery-endpoints=a:1,b:2'],
  ['discovery-srv: example.org', 'discovery-srv=example.org'],
])('rejects %s, because ignoring it would split the cluster', (content, setting) => {
  const { flagLookup } = parseConfigFile(content)
  expect(() => parseServerSettings(flagLookup, { logLevel: 'info' })).toThrow(
    `--${setting} is not supported by this server: this server has no discovery, so each member would start its own cluster`,
  )
})

test.each([
  'client-transport-security: {allowed-names: [a]}',
  'peer-transport-security: {crl-file: a.crl}',
  'PeerTLSInfo: {AllowedCN: a}',
])('rejects %s, because ignoring it would drop an access restriction', (content) => {
  expect(() => parseConfigFile(content)).toThrow(
    'is not a known TLS setting and would not be enforced',
  )
})

test('an empty file sets nothing', () => {
  expect(parseConfigFile('# nothing\n').flagLookup('name')).toBeUndefined()
})

test.each([
  ['name: [', 'error converting YAML to JSON: '],
  ['- name', 'invalid configuration file: not a mapping'],
  ['peer-transport-security: on', 'invalid peer-transport-security: not a mapping'],
  ['name: {m1: m2}', 'invalid name in the configuration file: not a string'],
  ['log-outputs: [{a: b}]', 'invalid log-outputs in the configuration file: not a string'],
])('rejects %j', (content, message) => {
  expect(() => parseConfigFile(content)).toThrow(message)
})

describe('the encoding of the file', () => {
  const text = 'name: m\u00fc\n'
  const bigEndian = Buffer.from(text, 'utf16le').swap16()
  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a BOM', Buffer.from(`\ufeff${text}`)],
    ['UTF-16 of Windows', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['big-endian UTF-16', Buffer.concat([Buffer.from([0xfe, 0xff]), bigEndian])],
  ])('%s is accepted', (_, content) => {
    expect(parseConfigFile(decodeTextFile(content, 'c.yml')).flagLookup('name')).toBe('m\u00fc')
  })

  test.each([
    ['UTF-16 without a mark', Buffer.from(text, 'utf16le'), 'UTF-16 without a byte-order mark'],
    ['a code page', Buffer.from(`a: 1\n${text}`, 'latin1'), 'a legacy code page (see line 2)'],
  ])('%s is rejected, and the error names the encoding', (_, content, expectedError) => {
    expect(() => decodeTextFile(content, 'c.yml')).toThrow('c.yml is not UTF-8 text')
    expect(() => decodeTextFile(content, 'c.yml')).toThrow(expectedError)
  })
})

test('lines may end with CR alone, as in etcd', () => {
  const { flagLookup } = parseConfigFile('# member\rname: m1\rdata-dir: /data\r')
  expect([flagLookup('name'), flagLookup('data-dir')]).toEqual(['m1', '/data'])
})

test.each([
  ['```yaml\nname: m1\n```\n', 'line 1: remove the Markdown code fence'],
  ['# member\n~~~\nname: m1\n~~~\n', 'line 2: remove the Markdown code fence'],
  ['name: m1\r\n```\r\n', 'line 2: remove the Markdown code fence'],
  ['name: m1\rdata-dir: /data\n', 'line 1: the line has a CR without LF'],
  ['# member\rname: m1\n', 'line 1: a comment has a CR without LF'],
])('the error for %j names what an editor or a paste has left', (content, cause) => {
  expect(() => parseConfigFile(content)).toThrow(cause)
})
