// This module is the HTTP server of the web UI. It listens on 127.0.0.1 only.
//
//     request                     purpose
//     GET  / and /page.js         the application itself, which contains no data
//     POST /token                 exchanges a one-time code for the token
//     POST /ask/NAME              calls the method NAME; request and response are JSON
//     POST /stream/NAME           calls a streaming method; each result is a line of JSON
//
// With `?of=SOURCE`, either kind of method is called on another source (a cluster or a file).
//
// Any website open in the same browser can send requests to this server. Method calls therefore
// need a token that appears only in the printed URL and is sent in a header that other sites cannot
// set. The Host header is checked to reject an external name that resolves to this machine (DNS
// rebinding).
//
// Other users of the machine can read the URL with which the browser is started, so that URL has a
// one-time code instead of the token.

import { timingSafeEqual } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { errorMessage } from '../../../platform/error-message.js'
import { OperatingError } from '../../../platform/operating-error.js'
import { ownValue } from '../../../platform/own-value.js'
import { type CommandContext, CommandError } from '../../command.js'
import { ScreenError } from '../../ui/model/screen-error.js'
import type { SessionPool } from '../../ui/model/session/session-pool.js'
import type { SourceSession } from '../../ui/model/session/source-session.js'
import type { WebAssets } from '../../ui/web/assets.js'

export interface WebUiServer {
  /** The URL to open in the browser, including the token. */
  readonly url: string
  /** Returns a URL that works only once. It replaces any earlier one. */
  createOneTimeUrl(): string
  close(): Promise<void>
}

export interface WebUiOptions {
  readonly sessions: Pick<SessionPool, 'get'>
  readonly page: WebAssets
  /** The port to listen on, or 0 for any free port. */
  readonly port: number
}

/** The request size limit. It fits etcd's largest value (1.5 MiB) even with heavy JSON escaping. */
const requestBytesMax = 8 * 1024 * 1024
/**
 * The limits on concurrent `/ask` and `/stream` requests across all open tabs. Each tab uses one
 * stream for updates and another for searches.
 */
const inFlightMax = { ask: 64, stream: 32 } as const
/** The interval between heartbeat lines on a stream, which reveal a disconnected client. */
const heartbeatIntervalMs = 15_000

/**
 * The Content Security Policy. All resources come from this server, and none of them is
 * user-supplied markup.
 */
const contentSecurityPolicy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

const headers = {
  'content-security-policy': contentSecurityPolicy,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
}

/** A rejected request, with its HTTP status code. */
class Refusal extends OperatingError {
  readonly code = 'uiRequestRefused'
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

interface MethodCall {
  readonly session: SourceSession
  readonly name: string
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

/** Starts the HTTP server of the web UI with a new access token. */
export async function serveWebUi(
  { random, clock }: Pick<CommandContext, 'random' | 'clock'>,
  { sessions, page, port }: WebUiOptions,
): Promise<WebUiServer> {
  const createSecret = (): string => random.bytes(18).toString('base64url')
  const token = createSecret()
  let oneTimeCode: string | undefined
  const shutdown = new AbortController()
  // Every open stream adds a listener to this signal, so disable Node's warning about too many
  // listeners.
  setMaxListeners(0, shutdown.signal)
  const inFlight = { ask: 0, stream: 0 }

  function redeemCode(request: IncomingMessage, response: ServerResponse): void {
    checkToken(request, oneTimeCode)
    oneTimeCode = undefined
    response.writeHead(200, { ...headers, 'content-type': 'text/plain' }).end(token)
  }

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost')
    checkHostAndOrigin(request)
    if (request.method === 'GET') return sendPage(response, page, pathname)
    if (request.method === 'POST' && pathname === '/token') return redeemCode(request, response)
    const [, kind, name = ''] = /^\/(ask|stream)\/(\w+)$/.exec(pathname) ?? []
    if (kind !== 'ask' && kind !== 'stream') throw new Refusal(404, 'page not found')
    if (request.method !== 'POST') throw new Refusal(405, 'method not allowed; use POST')
    checkToken(request, token)
    if (inFlight[kind] >= inFlightMax[kind]) {
      throw new Refusal(503, 'too many open tabs; close some of them')
    }
    inFlight[kind]++
    try {
      const session = await sessions.get(searchParams.get('of') ?? undefined)
      const call = { session, name, request, response }
      if (kind === 'ask') await handleCall(call)
      else await handleStream(call, { clock, shutdown: shutdown.signal })
    } finally {
      inFlight[kind]--
    }
  }

