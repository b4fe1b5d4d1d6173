// This module checks the paths of a salvage before anything is read or written.
import path from 'node:path'
import type { Files } from '../../platform/files.js'
import { SnapshotError } from '../snapshot/errors.js'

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
  target: string,
  source: SalvageSource,
  files: Files,
): Promise<boolean> {
  const { walDir } = source
  const targetDir = path.dirname(target)
  for (const name of [source.path, targetDir, ...(walDir === undefined ? [] : [walDir])]) {
    if (!(await files.exists(name)))
      throw new SnapshotError(`stat ${name}: no such file or directory`)
  }
  const isMember = (await files.stat(source.path))?.isDirectory === true
  const realTarget = path.join(await files.realPath(targetDir), path.basename(target))
  for (const name of [source.path, walDir ?? source.path]) {
    const real = await files.realPath(name)
    const isReplaced = ['', '.part', '.records.part'].some((suffix) => realTarget + suffix === real)
    if (isReplaced || realTarget.startsWith(real + path.sep)) {
      const effect = isReplaced ? 'overwrite' : 'write into'
      throw new SnapshotError(
        `saving ${target} would ${effect} ${name}, which is being salvaged; ` +
          'save the snapshot elsewhere',
      )
    }
  }
  return isMember
}
