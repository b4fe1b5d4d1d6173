// This module ensures that only one backup agent writes to a backup.
//
// In a directory, a lock file names the owning process, so the lock of a killed process does not
// block other agents on the same machine. An agent on another machine is detected when
// `ChainWriter` creates a file.
//
// An S3 bucket has no lock. A starting agent detects a running one by its uploads, and an agent
// stops when a conditional write shows that another one wrote first.
import path from 'node:path'
import { pause } from '../../connection/retry.js'
import type { Files } from '../../platform/files.js'
import { acquireLock, currentProcessOwner } from '../../storage/dir-lock.js'
import { DataDirError } from '../../storage/errors.js'
import type { Bucket } from '../s3/bucket.js'
import { parseS3Location } from '../s3/location.js'
import { fileKindOf } from './file-names.js'
import type { StoreDeps } from './open-store.js'
import type { UploadOptions } from './segment-uploader.js'
import { createFolderStore, type Store } from './store.js'

const lockFileName = 'follow.lock'

/**
 * Thrown when a backup location must not be written to, because it is in use or contains unrelated
 * files.
 */
export class FolderError extends Error {
  override readonly name = 'FolderError'
}

export interface LockedStore {
  readonly store: Store
  unlock(): Promise<void>
}

/**
 * Opens and locks a backup for writing. Throws FolderError if the location is in use or contains
 * only unrelated files.
 */
export async function lockStore(
  location: string,
  { files, openBucket }: StoreDeps,
  uploadOptions: UploadOptions,
): Promise<LockedStore> {
  const bucketLocation = parseS3Location(location)
  if (bucketLocation === undefined) return lockFolder(location, files)
  return lockBucket(
    await openBucket(bucketLocation.bucket, bucketLocation.endpoint),
    bucketLocation.objectName,
    uploadOptions,
  )
}

/** Locks a backup directory, creating it if necessary. */
export async function lockFolder(folder: string, files: Files): Promise<LockedStore> {
  await files.makeDir(folder)
  checkIsBackupOrEmpty(folder, await files.list(folder))
  const owner = await currentProcessOwner(files)
  const unlock = await acquireLock(path.join(folder, lockFileName), owner, files).catch((error) => {
    if (!(error instanceof DataDirError)) throw error
    const [holder = 'another process'] = /process \d+/.exec(error.message) ?? []
    throw new FolderError(`${folder} is written by ${holder} already`, { cause: error })
  })
  return { store: createFolderStore(folder, files), unlock }
}

function checkIsBackupOrEmpty(location: string, names: readonly string[]): void {
  const isBackup = names.some(
    (name) => name.startsWith('follow.') || fileKindOf(name) !== undefined,
  )
  if (isBackup || names.length === 0) return
  throw new FolderError(`${location} has other files, such as ${names[0]}: use an empty folder`)
}

/**
 * Returns how long to wait for a sign of another agent. A running agent whose bucket is reachable
 * uploads at least once in this time.
 */
const livenessWaitMs = (uploadIntervalMs: number): number => 2 * uploadIntervalMs + 2000

/**
 * Opens a backup in a bucket for writing. An agent that stops normally writes an end marker object.
 * If there is none, this first waits to see whether the previous agent is still uploading.
 */
export async function lockBucket(
  bucket: Bucket,
  prefix: string,
  uploadOptions: UploadOptions,
): Promise<LockedStore> {
  const { BucketStore } = await import('./bucket-store.js')
  const store = new BucketStore(bucket, prefix, uploadOptions)
  checkIsBackupOrEmpty(
    store.name,
    (await store.list()).map((file) => file.name),
  )
  const nextPart = await store.nextPartName()
  if (nextPart !== undefined) {
    const waitMs = livenessWaitMs(uploadOptions.intervalMs)
    const reason = 'the last follower did not say that it has stopped'
    uploadOptions.log(`${reason}: looks for ${Math.ceil(waitMs / 1000)} s whether it still writes`)
    await pause(uploadOptions, waitMs, { signal: uploadOptions.signal })
    if ((await store.nextPartName()) !== nextPart) {
      throw new FolderError(`${store.name} is written by another follower already`)
    }
  }
  await store.cleanUp()
  return { store, unlock: () => store.close() }
}
