// This module gives tsctl and etcdctl one interface, so that a scenario is written once. tsctl runs
// in this process through `main()` with in-memory streams, unless the single executable is under
// test. etcdctl is the real program.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { PassThrough, Writable } from 'node:stream'
import { main } from '../../../src/cli/main.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { binary } from '../programs/program.js'
import { longTimeoutEnv, run } from './run.js'

export interface CommandResult {
  code: number
  stdout: string
  /** The last line of standard error. */
  lastError: string
}

/** A command that runs until it is stopped. */
export interface RunningCommand {
  /** Resolves when the combined standard output and standard error match the pattern. */
  waitForOutput(pattern: RegExp): Promise<void>
  stdout(): string
  /** Returns the combined standard output and standard error. */
  output(): string
  /** Stops the command and resolves when it has exited. */
  end(): Promise<void>
}

export interface Tool {
  run(args: readonly string[], env: Env, stdin?: string | Buffer): Promise<CommandResult>
  start(args: readonly string[], env: Env): RunningCommand
}

type Env = Record<string, string>

const inProcessTool: Tool = {
  async run(args, env, stdin = '') {
    const { code, stdout, stderr } = await run(args, { env, stdin, connection: 'real' })
    return { code, stdout: stdout.toString('latin1'), lastError: lastLine(stderr) }
  },
  start(args, env) {
    const output = createOutputCollector()
    const stdout = output.sink(true)
    const ended = main(args, {
      stdin: new PassThrough(),
      stdout,
      stderr: output.sink(false),
      env: { ...longTimeoutEnv, ...env },
      clock: systemClock,
      random: systemRandom,
      files: systemFiles,
      onInterrupt: () => () => {},
      stayAwake: () => () => {},
    })
    return {
      ...output.asCommand(ended.then(() => {})),
      async end() {
        stdout.destroy(Object.assign(new Error('the reader is gone'), { code: 'EPIPE' }))
        await ended
      },
    }
  },
}

/** This limit stops a command that waits for an unresponsive server. */
const timeoutMs = 60_000

export const externalTool = (file: string): Tool => ({
  run(args, env, stdin = '') {
    return new Promise((resolve, reject) => {
      const options = { env: programEnv(env), timeout: timeoutMs, encoding: 'latin1' } as const
      const child = execFile(file, [...args], options, (error, stdout, stderr) => {
        const code = error === null ? 0 : error.code
        if (typeof code !== 'number') reject(error)
        else resolve({ code, stdout, lastError: lastLine(stderr) })
      })
      // The command may exit without reading its input, which is not a test failure.
      child.stdin?.on('error', () => {})
      child.stdin?.end(stdin)
    })
  },
  start(args, env) {
    // A command such as `ui` serves all tests of a file.
    const child = spawn(file, [...args], { env: programEnv(env), timeout: 10 * timeoutMs })
    const output = createOutputCollector()
    child.stdout.pipe(output.sink(true))
    child.stderr.pipe(output.sink(false))
    const ended = once(child, 'close')
    return {
      ...output.asCommand(ended.then(() => {})),
      async end() {
        child.kill('SIGINT')
        await ended
      },
    }
  },
})

/** Node cannot pass a process an argument with NUL, or with bytes that are not UTF-8. */
const canSpawn = (args: readonly string[]): boolean =>
  args.every((arg) => !arg.includes('\0') && Buffer.from(arg).toString() === arg)

const tsctlFor = (args: readonly string[]): Tool =>
  binary !== undefined && canSpawn(args) ? externalTool(binary) : inProcessTool

export const tsctl: Tool = {
  run: (args, ...rest) => tsctlFor(args).run(args, ...rest),
  start: (args, env) => tsctlFor(args).start(args, env),
}
export const etcdctl = externalTool('etcdctl')

const programEnv = (env: Env) => {
  return { PATH: process.env.PATH, ...longTimeoutEnv, ...env }
}

const lastLine = (stderr: string): string => stderr.trimEnd().split('\n').at(-1) ?? ''

/** Collects a command's output and lets callers wait for a pattern in it. */
function createOutputCollector() {
  let stdout = ''
  let all = ''
  const waiters = new Set<() => void>()
  const add = (chunk: Buffer, isStdout: boolean): void => {
    const text = chunk.toString('latin1')
    if (isStdout) stdout += text
    all += text
    for (const wake of waiters) wake()
  }
  const matches = (pattern: RegExp): Promise<void> =>
    new Promise((resolve) => {
      const check = () => {
        if (!pattern.test(all)) return
        waiters.delete(check)
        resolve()
      }
      waiters.add(check)
      check()
    })
  return {
    sink: (isStdout: boolean) =>
      new Writable({
        write(chunk, _encoding, done) {
          add(chunk, isStdout)
          done()
        },
      }),
    asCommand: (ended: Promise<void>) => ({
      stdout: () => stdout,
      output: () => all,
      async waitForOutput(pattern: RegExp) {
        const end = ended.then(() => {
          if (!pattern.test(all)) throw new Error(`the command exited after printing only: ${all}`)
        })
        await Promise.race([matches(pattern), end])
      },
    }),
  }
}
