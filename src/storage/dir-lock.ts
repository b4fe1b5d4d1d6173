// dir-lock.ts: keeps a second tsctl out of a data directory, and sees a running etcd in it.
//
// Ours is a file, member/tsctl.lock, that names its owner. A process that was killed leaves it
// behind, so it counts only while that very process runs. etcd locks its log and db with system
// calls that Node does not have. They are listed in /proc/locks by inode, which shows an etcd that
// is there now; it cannot keep one from starting later.
import path from 'node:path'
import { systemClock } from '../platform/clock.js'
import type { Files } from '../platform/files.js'
import { DataDirError, unusable } from './errors.js'

/** Takes the lock; the function returned gives it back. */
export async function takeLock(
  file: string,
  owner: LockOwner,
  files: Files,
): Promise<() => Promise<void>> {
  if (!(await createLock(file, owner.identity, files))) {
    await removeStale(file, owner, files)
    if (!(await createLock(file, owner.identity, files))) throw inUse(file, 'another process')
  }
  // Another start that saw the file before our name was in it has taken it for a leftover.
  if ((await textOf(file, files)) !== owner.identity) throw inUse(file, 'another process')
  return async () => {
    if ((await textOf(file, files)) === owner.identity) await files.remove(file)
  }
}

async function createLock(file: string, identity: string, files: Files): Promise<boolean> {
  try {
    const handle = await files.open(file, 'create')
    try {
      await handle.write([Buffer.from(`${identity}\n`)], 0)
    } catch (error) {
      await files.remove(file)
      throw unusable('write to', path.dirname(file), error)
    } finally {
      await handle.close()
    }
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

/** Takes a lock of a dead process out of the way. Throws if its owner lives. */
async function removeStale(file: string, owner: LockOwner, files: Files): Promise<void> {
  const found = await textOf(file, files)
  if (found === undefined) return
  if (found !== '' && (await owner.isAlive(found))) throw inUse(file, `process ${pidOf(found)}`)
  // Another start may have found the same and be ahead of us: what is moved away must be what
  // was looked at, or else goes back.
  const aside = `${file}.${pidOf(owner.identity)}`
  await files.rename(file, aside)
  if ((await textOf(aside, files)) !== found) {
    await files.rename(aside, file)
    throw inUse(file, 'another process')
  }
  await files.remove(aside)
}

function inUse(file: string, who: string): DataDirError {
  const dir = file.replace(/\/member\/[^/]*$/, '')
  return new DataDirError(`data-dir "${dir}" is in use by ${who} (${file})`)
}

/** The first of `candidates` on which somebody holds a lock as etcd does. */
export async function lockedByEtcd(
  candidates: readonly string[],
  files: Files,
): Promise<HeldFile | undefined> {
  const held = await heldFile(candidates, files)
  // The locks of a killed etcd are there until it has ended.
  const isOver = held?.pid !== undefined && (await hasEnded(Number(held.pid), files))
  return isOver ? heldFile(candidates, files) : held
}

interface HeldFile {
  file: string
  /** Undefined when the system does not say. */
  pid: string | undefined
}

async function heldFile(
  candidates: readonly string[],
  files: Files,
): Promise<HeldFile | undefined> {
  const locks = parseLocks((await textOf('/proc/locks', files)) ?? '')
  if (locks.size === 0) return undefined
  for (const file of candidates) {
    const inode = (await files.stat(file))?.inode
    const pid = inode === undefined ? undefined : locks.get(inode)
    if (pid !== undefined) return { file, pid: pid === '-1' ? undefined : pid }
  }
  return undefined
}

/** From lines such as `1: OFDLCK ADVISORY  WRITE -1 fe:00:1234 0 EOF`: inode to process. */
function parseLocks(text: string): Map<bigint, string> {
  const line = /^\d+: (?:FLOCK|OFDLCK)\s+\S+\s+WRITE\s+(-?\d+) [0-9a-f]+:[0-9a-f]+:(\d+) /
  const found = new Map<bigint, string>()
  for (const lock of text.split('\n')) {
    const [, pid, inode] = line.exec(lock) ?? []
    if (pid !== undefined && inode !== undefined) found.set(BigInt(inode), pid)
  }
  return found
}

// A process that was killed can be seen in /proc for a while:
//
//     dying    the kill has reached it, but a thread is still in a write, or its memory is being
//              given back. Its files and ports are still open, so a new server has to wait.
//     zombie   it has ended, and its parent has not asked how. Some parents never do (the first
//              process of many containers), so a zombie counts as ended.
//
// Where there is no /proc, only the process number is looked at.

export interface LockOwner {
  /** Persisted format: the lock file's only line, `PID START_TIME BOOT_ID`, unique to a process. */
  identity: string
  /** Waits for a process that is dying. */
  isAlive(identity: string): Promise<boolean>
}

/** A killed process ends within this, unless its disk hangs. */
const dyingMsMax = 10_000
const lookAgainMs = 20

/** This process, as the system knows it: process number, start time and boot. */
export async function thisProcess(files: Files): Promise<LockOwner> {
  const own = await identityOf(process.pid, files)
  if (own === undefined) {
    return { identity: `${process.pid}`, isAlive: async (found) => hasPid(pidOf(found)) }
  }
  return {
    identity: own,
    async isAlive(found) {
      const pid = pidOf(found)
      return found === (await identityOf(pid, files)) && !(await hasEnded(pid, files))
    },
  }
}

export const pidOf = (identity: string): number => Number(identity.split(' ')[0])

/** Waits for a process that is dying. */
async function hasEnded(pid: number, files: Files): Promise<boolean> {
  const startedMs = systemClock.now()
  for (;;) {
    const state = await stateOf(pid, files)
    if (state !== 'dying') return state === 'ended'
    if (systemClock.now() - startedMs > dyingMsMax) return false
    await new Promise<void>((resolve) => systemClock.after(lookAgainMs, resolve).hold?.())
  }
}

async function stateOf(pid: number, files: Files): Promise<'runs' | 'dying' | 'ended'> {
  const process = `/proc/${pid}`
  // Asked first: a signal that it sees meanwhile shows in its flags.
  const isDoomed = await isKilled(process, files)
  const first = await statOf(process, files)
  if (first === undefined) return 'ended'
  const hasLeft = ({ state }: Stat) => /[ZX]/.test(state)
  if (hasLeft(first)) {
    // The first thread of a killed process may be gone while another one is still in a write.
    const tasks = await files.list(`${process}/task`).catch(() => [])
    const threads = await Promise.all(tasks.map((id) => statOf(`${process}/task/${id}`, files)))
    return threads.every((one) => one === undefined || hasLeft(one)) ? 'ended' : 'dying'
  }
  return first.isExiting || isDoomed ? 'dying' : 'runs'
}

interface Stat {
  /** One letter: R, S, D, Z ... */
  state: string
  /** In units of the system's, since it was started. */
  startTime: string
  isExiting: boolean
}

/** PF_EXITING of linux/sched.h. */
const exitingFlag = 0x4

async function statOf(process: string, files: Files): Promise<Stat | undefined> {
  const text = await textOf(`${process}/stat`, files)
  if (text === undefined) return undefined
  // The name in parentheses may hold anything. Behind it: state, ..., flags (7th), ..., start time.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const [state = '', flags = '0', startTime = ''] = [fields[0], fields[6], fields[19]]
  return { state, startTime, isExiting: (Number(flags) & exitingFlag) !== 0 }
}

/** Whether it has been sent a SIGKILL that it has not seen yet. */
async function isKilled(process: string, files: Files): Promise<boolean> {
  const status = (await textOf(`${process}/status`, files)) ?? ''
  const pending = [...status.matchAll(/^(?:SigPnd|ShdPnd):\s*([0-9a-f]+)/gm)]
  return pending.some(([, mask]) => (BigInt(`0x${mask}`) & (1n << 8n)) !== 0n)
}

async function identityOf(pid: number, files: Files): Promise<string | undefined> {
  const stat = await statOf(`/proc/${pid}`, files)
  if (stat === undefined) return undefined
  const boot = await textOf('/proc/sys/kernel/random/boot_id', files)
  return `${pid} ${stat.startTime} ${boot}`
}

function hasPid(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Without blanks around it; undefined when there is no such file, or its process has gone. */
export async function textOf(file: string, files: Files): Promise<string | undefined> {
  try {
    return (await files.readFile(file)).toString().trim()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return undefined
    throw error
  }
}
