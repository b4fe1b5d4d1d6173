// http.ts: serves the page and answers its questions, on 127.0.0.1 alone.
//
//     GET  /  /page.js                the page itself, which holds no data
//     POST /ask/NAME                  a question of screen/protocol.ts and its answer, as JSON
//     POST /stream/NAME               one with many answers, a line of JSON each
//     POST /ask/NAME?of=SOURCE        the same about another source: see screen/desks.ts
//
// Every website that is open in the same browser can send requests here. So questions need a token
// that only the printed address has, in a header that no other site can set; and a name that leads
// to this machine from outside (DNS rebinding) is refused by its Host.
import { timingSafeEqual } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type CommandContext, CommandError } from '../../framework/context.js'
import type { Desk } from '../../ui/model/desk.js'
import type { Desks } from '../../ui/model/desks.js'
import { ScreenError } from '../../ui/model/screen-error.js'
import type { Page } from '../../ui/web/assets.js'

export interface Served {
  /** With the token, for the browser. */
  readonly address: string
  close(): Promise<void>
}

export interface Serving {
  readonly desks: Pick<Desks, 'at'>
  readonly page: Page
  /** 0: a free one. */
  readonly port: number
}

/** A value of 1.5 MiB, which is what etcd takes, in JSON that escapes a good part of it. */
const questionBytesMax = 8 * 1024 * 1024
/** Of all open pages together: each listens to one, and searches with another. */
const underWayMax = { ask: 64, stream: 32 } as const
/** Between lines of a stream, so that whoever is gone is noticed. */
const silenceMs = 15_000

/** Everything comes from here, and nothing of it is markup that users have written. */
const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

const headers = {
  'content-security-policy': policy,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
}

/** A request that is not answered. */
class Refusal extends Error {
  override readonly name = 'Refusal'
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

interface Asked {
  readonly desk: Desk
  readonly name: string
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

export async function servePage(
  { random, clock }: Pick<CommandContext, 'random' | 'clock'>,
  { desks, page, port }: Serving,
): Promise<Served> {
  const token = random.bytes(18).toString('base64url')
  const ended = new AbortController()
  // Every stream listens.
  setMaxListeners(0, ended.signal)
  const underWay = { ask: 0, stream: 0 }

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost')
    refuseStrangers(request)
    if (request.method === 'GET') return sendPage(response, page, pathname)
    const [, kind, name = ''] = /^\/(ask|stream)\/(\w+)$/.exec(pathname) ?? []
    if (kind !== 'ask' && kind !== 'stream') throw new Refusal(404, 'there is no such page')
    if (request.method !== 'POST') throw new Refusal(405, 'questions are asked with POST')
    refuseWithoutToken(request, token)
    if (underWay[kind] >= underWayMax[kind]) {
      throw new Refusal(503, 'too many open pages: close some of them')
    }
    underWay[kind]++
    try {
      const desk = await desks.at(searchParams.get('of') ?? undefined)
      const asked = { desk, name, request, response }
      if (kind === 'ask') await answer(asked)
      else await stream(asked, { clock, ended: ended.signal })
    } finally {
      underWay[kind]--
    }
  }

