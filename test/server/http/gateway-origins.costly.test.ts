// Tests which websites can use the server: the rule for the Origin header as a table, and then
// pages of two origins in a real browser.
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { resolveServerConfig } from '../../../src/server/config.js'
import { checkAccess } from '../../../src/server/http/access-control.js'
import { needsLinuxShell, onEachRuntime, runScript } from '../../conformance/runtimes/runtimes.js'
import { freePorts } from '../../support/network/free-ports.js'
import { describeWithBrowser, newPage, startBrowser } from '../../support/programs/browser.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { withMember } from '../../support/servers/cluster.js'
import { startGateway } from './gateway-server.js'
import { sendRawRequest } from './raw-response.js'

/** Returns the rejection of a request to the server at `url`, if there is one. */
function findRejection(cors: readonly string[], url: string, origin: string) {
  const rules = { ...resolveServerConfig({ cors }), isCommonNameUser: false }
  const [scheme, host = ''] = url.split('://')
  const request = { host, origin, isTls: scheme === 'https', commonName: '', isGateway: true }
  return checkAccess(rules, request).rejection
}

test.each([
  ['https://ui.example:443', 'https://ui.example', undefined],
  ['https://ui.example', 'https://ui.example', undefined],
  ['https://ui.example', 'https://ui.example:443', undefined],
  ['http://UI.example:80/', 'http://ui.example', undefined],
  ['http://[::1]:8080', 'http://[::1]:8080', undefined],
  ['*', 'null', undefined],
  ['https://ui.example', '', undefined],
  ['https://ui.example', 'http://ui.example', 403],
  ['https://ui.example', 'https://ui.example:8443', 403],
  ['https://ui.example', 'https://ui.example.other.example', 403],
  ['unix://socket:0', 'null', 403],
])('with --cors=%s, the origin %j gets the rejection %s', (cors, origin, status) => {
  expect(findRejection([cors], 'http://127.0.0.1:2379', origin)?.status).toBe(status)
})

test.each([
  ['http://127.0.0.1:2379', 'http://127.0.0.1:2379', undefined],
  ['http://[::1]:2379', 'http://[::1]:2379', undefined],
  ['http://localhost:2379', 'http://localhost:2379', undefined],
  ['http://10.0.0.1:80', 'http://10.0.0.1', undefined],
  ['https://etcd.example:2379', 'https://etcd.example:2379', undefined],
  ['http://etcd.example:2379', 'http://etcd.example:2379', 403],
  ['http://127.0.0.1.example:2379', 'http://127.0.0.1.example:2379', 403],
  ['https://etcd.example:2379', 'http://etcd.example:2379', 403],
  ['http://localhost:2379', 'http://localhost:8080', 403],
  ['http://', 'null', 403],
])('without --cors, a request to %s from %s gets the rejection %s', (url, origin, status) => {
  expect(findRejection([], url, origin)?.status).toBe(status)
})

test.each(['https://ui.example', 'http://[::1]:8080', 'null', "http://a'b.example"])(
  'the flag in the rejection of %s allows that origin',
  (origin) => {
    const body = findRejection([], 'http://127.0.0.1:2379', origin)?.body ?? ''
    const [, cors = ''] = /--cors='([^']+)'/.exec(body) ?? []
    expect(findRejection([cors], 'http://127.0.0.1:2379', origin)).toBeUndefined()
  },
)

test('the peer port refuses a website, even one that --cors allows', async () => {
  const [port] = await freePorts(1)
  const peer = `127.0.0.1:${port}`
  await using _server = await startGateway({ cors: ['*'], listenPeerUrls: [`http://${peer}`] })
  const head = `GET /members HTTP/1.1\r\nHost: ${peer}\r\nConnection: close\r\n`
  const fromWebsite = await sendRawRequest(peer, `${head}Origin: http://${peer}\r\n\r\n`)
  expect(fromWebsite.status).toBe('403 Forbidden')
  expect((await sendRawRequest(peer, `${head}\r\n`)).body).toContain('"name":"default"')
})

