// page-server.ts: `tsctl ui` for a test, and the questions of its page without a browser.

import type { Methods } from '../../src/cli/ui/model/protocol.js'
import { tsctl } from '../conformance/tools.js'

export interface PageServer {
  /** With the token, as printed. */
  readonly address: string
  readonly origin: string
  readonly token: string
  ask<Q extends keyof Methods>(
    name: Q,
    asked: Methods[Q]['params'],
    /** Another context or backup than the one it was started for. */
    source?: string,
  ): Promise<Methods[Q]['result']>
  [Symbol.asyncDispose](): Promise<void>
}

export async function startPageServer(
  words: readonly string[],
  env: Record<string, string> = {},
): Promise<PageServer> {
  const running = tsctl.start([...words, '--no-open'], env)
  await running.shows(/#token=\S+/)
  const [address = ''] = running.stdout().split('\n')
  const [origin = '', token = ''] = address.split('/#token=')
  return {
    address,
    origin,
    token,
    async ask(name, asked, source) {
      const headers = { 'x-tsctl-token': token, 'content-type': 'application/json' }
      const request = { method: 'POST', headers, body: JSON.stringify(asked) }
      const of = source === undefined ? '' : `?of=${encodeURIComponent(source)}`
      const response = await fetch(`${origin}/ask/${name}${of}`, request)
      // JSON.parse() has the type that a question wants.
      const answer = JSON.parse(await response.text())
      if (!response.ok) throw Object.assign(new Error(answer.error), { status: response.status })
      return answer ?? undefined
    },
    [Symbol.asyncDispose]: () => running.end(),
  }
}
