// with-contexts.ts: command lines with a file of contexts, in a folder that goes away.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { ConnectOptions } from '../../../../src/connection/connect.js'
import { RangeResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { type Run, run, type Surroundings } from '../run.js'

export interface WithContexts {
  readonly folder: string
  readonly file: string
  readonly env: Record<string, string>
  write(content: string | Buffer): Promise<void>
  text(): string
  run(words: readonly string[], around?: Surroundings): Promise<Run>
  [Symbol.dispose](): void
}

export async function withContexts(content?: string | Buffer): Promise<WithContexts> {
  const folder = mkdtempSync(path.join(tmpdir(), 'contexts-'))
  const file = path.join(folder, 'tsctl', 'config.yaml')
  const env = { XDG_CONFIG_HOME: folder }
  const write = async (text: string | Buffer): Promise<void> => {
    await mkdir(path.dirname(file), { recursive: true })
    await writeFile(file, text)
  }
  if (content !== undefined) await write(content)
  return {
    folder,
    file,
    env,
    write,
    text: () => readFileSync(file, 'utf8'),
    run: (words, around = {}) => run(words, { ...around, env: { ...env, ...around.env } }),
    [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }),
  }
}

const answer = Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish())

/** What a `get` asks for a connection with; a failure is its error line. */
export async function dialled(
  contexts: WithContexts,
  words: readonly string[] = [],
  env: Record<string, string> = {},
  program: Surroundings['program'] = 'tsctl',
): Promise<Partial<ConnectOptions> & { error?: string }> {
  const connection = () => ({ rangeRaw: async () => answer })
  const got = await contexts.run(['get', 'k', ...words], { env, connection, program })
  return got.code === 0 ? { ...got.dialled[0] } : { error: got.stderr.trimEnd() }
}
