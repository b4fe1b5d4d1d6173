// This module checks the paths of a salvage before anything is read or written.
import path from 'node:path'
import type { Files } from '../../platform/files/files.js'
import { refuseSources } from '../claim/target.js'
import { SnapshotError } from '../snapshot/errors.js'
import { checkSnapshotTarget, toSnapshotError } from '../snapshot/file/part-file.js'

export interface SalvageSource {
  /** A data directory, a snapshot, or a database file. */
  readonly path: string
  /** A member's WAL that is not in `member/wal`, or a WAL that continues a snapshot. */
  readonly walDir?: string | undefined
  /** Whether to replay the entries that the member does not know to be committed. */
  readonly includesUncommitted?: boolean | undefined
}

/** Refuses a target that is part of the source. Returns whether the source is a directory. */
export async function checkPaths(
  { target, tempFile }: { target: string; tempFile: string },
  source: SalvageSource,
  files: Files,
): Promise<boolean> {
  const { walDir } = source
  const targetDir = path.dirname(target)
  for (const name of [source.path, targetDir, ...(walDir === undefined ? [] : [walDir])]) {
    if (!(await files.exists(name)))
      throw new SnapshotError(`stat ${name}: no such file or directory`)
  }
  const options = { files, sources: [source.path, walDir ?? source.path] }
  await refuseSources(target, tempFile, options).catch((error: unknown) => {
    throw toSnapshotError(target, 'open', error)
  })
  await checkSnapshotTarget(target, options)
  return (await files.stat(source.path))?.isDirectory === true
}
