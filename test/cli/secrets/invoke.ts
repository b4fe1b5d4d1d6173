// This helper runs any command in this process and interrupts it if it keeps running.
//
// The command's clock advances by a fixed step in each turn of the event loop, which the servers
// share. So timeouts and retries take little time, and a stall of the machine ends none of them.
import { PassThrough, Writable } from 'node:stream'
import { setTimeout as nextTurn } from 'node:timers/promises'
import { main } from '../../../src/cli/main.js'
import { type Connection, connect } from '../../../src/connection/connect.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

export interface Invocation {
  readonly argv: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly stdin: string
  readonly isTerminal: boolean
  /** The time on the command's clock after which it is interrupted. */
  readonly limitMs: number
  /** Called if the command is still running at its limit. */
  beforeInterrupt(): Promise<void>
}

const stepMs = 100

/** Returns the exit code and both outputs. */
export async function invoke(it: Invocation): Promise<{ code: number; output: string }> {
  let output = ''
  const noop = (): boolean => true
  const terminal = { isTTY: true, columns: 400, cursorTo: noop, moveCursor: noop, clearLine: noop }
  const openOutput = (): Writable => {
    const write = (chunk: Buffer, _encoding: string, done: () => void): void => {
      output += chunk.toString('latin1')
      done()
    }
    return Object.assign(new Writable({ write }), it.isTerminal && terminal)
  }
  const stdin = Object.assign(new PassThrough(), { isTTY: it.isTerminal })
  stdin.end(it.stdin)
  const stdout = openOutput().on('error', noop)
  const manualClock = createManualClock()
  const startMs = Date.now() - manualClock.now()
  const clock = { ...manualClock, wall: () => startMs + manualClock.now() }
  const listeners = new Set<(signal: NodeJS.Signals) => void>()
  const connections: Connection[] = []
  const finished = main(it.argv, {
    stdin,
    stdout,
    stderr: openOutput(),
    env: it.env,
    clock,
    random: systemRandom,
    files: systemFiles,
    stayAwake: () => noop,
    onInterrupt(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    async connect(options, deps) {
      const connection = await connect(options, deps)
      connections.push(connection)
      return connection
    },
  })

  const signaled = new Set<unknown>()
  /** A command may open a connection or begin to catch signals at any time, so this is repeated. */
  function interrupt(): void {
    for (const listener of [...listeners].filter((each) => !signaled.has(each))) {
      signaled.add(listener)
      listener('SIGINT')
    }
    if (signaled.size > 0) return
    // The signal would end the process. Here the command loses its reader and its connections.
    stdout.destroy(Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }))
    for (const connection of connections.splice(0)) void connection.close()
  }

  for (let elapsedMs = 0; ; elapsedMs += stepMs) {
    const code = await Promise.race([finished, nextTurn(1)])
    if (code !== undefined) return { code, output }
    if (elapsedMs === it.limitMs) await it.beforeInterrupt()
    if (elapsedMs >= it.limitMs) interrupt()
    manualClock.advance(stepMs)
  }
}
