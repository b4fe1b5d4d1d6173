// Tests --cors and --host-whitelist. The rules are tested as tables; then the same raw requests go
// to a real etcd and to our server, started with the same flags, and the responses must have equal
// status, headers and body. gateway-origins.costly.test.ts covers the rejected origins.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { resolveServerConfig } from '../../../src/server/config.js'
import { checkAccess, stripPort } from '../../../src/server/http/access-control.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { type RawResponse, sendRawRequest } from './raw-response.js'

test.each([
  ['localhost', 'localhost'],
  ['localhost:2379', 'localhost'],
  ['localhost:', 'localhost'],
  [':2379', ''],
  ['[::1]:2379', '::1'],
  // These have no port to strip, so they are used unchanged (Go's net.SplitHostPort fails on them).
  ['[::1]', '[::1]'],
  ['::1', '::1'],
  ['localhost:::', 'localhost:::'],
  ['[::1]x:2', '[::1]x:2'],
  ['a]b:1', 'a]b:1'],
  ['', ''],
])('the host of %j is %j', (host, name) => {
  expect(stripPort(host)).toBe(name)
})

describe('admission', () => {
  const rules = { cors: ['*'], hostWhitelist: ['listed'], isCommonNameUser: true }
  const visit = { host: 'other:1', origin: '', isTls: true, commonName: '', isGateway: true }

  test('ignores the host whitelist over TLS', () => {
    expect(checkAccess(rules, visit).rejection).toBeUndefined()
    expect(checkAccess(rules, { ...visit, isTls: false }).rejection?.status).toBe(421)
  })

  test('rejects a gateway request whose certificate has a common name when common names identify users', () => {
    const named = { ...visit, commonName: 'alice' }
    expect(checkAccess(rules, named).rejection).toMatchObject({
      status: 400,
      body: 'CommonName of client sending a request against gateway will be ignored and not used as expected\n',
    })
    expect(checkAccess(rules, { ...named, isGateway: false }).rejection).toBeUndefined()
    expect(checkAccess({ ...rules, isCommonNameUser: false }, named).rejection).toBeUndefined()
  })
})

test.each([
  ['a', 'URL scheme must be http, https, unix, or unixs: a'],
  ['null', 'URL scheme must be http, https, unix, or unixs: null'],
  ['http://a:1/app', 'URL must not contain a path: http://a:1/app'],
  ['*,http://a:1', 'URL scheme must be http, https, unix, or unixs: *'],
])("--cors=%s is rejected with etcd's message", (text, reason) => {
  expect(() => resolveServerConfig({ cors: text.split(',') })).toThrow(`--cors: ${reason}`)
})

const origins = 'http://a.example:1,https://b.example:2'
const hosts = 'good,::1,odd:1:2'
const close = 'Connection: close\r\n\r\n'

const requests: readonly (readonly [what: string, bytes: string])[] = [
  ['an unlisted host', `GET /health HTTP/1.1\r\nHost: bad:1\r\n${close}`],
  [
    'an unlisted host, from an allowed origin',
    `GET /health HTTP/1.1\r\nHost: bad\r\nOrigin: http://a.example:1\r\n${close}`,
  ],
  ['an unlisted host, to an unknown path', `GET /none HTTP/1.1\r\nHost: bad\r\n${close}`],
  [
    'an unlisted host, to the gateway',
    `POST /v3/kv/range HTTP/1.1\r\nHost: bad\r\nContent-Length: 2\r\n${close}{}`,
  ],
  [
    'an unlisted host, in a preflight request',
    `OPTIONS /v3/kv/put HTTP/1.1\r\nHost: bad\r\n${close}`,
  ],
  ['a listed name in capitals', `GET /none HTTP/1.1\r\nHost: GOOD\r\n${close}`],
  ['an address with a port', `GET /none HTTP/1.1\r\nHost: [::1]:99\r\n${close}`],
  ['an address without one', `GET /none HTTP/1.1\r\nHost: [::1]\r\n${close}`],
  ['a name with too many colons', `GET /none HTTP/1.1\r\nHost: odd:1:2\r\n${close}`],
  ['no name', `GET /none HTTP/1.1\r\nHost: \r\n${close}`],
  ['no name in HTTP/1.0', 'GET /none HTTP/1.0\r\n\r\n'],
  ['a name in the target', `GET http://bad:7/none HTTP/1.1\r\nHost: good\r\n${close}`],
  ['no origin', `GET /none HTTP/1.1\r\nHost: good\r\n${close}`],
  [
    'an allowed origin',
    `GET /none HTTP/1.1\r\nHost: good\r\nOrigin: https://b.example:2\r\n${close}`,
  ],
  [
    'a preflight request from an allowed origin',
    `OPTIONS /v3/kv/put HTTP/1.1\r\nHost: good\r\nOrigin: http://a.example:1\r\nAccess-Control-Request-Method: POST\r\n${close}`,
  ],
  [
    'an allowed origin, to the gateway',
    `POST /v3/kv/range HTTP/1.1\r\nHost: good\r\nOrigin: http://a.example:1\r\nContent-Length: 2\r\n${close}{}`,
  ],
  ['the wrong method', `POST /health HTTP/1.1\r\nHost: good\r\nContent-Length: 0\r\n${close}`],
]

/**
 * Reduces a gateway response to its status and CORS headers. Its body is compared in other tests;
 * here it only matters whether the gateway was reached.
 */
const comparablePart = (response: RawResponse, bytes: string): Partial<RawResponse> =>
  bytes.startsWith('POST /v3/') && !response.status.startsWith('421')
    ? { status: response.status, headers: response.headers.filter((line) => /^access-/.test(line)) }
    : response

describeWithEtcd('the same raw request gets the same response from etcd', () => {
  let etcd: RealEtcd
  let ours: EmbeddedServer
  beforeAll(async () => {
    etcd = await startRealEtcd({ flags: [`--cors=${origins}`, `--host-whitelist=${hosts}`] })
    const config = { cors: origins.split(','), hostWhitelist: hosts.split(',') }
    ours = await startEmbedded({ storage: 'memory', config })
  })
  afterAll(async () => {
    await etcd?.[Symbol.asyncDispose]()
    await ours?.[Symbol.asyncDispose]()
  })

  test.each(requests)('%s', async (_what, bytes) => {
    const theirs = await sendRawRequest(etcd.endpoint, bytes)
    expect(comparablePart(await sendRawRequest(ours.endpoint, bytes), bytes)).toEqual(
      comparablePart(theirs, bytes),
    )
  })
})