  const server = createServer((request, response) => {
    handle(request, response).catch((error) => sendError(request, response, error))
  })
  await listen(server, port)
  const { port: boundPort } = server.address() as AddressInfo
  const pageUrl = `http://127.0.0.1:${boundPort}/`
  return {
    url: `${pageUrl}#token=${token}`,
    createOneTimeUrl() {
      oneTimeCode = createSecret()
      return `${pageUrl}#code=${oneTimeCode}`
    },
    async close() {
      shutdown.abort()
      server.closeAllConnections()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}

function sendError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
  // Discard the rest of the request body. The connection closes after the response.
  request.resume()
  if (response.headersSent) {
    response.destroy()
    return
  }
  const status = error instanceof Refusal ? error.status : httpStatusOf(error)
  const type = { 'content-type': 'application/json', connection: 'close' }
  response.writeHead(status, { ...headers, ...type }).end(errorJson(error))
}

/**
 * Maps an error to an HTTP status: 502 for a transient failure of a method, 409 for any other
 * expected failure, and 500 for an unexpected error.
 */
function httpStatusOf(error: unknown): number {
  if (!(error instanceof ScreenError)) return 500
  // The web UI retries after a 502.
  return error.isTransient ? 502 : 409
}

const errorJson = (error: unknown, status?: number): string =>
  JSON.stringify({ error: errorMessage(error), status })

async function handleCall({ session, name, request, response }: MethodCall): Promise<void> {
  const method = findMethod<(params: never, signal: AbortSignal) => Promise<unknown>>(
    session.methods,
    name,
  )
  const params = (await readJsonBody(request)) as never
  const disconnect = new AbortController()
  response.on('close', () => disconnect.abort())
  const text = JSON.stringify((await method(params, disconnect.signal)) ?? null)
  response.writeHead(200, { ...headers, 'content-type': 'application/json' }).end(text)
}

type StreamingMethod = (params: never, signal: AbortSignal) => AsyncIterable<unknown>

async function handleStream(
  { session, name, request, response }: MethodCall,
  { clock, shutdown }: { clock: CommandContext['clock']; shutdown: AbortSignal },
): Promise<void> {
  const method = findMethod<StreamingMethod>(session.streams, name)
  const params = await readJsonBody(request)
  const disconnect = new AbortController()
  const abortStream = (): void => disconnect.abort()
  response.on('close', abortStream)
  shutdown.addEventListener('abort', abortStream)
  response.writeHead(200, { ...headers, 'content-type': 'application/x-ndjson' })
  response.flushHeaders()
  const heartbeat = clock.every(heartbeatIntervalMs, () => response.write('\n'))
  try {
    for await (const result of method(params as never, disconnect.signal)) {
      if (!response.write(`${JSON.stringify(result)}\n`)) await waitForDrain(response)
      if (disconnect.signal.aborted) break
    }
  } catch (error) {
    response.write(`${errorJson(error, httpStatusOf(error))}\n`)
  } finally {
    heartbeat.cancel()
    shutdown.removeEventListener('abort', abortStream)
    response.end()
  }
}

const waitForDrain = (response: ServerResponse): Promise<void> =>
  new Promise((resolve) => {
    response.once('drain', resolve)
    response.once('close', resolve)
  })

/** Looks up a method by name. Each method validates its own parameters. */
function findMethod<T>(methods: object, name: string): T {
  const method: unknown = Object.hasOwn(methods, name) ? Reflect.get(methods, name) : undefined
  if (method === undefined) throw new Refusal(404, `unknown method ${name}`)
  return method as T
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const isPortInUse = error.code === 'EADDRINUSE'
      const problem = isPortInUse
        ? `port ${port} is already in use; choose another --port`
        : error.message
      reject(new CommandError(problem, { cause: error }))
    })
    server.listen(port, '127.0.0.1', resolve)
  })
}

/** Matches a loopback host with any port, because `ssh -L` may forward from a different one. */
const loopbackHostPattern = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/

function checkHostAndOrigin({ headers: { host = '', origin } }: IncomingMessage): void {
  if (!loopbackHostPattern.test(host))
    throw new Refusal(403, 'the web UI is available only on localhost')
  if (origin === undefined) return
  const [, originHost = ''] = /^http:\/\/(.*)$/.exec(origin) ?? []
  if (!loopbackHostPattern.test(originHost))
    throw new Refusal(403, 'cross-origin requests are not allowed')
}

/** Rejects every request if `token` is undefined. */
function checkToken({ headers: requestHeaders }: IncomingMessage, token: string | undefined): void {
  const actual = Buffer.from(String(requestHeaders['x-tsctl-token'] ?? ''))
  const expected = token === undefined ? undefined : Buffer.from(token)
  if (actual.length === expected?.length && timingSafeEqual(actual, expected)) return
  throw new Refusal(401, 'invalid token; open the URL that `tsctl ui` printed')
}

function sendPage(response: ServerResponse, page: WebAssets, pathname: string): void {
  const files: Readonly<Record<string, readonly [type: string, text: string]>> = {
    '/': ['text/html', page.html],
    '/page.js': ['text/javascript', page.script],
  }
  const file = ownValue(files, pathname)
  if (file === undefined) throw new Refusal(404, 'page not found')
  const type = { 'content-type': `${file[0]}; charset=utf-8` }
  response.writeHead(200, { ...headers, ...type }).end(file[1])
}

async function readJsonBody(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of request) {
    sizeBytes += chunk.length
    if (sizeBytes > requestBytesMax) throw new Refusal(413, 'the request is too large')
    chunks.push(chunk)
  }
  try {
    const params: unknown = JSON.parse(Buffer.concat(chunks).toString() || '{}')
    if (typeof params === 'object' && params !== null) return params
  } catch {
    // Invalid JSON is rejected by the `throw` below.
  }
  throw new Refusal(400, 'the request body is not a JSON object')
}
