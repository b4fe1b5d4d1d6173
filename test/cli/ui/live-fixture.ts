// This module prepares clusters for the tests of live updates, and reads those updates.
import { expect, onTestFinished } from 'vitest'
import type { StreamMethods } from '../../../src/cli/ui/model/protocol.js'
import { put } from '../../data/backup/random-writes.js'
import { tsctl } from '../../support/cli/tools.js'
import { connected } from '../../support/clients/connecting.js'
import type { WebUiServer } from '../../support/servers/web-ui-server.js'

/** Returns a function that runs a command line, which must succeed and must not need quotes. */
export const commandRunner =
  (env: Record<string, string>) =>
  async (line: string): Promise<string> => {
    const { code, stdout, lastError } = await tsctl.run(line.split(' '), env)
    expect(code, `${line}: ${lastError}`).toBe(0)
    return stdout
  }

/** Writes a few keys, and enables authentication with the user eva, who may read `grants`. */
export async function setUpRestrictedUser(endpoint: string, grants: readonly string[]) {
  const env = { ETCDCTL_ENDPOINTS: endpoint }
  for (const line of [
    ...['put /app/mode on', 'put /db/host old', 'put /secret/key x'],
    ...['user add root:r', 'user grant-role root root', 'role add reader'],
    ...grants.map((grant) => `role grant-permission reader read ${grant}`),
    ...['user add eva:e', 'user grant-role eva reader', 'auth enable'],
  ]) {
    await commandRunner(env)(line)
  }
  const rootEnv = { ...env, ETCDCTL_USER: 'root:r' }
  async function changePassword(): Promise<void> {
    const args = ['user', 'passwd', 'eva', '--interactive=false']
    expect((await tsctl.run(args, rootEnv, Buffer.from('changed\n'))).code).toBe(0)
  }
  const userEnv = { ...env, ETCDCTL_USER: 'eva:e' }
  return { asRoot: commandRunner(rootEnv), changePassword, userEnv }
}

/** Writes `count` keys, whose names are `prefix` and a number. */
export async function writeKeys(endpoint: string, prefix: string, count: number): Promise<void> {
  const connection = await connected(endpoint)
  const puts = Array.from({ length: count }, (_, index) => put(`${prefix}${index}`, 'v'))
  while (puts.length > 0) await connection.kv.txn({ success: puts.splice(0, 125) })
  await connection.close()
}

/** Calls a streaming method of the web UI. The stream is closed when the test ends. */
export async function* readStream<Name extends keyof StreamMethods>(
  { origin, token }: WebUiServer,
  name: Name,
  params: StreamMethods[Name]['params'],
): AsyncGenerator<StreamMethods[Name]['result'], void, undefined> {
  const controller = new AbortController()
  onTestFinished(() => controller.abort())
  const { body } = await fetch(`${origin}/stream/${name}`, {
    method: 'POST',
    headers: { 'x-tsctl-token': token },
    body: JSON.stringify(params),
    signal: controller.signal,
  })
  let partialLine = ''
  for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const lines = (partialLine + text).split('\n')
    partialLine = lines.pop() ?? ''
    for (const line of lines) if (line !== '') yield JSON.parse(line)
  }
}

type LiveUpdate = StreamMethods['live']['result']

export function subscribe(ui: WebUiServer) {
  const updates = readStream(ui, 'live', {})
  return {
    /** Skips updates until one matches. */
    async waitFor(matches: (update: LiveUpdate) => boolean | undefined): Promise<void> {
      for (;;) {
        const { done, value } = await updates.next()
        if (done) throw new Error('the live updates have ended')
        if (matches(value)) return
      }
    },
  }
}
