// This module runs the built command on Node, and records which chunks it compiles.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'

export interface LoadedChunk {
  chunk: string
  sourceBytes: number
  cache: 'accepted' | 'rejected' | 'missing'
  /** Whether a flag of V8 had been set when the chunk was compiled. */
  isAfterFlag: boolean
}

interface RecordingOptions {
  endpoint?: string
  /** Called when the command sets a flag of V8 for the first time. */
  onFlag?(child: ChildProcess): void
  onOutput?(child: ChildProcess): void
}

/**
 * Runs `script`, which is a bin/tsctl.js, to its end.
 * @throws if the command fails
 */
export async function recordChunks(
  script: string,
  args: readonly string[],
  { endpoint, onFlag, onOutput }: RecordingOptions = {},
): Promise<LoadedChunk[]> {
  const recorder = path.join(import.meta.dirname, 'chunk-recorder.cjs')
  const child = spawn(process.execPath, ['--require', recorder, script, ...args], {
    env:
      endpoint === undefined ? {} : { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_COMMAND_TIMEOUT: '1m' },
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
  })
  const closed = once(child, 'close')
  const stderr = child.stderr.toArray()
  child.stdout.once('data', () => onOutput?.(child))
  const chunks: LoadedChunk[] = []
  let isAfterFlag = false
  for await (const line of createInterface({ input: child.stdio[3] as Readable })) {
    const event = JSON.parse(line)
    if ('chunk' in event) chunks.push({ ...event, isAfterFlag })
    else if (!isAfterFlag) {
      isAfterFlag = true
      onFlag?.(child)
    }
  }
  const [code] = await closed
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${await stderr}`)
  return chunks
}

export const withoutAcceptedCache = (chunks: readonly LoadedChunk[]): LoadedChunk[] =>
  chunks.filter(({ cache }) => cache !== 'accepted')
