// This module starts a process whose processor time is known to the millisecond once it has ended.
// /proc counts in ticks of 10 ms, and forgets a process when it exits. Only the parent receives the
// exact figure, and Node discards it, so the parent is a shell.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'

export interface ProcessEnd {
  /** The exit code, or 128 plus the number of the signal that ended the process. */
  readonly code: number
  /** The user and system time of all threads. */
  readonly cpuMs: number
}

export interface TimedProcess {
  readonly pid: number
  readonly stdout: Readable | null
  readonly stderr: Readable | null
  readonly ended: Promise<ProcessEnd>
  hasEnded(): boolean
  kill(): void
}

/**
 * Writes the program's process ID to descriptor 3, and then the result of `times`. It needs bash,
 * because the `times` of other shells counts in ticks. The program is not a background job, because
 * it would then ignore Ctrl-C.
 */
const script = `sh -c 'echo $$ >&3; exec "$@" 3>&-' sh "$@"; code=$?; times >&3; exit $code`

export async function startTimedProcess(
  argv: readonly string[],
  { env, stdout }: { env: NodeJS.ProcessEnv; stdout: 'ignore' | 'pipe' | number },
): Promise<TimedProcess> {
  const shell = spawn('bash', ['-c', script, 'bash', ...argv], {
    env,
    stdio: ['ignore', stdout, 'pipe', 'pipe'],
  })
  shell.stderr?.resume()
  const report = createInterface({ input: shell.stdio[3] as Readable })
  const lines: string[] = []
  report.on('line', (line) => lines.push(line))
  const ended = Promise.all([once(shell, 'exit'), once(report, 'close')]).then(
    ([[code]]): ProcessEnd => ({ code, cpuMs: parseChildrenCpuMs(lines.slice(1).join('\n')) }),
  )
  await Promise.race([once(report, 'line'), ended])
  const pid = Number(lines[0])
  if (!(pid > 0)) throw new Error(`bash could not start ${argv[0]}`)
  const hasEnded = (): boolean => shell.exitCode !== null || shell.signalCode !== null
  function kill(): void {
    try {
      if (!hasEnded()) process.kill(pid, 'SIGKILL')
    } catch {
      // The program has ended, and its shell is about to.
    }
  }
  return { pid, stdout: shell.stdout, stderr: shell.stderr, ended, hasEnded, kill }
}

/** The second line of the shell's `times` has the user and system time of all its descendants. */
export function parseChildrenCpuMs(times: string): number {
  const [, children = ''] = times.split('\n')
  return [...children.replaceAll(',', '.').matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sumMs, [, minutes, seconds]) => sumMs + (Number(minutes) * 60 + Number(seconds)) * 1000,
    0,
  )
}
