// This module is the web UI's HTTP client for the `tsctl ui` process that serves it. The access
// token arrives in the fragment of the URL that the command prints. It is removed from the URL
// immediately, so that a copied URL does not contain it. A browser that the command has started
// gets a one-time code instead, which this module exchanges for the token.
import { OperatingError } from '../../../platform/operating-error.js'
import type { Methods, StreamMethods } from '../model/protocol.js'

const tokenStorageKey = 'tsctl-token'

/** The exchange of a one-time code, for which every other request waits. */
let codeExchange: Promise<void> | undefined

/** Moves the access token from the URL to session storage, or fetches it with a one-time code. */
export function storeToken(): void {
  const [, kind, secret] = /^#(token|code)=([\w-]+)$/.exec(location.hash) ?? []
  if (secret === undefined) return
  history.replaceState(null, '', location.pathname)
  if (kind === 'token') sessionStorage.setItem(tokenStorageKey, secret)
  // If the exchange fails, the next request fails too, and the page shows that error.
  else codeExchange = exchangeCode(secret).catch(() => undefined)
}

async function exchangeCode(code: string): Promise<void> {
  const response = await fetch('/token', { method: 'POST', headers: { 'x-tsctl-token': code } })
  if (response.ok) sessionStorage.setItem(tokenStorageKey, await response.text())
}

/** Loads the page again if the user pastes the printed URL, which changes only the fragment. */
export function reloadOnNewToken(): void {
  addEventListener('popstate', () => {
    if (location.hash.startsWith('#token=')) location.reload()
  })
}

/**
 * The context name or backup directory that requests refer to, or undefined for the initial source.
 */
let source: string | undefined

export function setRequestSource(name: string | undefined): void {
  source = name
}

/** A failed request to the `tsctl ui` process. */
export class AskError extends OperatingError {
  readonly code = 'uiRequestFailed'
  /**
   * The HTTP status. It is 0 if `tsctl ui` is unreachable, and 502 if the cluster is unreachable.
   */
  readonly status: number

  constructor(message: string, status: number) {
    super(message)
    this.status = status
  }
}

export const isRetryable = (error: Error): boolean =>
  error instanceof AskError && (error.status === 0 || error.status === 502)

async function post(path: string, params: unknown, signal?: AbortSignal): Promise<Response> {
  // An unconditional `await` would delay `prefetchStart()` until the whole script has run.
  if (codeExchange !== undefined) await codeExchange
  const headers = {
    'content-type': 'application/json',
    'x-tsctl-token': sessionStorage.getItem(tokenStorageKey) ?? '',
  }
  const request = { method: 'POST', headers, body: JSON.stringify(params), signal: signal ?? null }
  const query = source === undefined ? '' : `?of=${encodeURIComponent(source)}`
  const response = await fetch(path + query, request).catch((error: unknown) => {
    if (signal?.aborted) throw error
    throw new AskError('tsctl ui is no longer running: start it again in the terminal', 0)
  })
  if (response.ok) return response
  const { error } = await response.json().catch(() => ({ error: response.statusText }))
  throw new AskError(String(error), response.status)
}

/** The prefetched response to `start`, kept until it is first requested. */
let prefetchedStart: Promise<Response> | undefined

/** Calls a request/response method of the UI protocol. */
export async function callMethod<Q extends keyof Methods>(
  name: Q,
  params: Methods[Q]['params'],
  signal?: AbortSignal,
): Promise<Methods[Q]['result']> {
  const response = (name === 'start' && prefetchedStart) || post(`/ask/${name}`, params, signal)
  prefetchedStart = name === 'start' ? undefined : prefetchedStart
  const result = await (await response).json()
  return result ?? undefined
}

/** Sends the `start` request, which every page load needs, before the rendering code has loaded. */
export function prefetchStart(): void {
  prefetchedStart = post('/ask/start', { includeRows: true })
  // Prevent an unhandled rejection. `callMethod()` throws the error when it uses this response.
  prefetchedStart.catch(() => undefined)
}

/** Calls a streaming method and yields its results as they arrive. */
export async function* callStream<S extends keyof StreamMethods>(
  name: S,
  params: StreamMethods[S]['params'],
  signal: AbortSignal,
): AsyncGenerator<StreamMethods[S]['result'], void, undefined> {
  const { body } = await post(`/stream/${name}`, params, signal)
  if (body === null) return
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  let partialLine = ''
  for (;;) {
    const { done, value = '' } = await reader.read()
    if (done) return
    const lines = (partialLine + value).split('\n')
    partialLine = lines.pop() ?? ''
    for (const line of lines) {
      if (line === '') continue
      const result = JSON.parse(line)
      if (result.error !== undefined) throw new AskError(result.error, result.status)
      yield result
    }
  }
}
