// dir-lock.ts: keeps a second tsctl out of a data directory, and sees a running etcd in it.
//
// Ours is a file, member/tsctl.lock, that names its owner. A process that was killed leaves it
// behind, so it counts only while that very process runs. etcd locks its log and db with system
// calls that Node does not have. They are listed in /proc/locks by inode, which shows an etcd that
// is there now; it cannot keep one from starting later.
import path from 'node:path'
import { systemClock } from '../platform/clock.js'
import type { Files } from '../platform/files.js'
import { DataDirError, toDataDirError } from './errors.js'

/** Takes the lock; the function returned gives it back. */
export async function acquireLock(
  file: string,
  owner: LockOwner,
  files: Files,
): Promise<() => Promise<void>> {
  if (!(await createLock(file, owner.identity, files))) {
    await removeStaleLock(file, owner, files)
    if (!(await createLock(file, owner.identity, files))) throw inUseError(file, 'another process')
  }
  // Another start that saw the file before our name was in it has taken it for a leftover.
  if ((await readTrimmedFile(file, files)) !== owner.identity)
    throw inUseError(file, 'another process')
  return async () => {
    if ((await readTrimmedFile(file, files)) === owner.identity) await files.remove(file)
  }
}

async function createLock(file: string, identity: string, files: Files): Promise<boolean> {
  try {
    const handle = await files.open(file, 'create')
    try {
      await handle.write([Buffer.from(`${identity}\n`)], 0)
    } catch (error) {
      await files.remove(file)
      throw toDataDirError('write to', path.dirname(file), error)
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
async function removeStaleLock(file: string, owner: LockOwner, files: Files): Promise<void> {
  const holderIdentity = await readTrimmedFile(file, files)
  if (holderIdentity === undefined) return
  if (holderIdentity !== '' && (await owner.isAlive(holderIdentity)))
    throw inUseError(file, `process ${pidFromIdentity(holderIdentity)}`)
  // Another start may have found the same and be ahead of us: what is moved away must be what
  // was looked at, or else goes back.
  const asidePath = `${file}.${pidFromIdentity(owner.identity)}`
  await files.rename(file, asidePath)
  if ((await readTrimmedFile(asidePath, files)) !== holderIdentity) {
    await files.rename(asidePath, file)
    throw inUseError(file, 'another process')
  }
  await files.remove(asidePath)
}

function inUseError(file: string, holder: string): DataDirError {
  const dir = file.replace(/\/member\/[^/]*$/, '')
  return new DataDirError(`data-dir "${dir}" is in use by ${holder} (${file})`)
}

/** The first of `candidates` on which somebody holds a lock as etcd does. */
export async function findFileLockedByEtcd(
  candidates: readonly string[],
  files: Files,
): Promise<LockedFile | undefined> {
  const lockedFile = await findLockedFile(candidates, files)
  // The locks of a killed etcd are there until it has ended.
  const hasHolderExited =
    lockedFile?.pid !== undefined && (await waitForExit(Number(lockedFile.pid), files))
  return hasHolderExited ? findLockedFile(candidates, files) : lockedFile
}

interface LockedFile {
  file: string
  /** Undefined when the system does not say. */
  pid: string | undefined
}

async function findLockedFile(
  candidates: readonly string[],
  files: Files,
): Promise<LockedFile | undefined> {
  const locks = parseLocks((await readTrimmedFile('/proc/locks', files)) ?? '')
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
  const linePattern = /^\d+: (?:FLOCK|OFDLCK)\s+\S+\s+WRITE\s+(-?\d+) [0-9a-f]+:[0-9a-f]+:(\d+) /
  const pidsByInode = new Map<bigint, string>()
  for (const lock of text.split('\n')) {
    const [, pid, inode] = linePattern.exec(lock) ?? []
    if (pid !== undefined && inode !== undefined) pidsByInode.set(BigInt(inode), pid)
  }
  return pidsByInode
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
const exitTimeoutMs = 10_000
const pollIntervalMs = 20

/** This process, as the system knows it: process number, start time and boot. */
export async function currentProcessOwner(files: Files): Promise<LockOwner> {
  const ownIdentity = await readProcessIdentity(process.pid, files)
  if (ownIdentity === undefined) {
    return {
      identity: `${process.pid}`,
      isAlive: async (holderIdentity) => processExists(pidFromIdentity(holderIdentity)),
    }
  }
  return {
    identity: ownIdentity,
    async isAlive(holderIdentity) {
      const pid = pidFromIdentity(holderIdentity)
      return (
        holderIdentity === (await readProcessIdentity(pid, files)) &&
        !(await waitForExit(pid, files))
      )
    },
  }
}

export const pidFromIdentity = (identity: string): number => Number(identity.split(' ')[0])

/** Waits for a process that is dying. */
async function waitForExit(pid: number, files: Files): Promise<boolean> {
  const startedMs = systemClock.now()
  for (;;) {
    const state = await readProcessState(pid, files)
    if (state !== 'dying') return state === 'ended'
    if (systemClock.now() - startedMs > exitTimeoutMs) return false
    await new Promise<void>((resolve) => systemClock.after(pollIntervalMs, resolve).hold?.())
  }
}

async function readProcessState(pid: number, files: Files): Promise<'runs' | 'dying' | 'ended'> {
  const procDir = `/proc/${pid}`
  // Asked first: a signal that it sees meanwhile shows in its flags.
  const isKillPending = await hasPendingKill(procDir, files)
  const mainThread = await readProcessStat(procDir, files)
  if (mainThread === undefined) return 'ended'
  const hasExited = ({ state }: ProcessStat) => /[ZX]/.test(state)
  if (hasExited(mainThread)) {
    // The first thread of a killed process may be gone while another one is still in a write.
    const tasks = await files.list(`${procDir}/task`).catch(() => [])
    const threads = await Promise.all(
      tasks.map((id) => readProcessStat(`${procDir}/task/${id}`, files)),
    )
    return threads.every((thread) => thread === undefined || hasExited(thread)) ? 'ended' : 'dying'
  }
  return mainThread.isExiting || isKillPending ? 'dying' : 'runs'
}

interface ProcessStat {
  /** One letter: R, S, D, Z ... */
  state: string
  /** In units of the system's, since it was started. */
  startTime: string
  isExiting: boolean
}

/** PF_EXITING of linux/sched.h. */
const exitingFlag = 0x4

async function readProcessStat(procDir: string, files: Files): Promise<ProcessStat | undefined> {
  const text = await readTrimmedFile(`${procDir}/stat`, files)
  if (text === undefined) return undefined
  // The name in parentheses may hold anything. Behind it: state, ..., flags (7th), ..., start time.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const [state = '', flags = '0', startTime = ''] = [fields[0], fields[6], fields[19]]
  return { state, startTime, isExiting: (Number(flags) & exitingFlag) !== 0 }
}

/** Whether it has been sent a SIGKILL that it has not seen yet. */
async function hasPendingKill(procDir: string, files: Files): Promise<boolean> {
  const status = (await readTrimmedFile(`${procDir}/status`, files)) ?? ''
  const pending = [...status.matchAll(/^(?:SigPnd|ShdPnd):\s*([0-9a-f]+)/gm)]
  return pending.some(([, mask]) => (BigInt(`0x${mask}`) & (1n << 8n)) !== 0n)
}

async function readProcessIdentity(pid: number, files: Files): Promise<string | undefined> {
  const stat = await readProcessStat(`/proc/${pid}`, files)
  if (stat === undefined) return undefined
  const bootId = await readTrimmedFile('/proc/sys/kernel/random/boot_id', files)
  return `${pid} ${stat.startTime} ${bootId}`
}

function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Without blanks around it; undefined when there is no such file, or its process has gone. */
export async function readTrimmedFile(file: string, files: Files): Promise<string | undefined> {
  try {
    return (await files.readFile(file)).toString().trim()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return undefined
    throw error
  }
}
