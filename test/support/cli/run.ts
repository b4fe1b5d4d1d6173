// This helper runs one command line in this process, on in-memory streams. Unless a `connection` is
// given, a command that tries to connect fails.
import { PassThrough, Readable, Writable } from 'node:stream'
import type { ProgramName } from '../../../src/cli/command-line/arguments/program.js'
import { main } from '../../../src/cli/main.js'
import type { ProcessIo } from '../../../src/cli/runtime/host/process-io.js'
import type { Io } from '../../../src/cli/runtime/streams/io.js'
import {
  type ConnectDeps,
  type Connection,
  type ConnectOptions,
  connect,
} from '../../../src/connection/connect.js'
import { type Files, systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { allAbilities } from '../all-abilities.js'
import { findUnfilledPlaceholder } from './unfilled-placeholders.js'

export interface Run {
  readonly code: number
  readonly stdout: Buffer
  readonly stderr: string
  /** Standard output and standard error, interleaved in the order of writing. */
  readonly shown: string
  /** The options of each connection that the command opened. */
  readonly dialled: readonly ConnectOptions[]
  /** The number of stub connections that the command closed. */
  readonly closedCount: number
}

export interface RunOptions {
  stdin?: string | Buffer | Readable
  /** Makes all streams a terminal of this width, at which `stdin` is typed. */
  terminal?: { columns: number }
  env?: Record<string, string>
  clock?: Clock
  /**
   * Creates a stub connection from the options, so that it can differ by endpoint. 'real' opens a
   * real connection.
   */
  connection?:
    | 'real'
    | ((options: ConnectOptions, deps: ConnectDeps) => ConnectionStub | Promise<ConnectionStub>)
  stdout?: Io['stdout']
  onReaderGone?: ProcessIo['onReaderGone']
  files?: Files
  resolveSrv?: Io['resolveSrv']
  lookup?: Io['lookup']
  program?: ProgramName
  fastPathResult?: Io['fastPathResult']
}

/**
 * Replaces the default timeouts of 5 and 2 seconds, so that commands against a real server succeed
 * on a busy machine.
 */
export const longTimeoutEnv = { ETCDCTL_COMMAND_TIMEOUT: '60s', ETCDCTL_DIAL_TIMEOUT: '60s' }

/** The part of a `Connection` that the command under test uses. */
export type ConnectionStub = { [K in keyof Connection]?: unknown }

export async function run(argv: readonly string[], runOptions: RunOptions = {}): Promise<Run> {
  const out: Buffer[] = []
  const err: Buffer[] = []
  const all: Buffer[] = []
  const dialled: ConnectOptions[] = []
  let closedCount = 0
  const asTerminal = runOptions.terminal && { ...runOptions.terminal, ...terminal }
  const io: ProcessIo = {
    stdin: stdinOf(runOptions),
    stdout: runOptions.stdout ?? Object.assign(sink(out, all), asTerminal),
    stderr: Object.assign(sink(err, all), asTerminal),
    env:
      runOptions.connection === 'real'
        ? { ...longTimeoutEnv, ...runOptions.env }
        : (runOptions.env ?? {}),
    clock: runOptions.clock ?? systemClock,
    random: systemRandom,
    files: runOptions.files ?? systemFiles,
    program: runOptions.program ?? 'tsctl',
    fastPathResult: runOptions.fastPathResult,
    onInterrupt: () => () => undefined,
    stayAwake: () => () => undefined,
    ...(runOptions.onReaderGone && { onReaderGone: runOptions.onReaderGone }),
    resolveSrv: runOptions.resolveSrv ?? (async () => []),
    ...(runOptions.lookup !== undefined && { lookup: runOptions.lookup }),
    async connect(options, deps) {
      dialled.push(options)
      if (runOptions.connection === 'real') return connect(options, deps)
      if (runOptions.connection === undefined) throw new Error('connected')
      const close = async (): Promise<void> => {
        closedCount++
      }
      // The stub has only the members that the command uses; any other member is undefined and
      // fails.
      const stub = await runOptions.connection(options, deps)
      const members = Object.getOwnPropertyDescriptors(stub)
      return Object.defineProperties({ close, abilities: allAbilities }, members) as Connection
    },
  }
  const code = await main(argv, io)
  const stderr = Buffer.concat(err).toString()
  const stdout = Buffer.concat(out)
  const unfilled = findUnfilledPlaceholder(stderr + stdout.subarray(0, 20_000))
  if (unfilled !== undefined) throw new Error(`a diagnosis lacks a fact: "${unfilled}"`)
  return {
    code,
    stdout,
    stderr,
    dialled,
    closedCount,
    get shown() {
      return Buffer.concat(all).toString()
    },
  }
}

const noop = (): boolean => true

/**
 * The TTY members, including those that a spinner needs. Cursor movements do nothing, so tests can
 * read everything that was written.
 */
const terminal = { isTTY: true, cursorTo: noop, moveCursor: noop, clearLine: noop }

function stdinOf({ stdin, terminal }: RunOptions): Io['stdin'] {
  if (stdin instanceof Readable) return stdin
  if (terminal === undefined) {
    return Readable.from(stdin === undefined ? [] : [Buffer.from(stdin)], { objectMode: false })
  }
  const tty = Object.assign(new PassThrough(), { isTTY: true })
  tty.write(stdin ?? '')
  return tty
}

function sink(chunks: Buffer[], all: Buffer[]): Writable {
  return new Writable({
    write(chunk, _encoding, done) {
      const copy = Buffer.from(chunk) // The writer may reuse its buffer.
      chunks.push(copy)
      all.push(copy)
      done()
    },
  })
}

/** Returns the last line of standard error, which is the one that scripts inspect. */
export const lastLine = ({ stderr }: Pick<Run, 'stderr'>): string =>
  stderr.trimEnd().split('\n').at(-1) ?? ''

/** Returns a stub method that rejects with `error`. */
export const failing = (error: Error) => async (): Promise<never> => {
  throw error
}
