// ask.ts: questions to the tool that serves this page. The token comes with the printed address,
// behind its #, and leaves it at once, so that a copied address holds none.
import type { Questions, Streams } from '../model/protocol.js'

const tokenName = 'tsctl-token'

export function keepToken(): void {
  const [, token] = /^#token=([\w-]+)$/.exec(location.hash) ?? []
  if (token === undefined) return
  sessionStorage.setItem(tokenName, token)
  history.replaceState(null, '', location.pathname)
}

/** What the questions are about: see screen/desks.ts. */
let source: string | undefined

export function askAbout(name: string | undefined): void {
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

export const mayAnswerLater = (error: Error): boolean =>
  error instanceof AskError && (error.status === 0 || error.status === 502)

/** Between two questions to whoever does not answer. */
export const pauseMs = 3000

async function sent(path: string, asked: unknown, signal?: AbortSignal): Promise<Response> {
  const headers = {
    'content-type': 'application/json',
    'x-tsctl-token': sessionStorage.getItem(tokenName) ?? '',
  }
  const request = { method: 'POST', headers, body: JSON.stringify(asked), signal: signal ?? null }
  const about = source === undefined ? '' : `?of=${encodeURIComponent(source)}`
  const response = await fetch(path + about, request).catch((error: unknown) => {
    if (signal?.aborted) throw error
    throw new AskError('tsctl ui has ended: start it again in the terminal', 0)
  })
  if (response.ok) return response
  const { error } = await response.json().catch(() => ({ error: response.statusText }))
  throw new AskError(String(error), response.status)
}

/** The answer to the first question, until somebody wants it. */
let first: Promise<Response> | undefined

export async function ask<Q extends keyof Questions>(
  name: Q,
  asked: Questions[Q]['ask'],
  signal?: AbortSignal,
): Promise<Questions[Q]['answer']> {
  const response = (name === 'start' && first) || sent(`/ask/${name}`, asked, signal)
  first = name === 'start' ? undefined : first
  const answer = await (await response).json()
  return answer ?? undefined
}

/** Asks what every page asks first, before there is anything that could draw the answer. */
export function askAhead(): void {
  first = sent('/ask/start', { hasRows: true })
  // Whoever wants the answer hears of the failure.
  first.catch(() => undefined)
}

/** The answers as they come. */
export async function* askOn<S extends keyof Streams>(
  name: S,
  asked: Streams[S]['ask'],
  signal: AbortSignal,
): AsyncGenerator<Streams[S]['answer'], void, undefined> {
  const { body } = await sent(`/stream/${name}`, asked, signal)
  if (body === null) return
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (;;) {
    const { done, value = '' } = await reader.read()
    if (done) return
    const lines = (rest + value).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) {
      if (line === '') continue
      const answer = JSON.parse(line)
      if (answer.error !== undefined) throw new AskError(answer.error, answer.status)
      yield answer
    }
  }
}
