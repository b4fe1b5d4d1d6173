// Tests which HTTP requests `tsctl ui` accepts, and what the web UI may contain and do.
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { browserCommand } from '../../../../src/cli/commands/ui/browser.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer, type WebUiServer } from '../../../support/servers/web-ui-server.js'

let server: EmbeddedServer
let page: WebUiServer

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  page = await startWebUiServer(['ui'], { ETCDCTL_ENDPOINTS: server.endpoint })
})
afterAll(async () => {
  await page[Symbol.asyncDispose]()
  await server[Symbol.asyncDispose]()
})

interface HttpRequestOptions {
  method?: string
  path?: string
  headers?: Record<string, string>
  body?: string
}

/** Sends an HTTP request. Unlike fetch(), it can send any Host header. */
function send({
  method = 'POST',
  path = '/ask/start',
  headers = {},
  body = '{}',
}: HttpRequestOptions) {
  return new Promise<{ status: number; headers: Record<string, unknown>; body: string }>(
    (resolve, reject) => {
      const outgoing = request(page.origin, { method, path, headers })
      outgoing.on('error', reject)
      outgoing.on('response', async (response) => {
        const { statusCode: status = 0, headers: responseHeaders } = response
        resolve({ status, headers: responseHeaders, body: await text(response) })
      })
      outgoing.end(method === 'GET' ? undefined : body)
    },
  )
}

describe('an API request is', () => {
  const tokenHeader = (): Record<string, string> => ({ 'x-tsctl-token': page.token })

  test.each([
    ['accepted with the token', {}, 200],
    ['accepted through another local port', { host: 'localhost:9999' }, 200],
    ['accepted for the IPv6 loopback address', { host: '[::1]:80' }, 200],
    ['accepted from a loopback origin', { origin: 'http://127.0.0.1:5000' }, 200],
    ['rejected without the token', { 'x-tsctl-token': '' }, 401],
    ['rejected with a wrong token', { 'x-tsctl-token': 'x'.repeat(24) }, 401],
    ['rejected for a foreign Host header', { host: 'evil.example' }, 403],
    [
      'rejected for a host that only starts with localhost',
      { host: 'localhost.evil.example' },
      403,
    ],
    ['rejected from a foreign origin', { origin: 'https://evil.example' }, 403],
    ['rejected from the null origin of a local file', { origin: 'null' }, 403],
  ])('%s', async (_what, headers, status) => {
    expect((await send({ headers: { ...tokenHeader(), ...headers } })).status).toBe(status)
  })

  test.each([
    ['rejected for an unknown method name', { path: '/ask/nothing' }, 404],
    ['rejected for a name from Object.prototype', { path: '/ask/constructor' }, 404],
    ['rejected unless it is a POST', { method: 'PUT' }, 405],
    ['rejected if its body is not JSON', { body: 'x' }, 400],
    ['rejected if its body is too large', { body: ' '.repeat(9 * 1024 * 1024) }, 413],
  ])('%s', async (_what, options, status) => {
    expect((await send({ ...options, headers: tokenHeader() })).status).toBe(status)
  })
})

test('the number of live streams is limited, and closed streams free their slots', async () => {
  const controller = new AbortController()
  // A response that is garbage collected closes its stream.
  const responses: Response[] = []
  const listen = async (signal?: AbortSignal): Promise<number> => {
    const headers = { 'x-tsctl-token': page.token }
    const options = { method: 'POST', headers, body: '{}', ...(signal && { signal }) }
    const response = await fetch(`${page.origin}/stream/live`, options)
    responses.push(response)
    return response.status
  }
  const all = await Promise.all(Array.from({ length: 40 }, () => listen(controller.signal)))
  expect(all.filter((status) => status === 200)).toHaveLength(32)
  expect(all.filter((status) => status === 503)).toHaveLength(8)
  controller.abort()
  await expect.poll(() => listen()).toBe(200)
})

test('the HTML page needs no token, does not contain it, and has a strict content security policy', async () => {
  const { status, headers, body } = await send({ method: 'GET', path: '/' })
  expect(status).toBe(200)
  expect(body).not.toContain(page.token)
  const policy = String(headers['content-security-policy'])
  expect(policy).toContain("default-src 'none'")
  expect(policy).toContain("frame-ancestors 'none'")
  expect(policy).not.toContain('unsafe')
  const foreignHostRequest = { method: 'GET', path: '/', headers: { host: 'evil.example' } }
  expect((await send(foreignHostRequest)).status).toBe(403)
})

test('without --write, every change is rejected', async () => {
  const intent = { what: 'put', key: 'a', value: '1', revision: 0 } as const
  await expect(page.call('plan', intent)).rejects.toThrow('this session is read-only')
  await expect(page.call('write', { plan: 1 })).rejects.toThrow('this session is read-only')
})

test('a browser is opened only in a local graphical session', () => {
  expect(browserCommand('linux', { DISPLAY: ':0' })).toEqual(['xdg-open'])
  expect(browserCommand('linux', {})).toBeUndefined()
  expect(browserCommand('darwin', { SSH_CONNECTION: '10.0.0.1 1 10.0.0.2 22' })).toBeUndefined()
})
