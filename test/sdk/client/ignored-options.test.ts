// These tests cover the options that `Etcd` refuses, because they would have no effect. No client
// connects.
import { expect, test } from 'vitest'
import { connect } from '../../../src/sdk/client/connect.js'
import { Etcd } from '../../../src/sdk/client/etcd.js'
import { ClientSet } from '../../../src/sdk/test-server/client.js'

const url = 'https://etcd.invalid:1'
const plainUrl = 'http://etcd.invalid:1'
const auth = { username: 'ann', password: 'secret' }
const credentials = { rootCertificate: Buffer.from('secret') }

test.each<[string, object, string]>([
  ['hosts', { hosts: url }, '`endpoints`'],
  ['hosts', { hosts: undefined }, '`endpoints`'],
  ['endpoint', { endpoint: url }, '`endpoints`'],
  ['host', { host: url }, '`endpoints`'],
  ['url', { url }, '`endpoints`'],
  ['auth', { auth }, '`user` and `password`'],
  ['username', auth, '`user`'],
  ['credentials', { credentials }, '`tls: { ca, cert, key }`'],
  ['credentials', { credentials, tls: undefined }, '`tls: { ca, cert, key }`'],
  ['credentials.rootCertificate', { credentials, tls: { serverName: 'etcd' } }, '`tls.ca`'],
  ['credentials.certChain', { credentials: { certChain: 'secret' }, tls: {} }, '`tls.cert`'],
  ['credentials.privateKey', { credentials: { privateKey: 'secret' }, tls: {} }, '`tls.key`'],
  ['tls.rootCertificate', { tls: credentials }, '`tls.ca`'],
  ['tls.certChain', { tls: { certChain: 'secret' } }, '`tls.cert`'],
  ['tls.privateKey', { tls: { privateKey: 'secret' } }, '`tls.key`'],
  ['tls.cacert', { tls: { cacert: 'secret' } }, '`tls.ca`'],
  ['dialTimeout', { dialTimeout: 1000 }, '`timeout`'],
  ['defaultCallOptions', { defaultCallOptions: () => ({}) }, '`timeout`'],
  ['grpcOptions', { grpcOptions: {} }, '`tls.serverName`'],
  ['faultHandling', { faultHandling: {} }, 'remove it'],
])('%s is refused with advice and without its value (%#)', (name, options, advice) => {
  const create = () => new Etcd(options)
  expect(create).toThrow(TypeError)
  expect(create).toThrow(`the option \`${name}\` would have no effect`)
  expect(create).toThrow(advice)
  expect(create).not.toThrow(/secret|invalid/)
})

test.each<object>([
  {},
  { hosts: url, endpoint: url, endpoints: url },
  { auth, user: 'ann', password: 'secret' },
  { credentials, endpoints: url, tls: { ...credentials, ca: 'ca.pem' } },
  { credentials: null, endpoints: url, tls: { ca: 'ca.pem' } },
  { dialTimeout: 1000, timeout: '1s' },
  { endpoints: url, settingOfTheProgram: true },
  { endpoints: plainUrl, tls: { ca: undefined, cert: '', passphrase: undefined } },
  { endpoints: 'etcd.invalid:1', tls: { ca: 'ca.pem' } },
])('options are accepted if nothing is lost (%#)', (options) => {
  expect(() => new Etcd(options)).not.toThrow()
})

test('undefined endpoints are refused, and omitted ones are not', () => {
  expect(() => new Etcd(undefined)).toThrow('the endpoints are undefined')
  expect(() => new Etcd({ endpoints: undefined })).toThrow('the endpoints are undefined')
  expect(() => new Etcd()).not.toThrow()
})

test.each(['ca', 'cert', 'key', 'serverName'])('tls.%s is refused with http://', (name) => {
  for (const endpoints of [plainUrl, [plainUrl, url]])
    expect(() => new Etcd({ endpoints, tls: { [name]: 'x' } })).toThrow('use https://')
})

test.each([true, { rejectUnauthorized: false }])('tls: %j is refused with http://', (tls) => {
  expect(() => new Etcd({ endpoints: plainUrl, tls })).toThrow('use https://')
  expect(() => new Etcd({ endpoints: url, tls })).not.toThrow()
})

test('connect() refuses TLS settings with http:// too', async () => {
  const tls = { cacert: 'ca.pem', insecureSkipVerify: false, insecureTransport: true }
  await expect(connect({ endpoints: [plainUrl], tls })).rejects.toThrow('use https://')
})

const commit = (etcd: Etcd, add) => etcd.txn().else(add).commit()

/** Returns the error of a call on a closed client, which checks its options first. */
async function errorOf(call: (etcd: Etcd) => unknown): Promise<string> {
  const etcd = new Etcd(url)
  await etcd.close()
  const run = async () => void (await call(etcd))
  return run().then(() => '', String)
}

test.each<[string, (etcd: Etcd, options: object) => unknown]>([
  ['ignoreLease', (etcd, options) => etcd.put('a', '1', options)],
  ['ignore_lease', (etcd, options) => commit(etcd, (t) => t.put('a', '1', options))],
  ['prevKv', (etcd, options) => etcd.delete('a', options)],
  ['ifAbsent', (etcd, options) => etcd.register('a', '1', options)],
  ['minModRevision', (etcd, options) => etcd.getAll('a', options)],
  ['max_create_revision', (etcd, options) => etcd.get('a', options)],
  ['startRevision', (etcd, options) => etcd.watch('a', options).next()],
  ['only', (etcd, options) => etcd.cache('a', options)],
  ['deadline', (etcd, options) => etcd.lock('a', options)],
])('%s of a call is refused, unless it is off', async (name, call) => {
  const errorWith = (value: unknown) => errorOf((etcd) => call(etcd, { [name]: value }))
  expect(await errorWith(false)).not.toContain('TypeError')
  expect(await errorWith(undefined)).not.toContain('TypeError')
  expect(await errorWith(true)).toContain(`TypeError: the option \`${name}\``)
})

test('a lease refuses autoKeepAlive only if it is off', async () => {
  const errorWith = (autoKeepAlive) => errorOf((etcd) => etcd.lease('5s', { autoKeepAlive }))
  expect(await errorWith(false)).toContain('`autoKeepAlive`')
  expect(await errorWith(true)).toContain('closed')
})

test('auth is refused even if a test server supplies its own user', async () => {
  const info = { hosts: url, ca: undefined, rootPassword: 'root' }
  await expect(new ClientSet().openEtcd(info, { auth })).rejects.toThrow('`auth`')
})
