// run.ts: one command line in this process, on streams in memory. Without a connection given,
// a command that tries to connect fails the test.
import { PassThrough, Readable, Writable } from 'node:stream'
import type { Io } from '../../../src/cli/framework/command-run.js'
import type { ProgramName } from '../../../src/cli/framework/program.js'
import { main } from '../../../src/cli/main.js'
import {
  type ConnectDeps,
  type Connection,
  type ConnectOptions,
  connect,
} from '../../../src/connection/connect.js'
import { type Clock, systemClock } from '../../../src/platform/clock.js'
import { type Files, systemFiles } from '../../../src/platform/files.js'
import { systemRandom } from '../../../src/platform/random.js'

export interface Run {
  readonly code: number
  readonly stdout: Buffer
  readonly stderr: string
  /** Both, in the order in which they came. */
  readonly shown: string
  /** What each connection was asked for with. */
  readonly dialled: readonly ConnectOptions[]
  /** How many of them were closed. */
  readonly closedCount: number
}

export interface Surroundings {
  stdin?: string | Buffer
  /** All streams are a terminal, so wide, where `stdin` is typed. */
  terminal?: { columns: number }
  env?: Record<string, string>
  clock?: Clock
  /** Stands in for the real one: by options, so that endpoints can differ. 'real' dials. */
  connection?: 'real' | ((options: ConnectOptions, parts: ConnectDeps) => Stand)
  stdout?: Io['stdout']
  files?: Files
  resolveSrv?: Io['resolveSrv']
  lookup?: Io['lookup']
  program?: ProgramName
  fastPathResult?: Io['fastPathResult']
}

/** Instead of 5 and 2 seconds, for a command that a server answers, however busy the machine is. */
export const patience = { ETCDCTL_COMMAND_TIMEOUT: '60s', ETCDCTL_DIAL_TIMEOUT: '60s' }

/** As much of a connection as the command at hand uses. */
export type Stand = { [K in keyof Connection]?: unknown }

export async function run(argv: readonly string[], around: Surroundings = {}): Promise<Run> {
  const out: Buffer[] = []
  const err: Buffer[] = []
  const all: Buffer[] = []
  const dialled: ConnectOptions[] = []
  let closedCount = 0
  const asTerminal = around.terminal && { ...around.terminal, ...terminal }
  const io: Io = {
    stdin: stdinOf(around),
    stdout: around.stdout ?? Object.assign(sink(out, all), asTerminal),
    stderr: Object.assign(sink(err, all), asTerminal),
    env: around.connection === 'real' ? { ...patience, ...around.env } : (around.env ?? {}),
    clock: around.clock ?? systemClock,
    random: systemRandom,
    files: around.files ?? systemFiles,
    program: around.program ?? 'tsctl',
    fastPathResult: around.fastPathResult,
    onInterrupt: () => () => undefined,
    stayAwake: () => () => undefined,
    resolveSrv: around.resolveSrv ?? (async () => []),
    ...(around.lookup !== undefined && { lookup: around.lookup }),
    async connect(options, parts) {
      dialled.push(options)
      if (around.connection === 'real') return connect(options, parts)
      if (around.connection === undefined) throw new Error('connected')
      const close = async (): Promise<void> => {
        closedCount++
      }
      // A stand-in has what the command uses; anything else fails as undefined.
      return { close, ...around.connection(options, parts) } as Connection
    },
  }
  const code = await main(argv, io)
  const stderr = Buffer.concat(err).toString()
  return {
    code,
    stdout: Buffer.concat(out),
    stderr,
    dialled,
    closedCount,
    get shown() {
      return Buffer.concat(all).toString()
    },
  }
}

const still = (): boolean => true

/** What a spinner needs, too. It moves no cursor: all that was shown stays to be read. */
const terminal = { isTTY: true, cursorTo: still, moveCursor: still, clearLine: still }

function stdinOf({ stdin, terminal }: Surroundings): Io['stdin'] {
  if (terminal === undefined) {
    return Readable.from(stdin === undefined ? [] : [Buffer.from(stdin)], { objectMode: false })
  }
  const typed = Object.assign(new PassThrough(), { isTTY: true })
  typed.write(stdin ?? '')
  return typed
}

function sink(pieces: Buffer[], all: Buffer[]): Writable {
  return new Writable({
    write(piece, _encoding, done) {
      const copy = Buffer.from(piece) // the writer may use its memory again
      pieces.push(copy)
      all.push(copy)
      done()
    },
  })
}

/** The last line of standard error, which scripts look at. */
export const lastLine = ({ stderr }: Run): string => stderr.trimEnd().split('\n').at(-1) ?? ''

/** A method that fails like the real one would. */
export const failing = (error: Error) => async (): Promise<never> => {
  throw error
}
