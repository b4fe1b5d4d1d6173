// Who gets an answer from `tsctl ui`, and what the page may hold and do.
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { browserCommand } from '../../../../src/cli/commands/ui/browser.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { type PageServer, startPageServer } from '../../../support/page-server.js'

let server: Embedded
let page: PageServer

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  page = await startPageServer(['ui'], { ETCDCTL_ENDPOINTS: server.endpoint })
})
afterAll(async () => {
  await page[Symbol.asyncDispose]()
  await server[Symbol.asyncDispose]()
})

interface Sent {
  method?: string
  path?: string
  headers?: Record<string, string>
  body?: string
}

/** Unlike fetch() it sends whatever Host it is told. */
function sent({ method = 'POST', path = '/ask/start', headers = {}, body = '{}' }: Sent) {
  return new Promise<{ status: number; headers: Record<string, unknown>; body: string }>(
    (resolve, reject) => {
      const asked = request(page.origin, { method, path, headers })
      asked.on('error', reject)
      asked.on('response', async (answer) => {
        const { statusCode: status = 0, headers: given } = answer
        resolve({ status, headers: given, body: await text(answer) })
      })
      asked.end(method === 'GET' ? undefined : body)
    },
  )
}

describe('a question is answered', () => {
  const own = (): Record<string, string> => ({ 'x-tsctl-token': page.token })

  test.each([
    ['with the token', {}, 200],
    ['through another port of this machine', { host: 'localhost:9999' }, 200],
    ['by its number in the newer form', { host: '[::1]:80' }, 200],
    ['from the page itself', { origin: 'http://127.0.0.1:5000' }, 200],
    ['not without the token', { 'x-tsctl-token': '' }, 401],
    ['not with another token', { 'x-tsctl-token': 'x'.repeat(24) }, 401],
    ['not for a name that leads here from outside', { host: 'evil.example' }, 403],
    ['not for a name that begins alike', { host: 'localhost.evil.example' }, 403],
    ['not for another site', { origin: 'https://evil.example' }, 403],
    ['not for a file that somebody has opened', { origin: 'null' }, 403],
  ])('%s', async (_what, headers, status) => {
    expect((await sent({ headers: { ...own(), ...headers } })).status).toBe(status)
  })

  test.each([
    ['no question of that name', { path: '/ask/nothing' }, 404],
    ['no name that every object has', { path: '/ask/constructor' }, 404],
    ['nothing but POST', { method: 'PUT' }, 405],
    ['no words that are not JSON', { body: 'x' }, 400],
    ['nothing that is larger than any key', { body: ' '.repeat(9 * 1024 * 1024) }, 413],
  ])('%s', async (_what, asked, status) => {
    expect((await sent({ ...asked, headers: own() })).status).toBe(status)
  })
})

test('open pages have a limit, and those that are closed make room', async () => {
  const gone = new AbortController()
  const listen = async (signal?: AbortSignal): Promise<number> => {
    const headers = { 'x-tsctl-token': page.token }
    const asked = { method: 'POST', headers, body: '{}', ...(signal && { signal }) }
    return (await fetch(`${page.origin}/stream/live`, asked)).status
  }
  const all = await Promise.all(Array.from({ length: 40 }, () => listen(gone.signal)))
  expect(all.filter((status) => status === 200)).toHaveLength(32)
  expect(all.filter((status) => status === 503)).toHaveLength(8)
  gone.abort()
  await expect.poll(() => listen()).toBe(200)
})

test('the page needs no token, holds no data, and runs nothing but itself', async () => {
  const { status, headers, body } = await sent({ method: 'GET', path: '/' })
  expect(status).toBe(200)
  expect(body).not.toContain(page.token)
  const policy = String(headers['content-security-policy'])
  expect(policy).toContain("default-src 'none'")
  expect(policy).toContain("frame-ancestors 'none'")
  expect(policy).not.toContain('unsafe')
  const stranger = { method: 'GET', path: '/', headers: { host: 'evil.example' } }
  expect((await sent(stranger)).status).toBe(403)
})

test('without --write there is no way to change anything', async () => {
  const intent = { what: 'put', key: 'a', value: '1', revision: 0 } as const
  await expect(page.ask('plan', intent)).rejects.toThrow('this session is read-only')
  await expect(page.ask('write', { plan: 1 })).rejects.toThrow('this session is read-only')
})

test('a browser is opened where somebody sits in front of one', () => {
  expect(browserCommand('linux', { DISPLAY: ':0' })).toEqual(['xdg-open'])
  expect(browserCommand('linux', {})).toBeUndefined()
  expect(browserCommand('darwin', { SSH_CONNECTION: '10.0.0.1 1 10.0.0.2 22' })).toBeUndefined()
})
