// This module runs the bundled server as a separate process, as users do, for tests that kill it.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { temporaryDir } from '../disks/temporary-dir.js'
import type { ControlGroup } from '../programs/control-group.js'
import { programArgv } from '../programs/program.js'

const root = path.join(import.meta.dirname, '../../..')

export interface ServerProcess {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
  readonly port: number
  readonly pid: number
  /**
   * Sends the signal and resolves with the exit code, or null if the signal terminated the process.
   */
  stop(signal: NodeJS.Signals): Promise<number | null>
  /** Lines of standard error so far. */
  readonly log: readonly string[]
  [Symbol.asyncDispose](): Promise<void>
}

/** Resource limits for the process. An omitted limit keeps the machine's default. */
export interface ProcessLimits {
  /** Applies only when the server runs on Node. */
  heapMb?: number
  openFiles?: number
  group?: ControlGroup
}

/**
 * Resolves when the server accepts clients. Rejects with its log if the process exits first.
 * Without a `--data-dir` in `flags`, the server gets a directory that is removed when it exits.
 */
export async function startServerProcess(
  flags: readonly string[],
  limits: ProcessLimits = {},
): Promise<ServerProcess> {
  const listen = ['--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']
  const { dir, removeDir } = temporaryDir('server-')
  const child = spawnServer([...listen, `--data-dir=${dir}`, ...flags], limits)
  /** Resolves when the process has exited and its whole log has been read. */
  const closed = once(child, 'close').then(removeDir, removeDir)
  const log: string[] = []
  createInterface({ input: child.stderr }).on('line', (line) => log.push(line))
  const url = await new Promise<URL>((resolve, reject) => {
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [, urlText] = /^serving clients on (https?:[^\s,]+)/.exec(line) ?? []
      if (urlText !== undefined) resolve(new URL(urlText))
    })
    child.on('error', reject)
    child.on('close', (code) => reject(new Error(`tsctl ended with ${code}:\n${log.join('\n')}`)))
  })
  async function stop(signal: NodeJS.Signals): Promise<number | null> {
    if (!hasExited(child)) child.kill(signal)
    await closed
    return child.exitCode
  }
  return {
    endpoint: url.host,
    port: Number(url.port),
    pid: child.pid ?? 0,
    stop,
    log,
    async [Symbol.asyncDispose]() {
      await stop('SIGKILL')
    },
  }
}

const hasExited = (child: ChildProcess): boolean =>
  child.exitCode !== null || child.signalCode !== null

function spawnServer(flags: readonly string[], { heapMb, openFiles, group }: ProcessLimits) {
  const [program = '', ...launchArgs] = programArgv()
  const heap = heapMb === undefined ? [] : [`--max-old-space-size=${heapMb}`]
  const args = [...heap, ...launchArgs, 'server', '--log-level=warn', ...flags]
  const steps = [
    ...(openFiles === undefined ? [] : [`ulimit -n ${openFiles}`]),
    ...(group === undefined ? [] : [`echo $$ > ${group.processesFile}`]),
  ]
  const limited = ['-c', [...steps, 'exec "$0" "$@"'].join(' && '), program, ...args]
  const [file, spawnArgs] = steps.length === 0 ? [program, args] : ['sh', limited]
  return spawn(file, spawnArgs, { env: {}, stdio: ['ignore', 'pipe', 'pipe'] })
}

export interface ProcessResult {
  code: number
  stdout: string
  stderr: string
}

/** Runs a tsctl command to completion. */
export function runTsctl(
  args: readonly string[],
  { env = {}, timeoutMs = 60_000, cwd = root } = {},
): Promise<ProcessResult> {
  const [program = '', ...launchArgs] = programArgv()
  return new Promise((resolve, reject) => {
    const options = { env, timeout: timeoutMs, cwd }
    execFile(program, [...launchArgs, ...args], options, (error, stdout, stderr) => {
      const code = error === null ? 0 : error.code
      if (typeof code === 'number') resolve({ code, stdout, stderr })
      else reject(new Error(`tsctl ${args.join(' ')} did not end:\n${stdout}${stderr}`))
    })
  })
}
