// This module runs child processes and measures them from the outside: wall time from spawn to
// exit, CPU time, and peak resident memory.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { checkout } from '../../test/support/programs/program.js'
import { startTimedProcess } from './timed-process.js'

/** A program to run. `argv` is the executable followed by the arguments that precede all others. */
export interface Program {
  readonly name: string
  readonly argv: readonly string[]
}

export type Runtime = 'node' | 'executable'

/** The runtimes of the benchmarks that measure both. The others measure the first. */
export const runtimes = parseRuntimes(process.env.BENCH_RUNTIME)

function parseRuntimes(name: string | undefined): readonly [Runtime, ...Runtime[]] {
  if (name === undefined) return ['node', 'executable']
  if (name === 'node' || name === 'executable') return [name]
  throw new Error(`BENCH_RUNTIME must be node or executable, not '${name}'`)
}

/** Returns the arguments that start the build in the checkout `folder`. */
export const argvOfBuild = (folder: string, runtime: Runtime): string[] =>
  runtime === 'node'
    ? [process.execPath, path.join(folder, 'bin/tsctl.js')]
    : [path.join(folder, 'dist/bin/tsctl')]

export const tsctlOn: Readonly<Record<Runtime, Program>> = {
  node: { name: 'tsctl', argv: argvOfBuild(checkout, 'node') },
  executable: { name: 'executable', argv: argvOfBuild(checkout, 'executable') },
}
export const tsctl = tsctlOn[runtimes[0]]
export const etcdctl: Program = { name: 'etcdctl', argv: ['etcdctl'] }
/**
 * etcdutl exists from etcd 3.5 on. From 3.6 on, it is the only etcd tool that works on snapshot
 * files.
 */
export const etcdutl: Program = { name: 'etcdutl', argv: ['etcdutl'] }
export const bareNode: Program = { name: 'node -e 0', argv: [process.execPath, '-e', '0'] }

/**
 * The time after which a run is considered hung. It is ten times the longest run on a slow machine.
 */
export const runTimeoutMs = 300_000

export interface RunMetrics {
  wallMs: number
  /** The CPU time, or 0 if the system does not report it. */
  cpuMs: number
  /** The peak resident memory, or 0 if the system does not report it. */
  peakBytes: number
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined
}

/** Returns the environment that points tsctl or etcdctl at a local server. */
export const clientEnv = (port: number): NodeJS.ProcessEnv => ({
  PATH: process.env.PATH,
  ETCDCTL_API: '3',
  ETCDCTL_ENDPOINTS: `127.0.0.1:${port}`,
})

export function startProgram(
  { argv }: Program,
  args: readonly string[],
  { env, stdout }: { env: NodeJS.ProcessEnv; stdout: 'ignore' | 'pipe' | number },
): ChildProcess {
  const [command = '', ...leadingArgs] = argv
  const child = spawn(command, [...leadingArgs, ...args], {
    env,
    stdio: ['ignore', stdout, 'pipe'],
  })
  child.stderr?.resume()
  return child
}

interface RunOptions {
  readonly env: NodeJS.ProcessEnv
  /** The file that receives standard output. */
  readonly file?: string
  readonly exitCodes?: readonly number[]
}

/**
 * Runs a program to completion and measures it. Throws unless the program exits with one of
 * `exitCodes`. The CPU time is sampled, and may be up to 30 ms too low.
 */
export const measureRun = (
  program: Program,
  args: readonly string[],
  options: RunOptions,
): Promise<RunMetrics> =>
  measureProcess(`${program.name} ${args.join(' ')}`, options, (stdout) => {
    const child = startProgram(program, args, { env: options.env, stdout })
    return {
      pid: child.pid ?? 0,
      stderr: child.stderr,
      ended: once(child, 'exit').then(([code, signal]) => ({ code: code ?? signal })),
      kill: () => child.kill('SIGKILL'),
    }
  })

/**
 * Does the same as `measureRun`, with an exact CPU time. The wall time includes the start of a
 * shell, so this function does not suit the wall time of a short command.
 */
export const measureRunExactly = (
  program: Program,
  args: readonly string[],
  options: RunOptions,
): Promise<RunMetrics> =>
  measureProcess(`${program.name} ${args.join(' ')}`, options, (stdout) =>
    startTimedProcess([...program.argv, ...args], { env: options.env, stdout }),
  )

