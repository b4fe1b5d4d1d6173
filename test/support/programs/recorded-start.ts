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

export interface RecordingOptions {
  endpoint?: string
  env?: NodeJS.ProcessEnv
  uid?: number
  /** A command line that runs the arguments after it. */
  launcher?: readonly string[]
  allowsFailure?: boolean
  /** Called when the command sets a flag of V8 for the first time. */
  onFlag?(child: ChildProcess): void
  onOutput?(child: ChildProcess): void
}

/**
 * Runs `script`, which is a bin/tsctl.js, to its end.
 * @throws if the command fails
 */
export async function recordRun(
  script: string,
  args: readonly string[],
  { endpoint, env, uid, launcher = [], allowsFailure, onFlag, onOutput }: RecordingOptions = {},
): Promise<{ chunks: LoadedChunk[]; stdout: string; stderr: string }> {
  const recorder = path.join(import.meta.dirname, 'chunk-recorder.cjs')
  const [file = '', ...argv] = [...launcher, process.execPath, '-r', recorder, script, ...args]
  const timeouts = { ETCDCTL_COMMAND_TIMEOUT: '1m', ETCDCTL_DIAL_TIMEOUT: '1m' }
  const child = spawn(file, argv, {
    env: {
      ...(endpoint && { ETCDCTL_ENDPOINTS: endpoint, ...timeouts }),
      ...env,
      RUN_AS: uid?.toString(),
    },
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
  })
  const closed = once(child, 'close')
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (text) => (output[name] += text))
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
  if (code !== 0 && !allowsFailure)
    throw new Error(`${args.join(' ')} exited with ${code}: ${output.stderr}`)
  return { chunks, ...output }
}

export const recordChunks = async (...args: Parameters<typeof recordRun>): Promise<LoadedChunk[]> =>
  (await recordRun(...args)).chunks

export const withoutAcceptedCache = (chunks: readonly LoadedChunk[]): LoadedChunk[] =>
  chunks.filter(({ cache }) => cache !== 'accepted')
