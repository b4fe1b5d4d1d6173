// Tests the JSON gateway over WebSockets: the same exchanges with a real etcd and with our server,
// the responses to protocol violations, and a third-party client (Node's built-in WebSocket).
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import net from 'node:net'
import path from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, test } from 'vitest'
import { TokenClient } from '../../support/clients/token-client.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { isEtcdSince, needsEtcdBefore } from '../../support/servers/etcd-version.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../../support/servers/real-etcd.js'
import { countWatchers, startGateway, waitForNoWatchers } from './gateway-server.js'
import { sendRawRequest } from './raw-response.js'
import { clientFrame, openWebSocket, type WebSocketClient } from './websocket-client.js'

const ours = suiteResource(() => startGateway())

const b64 = (text: string): string => Buffer.from(text).toString('base64')

/** Parses a message with the server-specific IDs and terms masked. */
const parseMasked = (text: string | undefined): unknown =>
  text === undefined
    ? undefined
    : JSON.parse(text.replaceAll(/"(cluster_id|member_id|raft_term)":"\d+"/g, '"$1":"X"'))

const post = async (endpoint: string, path: string, body: object): Promise<unknown> =>
  (
    await fetch(`http://${endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
  ).json()

/**
 * Sends the messages in order, reads the given number of responses after each, and returns all
 * responses.
 */
async function exchange(
  endpoint: string,
  path: string,
  steps: readonly (readonly [message: object | string, answers: number])[],
): Promise<unknown[]> {
  const client = await openWebSocket(endpoint, path)
  const received: unknown[] = []
  for (const [message, responseCount] of steps) {
    client.send(typeof message === 'string' ? message : JSON.stringify(message))
    for (let at = 0; at < responseCount; at++) received.push(parseMasked(await client.next()))
  }
  client.socket.destroy()
  return received
}

const put = (key: string, value: string) => ({ key: b64(key), value: b64(value) })

describeWithEtcd('the same messages get the same responses from etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())
  // This is etcd's default, which adds CORS headers to every response.
  const fresh = suiteResource(() => startGateway({ cors: ['*'] }))
  beforeAll(async () => {
    for (const { endpoint } of [etcd, fresh]) {
      await post(endpoint, 'kv/put', put('a', '1'))
      await post(endpoint, 'kv/put', put('a', '2'))
      await post(endpoint, 'lease/grant', { TTL: '60', ID: '7' })
    }
  })

  const create = { create_request: { key: b64('a'), start_revision: '2' } }
  test.each([
    ['/v3/watch', [[create, 2]]],
    ['/v3beta/watch?method=GET', [[create, 2]]],
    [
      '/v3/watch',
      [
        [{ create_request: { key: b64('x') } }, 1],
        [{ create_request: { key: b64('y'), watch_id: '9' } }, 1],
        [{ cancel_request: { watch_id: '9' } }, 1],
      ],
    ],
    [
      '/v3/watch',
      [
        ['', 0],
        [`\n${JSON.stringify(create)}\n`, 2],
      ],
    ],
    [
      '/v3/lease/keepalive',
      [
        [{ ID: '7' }, 1],
        [{ ID: '8' }, 1],
        [{ ID: '7' }, 1],
      ],
    ],
    ['/v3/lease/keepalive', [['{"ID":"7"}{"ID":"8"}', 2]]],
  ] as const)('%s %j', async (path, steps) => {
    expect(await exchange(fresh.endpoint, path, steps)).toEqual(
      await exchange(etcd.endpoint, path, steps),
    )
  })

  const needsUnaryCalls = needsEtcdBefore('3.5', 'does not respond to a unary call on a WebSocket')
  test.each([
    ['/v3/kv/range', { key: b64('a') }],
    ['/v3/kv/put', put('b', '1')],
  ])('%s %j', needsUnaryCalls, async (path, request) => {
    expect(await exchange(fresh.endpoint, path, [[request, 1]])).toEqual(
      await exchange(etcd.endpoint, path, [[request, 1]]),
    )
  })

  test('watch events arrive as messages while the connection stays open', async () => {
    const received = async (endpoint: string) => {
      const client = await openWebSocket(endpoint, '/v3/watch')
      client.send(JSON.stringify({ create_request: { key: b64('live') } }))
      const messages = [parseMasked(await client.next())]
      await post(endpoint, 'kv/put', put('live', '1'))
      messages.push(parseMasked(await client.next()))
      await post(endpoint, 'kv/deleterange', { key: b64('live') })
      messages.push(parseMasked(await client.next()))
      client.socket.destroy()
      return messages
    }
    expect(await received(fresh.endpoint)).toEqual(await received(etcd.endpoint))
  })

  const key = 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=='
  const upgradeHeaders = 'Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n'
  test.each([
    [
      'another version',
      `GET /v3/watch HTTP/1.1\r\n${upgradeHeaders}Sec-WebSocket-Version: 8\r\n${key}\r\n\r\n`,
    ],
    ['no key', `GET /v3/watch HTTP/1.1\r\n${upgradeHeaders}Sec-WebSocket-Version: 13\r\n\r\n`],
    [
      'another method',
      `POST /v3/watch HTTP/1.1\r\n${upgradeHeaders}Connection: close\r\nSec-WebSocket-Version: 13\r\n${key}\r\nContent-Length: 0\r\n\r\n`,
    ],
    [
      'an unknown path',
      `GET /none HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, close\r\nUpgrade: websocket\r\n\r\n`,
    ],
    [
      'another protocol',
      `GET /none HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, HTTP2-Settings, close\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n`,
    ],
  ])('a handshake with %s', async (_what, bytes) => {
    // Half-close the socket so that a server that keeps the connection alive closes it too.
    const [theirs, response] = await Promise.all(
      [etcd, fresh].map(({ endpoint }) => sendRawRequest(endpoint, bytes, { isHalfClosed: true })),
    )
    expect(response).toEqual(theirs)
  })

  test.each([
    ['Bearer, token', 'Sec-WebSocket-Protocol: Bearer\r\n'],
    ['Bearer,token', 'Sec-WebSocket-Protocol: Bearer\r\n'],
    ['other', undefined],
  ])('negotiates the offered subprotocol %s', async (offer, chosen) => {
    for (const { endpoint } of [etcd, fresh]) {
      const { head, socket } = await openWebSocket(endpoint, '/v3/watch', [
        `Sec-WebSocket-Protocol: ${offer}`,
      ])
      socket.destroy()
      expect(/Sec-WebSocket-Protocol: .*\r\n/i.exec(head)?.[0]).toBe(chosen)
    }
  })

  test.each([
    ['no mask', Buffer.from('810548656c6c6f', 'hex')],
    ['an unknown opcode', Buffer.from('838000000000', 'hex')],
    ['an unexpected continuation', clientFrame(0, Buffer.from('x'))],
    ['a long ping', clientFrame(9, Buffer.alloc(126))],
    ['an invalid close code', clientFrame(8, Buffer.from([0, 5]))],
  ])('a frame with %s is a protocol error on both servers', async (_what, bytes) => {
    for (const { endpoint } of [etcd, fresh]) {
      const client = await openWebSocket(endpoint, '/v3/watch')
      client.write(bytes)
      expect(await client.closed()).toMatchObject({ code: 1002 })
    }
  })

  test('invalid JSON gets an error message and closes the connection', async () => {
    // Since 3.6, etcd leaves the connection open.
    for (const { endpoint } of isEtcdSince('3.6') ? [fresh] : [etcd, fresh]) {
      const client = await openWebSocket(endpoint, '/v3/watch')
      client.send('hello')
      expect(JSON.parse((await client.next()) ?? '')).toHaveProperty('error')
      expect(await client.next()).toBeUndefined()
    }
  })
})

test('an auth token is accepted as a subprotocol or as a cookie', async () => {
  await using authServer = await startGateway()
  const { endpoint } = authServer
  await post(endpoint, 'auth/user/add', { name: 'root', password: 'pw' })
  await post(endpoint, 'auth/role/add', { name: 'root' })
  await post(endpoint, 'auth/user/grant', { user: 'root', role: 'root' })
  await post(endpoint, 'auth/enable', {})
  const { token } = (await post(endpoint, 'auth/authenticate', {
    name: 'root',
    password: 'pw',
  })) as { token: string }
  const sendRange = async (...headers: string[]) => {
    const client = await openWebSocket(endpoint, '/v3/kv/range', headers)
    client.send(JSON.stringify({ key: b64('k') }))
    const response = JSON.parse((await client.next()) ?? '')
    client.socket.destroy()
    return response
  }
  const userIsEmpty = { code: 3, message: 'etcdserver: user name is empty' }
  expect(await sendRange()).toEqual(userIsEmpty)
  // A browser cannot set this header, and etcd's proxy does not forward it.
  expect(await sendRange(`Authorization: ${token}`)).toEqual(userIsEmpty)
  expect(await sendRange(`Sec-WebSocket-Protocol: Bearer, ${token}`)).toHaveProperty('header')
  expect(await sendRange(`Cookie: a=b; token=${token}`)).toHaveProperty('header')
  expect(await sendRange('Cookie: token=nonsense')).toMatchObject({ code: 16 })
})

describe('closing a connection', () => {
  const watch = () => openWebSocket(ours.endpoint, '/v3/watch')
  const expectWatchCreated = async (client: WebSocketClient) => {
    client.send(JSON.stringify({ create_request: { key: b64('end') } }))
    expect(await client.next()).toContain('"created":true')
  }

  test('is started by the server after a unary response', async () => {
    const client = await openWebSocket(ours.endpoint, '/v3/kv/range')
    client.send(JSON.stringify({ key: b64('a') }))
    expect(await client.next()).toContain('"header"')
    expect(await client.closed()).toEqual({ code: 1000, reason: '' })
  })

  test.each([
    ['a code and a reason', Buffer.from('\u000f\u00a0why', 'latin1'), 4000],
    ['neither', Buffer.alloc(0), 1005],
  ])('with %s is acknowledged', async (_what, payload, code) => {
    const client = await watch()
    await expectWatchCreated(client)
    client.write(clientFrame(8, payload))
    expect(await client.closed()).toMatchObject({ code })
  })

  test.each([
    ['a frame without a mask', Buffer.from('810548656c6c6f', 'hex'), 1002],
    ['a text that is not UTF-8', clientFrame(1, Buffer.from([0xff])), 1007],
    ['a message over the limit', Buffer.from('82ff0000000040000000', 'hex'), 1009],
  ])('is the result of %s', async (_what, bytes, code) => {
    const client = await watch()
    await expectWatchCreated(client)
    client.write(bytes)
    expect(await client.closed()).toMatchObject({ code })
  })

  test('cancels the watch, with or without a close frame', async () => {
    for (const disconnect of [
      (client: WebSocketClient) => client.write(clientFrame(8, Buffer.alloc(0))),
      (client: WebSocketClient) => client.socket.destroy(),
      (client: WebSocketClient) => client.socket.end(),
    ]) {
      const client = await watch()
      await expectWatchCreated(client)
      expect(await countWatchers(ours)).toBe(1)
      disconnect(client)
      await once(client.socket, 'close')
      await waitForNoWatchers(ours)
    }
  })

  test('sends a close frame when the server stops', async () => {
    const server = await startGateway()
    const client = await openWebSocket(server.endpoint, '/v3/watch')
    await server.stop()
    expect(await client.closed()).toEqual({ code: 1001, reason: 'server is stopping' })
  })
})

describe('frames', () => {
  test('of a fragmented message are reassembled, with a ping in between and all in one packet', async () => {
    const client = await openWebSocket(ours.endpoint, '/v3/kv/put')
    const text = Buffer.from(JSON.stringify(put('fragments', 'v'.repeat(100_000))))
    client.write(
      Buffer.concat([
        clientFrame(1, text.subarray(0, 10), false),
        clientFrame(9, Buffer.from('there?')),
        clientFrame(0, text.subarray(10, 70_000), false),
        clientFrame(0, text.subarray(70_000)),
      ]),
    )
    expect(await client.next()).toContain('"header"')
    expect(client.pongs).toEqual(['there?'])
  })

  test('of any size are delivered intact', async () => {
    for (const size of [1, 125, 126, 200, 65_536, 1_000_000]) {
      const value = b64('v'.repeat(size))
      await post(ours.endpoint, 'kv/put', { key: b64('size'), value })
      const client = await openWebSocket(ours.endpoint, '/v3/kv/range')
      client.send(JSON.stringify({ key: b64('size') }))
      expect(JSON.parse((await client.next()) ?? '').kvs[0].value).toBe(value)
    }
  })

  test('are held back for a client that does not read, and none is lost', async () => {
    // The events must not fit in the socket's buffers, which hold a few megabytes.
    const count = repetitions({ always: 30, all: 60 })
    const client = await openWebSocket(ours.endpoint, '/v3/watch')
    client.send(JSON.stringify({ create_request: { key: b64('slow') } }))
    await client.next()
    client.socket.pause()
    const put = { key: Buffer.from('slow'), value: Buffer.alloc(200_000, 'v') }
    await using writer = new TokenClient(ours.port)
    for (let at = 0; at < count; at++) await writer.call('Put', put)
    client.socket.resume()
    const versions: string[] = []
    while (versions.length < count) {
      const { result } = JSON.parse((await client.next()) ?? '{}')
      versions.push(...result.events.map(({ kv }: { kv: { version: string } }) => kv.version))
    }
    client.socket.destroy()
    expect(versions).toEqual(Array.from({ length: count }, (_, at) => String(at + 1)))
  })

  test('that arrive together with the handshake are not lost', async () => {
    const [host = '', port] = ours.endpoint.split(':')
    const socket = net.connect(Number(port), host)
    const head =
      'GET /v3/kv/range HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n'
    const requestFrame = clientFrame(1, Buffer.from(JSON.stringify({ key: b64('a') })))
    socket.write(Buffer.concat([Buffer.from(head), requestFrame]))
    let received = ''
    while (!received.includes('"header"')) received += String((await once(socket, 'data'))[0])
    socket.destroy()
  })
})

describe('WebSockets on other ports', () => {
  const sendRange = async (endpoint: string, options = {}) => {
    const client = await openWebSocket(endpoint, '/v3/kv/range', [], options)
    client.send(JSON.stringify({ key: b64('k') }))
    expect(await client.next()).toContain('"header"')
    expect(await client.closed()).toEqual({ code: 1000, reason: '' })
  }
  /**
   * Requests an upgrade to another protocol, which every port must treat as an ordinary request.
   */
  const requestOtherUpgrade = (endpoint: string) =>
    sendRawRequest(
      endpoint,
      'GET /livez HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, close\r\nUpgrade: h2c\r\n\r\n',
    )
  const fixture = (name: string) => path.join(import.meta.dirname, '../../../fixtures/tls', name)
  const certAndKey = { certFile: fixture('server.crt'), keyFile: fixture('server.key') }

  test('work on an HTTP-only port', async () => {
    const [port] = await freePorts(1)
    const config = { listenClientHttpUrls: [`http://127.0.0.1:${port}`] }
    await using server = await startGateway(config)
    await sendRange(`127.0.0.1:${port}`)
    expect(await requestOtherUpgrade(`127.0.0.1:${port}`)).toMatchObject({
      status: '200 OK',
      body: 'ok\n',
    })
    expect(server.log.filter((line) => /"level":"(warn|error)"/.test(line))).toEqual([])
  })

  test('work over TLS, on the shared port and on an HTTP-only port', async () => {
    const [port] = await freePorts(1)
    const listenClientHttpUrls = [`https://127.0.0.1:${port}`]
    for (const more of [{}, { listenClientHttpUrls }]) {
      const config = { ...certAndKey, listenClientUrls: ['https://127.0.0.1:0'], ...more }
      await using server = await startGateway(config)
      const tlsPort = 'listenClientHttpUrls' in more ? port : server.port
      await sendRange(`127.0.0.1:${tlsPort}`, { isTls: true })
    }
  })

  test('are not served on a metrics port', async () => {
    const [port] = await freePorts(1)
    const config = { listenMetricsUrls: [`http://127.0.0.1:${port}`] }
    await using _server = await startGateway(config)
    await expect(openWebSocket(`127.0.0.1:${port}`, '/v3/watch')).rejects.toThrow('404 Not Found')
    expect(await requestOtherUpgrade(`127.0.0.1:${port}`)).toMatchObject({
      status: '200 OK',
      body: 'ok\n',
    })
  })
})

/**
 * Uses undici's implementation of the browser WebSocket API, which is global without a flag since
 * Node 22.
 */
test('a third-party WebSocket client can hold a keep-alive conversation', async () => {
  const script = `
    const socket = new WebSocket('ws://${ours.endpoint}/v3/lease/keepalive', ['Bearer', 'token'])
    const heard = [socket.protocol]
    socket.onopen = () => { heard[0] = socket.protocol; socket.send('{"ID":"999"}') }
    socket.onmessage = ({ data }) => {
      heard.push(Object.keys(JSON.parse(data).result).join())
      if (heard.length === 3) socket.close(3001, 'enough')
      else socket.send('{"ID":"998"}')
    }
    socket.onclose = ({ code, wasClean }) => console.log(JSON.stringify([...heard, code, wasClean]))
  `
  const flags = 'WebSocket' in globalThis ? [] : ['--experimental-websocket']
  const args = [...flags, '--no-warnings', '-e', script]
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 })
  expect(JSON.parse(stdout)).toEqual(['Bearer', 'header,ID', 'header,ID', 3001, true])
})
