// This module gives the two clients of the golden tests one interface. etcdctl runs as a process.
// tsctl runs in this process on in-memory streams, unless a case needs a process: for a terminal,
// for relative file names, or to run a child command that shares its output.
import { spawn } from 'node:child_process'
import { PassThrough, Writable } from 'node:stream'
import { argToBytes } from '../../../src/cli/command.js'
import { main } from '../../../src/cli/main.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { binary, programArgv } from '../../support/programs/program.js'
import { needsBash, needsScript } from '../../support/programs/system-programs.js'
import type { Outcome } from './recording.js'

export interface LaunchOptions {
  /** The arguments, encoded as `bytes()` expects them. */
  argv: readonly string[]
  env: Readonly<Record<string, string>>
  /** The directory for relative file names. */
  cwd: string
  isTerminal: boolean
  /** True if the command starts child processes that share its output streams. */
  runsCommands: boolean
}

/** A running command. */
export interface RunningClient {
  /** Returns the output so far. */
  stdout(): Buffer
  stderr(): string
  type(text: string): void
  endInput(): void
  signal(name: 'SIGINT' | 'SIGTERM'): void
  /** Called when there is more output. */
  onOutput: () => void
  readonly outcome: Promise<Outcome>
}

export interface GoldenClient {
  readonly name: 'tsctl' | 'etcdctl'
  /** The name under which it runs. */
  readonly programName: 'tsctl' | 'etcdctl'
  start(launch: LaunchOptions): RunningClient
}

/** Without these programs, a case for a terminal runs in a pipe, only for its effect. */
export const needsTerminal = { ...needsBash, ...needsScript }

export const etcdctl: GoldenClient = {
  name: 'etcdctl',
  programName: 'etcdctl',
  // The recordings set a variable that 3.4 does not need, and that later releases warn about.
  start: ({ env: { ETCDCTL_API: _, ...env }, ...launch }) =>
    startProcess(['etcdctl'], { ...launch, env }, 'etcdctl'),
}

/** A build of tsctl other than the usual one. */
interface Build {
  main: typeof main
  /** The command that starts it as a process. */
  argv: readonly string[]
}

export const tsctlNamed = (
  programName: GoldenClient['programName'],
  build?: Build,
): GoldenClient => ({
  name: 'tsctl',
  programName,
  start(launch) {
    const usesFiles = launch.argv.includes('snapshot')
    const needsProcess =
      binary !== undefined || usesFiles || launch.isTerminal || launch.runsCommands
    return needsProcess
      ? startProcess(build?.argv ?? programArgv(), launch, programName)
      : startInProcess(launch, programName, build?.main)
  },
})

export const tsctlAsEtcdctl = tsctlNamed('etcdctl')
export const tsctl = tsctlNamed('tsctl')

const signalCodes = { SIGINT: 130, SIGTERM: 143 } as const

/** The system clock, except that it skips the two-second warning delay of `del`. */
const clockWithoutDelDelay: Clock = {
  ...systemClock,
  after: (delayMs, callback) => systemClock.after(delayMs === 2000 ? 0 : delayMs, callback),
}

function startInProcess(
  { argv, env }: LaunchOptions,
  program: GoldenClient['programName'],
  runMain = main,
): RunningClient {
  const out: Buffer[] = []
  const err: Buffer[] = []
  const stdin = new PassThrough()
  let interrupt: ((signal: 'SIGINT' | 'SIGTERM') => void) | undefined
  const sink = (chunks: Buffer[]): Writable =>
    new Writable({
      write(chunk, _encoding, done) {
        chunks.push(Buffer.from(chunk))
        running.onOutput()
        done()
      },
    })
  const stdout = sink(out)
  let signalExitCode: number | undefined
  const ended = runMain(argv, {
    stdin,
    stdout,
    stderr: sink(err),
    env,
    program,
    // Other commands have timeouts of two seconds, which must not fire at once.
    clock: argv.includes('del') ? clockWithoutDelDelay : systemClock,
    random: systemRandom,
    files: systemFiles,
    onInterrupt(callback) {
      interrupt = callback
      return () => {
        interrupt = undefined
      }
    },
    stayAwake: () => () => undefined,
  })
  const running: RunningClient = {
    stdout: () => Buffer.concat(out),
    stderr: () => Buffer.concat(err).toString(),
    type: (text) => void stdin.write(text),
    endInput: () => void stdin.end(),
    signal(name) {
      if (interrupt !== undefined) return interrupt(name)
      // Without a signal handler a process would die. Simulate that by closing standard output,
      // which ends the command.
      signalExitCode = signalCodes[name]
      stdout.destroy(Object.assign(new Error('killed'), { code: 'EPIPE' }))
    },
    onOutput: () => undefined,
    outcome: ended.then((code) => ({
      exit: signalExitCode ?? code,
      stdout: Buffer.concat(out),
      stderr: Buffer.concat(err).toString(),
    })),
  }
  return running
}

function startProcess(
  program: readonly string[],
  launch: LaunchOptions,
  argv0: string,
): RunningClient {
  const { argv, env, cwd } = launch
  const isTerminal = launch.isTerminal && !needsTerminal.skip
  const commandLine = [...program, ...argv]
  const script = `exec -a ${argv0} ${commandLine.map(shellQuote).join(' ')}`
  const [file = '', ...args] = isTerminal
    ? onTerminal(script)
    : isText(argv)
      ? commandLine
      : inShell(script)
  const { PATH = '', HOME = '' } = process.env
  const child = spawn(file, args, {
    cwd,
    ...(file === program[0] && { argv0 }),
    env: { PATH, HOME, LC_ALL: 'C.UTF-8', SHELL: '/bin/bash', ...env },
  })
  const out: Buffer[] = []
  const err: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => {
    out.push(chunk)
    running.onOutput()
  })
  child.stderr.on('data', (chunk: Buffer) => {
    err.push(chunk)
    running.onOutput()
  })
  child.stdin.on('error', () => undefined) // The process may exit without reading all input.
  const outcome = new Promise<Outcome>((resolve, reject) => {
    child.on('error', reject)
    child.on('close', (code, signal) => {
      const signalExitCode = signal === 'SIGINT' || signal === 'SIGTERM' ? signalCodes[signal] : -1
      const stderr = Buffer.concat(err).toString()
      resolve({ exit: code ?? signalExitCode, stdout: Buffer.concat(out), stderr })
    })
  })
  const running: RunningClient = {
    stdout: () => Buffer.concat(out),
    stderr: () => Buffer.concat(err).toString(),
    type: (text) => void child.stdin.write(text),
    endInput: () => void child.stdin.end(),
    signal: (name) => void child.kill(name),
    onOutput: () => undefined,
    outcome,
  }
  return running
}

const isText = (commandLine: readonly string[]): boolean =>
  commandLine.every((arg) => !/[\ud800-\udfff]/u.test(arg))

/** Wraps the command in script(1), which gives it a terminal. */
const onTerminal = (script: string): string[] => ['script', '-qec', script, '/dev/null']

/** Wraps the command in a shell, which can pass arguments that are not valid UTF-8. */
const inShell = (script: string): string[] => [
  'bash',
  // bash would read ~/.bashrc, because its input is a socket.
  '--norc',
  '-c',
  script,
]

/** Quotes an argument for the shell, preserving every byte. */
function shellQuote(arg: string): string {
  const data = argToBytes(arg)
  if (isText([arg])) return `'${arg.replaceAll("'", "'\\''")}'`
  const escaped = [...data].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`)
  return `$'${escaped.join('')}'`
}
