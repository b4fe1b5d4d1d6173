// Tests that every way of connecting to a name races its addresses. A loopback connection is never
// slow, so the first socket of each test is held after its lookup, until the test releases it.
import { once } from 'node:events'
import http from 'node:http'
import net, { type LookupFunction } from 'node:net'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { startHttpRequest } from '../../../../src/connection/diagnosis/http-request.js'
import { ProxyUrl, parseProxyUrl } from '../../../../src/connection/proxy/proxy-url.js'
import { routeThrough } from '../../../../src/connection/proxy/tunnel.js'
import { dial } from '../../../../src/protocol/grpc/client/dial.js'
import { toDialError } from '../../../../src/protocol/grpc/client/dial-error.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import {
  clientTls,
  deadPort,
  echo,
  open,
  portOf,
  rawServer,
  serve,
  serverTls,
} from '../../../support/grpc/harness.js'
import { startSocksProxy } from '../../../support/network/forward-proxies.js'

const addresses = [
  { address: '::1', family: 6 },
  { address: '127.0.0.1', family: 4 },
]
const lookup: LookupFunction = (_host, _options, callback) => callback(null, addresses)

afterEach(() => void vi.restoreAllMocks())

/**
 * Makes the first socket that resolves both addresses hang. Returns all sockets that connect to
 * `port`. Other sockets are left alone, because test files share their process.
 */
function holdFirstAttempt(port: number) {
  const { connect } = net.Socket.prototype
  const attempts = { sockets: [] as net.Socket[], timeoutMs: 0, release: () => {} }
  vi.spyOn(net.Socket.prototype, 'connect').mockImplementation(function (
    this: net.Socket,
    ...args
  ) {
    const [options] = args.flat()
    if (Number(options.port) !== port) return connect.apply(this, args)
    if (attempts.sockets.push(this) > 1 && !options.autoSelectFamilyAttemptTimeout)
      return connect.apply(this, args)
    const { lookup: resolve } = options
    options.lookup = (host, lookupOptions, callback) =>
      resolve(host, lookupOptions, (error, found) => {
        if (found.length < 2) return callback(error, found)
        for (const { address, family } of found) this.emit('lookup', null, address, family, host)
        attempts.timeoutMs = options.autoSelectFamilyAttemptTimeout
        attempts.release = () => callback(null, found.slice(1))
      })
    return connect.apply(this, args)
  })
  return attempts
}

test('keeps the first attempt running after a later one has failed', async () => {
  const port = await rawServer(() => {})
  const attempts = holdFirstAttempt(port)
  const clock = createManualClock()
  const socket = dial({ host: 'far.test', port }, { lookup, clock })
  const connected = new Promise<void>((resolve) => socket.once('connect', resolve))
  await clock.waitForTimer()
  clock.advance(250)
  expect(attempts.sockets.length).toBe(2)
  attempts.sockets[1]?.destroy(new Error('no route'))
  attempts.release()
  await connected
  expect([attempts.sockets[0]?.destroyed, attempts.timeoutMs]).toEqual([false, 2 ** 31 - 1])
  socket.destroy()
})

test('ends all attempts when the socket is destroyed', async () => {
  const port = await deadPort()
  const attempts = holdFirstAttempt(port)
  const clock = createManualClock()
  const socket = dial({ host: 'far.test', port }, { lookup, clock })
  await clock.waitForTimer()
  clock.advance(250)
  socket.destroy()
  await new Promise<void>((resolve) => socket.once('close', resolve))
  expect(attempts.sockets.map((it) => it.destroyed)).toEqual([true, true])
  expect(clock.pending()).toEqual([])
})

test('reports a refused connection if every address refuses it', async () => {
  const address = { host: 'localhost', port: await deadPort() }
  const error = await new Promise((resolve) => dial(address).on('error', resolve))
  expect(toDialError(address, error, { usesTls: false }).reason).toBe('connection refused')
})

test.each([false, true])('a call uses the later address (TLS: %s)', async (isSecure) => {
  const at = { host: '127.0.0.1', port: 0, ...(isSecure && { tls: serverTls }) }
  const { port } = await serve({ '/echo': echo }, { at })
  const attempts = holdFirstAttempt(port)
  const channel = open({ host: 'localhost', port }, { lookup, ...(isSecure && { tls: clientTls }) })
  expect(`${await channel.unary('/echo', Buffer.from('hello'))}`).toBe('hello')
  expect(attempts.sockets.map((it) => it.destroyed)).toEqual([true, false])
})

test('a tunnel uses the later address of its proxy', async () => {
  const { address } = await serve({ '/echo': echo })
  await using proxy = await startSocksProxy()
  holdFirstAttempt(proxy.port)
  const url = new ProxyUrl(`socks5://proxy.test:${proxy.port}`)
  const channel = open(address, routeThrough(parseProxyUrl(url), { lookup }))
  expect(`${await channel.unary('/echo', Buffer.from('hello'))}`).toBe('hello')
})

test('an HTTP probe uses the later address', async () => {
  const server = http.createServer((_request, response) => response.end())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  holdFirstAttempt(portOf(server))
  const address = { host: 'far.test', port: portOf(server) }
  const request = startHttpRequest(address, { path: '/', route: { lookup }, tlsOptions: undefined })
  const [response] = await once(request, 'response')
  expect(response.resume().statusCode).toBe(200)
})
