// This helper runs commands with a contexts file in a temporary directory, which is removed on
// disposal.
import { readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { ConnectOptions } from '../../../src/connection/connect.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { type Run, type RunOptions, run } from './run.js'

export interface ContextsFixture {
  readonly folder: string
  readonly file: string
  readonly env: Record<string, string>
  write(content: string | Buffer): Promise<void>
  text(): string
  run(args: readonly string[], options?: RunOptions): Promise<Run>
  [Symbol.dispose](): void
}

export async function withContexts(content?: string | Buffer): Promise<ContextsFixture> {
  const tempDir = temporaryDir('contexts-')
  const folder = tempDir.dir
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
    run: (args, options = {}) => run(args, { ...options, env: { ...env, ...options.env } }),
    [Symbol.dispose]: tempDir[Symbol.dispose],
  }
}

const emptyResponse = Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish())

/** Runs a `get` and returns the options that it connects with, or its error message if it fails. */
export async function connectOptionsFor(
  contexts: ContextsFixture,
  args: readonly string[] = [],
  env: Record<string, string> = {},
  program: RunOptions['program'] = 'tsctl',
): Promise<Partial<ConnectOptions> & { error?: string }> {
  const connection = () => ({ rangeRaw: async () => emptyResponse })
  const got = await contexts.run(['get', 'k', ...args], { env, connection, program })
  return got.code === 0 ? { ...got.dialled[0] } : { error: got.stderr.trimEnd() }
}
