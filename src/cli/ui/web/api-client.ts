// ask.ts: questions to the tool that serves this page. The token comes with the printed address,
// behind its #, and leaves it at once, so that a copied address holds none.
import type { Methods, StreamMethods } from '../model/protocol.js'

const tokenStorageKey = 'tsctl-token'

export function storeToken(): void {
  const [, token] = /^#token=([\w-]+)$/.exec(location.hash) ?? []
  if (token === undefined) return
  sessionStorage.setItem(tokenStorageKey, token)
  history.replaceState(null, '', location.pathname)
}

/** What the questions are about: see screen/desks.ts. */
let source: string | undefined

export function setRequestSource(name: string | undefined): void {
  source = name
}

export class AskError extends Error {
  override readonly name = 'AskError'
  /** 0: nobody answers. 502: the cluster does not. */
  readonly status: number

  constructor(message: string, status: number) {
    super(message)
    this.status = status
  }
}

export const isRetryable = (error: Error): boolean =>
  error instanceof AskError && (error.status === 0 || error.status === 502)

/** Between two questions to whoever does not answer. */
export const retryDelayMs = 3000

async function post(path: string, params: unknown, signal?: AbortSignal): Promise<Response> {
  const headers = {
    'content-type': 'application/json',
    'x-tsctl-token': sessionStorage.getItem(tokenStorageKey) ?? '',
  }
  const request = { method: 'POST', headers, body: JSON.stringify(params), signal: signal ?? null }
  const query = source === undefined ? '' : `?of=${encodeURIComponent(source)}`
  const response = await fetch(path + query, request).catch((error: unknown) => {
    if (signal?.aborted) throw error
    throw new AskError('tsctl ui has ended: start it again in the terminal', 0)
  })
  if (response.ok) return response
  const { error } = await response.json().catch(() => ({ error: response.statusText }))
  throw new AskError(String(error), response.status)
}

/** The answer to the first question, until somebody wants it. */
let prefetchedStart: Promise<Response> | undefined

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

/** Asks what every page asks first, before there is anything that could draw the answer. */
export function prefetchStart(): void {
  prefetchedStart = post('/ask/start', { includeRows: true })
  // Whoever wants the answer hears of the failure.
  prefetchedStart.catch(() => undefined)
}

/** The answers as they come. */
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
