// This module starts `tsctl ui` for a test and calls the API of the web UI without a browser.

import type { Methods } from '../../../src/cli/ui/model/protocol.js'
import { type RunningCommand, tsctl } from '../cli/tools.js'

export interface WebUiServer extends Pick<RunningCommand, 'waitForOutput' | 'output'> {
  /** The URL as the command prints it, including the token. */
  readonly address: string
  readonly origin: string
  readonly token: string
  call<Q extends keyof Methods>(
    name: Q,
    params: Methods[Q]['params'],
    /** A context or backup other than the one that the server was started for. */
    source?: string,
  ): Promise<Methods[Q]['result']>
  [Symbol.asyncDispose](): Promise<void>
}

export async function startWebUiServer(
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<WebUiServer> {
  const running = tsctl.start([...args, '--no-open'], env)
  await running.waitForOutput(/#token=\S+/)
  const [address = ''] = running.stdout().split('\n')
  const [origin = '', token = ''] = address.split('/#token=')
  return {
    address,
    origin,
    token,
    waitForOutput: running.waitForOutput,
    output: running.output,
    call: createWebUiCaller(address),
    [Symbol.asyncDispose]: () => running.end(),
  }
}

/** Returns a function that calls the API of the web UI at the URL that `tsctl ui` printed. */
export function createWebUiCaller(address: string): WebUiServer['call'] {
  const [origin = '', token = ''] = address.split('/#token=')
  return async (name, params, source) => {
    const headers = { 'x-tsctl-token': token, 'content-type': 'application/json' }
    const request = { method: 'POST', headers, body: JSON.stringify(params) }
    const query = source === undefined ? '' : `?of=${encodeURIComponent(source)}`
    const response = await fetch(`${origin}/ask/${name}${query}`, request)
    // JSON.parse() returns `any`, which fits the result type of every method.
    const result = JSON.parse(await response.text())
    if (!response.ok) throw Object.assign(new Error(result.error), { status: response.status })
    return result ?? undefined
  }
}
