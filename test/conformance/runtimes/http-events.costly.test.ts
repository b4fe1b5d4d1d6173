// Tests what depends on how a runtime delivers HTTP and socket events outside the server: tunnels
// through a proxy, the end of a response, and the ports of `ui` and of an agent's metrics.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startConnectProxy, startSocksProxy } from '../../support/network/forward-proxies.js'
import { freePorts } from '../../support/network/free-ports.js'
import { serverTlsFiles } from '../../support/network/tls-fixture.js'
import { needsBash } from '../../support/programs/system-programs.js'
import { eventually } from '../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { runScript, runtimes, startScript } from './runtimes.js'

let server: EmbeddedServer
let endpoints: Record<string, string>
beforeAll(async () => {
  const [plain, secure] = await freePorts(2)
  endpoints = { http: `http://127.0.0.1:${plain}`, https: `https://127.0.0.1:${secure}` }
  const { cert: certFile, key: keyFile } = serverTlsFiles
  const config = { listenClientUrls: Object.values(endpoints), certFile, keyFile }
  server = await startEmbedded({ storage: 'memory', config })
})
afterAll(() => server?.[Symbol.asyncDispose]())

/** Returns the URL of a port that passes each connection to `respond` after its first bytes. */
async function serveRaw(respond: (socket: net.Socket) => void): Promise<string> {
  const listener = net.createServer((socket) => {
    socket.on('error', () => {}).once('data', () => respond(socket))
  })
  onTestFinished(() => void listener.close())
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${listener.address().port}`
}

/** Sends a request that offers h2c, as Java's `HttpClient` does, and returns the status. */
async function offerH2c(url: string, { headers = {}, body = '' } = {}) {
  const request = http.request(url, {
    method: body === '' ? 'GET' : 'POST',
    headers: { connection: 'Upgrade', upgrade: 'h2c', ...headers },
    agent: false,
  })
  const [response] = await once(request.end(body), 'response')
  onTestFinished(() => void request.destroy())
  return (response as http.IncomingMessage).resume().statusCode
}

describe.each(runtimes)('the built program on %s', needsBash, (runtime) => {
  const runInRuntime = (line: string) =>
    runScript(runtime, `tsctl --dial-timeout=1m --command-timeout=1m ${line}`)

  test.each([
    ['an HTTP', 'http', startConnectProxy],
    ['an HTTP', 'https', startConnectProxy],
    ['a SOCKS', 'https', startSocksProxy],
  ])('sends gRPC and HTTP through %s proxy to an %s endpoint', async (_, scheme, startProxy) => {
    await using proxy = await startProxy()
    const ca = scheme === 'https' ? `--cacert='${serverTlsFiles.ca}'` : ''
    for (const command of ['endpoint health', 'endpoint health --local']) {
      const flags = `--endpoints=${endpoints[scheme]} --proxy-url=${proxy.url} ${ca}`
      expect(await runInRuntime(`${command} ${flags}`)).toMatchObject({ code: 0, stderr: '' })
    }
    expect(proxy.targets.length).toBeGreaterThanOrEqual(2)
  })

  test("reads the bytes that arrive together with a proxy's response", async () => {
    const ok = 'HTTP/1.1 200 OK\r\n'
    const proxy = await serveRaw((socket) => {
      socket.write(`${ok}\r\nHTTP/1.1 503 `)
      socket.once('data', () => socket.end('No\r\nContent-Length: 8\r\n\r\ntunneled'))
    })
    const { stderr } = await runInRuntime(
      `endpoint health --local --endpoints=${endpoints.http} --proxy-url=${proxy}`,
    )
    expect(stderr).toContain('503 tunneled')
  })

  test("reports a proxy's refusal that has a body", async () => {
    const proxy = await serveRaw((it) => it.end('HTTP/1.1 403 No\r\nContent-Length: 2\r\n\r\nno'))
    const line = `endpoint health --local --endpoints=${endpoints.http} --proxy-url=${proxy}`
    expect(await runInRuntime(line)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('403'),
    })
  })

  test.each([
    ['ends with its connection', 'Connection: close\r\n\r\nok', 0],
    ['is shorter than its length', 'Content-Length: 9\r\n\r\nok', 1],
    ['lacks its last chunk', 'Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n', 1],
  ])('tells whether a response that %s is complete', async (_, rest, code) => {
    const endpoint = await serveRaw((socket) => socket.end(`HTTP/1.1 200 OK\r\n${rest}`))
    const result = await runInRuntime(`endpoint health --local --endpoints=${endpoint}`)
    expect(result.code).toBe(code)
    expect(result.stdout + result.stderr).toContain(code === 0 ? 'is alive' : 'is not alive')
  })

  test("serves an agent's metrics to a client that offers h2c", async () => {
    const [port] = await freePorts(1)
    const flags = `--endpoints=${endpoints.http} --metrics=127.0.0.1:${port}`
    const agent = startScript(runtime, `exec tsctl backup follow backup ${flags}`)
    const url = `http://127.0.0.1:${port}/metrics`
    expect(await eventually('the metrics', () => offerH2c(url))).toBe(200)
    // The agent must not write while its folder is removed.
    agent.child.kill('SIGKILL')
    await agent.exited
  })

  test('serves the web UI to a client that offers h2c', async () => {
    const ui = startScript(runtime, `exec tsctl ui --no-open --endpoints=${endpoints.http}`)
    await ui.waitForOutput('\n')
    const [origin, token = ''] = ui.output.stdout.split('\n')[0].split('/#token=')
    const headers = { 'x-tsctl-token': token, 'content-type': 'application/json' }
    expect(await offerH2c(`${origin}/ask/start`, { headers, body: '{}' })).toBe(200)
  })
})
