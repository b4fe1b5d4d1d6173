// This module keeps what root writes usable by the user to whom the old file or the folder belongs.
import path from 'node:path'
import type { FileOwner, Files } from '../../platform/files/files.js'

/**
 * Returns the owner of `target`, or else of the nearest folder above it that exists. Returns
 * undefined if new files need no other owner, or if this process is not root and cannot give one.
 */
export async function findInheritedOwner(
  target: string,
  files: Files,
): Promise<FileOwner | undefined> {
  if (process.geteuid?.() !== 0) return undefined
  const stats = await files.stat(target).catch(() => undefined)
  const parent = path.dirname(target)
  if (stats === undefined) return parent === target ? undefined : findInheritedOwner(parent, files)
  const { uid = 0, gid = 0 } = stats.posix ?? {}
  return uid === 0 && gid === 0 ? undefined : { uid, gid }
}

/**
 * Returns `files` in which each new file and folder belongs to `owner` from the start, so that the
 * owner can also remove what a killed run leaves.
 */
export function withOwner(files: Files, owner: FileOwner | undefined): Files {
  if (owner === undefined) return files
  // Root in a container or on NFS may not change owners, and its files are complete all the same.
  const giveAway = async (entry: string): Promise<void> =>
    files.setOwner?.(entry, owner).catch(() => undefined)
  return {
    ...files,
    async open(file, mode) {
      const handle = await files.open(file, mode)
      if (mode === 'create') await giveAway(file)
      return handle
    },
    async makeDir(dir) {
      const missingDirs = await listMissingDirs(dir, files)
      await files.makeDir(dir)
      for (const each of missingDirs) await giveAway(each)
    },
  }
}

/** Returns `dir` and the folders above it as far as they do not exist, the innermost first. */
export async function listMissingDirs(dir: string, files: Files): Promise<string[]> {
  const parent = path.dirname(dir)
  if (parent === dir || (await files.exists(dir))) return []
  return [dir, ...(await listMissingDirs(parent, files))]
}
