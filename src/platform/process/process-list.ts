// This module lists the running processes of this machine: from /proc on Linux, and with `ps` on
// other Unix systems.
import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { parseProcessStat } from './process-state.js'

export interface ProcessInfo {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** Where `ps` is used, this is the process group, because macOS does not report sessions. */
  readonly session: number
  /** Distinguishes this process from a later one with the same ID. */
  readonly startTime: string
  /**
   * Whether its environment contains the marker. It is undefined if the environment is unreadable
   * or empty, as it is for a moment while a process exits or calls exec().
   */
  readonly hasMarker: boolean | undefined
}

export interface MarkedChild {
  readonly pid: number
  /** A unique text that this process has put into the environment of the child. */
  readonly marker: string
}

/**
 * Returns the processes that have not exited, or undefined if they cannot be listed. The marker may
 * be missed in a process that is in neither our session nor that of `child`.
 */
export const listProcesses = (child: MarkedChild): Promise<ProcessInfo[] | undefined> =>
  process.platform === 'linux' ? listFromProc(child) : listFromPs(child.marker)

/** Runs a system tool and returns its output, or undefined if it fails. */
export const runTool = (file: string, args: readonly string[]): Promise<string | undefined> =>
  new Promise<string | undefined>((resolve) => {
    const options = { maxBuffer: Number.POSITIVE_INFINITY }
    execFile(file, args, options, (error, stdout) => resolve(error === null ? stdout : undefined))
  }).catch(() => undefined)

/** A limit for a machine on which processes keep exiting faster than they can be read. */
const passesMax = 100

async function listFromProc(child: MarkedChild): Promise<ProcessInfo[] | undefined> {
  const own = readStat('self')
  // /proc may be missing, or belong to another PID namespace.
  if (own === undefined || fs.readlinkSync('/proc/self') !== `${process.pid}`) return undefined
  const processes: ProcessInfo[] = []
  const visited = new Set<string>()
  // A process may start a child and exit before it is read. The next pass then finds the child.
  for (let pass = 0, isComplete = false; !isComplete && pass < passesMax; pass++) {
    isComplete = true
    const pids = fs.readdirSync('/proc').filter((name) => /^\d+$/.test(name) && !visited.has(name))
    for (const pid of pids) {
      visited.add(pid)
      const stat = readStat(pid)
      // The main thread of a process may exit before its other threads do.
      if (stat === undefined || (stat.hasExited && stat.threadCount <= 1)) {
        isComplete = false
        continue
      }
      const { parent, group, session, startTime } = stat
      const mayHaveMarker =
        (session === own.session || session === child.pid) &&
        Number(startTime) >= Number(own.startTime)
      const hasMarker = mayHaveMarker && (await findMarker(pid, child.marker))
      processes.push({ pid: Number(pid), parent, group, session, startTime, hasMarker })
    }
  }
  return processes
}

/** The read is synchronous, which is several times faster. It never waits for a disk. */
function readStat(pid: string): ReturnType<typeof parseProcessStat> | undefined {
  try {
    return parseProcessStat(fs.readFileSync(`/proc/${pid}/stat`, 'latin1'))
  } catch {
    // The process has exited, or the mount option hidepid hides it.
    return undefined
  }
}

/** The read is asynchronous, because the memory of the process may have to come from a disk. */
async function findMarker(pid: string, marker: string): Promise<boolean | undefined> {
  const environment = await fs.promises.readFile(`/proc/${pid}/environ`, 'latin1').catch(() => '')
  return environment === '' ? undefined : environment.includes(marker)
}

/** The start time has five words, such as `Mon Dec 28 04:43:15 2026`. Zombies do not match. */
const psLinePattern = /^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +((?:\S+ +){4}\S+)(.*)$/gm

async function listFromPs(marker: string): Promise<ProcessInfo[] | undefined> {
  const columns = ['pid', 'ppid', 'pgid', 'state', 'lstart', 'command']
  const args = ['-A', '-ww', ...columns.flatMap((name) => ['-o', `${name}=`])]
  // On macOS, -E appends the environment to the command. Other systems reject that option.
  const output = (await runTool('ps', ['-E', ...args])) ?? (await runTool('ps', args))
  if (output === undefined) return undefined
  return [...output.matchAll(psLinePattern)].map(([, pid, parent, group, start, command]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    session: Number(group),
    startTime: start ?? '',
    hasMarker: command?.includes(marker) === true,
  }))
}
