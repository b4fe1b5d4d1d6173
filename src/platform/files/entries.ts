// This module examines the entries of a folder without following links. Its calls block, because
// for thousands of small files the thread pool takes several times the processor time of the calls.
import { closeSync, constants, lstatSync, openSync, readSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { rethrowWithPath } from '../system-error.js'

export interface EntryStat {
  isDirectory: boolean
  isFile: boolean
  isLink: boolean
  size: number
  /** The bits for reading, writing and executing, and the setuid, setgid and sticky bits. */
  permissions: number
  uid: number
  gid: number
  /** The number of hard links. */
  linkCount: number
  /** The last change of the content (mtime). */
  modifiedAtMs: number
  /** The last change of the content, name or metadata (ctime). Programs cannot set it. */
  changedAtMs: number
}

/** The calls yield to the event loop this often, so that signals and timers are handled. */
const yieldIntervalCalls = 256
let callCount = 0

export async function statEntry(entry: string): Promise<EntryStat | undefined> {
  if (++callCount % yieldIntervalCalls === 0) await setImmediate()
  try {
    const stats = lstatSync(entry, { throwIfNoEntry: false })
    return (
      stats && {
        isDirectory: stats.isDirectory(),
        isFile: stats.isFile(),
        isLink: stats.isSymbolicLink(),
        size: stats.size,
        permissions: stats.mode & 0o7777,
        uid: stats.uid,
        gid: stats.gid,
        linkCount: stats.nlink,
        modifiedAtMs: stats.mtimeMs,
        changedAtMs: stats.ctimeMs,
      }
    )
  } catch (error) {
    return rethrowWithPath(entry)(error)
  }
}

export function hasContent(file: string, content: Uint8Array): boolean {
  // Another process may have put a link or a pipe in the place of the file.
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK
  const buffer = Buffer.allocUnsafe(content.length + 1)
  try {
    const descriptor = openSync(file, flags)
    try {
      return buffer.subarray(0, readSync(descriptor, buffer)).equals(content)
    } finally {
      closeSync(descriptor)
    }
  } catch {
    return false
  }
}