test.each([
  ['', '403\n'],
  ['--cors http://site.example', '200\nk\nv\n'],
])('`run %s` responds to a website with %j', needsLinuxShell, async (flags, expected) => {
  const env = {
    PUT: `fetch(process.env.TSCTL_SERVER_URL + '/v3/kv/put', {
      method: 'POST', headers: { origin: 'http://site.example' },
      body: '{"key":"aw==","value":"dg=="}',
    }).then(({ status }) => console.log(String(status)))`,
  }
  const script = `tsctl run ${flags} -- sh -c 'node -e "$PUT"; tsctl get k'`
  const result = await onEachRuntime((runtime) => runScript(runtime, script, env))
  expect(result).toEqual({ code: 0, stdout: expected, stderr: '' })
})

describeWithBrowser('a page in a browser', () => {
  const browser = suiteResource(() => startBrowser())
  const sites: Server[] = []
  let listedOrigin: string
  let otherOrigin: string

  async function startSite(): Promise<string> {
    const site = createServer((_request, response) => response.end('a website'))
    sites.push(site)
    await once(site.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(site.address() as AddressInfo).port}`
  }
  beforeAll(async () => {
    listedOrigin = await startSite()
    otherOrigin = await startSite()
  })
  afterAll(async () => {
    for (const site of sites) site.close()
  })

  /**
   * Lets the page at `pageUrl` delete one key in each way that a browser offers, and read another.
   * Returns the keys that remain, and whether the page could read the value.
   */
  async function callFromPage(pageUrl: string, port: number, host = '127.0.0.1') {
    const endpoint = `127.0.0.1:${port}`
    await withMember({ endpoint }, async ({ kv }) => {
      for (const key of ['json', 'plain', 'read', 'socket'])
        await kv.put({ key: Buffer.from(key), value: Buffer.from('secret') })
    })
    await using page = await newPage(browser)
    await page.goto(pageUrl)
    const hasRead = await page.evaluate(async (address) => {
      const bodyFor = (key: string) => JSON.stringify({ key: btoa(key) })
      const post = (name: string, key: string, options: RequestInit = {}) =>
        fetch(`http://${address}/v3/kv/${name}`, { method: 'POST', body: bodyFor(key), ...options })
      // The browser sends a preflight request only for the first of these two.
      const headers = { 'content-type': 'application/json' }
      await post('deleterange', 'json', { headers }).catch(() => undefined)
      await post('deleterange', 'plain', { mode: 'no-cors' })
      await new Promise((resolve) => {
        const socket = new WebSocket(`ws://${address}/v3/kv/deleterange`)
        socket.onopen = () => socket.send(bodyFor('socket'))
        socket.onmessage = resolve
        socket.onclose = resolve
      })
      return post('range', 'read').then(
        async (response) => (await response.text()).includes(btoa('secret')),
        () => false,
      )
    }, `${host}:${port}`)
    const allKeys = { key: Buffer.from([0]), range_end: Buffer.from([0]) }
    const { kvs } = await withMember({ endpoint }, ({ kv }) => kv.range(allKeys))
    return { keys: kvs.map(({ key }) => String(key)), hasRead }
  }
  const refused = { keys: ['json', 'plain', 'read', 'socket'], hasRead: false }
  const served = { keys: ['read'], hasRead: true }

  test('can neither delete nor read by default', async () => {
    await using server = await startGateway()
    expect(await callFromPage(otherOrigin, server.port)).toEqual(refused)
  })

  test('is served only if --cors has its origin or *', async () => {
    await using server = await startGateway({ cors: [listedOrigin] })
    expect(await callFromPage(otherOrigin, server.port)).toEqual(refused)
    expect(await callFromPage(listedOrigin, server.port)).toEqual(served)
    await using openServer = await startGateway({ cors: ['*'] })
    expect(await callFromPage(otherOrigin, openServer.port)).toEqual(served)
  })

  test("is refused if its own host name resolves to the server's address", async () => {
    await using server = await startGateway()
    const { port } = server
    // Chromium resolves every name under .localhost to the loopback address, without DNS.
    const callAs = (host: string) => callFromPage(`http://${host}:${port}/version`, port, host)
    expect(await callAs('site.localhost')).toEqual(refused)
    expect(await callAs('localhost')).toEqual(served)
  })

  test('can use a test server only with the option cors', async () => {
    await using closed = await startServer()
    expect(await callFromPage(listedOrigin, closed.port)).toEqual(refused)
    await using server = await startServer({ cors: [listedOrigin] })
    expect(await callFromPage(otherOrigin, server.port)).toEqual(refused)
    expect(await callFromPage(listedOrigin, server.port)).toEqual(served)
  })
})
