// These tests cover --proxy-url, with a TLS server whose name only the proxy can resolve.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseFastCommand } from '../../../../src/cli/fast-path/commands.js'
import { Etcd } from '../../../../src/sdk/client/etcd.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import {
  type ForwardProxyServer,
  startConnectProxy,
  startSocksProxy,
} from '../../../support/network/forward-proxies.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'

ignoreStalls()

const pem = (name: string): string => readFileSync(tlsFixture(`chain/${name}`), 'utf8')
/** The path is relative, because `tsctl()` would split a checkout's path at its spaces. */
const cacert = path.relative('.', tlsFixture('chain/root.crt'))
const host = 'other.example'
const hosts = { [host]: '127.0.0.1' }
const login = { user: 'me', password: 'hunter 2@/' }

let secure: Awaited<ReturnType<typeof startServer>>
let plain: typeof secure
let secureUrl: string
let plainUrl: string

const lookup: RunOptions['lookup'] = (name) => expect.unreachable(`${name} was resolved locally`)

const tsctl = createTsctl({ lookup })

beforeAll(async () => {
  const cert = pem('server-other-name.crt') + pem('intermediate.crt')
  secure = await startServer({ tls: { cert, key: pem('server.key') } })
  plain = await startServer()
  secureUrl = `https://${host}:${secure.port}`
  plainUrl = `http://${host}:${plain.port}`
})
afterAll(async () => {
  await secure?.stop()
  await plain?.stop()
})

