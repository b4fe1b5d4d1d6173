// This module ends a process together with its descendants. Signaling only the process is not
// enough, because a shell or npm then exits and leaves the program that it started running.
import { execFile } from 'node:child_process'
import type { Clock } from './clock.js'
import { systemFiles } from './files.js'
import { readProcessStat } from './process-state.js'

/** The operations on processes that `endProcessTree` needs. */
export interface ProcessControl {
  readonly platform: NodeJS.Platform
  /** Returns the parent of each running process, or undefined if processes cannot be listed. */
  listParents(): Promise<ReadonlyMap<number, number> | undefined>
  /** Sends a signal. A process that has already exited is not an error. */
  kill(pid: number, signal: NodeJS.Signals): void
  /** Runs a system tool and returns its output, or undefined if it fails. */
  runTool(file: string, args: readonly string[]): Promise<string | undefined>
}

export interface EndOptions {
  clock: Clock
  /** The time between SIGTERM and SIGKILL. */
  graceMs: number
}

const pollIntervalMs = 50

/**
 * Sends SIGTERM to the process `root` and its descendants, and SIGKILL to those that still run
 * after `graceMs`. Windows has no SIGTERM, so they are killed immediately there.
 */
export async function endProcessTree(
  root: number,
  { clock, graceMs }: EndOptions,
  control: ProcessControl = systemProcesses,
): Promise<void> {
  if (control.platform === 'win32') {
    const output = await control.runTool('taskkill', ['/PID', `${root}`, '/T', '/F'])
    if (output === undefined) control.kill(root, 'SIGKILL')
    return
  }
  // Remember the processes between polls, because an orphan gets a new parent.
  let tree = withDescendants([root], await control.listParents())
  for (const pid of tree) control.kill(pid, 'SIGTERM')
  const deadlineMs = clock.now() + graceMs
  while (tree.length > 0 && clock.now() < deadlineMs) {
    await new Promise<void>((resolve) => clock.after(pollIntervalMs, resolve).hold?.())
    tree = withDescendants(tree, await control.listParents())
  }
  for (const pid of tree) control.kill(pid, 'SIGKILL')
}

/** Returns those of `pids` that are running, and all their descendants. */
function withDescendants(
  pids: readonly number[],
  parents: ReadonlyMap<number, number> | undefined,
): readonly number[] {
  if (parents === undefined) return pids
  const tree = new Set(pids.filter((pid) => parents.has(pid)))
  // The loop also visits the processes that it adds to the set.
  for (const member of tree) {
    for (const [pid, parent] of parents) if (parent === member) tree.add(pid)
  }
  return [...tree]
}

/** The real processes of this machine. */
export const systemProcesses: ProcessControl = {
  get platform() {
    return process.platform
  },
  listParents: () => (process.platform === 'linux' ? parentsFromProc() : parentsFromPs()),
  kill(pid, signal) {
    try {
      process.kill(pid, signal)
    } catch {
      // The process has exited, or belongs to another user, as under sudo, which forwards signals
      // to its child.
    }
  },
  runTool: (file, args) =>
    new Promise((resolve) => {
      execFile(file, args, (error, stdout) => resolve(error === null ? stdout : undefined))
    }),
}

async function parentsFromProc(): Promise<Map<number, number> | undefined> {
  const parents = new Map<number, number>()
  const names = await systemFiles.list('/proc').catch(() => [])
  for (const pid of names.filter((name) => /^\d+$/.test(name))) {
    // With the mount option hidepid, the processes of other users cannot be read.
    const stat = await readProcessStat(`/proc/${pid}`, systemFiles).catch(() => undefined)
    if (stat !== undefined && !stat.hasExited) parents.set(Number(pid), stat.parent)
  }
  return parents.size === 0 ? undefined : parents
}

async function parentsFromPs(): Promise<Map<number, number> | undefined> {
  const args = ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'state=']
  const output = await systemProcesses.runTool('ps', args)
  if (output === undefined) return undefined
  const running = [...output.matchAll(/^ *(\d+) +(\d+) +[^Z ]/gm)]
  return new Map(running.map(([, pid, parent]) => [Number(pid), Number(parent)]))
}
