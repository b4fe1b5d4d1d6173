// Tests that the client library's errors, reports and objects do not show a password.
import { inspect } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Etcd, type EtcdOptions } from '../../../src/sdk/index.js'
import { connected } from '../../support/clients/connecting.js'
import { type ForwardProxyServer, startSocksProxy } from '../../support/network/forward-proxies.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { findMarkedLines, mark } from './mark.js'

let server: EmbeddedServer
let proxy: ForwardProxyServer

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  proxy = await startSocksProxy({ login: { user: 'root', password: `${mark}2` } })
  await using connection = await connected(server.endpoint)
  await connection.auth.userAdd({ name: 'root', password: mark })
  await connection.auth.userGrantRole({ user: 'root', role: 'root' })
  await connection.auth.authEnable({})
})
afterAll(() => Promise.all([server, proxy].map((it) => it[Symbol.asyncDispose]())))

function findInValue(value: unknown): string[] {
  const inspected = inspect(value, { depth: null, showHidden: true, getters: true })
  const json = JSON.stringify(value, (_, field) => (typeof field === 'bigint' ? 0 : field))
  return findMarkedLines(`${inspected}\n${json}`)
}

test('a client that is logged in, its objects and its reports', async () => {
  const reports: unknown[] = []
  await using etcd = new Etcd({
    endpoints: `http://root:${mark}@${server.endpoint}`,
    user: 'root',
    password: mark,
    proxyUrl: proxy.url,
    timeout: '60s',
    onCall: (report) => reports.push(report),
  })
  const lease = await etcd.lease('1h')
  const values = [etcd, lease, await etcd.put('a', '1'), await etcd.get('a'), reports]
  expect(values.flatMap(findInValue)).toEqual([])
})

const failures: [string, (address: string) => EtcdOptions][] = [
  ['a wrong password', (endpoints) => ({ endpoints, user: 'root', password: `${mark}\n€` })],
  ['a password in the name', (endpoints) => ({ endpoints, user: `root:${mark}`, password: 'x' })],
  ['a name with a password alone', (endpoints) => ({ endpoints, user: `root:${mark}` })],
  ['user info as the only login', (address) => ({ endpoints: `http://root:${mark}@${address}` })],
  ['a comma in user info', (address) => ({ endpoints: `http://root:${mark},/#@${address}` })],
  ['an unknown scheme', (address) => ({ endpoints: [`htp://root:${mark}@${address}`] })],
  ['an invalid proxy', (endpoints) => ({ endpoints, proxyUrl: `root:${mark}@127.0.0.1:9` })],
  [
    'a proxy that refuses the login',
    (endpoints) => ({
      endpoints,
      proxyUrl: proxy.name.replace('//', `//root:${mark}@`),
      timeout: '500ms',
    }),
  ],
  [
    'an absent server',
    () => ({
      endpoints: `root:${mark}@127.0.0.1:9`,
      user: 'root',
      password: mark,
      timeout: '100ms',
    }),
  ],
  [
    'a damaged private key',
    (address) => {
      const pem = (label: string) => `-----BEGIN ${label}-----\n${mark}\n-----END ${label}-----`
      const tls = { cert: pem('CERTIFICATE'), key: pem('PRIVATE KEY') }
      return { endpoints: `https://${address}`, tls, timeout: '100ms' }
    },
  ],
]

test.for(failures)('the error for %s', async ([, optionsFor]) => {
  const reports: unknown[] = []
  async function get(): Promise<void> {
    const onCall = (report: unknown) => reports.push(report)
    await using etcd = new Etcd({ timeout: '60s', onCall, ...optionsFor(server.endpoint) })
    await etcd.get('a')
  }
  const error = await get().catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(Error)
  expect([error, reports].flatMap(findInValue)).toEqual([])
})