describe.each([
  ['SOCKS5', startSocksProxy],
  ['CONNECT', startConnectProxy],
])('%s', (_protocol, startProxy) => {
  let proxy: ForwardProxyServer
  beforeAll(async () => {
    proxy = await startProxy({ hosts, login })
    return () => proxy[Symbol.asyncDispose]()
  })
  function flagsFor(url: string): string {
    const tls = url.startsWith('https') ? ` --cacert ${cacert}` : ''
    return `--endpoints ${url}${tls} --proxy-url ${proxy.url}`
  }

  test.each(['http', 'https'])('a large value is written and read over %s', async (scheme) => {
    const flags = flagsFor(scheme === 'http' ? plainUrl : secureUrl)
    const value = 'v'.repeat(500_000)
    expect(await tsctl(`${flags} put large ${value}`)).toMatchObject({ code: 0, stderr: '' })
    expect((await tsctl(`${flags} get large --raw`)).shown).toBe(value)
  })

  test('a loopback address is reached through the proxy too', async () => {
    const count = proxy.targets.length
    expect((await tsctl(`${flagsFor(`http://127.0.0.1:${plain.port}`)} get k`)).code).toBe(0)
    expect(proxy.targets.slice(count)).toEqual([`127.0.0.1:${plain.port}`])
  })

  test.each(['http', 'https'])('doctor probes the port over %s', async (scheme) => {
    const { shown, code } = await tsctl(
      `${flagsFor(scheme === 'http' ? plainUrl : secureUrl)} doctor`,
    )
    expect(code, shown).toBe(0)
    expect(shown).toContain(`${host} through ${proxy.name}`)
    expect(shown).toContain('connected in')
    if (scheme === 'https') expect(shown).toContain(`certificate for ${host}`)
  })

  test.each(['http', 'https'])('HTTP paths are read over %s', async (scheme) => {
    const flags = flagsFor(scheme === 'http' ? plainUrl : secureUrl)
    expect(await tsctl(`${flags} endpoint health --local`)).toMatchObject({ code: 0 })
  })

  test('an HTTP request verifies the name of the endpoint', async () => {
    const flags = flagsFor(`https://127.0.0.1:${secure.port}`)
    const { shown } = await tsctl(`${flags} endpoint health --local`)
    expect(shown).toContain(`is for ${host}, not for 127.0.0.1`)
  })

  test('the probes of a failure go through the proxy', async () => {
    const { stderr } = await tsctl(`${flagsFor(secureUrl.replace('https', 'http'))} get k`)
    expect(stderr).toContain(`${host}:${secure.port} expects TLS`)
    const untrusted = await tsctl(`--endpoints ${secureUrl} --proxy-url ${proxy.url} get k`)
    expect(untrusted.stderr).toMatch(/signed by unknown authority .*CN=/)
  })

  test.each([
    ['a wrong password', (name: string) => name.replace('//', '//me:hunter3@')],
    ['no login', (name: string) => name],
  ])('with %s, the error names the proxy', async (_title, urlOf) => {
    const flags = `--endpoints ${secureUrl} --proxy-url ${urlOf(proxy.name)}`
    const { stderr, code } = await tsctl(`${flags} get k`)
    expect(stderr).toContain(`the proxy ${proxy.name} refuses the login`)
    expect(stderr).not.toContain('hunter')
    expect(code).not.toBe(0)
  })

  test('the client library has the same option', async () => {
    await using etcd = new Etcd({ endpoints: secureUrl, tls: { ca: cacert }, proxyUrl: proxy.url })
    await etcd.put('library', '1')
    proxy.cut()
    expect(await etcd.get('library')).toBe('1')
  })
})

test.concurrent.for<[string, () => Promise<ForwardProxyServer>, string]>([
  ['SOCKS5', () => startSocksProxy(), 'connection refused'],
  ['ssh -D', () => startSocksProxy({ closesOnFailure: true }), 'it closed the connection'],
  ['CONNECT', () => startConnectProxy(), 'HTTP status 502'],
])('a target that %s refuses is reported', async ([, startProxy, detail], { expect }) => {
  await using proxy = await startProxy()
  const flags = `--endpoints ${secureUrl} --proxy-url ${proxy.url} --command-timeout 1s`
  expect((await tsctl(`${flags} get k`)).stderr).toContain(
    `the proxy ${proxy.name} does not connect to ${host}:${secure.port} (${detail})`,
  )
})

test.concurrent.for<[string, ((socket: net.Socket) => void) | undefined, string]>([
  ['socks5', undefined, 'the proxy PROXY cannot be reached (connection refused)'],
  ['socks5', (socket) => socket.end('SSH-2.0\r\n'), 'PROXY does not respond as a proxy'],
  ['http', (socket) => socket.end('SSH-2.0\r\n'), 'PROXY does not respond as a proxy'],
  ['socks5', () => {}, 'does not respond through the proxy PROXY'],
])(
  'a %s URL without a working proxy is reported (%#)',
  async ([scheme, serve, text], { expect }) => {
    const [port] = await freePorts(1)
    await using server = net.createServer((socket) =>
      serve?.(socket.on('error', () => {}).resume()),
    )
    await once(server.listen(serve ? port : 0, '127.0.0.1'), 'listening')
    const url = `${scheme}://127.0.0.1:${port}`
    const timeouts = '--command-timeout 1s --dial-timeout 1ms'
    const flags = `--endpoints ${plainUrl} --proxy-url ${url} ${timeouts}`
    for (const { shown } of await Promise.all([tsctl(`${flags} get k`), tsctl(`${flags} doctor`)]))
      expect(shown).toContain(text.replace('PROXY', url))
  },
)

test('doctor does not wait for a target that the proxy has refused', async () => {
  await using proxy = await startSocksProxy({ closesOnFailure: true })
  const flags = `--endpoints ${plainUrl} --proxy-url ${proxy.url} --command-timeout 24h`
  expect((await tsctl(`${flags} doctor`)).shown).toContain(`${proxy.name} does not connect to`)
})

test('an invalid URL is refused without being quoted', async () => {
  const url = 'me:hunter2@bastion:1080'
  for (const { stderr, code } of [
    await run(['get', 'k', '--proxy-url', url]),
    await run(['get', 'k'], { env: { ETCDCTL_PROXY_URL: url } }),
  ]) {
    expect(stderr).toContain('must be socks5://HOST:PORT or http://HOST:PORT')
    expect(stderr).not.toContain('hunter2')
    expect(code).not.toBe(0)
  }
  expect(() => new Etcd({ proxyUrl: url })).toThrow(/^proxyUrl must be socks5:/)
})

test('a context stores the proxy, and an empty flag turns it off', async () => {
  await using proxy = await startSocksProxy({ login })
  using contexts = await withContexts()
  const { env } = contexts
  await tsctl(`context set far --endpoints 127.0.0.1:${plain.port} --proxy-url ${proxy.url}`, {
    env,
  })
  expect((await tsctl('context show far', { env })).shown).toContain(
    `proxy-url: socks5://me:***@127.0.0.1:${proxy.port}\n`,
  )
  expect((await tsctl('--context far --proxy-url= get k', { env })).code).toBe(0)
  expect(proxy.targets).toEqual([])
  expect((await tsctl('--context far get k', { env })).code).toBe(0)
  expect(proxy.targets).toHaveLength(1)
})

test('a second cluster uses the proxy of its context, or as a URL that of the command', async () => {
  await using proxy = await startSocksProxy({ hosts })
  using contexts = await withContexts()
  const { env } = contexts
  const near = `http://127.0.0.1:${plain.port}`
  await tsctl(`context set near --endpoints ${near}`, { env })
  const farFlags = `--endpoints ${secureUrl} --cacert ${cacert} --proxy-url ${proxy.url}`
  await tsctl(`context set far ${farFlags}`, { env })
  const proxiedBy = async (line: string): Promise<string[]> => {
    const count = proxy.targets.length
    expect(await tsctl(line, { env })).toMatchObject({ stderr: '' })
    return [...new Set(proxy.targets.slice(count))].sort()
  }
  const farTarget = `${host}:${secure.port}`
  expect(await proxiedBy('--context near diff /none --from far')).toEqual([farTarget])
  expect(await proxiedBy(`--context far diff /none --from ${near}`)).toEqual([farTarget])
  expect(await proxiedBy(`${farFlags} diff /none --from near`)).toEqual([farTarget])
  expect(await proxiedBy(`${farFlags} diff /none --from ${near}`)).toHaveLength(2)
  const mirror = await run(['--context', 'far', 'make-mirror', near], {
    env,
    connection: () => ({}),
  })
  const proxies = mirror.dialled.map(({ endpoints, proxy }) => [endpoints[0], proxy?.name])
  expect(Object.fromEntries(proxies)).toEqual({ [secureUrl]: proxy.name, [near]: undefined })
})

test('a printed command has the proxy without its password, and works in the same shell', async () => {
  await using proxy = await startSocksProxy({ hosts, login })
  using folder = await withContexts()
  const env = { XDG_STATE_HOME: folder.folder, ETCDCTL_PROXY_URL: proxy.url }
  await tsctl(`--endpoints ${plainUrl} put /a/k v`, { env })
  const terminal = { columns: 400 }
  const copy = await tsctl(`--endpoints ${plainUrl} copy /a /b --yes`, { env, terminal })
  const [, undo = ''] = /undo: tsctl (.*)/.exec(copy.shown) ?? []
  expect(undo, copy.shown).toContain(`--proxy-url socks5://me@127.0.0.1:${proxy.port} rollback`)
  expect(await tsctl(`${undo} --yes`.replaceAll("'", ''), { env })).toMatchObject({ code: 0 })
})

test('the fast path leaves a proxy to the full CLI', async () => {
  using contexts = await withContexts()
  const url = 'socks5://127.0.0.1:1'
  await run(['context', 'set', 'near', '--endpoints', plainUrl], contexts)
  await run(['context', 'set', 'far', '--endpoints', plainUrl, '--proxy-url', url], contexts)
  const parse = (args: readonly string[], env = {}) =>
    parseFastCommand(['get', 'k', ...args], { env: { ...contexts.env, ...env }, program: 'tsctl' })
  expect(await parse(['--context', 'near'])).toBeDefined()
  expect(await parse(['--context', 'far'])).toBeUndefined()
  expect(await parse(['--proxy-url', url])).toBeUndefined()
  expect(await parse([], { ETCDCTL_PROXY_URL: url })).toBeUndefined()
})
