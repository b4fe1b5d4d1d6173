// This helper runs a command line as the entry points do: on the fast path first, and then with the
// full CLI if the fast path did not complete it. Everything runs in this process, on in-memory
// streams.
import { Writable } from 'node:stream'
import { tryFastPath } from '../../../src/cli/fast-path/start.js'
import type { OutputStream } from '../../../src/platform/streams/descriptor-output.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { run } from '../../support/cli/run.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

export interface FastPathRun {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
  readonly usedFullCli: boolean
}

export interface FastPathRunOptions {
  env?: Record<string, string>
  /** Additional variables that only the full CLI sees. */
  fullCliEnv?: Record<string, string>
  clock?: Clock
  stdout?: OutputStream
  isInteractive?: boolean
}

/** With this clock, a busy machine cannot make the fast path fall back to the full CLI. */
const clockWithoutTimeouts: Clock = {
  ...systemClock,
  after: (_delayMs, callback) => systemClock.after(300_000, callback),
}

/** Returns a manual clock on which `connectMs` pass as soon as the first timer is set. */
export function createSlowConnectClock(connectMs: number) {
  const manual = createManualClock()
  let pendingMs = connectMs
  const after: Clock['after'] = (delayMs, callback) => {
    const timer = manual.after(delayMs, callback)
    manual.advance(pendingMs)
    pendingMs = 0
    return timer
  }
  return { ...manual, after, wall: systemClock.wall }
}

export async function runWithFastPath(
  args: readonly string[],
  options: FastPathRunOptions = {},
): Promise<FastPathRun> {
  const { env = {}, clock = clockWithoutTimeouts, stdout, isInteractive = false } = options
  const chunks: Buffer[] = []
  const memory = new Writable({
    write(chunk, _encoding, done) {
      chunks.push(chunk)
      done()
    },
  })
  const outcome = await tryFastPath(args, {
    env,
    clock,
    program: 'tsctl',
    isInteractive: () => isInteractive,
    openStdout: () => stdout ?? memory,
  })
  if (outcome.isComplete) {
    return { code: 0, stdout: `${Buffer.concat(chunks)}`, stderr: '', usedFullCli: false }
  }
  const full = await run(args, {
    env: { ...env, ...options.fullCliEnv },
    connection: 'real',
    fastPathResult: outcome.result,
    ...(stdout && { stdout }),
  })
  const output = Buffer.concat([...chunks, full.stdout])
  return { code: full.code, stdout: `${output}`, stderr: full.stderr, usedFullCli: true }
}