interface RunningProcess {
  readonly pid: number
  readonly stderr: ChildProcess['stderr']
  readonly ended: Promise<{ readonly code: number | NodeJS.Signals; readonly cpuMs?: number }>
  kill(): void
}

async function measureProcess(
  label: string,
  { file, exitCodes = [0] }: RunOptions,
  start: (stdout: 'ignore' | number) => RunningProcess | Promise<RunningProcess>,
): Promise<RunMetrics> {
  const output = file === undefined ? undefined : openSync(file, 'w')
  const startMs = performance.now()
  const child = await start(output ?? 'ignore')
  const usageSampler = sampleUsage(child.pid)
  const killTimer = setTimeout(() => child.kill(), runTimeoutMs)
  let stderrText = ''
  child.stderr?.on('data', (chunk: Buffer) => {
    stderrText += chunk.toString()
  })
  const { code, cpuMs } = await child.ended
  const wallMs = performance.now() - startMs
  const usage = usageSampler.stop()
  clearTimeout(killTimer)
  if (output !== undefined) closeSync(output)
  if (typeof code !== 'number' || !exitCodes.includes(code))
    throw new Error(`${label} exited with ${code}: ${stderrText}`)
  return { wallMs, cpuMs: cpuMs ?? usage.cpuMs, peakBytes: usage.peakBytes }
}

/**
 * Measures a program that never exits, such as `watch`, until `isLast` accepts a chunk of the
 * output that it writes to a pipe. The CPU time is exact.
 */
export async function measureUntilOutput(
  program: Program,
  args: readonly string[],
  { env, isLast }: { env: NodeJS.ProcessEnv; isLast(chunk: Buffer): boolean },
): Promise<RunMetrics> {
  const startMs = performance.now()
  const child = await startTimedProcess([...program.argv, ...args], { env, stdout: 'pipe' })
  const killTimer = setTimeout(() => child.kill(), runTimeoutMs)
  try {
    for await (const chunk of child.stdout ?? []) {
      if (!isLast(chunk as Buffer)) continue
      const wallMs = performance.now() - startMs
      const peakBytes = peakResidentBytes(child.pid)
      child.kill()
      return { wallMs, cpuMs: (await child.ended).cpuMs, peakBytes }
    }
    throw new Error(`${program.name} ${args.join(' ')} ended early`)
  } finally {
    clearTimeout(killTimer)
    child.kill()
    await child.ended
  }
}

/**
 * Periodically samples a process's CPU time and peak memory. Both values only increase, so only the
 * growth after the last sample is missed.
 */
function sampleUsage(pid: number): { stop(): Pick<RunMetrics, 'cpuMs' | 'peakBytes'> } {
  let [cpuMs, peakBytes] = [0, 0]
  const sample = () => {
    cpuMs = Math.max(cpuMs, cpuSeconds(pid) * 1000)
    peakBytes = Math.max(peakBytes, peakResidentBytes(pid))
  }
  const timer = setInterval(sample, 10)
  return {
    stop() {
      clearInterval(timer)
      return { cpuMs, peakBytes }
    },
  }
}

function statusKilobytes(pid: number | undefined, field: string): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1')
    return Number(new RegExp(`^${field}:\\s*(\\d+) kB`, 'm').exec(status)?.[1] ?? 0)
  } catch {
    return 0 // The process has exited, or this system has no /proc.
  }
}

/** Returns the current resident memory of a process, or 0 if the system does not report it. */
export function residentBytes(pid: number): number {
  return statusKilobytes(pid, 'VmRSS') * 1024
}

/** Returns the peak resident memory of a process, or 0 if the system does not report it. */
export function peakResidentBytes(pid: number): number {
  return statusKilobytes(pid, 'VmHWM') * 1024
}

/** Returns the CPU time that a process has used so far, or 0 if the system does not report it. */
export function cpuSeconds(pid: number): number {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // Skip the command name, which can contain any character. User and system time are fields 14
    // and 15.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
    return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond
  } catch {
    return 0
  }
}

/** USER_HZ, which is 100 on all Linux systems. */
const ticksPerSecond = 100
