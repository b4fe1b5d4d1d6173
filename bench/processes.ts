// processes.ts: runs whole processes and measures them from outside: wall time from the spawn to
// the exit, processor time, and the most memory that was resident.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { checkout } from '../test/support/program.js'

/** A program with the words that come before all others. */
export interface Program {
  readonly name: string
  readonly argv: readonly string[]
}

export const tsctl: Program = {
  name: 'tsctl',
  argv: [process.execPath, path.join(checkout, 'bin/tsctl.js')],
}
export const etcdctl: Program = { name: 'etcdctl', argv: ['etcdctl'] }
/** From etcd 3.5 on; the only one for files from 3.6 on. */
export const etcdutl: Program = { name: 'etcdutl', argv: ['etcdutl'] }
export const bareNode: Program = { name: 'node -e 0', argv: [process.execPath, '-e', '0'] }

/** Ten times what the longest run takes on a slow machine: what takes longer hangs. */
export const runTimeoutMs = 300_000

export interface RunMetrics {
  wallMs: number
  /** Processor time; 0 where the system does not tell. */
  cpuMs: number
  /** 0 where the system does not tell. */
  peakBytes: number
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined
}

/** Both tools find their server by the same variable. */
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

/** Runs to the end, standard output into `file` if there is one. A failing run fails the bench. */
export async function measureRun(
  program: Program,
  args: readonly string[],
  { env, file }: { env: NodeJS.ProcessEnv; file?: string },
): Promise<RunMetrics> {
  const output = file === undefined ? undefined : openSync(file, 'w')
  const startMs = performance.now()
  const child = startProgram(program, args, { env, stdout: output ?? 'ignore' })
  const usageSampler = sampleUsage(child)
  const killTimer = setTimeout(() => child.kill('SIGKILL'), runTimeoutMs)
  let stderrText = ''
  child.stderr?.on('data', (chunk: Buffer) => {
    stderrText += chunk.toString()
  })
  const [code, signal] = await once(child, 'exit')
  const wallMs = performance.now() - startMs
  clearTimeout(killTimer)
  if (output !== undefined) closeSync(output)
  if (code !== 0)
    throw new Error(
      `${program.name} ${args.join(' ')} exited with ${code ?? signal}: ${stderrText}`,
    )
  return { wallMs, ...usageSampler.stop() }
}

/**
 * Reads now and then what a process used so far. Both figures only rise, so what is missed is what
 * they grow by in the last moments.
 */
function sampleUsage(child: ChildProcess): { stop(): Pick<RunMetrics, 'cpuMs' | 'peakBytes'> } {
  let [cpuMs, peakBytes] = [0, 0]
  const sample = () => {
    cpuMs = Math.max(cpuMs, cpuSeconds(child.pid ?? 0) * 1000)
    peakBytes = Math.max(peakBytes, statusKilobytes(child.pid, 'VmHWM') * 1024)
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
    return 0 // it ended between two looks, or this system has no /proc
  }
}

/** Memory of a running process that is resident now; 0 where the system does not tell. */
export function residentBytes(pid: number): number {
  return statusKilobytes(pid, 'VmRSS') * 1024
}

/** Processor time of a running process so far; 0 where the system does not tell. */
export function cpuSeconds(pid: number): number {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The fields after the command name, which may hold anything: user and system time are 14, 15.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
    return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond
  } catch {
    return 0
  }
}

/** USER_HZ, which is 100 on every Linux there is. */
const ticksPerSecond = 100
