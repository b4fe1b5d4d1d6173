// These tests cover the warnings about options that `Etcd` ignores. No client makes a call, so none
// connects to the default endpoint.
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Etcd } from '../../../src/sdk/client/etcd.js'
import { describeIgnoredOptions } from '../../../src/sdk/client/ignored-options.js'
import { ClientSet } from '../../../src/sdk/test-server/client.js'

const url = 'http://etcd.invalid:1'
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
])('%s causes one warning with advice and without its value (%#)', (name, options, advice) => {
  const warnings = describeIgnoredOptions(options)
  expect(warnings).toEqual([expect.stringContaining(`ignores the option \`${name}\``)])
  expect(warnings[0]).toContain(advice)
  expect(warnings[0]).not.toMatch(/secret|invalid/)
})

test.each<object>([
  {},
  { hosts: url, endpoint: url, endpoints: url },
  { auth, user: 'ann', password: 'secret' },
  { credentials, tls: { ...credentials, ca: 'ca.pem' } },
  { credentials: null, tls: { ca: 'ca.pem' } },
  { dialTimeout: 1000, timeout: '1s' },
  { endpoints: url, settingOfTheProgram: true },
])('there is no warning if nothing is lost (%#)', (options) => {
  expect(describeIgnoredOptions(options)).toEqual([])
})

// A process emits each warning once, so these tests use different options.
describe('the warnings of a client', () => {
  function recordWarnings(): string[] {
    const warnings: string[] = []
    const spy = vi.spyOn(process, 'emitWarning')
    spy.mockImplementation((text) => void warnings.push(String(text)))
    onTestFinished(() => spy.mockRestore())
    return warnings
  }

  test('appear once for each option', async () => {
    const warnings = recordWarnings()
    const optionsOfClients: object[] = [{ hosts: url }, { hosts: url, credentials }]
    for (const options of optionsOfClients) await new Etcd(options).close()
    expect(warnings.map((warning) => warning.split('`')[1])).toEqual(['hosts', 'credentials'])
  })

  test('name autoKeepAlive of a lease', async () => {
    const warnings = recordWarnings()
    const etcd = new Etcd(url)
    await etcd.close()
    await expect(etcd.lease('5s', { autoKeepAlive: false })).rejects.toThrow('closed')
    expect(warnings).toEqual([expect.stringContaining('`autoKeepAlive`')])
  })

  test.each<[string, (etcd: Etcd, options: object) => unknown]>([
    ['ignoreLease', (etcd, options) => etcd.put('a', '1', options)],
    [
      'ignore_lease',
      (etcd, options) =>
        etcd
          .txn()
          .else((t) => t.put('a', '1', options))
          .commit(),
    ],
    ['prevKv', (etcd, options) => etcd.delete('a', options)],
    ['minModRevision', (etcd, options) => etcd.getAll('a', options)],
    ['max_create_revision', (etcd, options) => etcd.get('a', options)],
    ['startRevision', (etcd, options) => etcd.watch('a', options).next()],
    ['only', (etcd, options) => etcd.cache('a', options)],
    ['deadline', (etcd, options) => etcd.lock('a', options)],
  ])('name %s of a call, unless it is off', async (name, call) => {
    const warnings = recordWarnings()
    const etcd = new Etcd(url)
    await etcd.close()
    const callWith = async (value: unknown) => void (await call(etcd, { [name]: value }))
    await Promise.allSettled([callWith(false), callWith(undefined)])
    expect(warnings).toEqual([])
    await Promise.allSettled([callWith(true), callWith(true)])
    expect(warnings).toEqual([expect.stringContaining(`ignores the option \`${name}\`; `)])
  })

  test('name auth even if a test server supplies its own user', async () => {
    const warnings = recordWarnings()
    const clients = new ClientSet()
    const options: object = { auth }
    await clients.openEtcd({ hosts: url, ca: undefined, rootPassword: 'root' }, options)
    await clients.close()
    expect(warnings).toEqual([expect.stringContaining('`auth`')])
  })
})
