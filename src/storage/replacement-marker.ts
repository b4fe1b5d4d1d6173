// This module defines the marker that keeps a member from starting while its files are replaced.
//
// The marker is a directory with the name of the last possible WAL segment. Because of that name,
// etcd finds a WAL and does not bootstrap a new member. Because it is a directory, etcd can neither
// read nor repair that WAL, and exits.
import path from 'node:path'
import type { Files } from '../platform/files/files.js'
import { DataDirError } from './errors.js'

/** Persisted format: the name of the marker in the WAL directory. */
export const replacementMarkerName = 'ffffffffffffffff-ffffffffffffffff.wal'

export const replacementMarkerPath = (walDir: string): string =>
  path.join(walDir, replacementMarkerName)

/** Persisted format: the name of a folder in the data directory that keeps replaced files. */
export const keptMemberPattern = /^member\.\d{8}T\d{6}Z(\.\d+)?$/

export async function hasReplacementMarker(walDir: string, files: Files): Promise<boolean> {
  // The caller meets any error again when it reads the WAL, and reports it then.
  return files.exists(replacementMarkerPath(walDir)).catch(() => false)
}

/** @throws DataDirError if the directory may hold a mixture of old and new files. */
export async function checkNotBeingReplaced(
  { dataDir, walDir }: { dataDir: string; walDir: string },
  files: Files,
): Promise<void> {
  if (!(await hasReplacementMarker(walDir, files))) return
  throw new DataDirError(
    `the files of data-dir "${dataDir}" are only partly replaced; ` +
      'repeat the interrupted command, such as `snapshot restore --replace`',
  )
}