  const server = createServer((request, response) => {
    handle(request, response).catch((error) => sendError(request, response, error))
  })
  await listening(server, port)
  const { port: chosen } = server.address() as AddressInfo
  return {
    address: `http://127.0.0.1:${chosen}/#token=${token}`,
    async close() {
      ended.abort()
      server.closeAllConnections()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}

function sendError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
  // What is left of a question is of no interest; the connection ends with the answer.
  request.resume()
  if (response.headersSent) {
    response.destroy()
    return
  }
  const status = error instanceof Refusal ? error.status : statusOf(error)
  const type = { 'content-type': 'application/json', connection: 'close' }
  response.writeHead(status, { ...headers, ...type }).end(errorText(error))
}

/** A question that cannot be answered as things stand is no fault of the tool. */
function statusOf(error: unknown): number {
  if (!(error instanceof ScreenError)) return 500
  // With this one the page asks again.
  return error.isPassing ? 502 : 409
}

const errorText = (error: unknown, status?: number): string =>
  JSON.stringify({ error: error instanceof Error ? error.message : String(error), status })

async function answer({ desk, name, request, response }: Asked): Promise<void> {
  const ask = named<(asked: never, signal: AbortSignal) => Promise<unknown>>(desk.answers, name)
  const asked = (await question(request)) as never
  const gone = new AbortController()
  response.on('close', () => gone.abort())
  const text = JSON.stringify((await ask(asked, gone.signal)) ?? null)
  response.writeHead(200, { ...headers, 'content-type': 'application/json' }).end(text)
}

type Streaming = (asked: never, signal: AbortSignal) => AsyncIterable<unknown>

async function stream(
  { desk, name, request, response }: Asked,
  { clock, ended }: { clock: CommandContext['clock']; ended: AbortSignal },
): Promise<void> {
  const ask = named<Streaming>(desk.streams, name)
  const asked = await question(request)
  const gone = new AbortController()
  const leave = (): void => gone.abort()
  response.on('close', leave)
  ended.addEventListener('abort', leave)
  response.writeHead(200, { ...headers, 'content-type': 'application/x-ndjson' })
  response.flushHeaders()
  const beat = clock.every(silenceMs, () => response.write('\n'))
  try {
    for await (const one of ask(asked as never, gone.signal)) {
      if (!response.write(`${JSON.stringify(one)}\n`)) await drained(response)
      if (gone.signal.aborted) break
    }
  } catch (error) {
    response.write(`${errorText(error, statusOf(error))}\n`)
  } finally {
    beat.cancel()
    ended.removeEventListener('abort', leave)
    response.end()
  }
}

const drained = (response: ServerResponse): Promise<void> =>
  new Promise((resolve) => {
    response.once('drain', resolve)
    response.once('close', resolve)
  })

/** What a question needs is checked by whoever answers it. */
function named<T>(all: object, name: string): T {
  const found: unknown = Object.hasOwn(all, name) ? Reflect.get(all, name) : undefined
  if (found === undefined) throw new Refusal(404, `there is no question ${name}`)
  return found as T
}

function listening(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === 'EADDRINUSE'
      const problem = isTaken ? `port ${port} is taken: choose another --port` : error.message
      reject(new CommandError(problem, { exitCode: 1, cause: error }))
    })
    server.listen(port, '127.0.0.1', resolve)
  })
}

/** Any port of this machine: `ssh -L` may have given it another one. */
const ownHost = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/

function refuseStrangers({ headers: { host = '', origin } }: IncomingMessage): void {
  if (!ownHost.test(host)) throw new Refusal(403, 'this page is only for this machine')
  if (origin === undefined) return
  const [, from = ''] = /^http:\/\/(.*)$/.exec(origin) ?? []
  if (!ownHost.test(from)) throw new Refusal(403, 'another site may not ask this')
}

function refuseWithoutToken({ headers: sent }: IncomingMessage, token: string): void {
  const given = Buffer.from(String(sent['x-tsctl-token'] ?? ''))
  const wanted = Buffer.from(token)
  if (given.length === wanted.length && timingSafeEqual(given, wanted)) return
  throw new Refusal(401, 'open the address that `tsctl ui` has printed')
}

function sendPage(response: ServerResponse, page: Page, pathname: string): void {
  const files: Readonly<Record<string, readonly [type: string, text: string]>> = {
    '/': ['text/html', page.html],
    '/page.js': ['text/javascript', page.script],
  }
  const file = Object.hasOwn(files, pathname) ? files[pathname] : undefined
  if (file === undefined) throw new Refusal(404, 'there is no such page')
  const type = { 'content-type': `${file[0]}; charset=utf-8` }
  response.writeHead(200, { ...headers, ...type }).end(file[1])
}

async function question(request: IncomingMessage): Promise<unknown> {
  const pieces: Buffer[] = []
  let size = 0
  for await (const piece of request) {
    size += piece.length
    if (size > questionBytesMax) throw new Refusal(413, 'this is more than a key may hold')
    pieces.push(piece)
  }
  try {
    const asked: unknown = JSON.parse(Buffer.concat(pieces).toString() || '{}')
    if (typeof asked === 'object' && asked !== null) return asked
  } catch {
    // Said below.
  }
  throw new Refusal(400, 'the question is not a JSON object')
}
