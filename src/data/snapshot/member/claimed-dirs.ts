// This module claims the data directory of a restore, and its WAL directory if that is elsewhere.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { FolderClaim } from '../../claim/folder-claim.js'
import { findPathInside } from '../../claim/target.js'

export interface ClaimedDirs extends AsyncDisposable {
  /** The temporary places of `member/snap` and of the WAL. */
  readonly snapDir: string
  readonly walDir: string
  /** They give new files the owner of the data directory, as whom the member will run. */
  readonly files: Files
  commit(): Promise<void>
}

export async function claimDirs(
  { dataDir, walDir }: { dataDir: string; walDir: string },
  files: Files,
): Promise<ClaimedDirs> {
  const innerWalDir = await findPathInside(dataDir, walDir, files)
  const data = await FolderClaim.acquire(dataDir, { files })
  const claimWal = () =>
    FolderClaim.acquire(walDir, { files: data.files }).catch(async (error: unknown) => {
      await data.release()
      throw error
    })
  const wal = innerWalDir === undefined ? await claimWal() : undefined
  return {
    snapDir: path.join(data.tempPath, 'member', 'snap'),
    walDir: wal?.tempPath ?? path.join(data.tempPath, innerWalDir ?? ''),
    files: data.files,
    async commit() {
      await wal?.commit()
      await data.commit().catch(async (error: unknown) => {
        // The WAL directory of this run would block the next one.
        if (wal?.isNew) await files.rename(wal.path, wal.tempPath).catch(() => undefined)
        throw error
      })
    },
    async [Symbol.asyncDispose]() {
      await wal?.release()
      await data.release()
    },
  }
}
