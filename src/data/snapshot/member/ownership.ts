// This module gives restored files to the user that the member runs as, when root restores them.
import path from 'node:path'
import type { FileOwner, Files } from '../../../platform/files/files.js'

/**
 * Returns the owner of the first of `paths` that does not belong to root, or else of the first that
 * exists. Root often owns a mount point, or the files of an earlier restore.
 */
export async function findOwner(
  paths: readonly string[],
  files: Files,
): Promise<FileOwner | undefined> {
  const owners: FileOwner[] = []
  for (const file of paths) {
    const { posix } = (await files.stat(file)) ?? {}
    if (posix !== undefined) owners.push({ uid: posix.uid, gid: posix.gid })
  }
  return owners.find(({ uid }) => uid !== 0) ?? owners[0]
}

/** Gives `file` to `owner` if it belongs to root. Only root may do that, so others skip it. */
export async function giveToOwner(
  file: string,
  owner: FileOwner | undefined,
  files: Files,
): Promise<void> {
  const { posix } = (await files.stat(file)) ?? {}
  if (owner === undefined || posix?.uid !== 0 || process.geteuid?.() !== 0) return
  if (owner.uid !== 0 || owner.gid !== posix.gid) await files.setAccess?.(file, { owner })
}

/** Returns the paths of the entries of a directory. */
export const listPaths = async (dir: string, files: Files): Promise<string[]> =>
  (await files.list(dir)).map((name) => path.join(dir, name))
