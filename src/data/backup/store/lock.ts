// This module ensures that only one backup agent writes to a backup.
//
// In a directory, a lock file names the owning process, and the kernel holds a lock on that file if
// it can. The process may run on another machine, where neither means anything. So before an agent
// takes over a lock, it checks that the backup has stopped growing. An S3 bucket has no lock file,
// so that check is the only one there.
//
// An agent that is suspended or cannot reach its cluster does not write, so another agent may take
// over by mistake. The first agent then stops when it sees a file of its successor, or when a
// conditional write to the bucket fails.

import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { pause } from '../../../platform/time/pause.js'
import { acquireLock, currentProcessOwner, type LockOwner } from '../../../storage/dir-lock.js'
import { DirInUseError } from '../../../storage/errors.js'
import type { Bucket } from '../../s3/bucket.js'
import { ignoreDenial } from '../../s3/errors.js'
import { isDirectoryBucket, parseS3Location } from '../../s3/location.js'
import { readSegmentStart } from '../chain/inventory.js'
import { fileKindOf, lockFileName } from './file-names.js'
import type { StoreDeps } from './open-store.js'
import type { UploadOptions } from './segment-uploader.js'
import { createFolderStore, FolderError, type Store } from './store.js'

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
  if (bucketLocation === undefined) return lockFolder(location, files, uploadOptions)
  return lockBucket(
    await openBucket(bucketLocation.bucket, bucketLocation.endpoint),
    bucketLocation.objectName,
    uploadOptions,
  )
}

type WaitDeps = Pick<UploadOptions, 'clock' | 'signal' | 'log'>

/**
 * How long to observe a folder for growth. A running agent writes a sample every second, and the
 * remainder allows for one slow poll.
 */
const folderWaitMs = 2500

/** Locks a backup directory, creating it if necessary. */
export async function lockFolder(
  folder: string,
  files: Files,
  deps: WaitDeps,
): Promise<LockedStore> {
  await files.makeDir(folder)
  checkIsBackupOrEmpty(folder, await files.list(folder))
  const store = createFolderStore(folder, files)
  const thisProcess = await currentProcessOwner(files)
  const owner: LockOwner = {
    ...thisProcess,
    async isAlive(holder, file) {
      if (await thisProcess.isAlive(holder, file)) return true
      await checkIsNotGrowing(store, folderWaitMs, deps)
      return false
    },
  }
  const lockFile = path.join(folder, lockFileName)
  const unlock = await acquireLock(lockFile, owner, files, { kernelLock: {} }).catch((error) => {
    if (!(error instanceof DirInUseError)) throw error
    const holder = error.holderPid === undefined ? '' : ` (process ${error.holderPid})`
    const problem = `another \`backup follow\`${holder} is writing to ${folder}; only one may run`
    throw new FolderError(problem, { cause: error })
  })
  return { store, unlock }
}

/** File systems and file managers create these in an otherwise empty volume. */
const ignoredNames =
  /^(lost\+found|\.snapshots?|\.DS_Store|System Volume Information|\$RECYCLE\.BIN)$/

function checkIsBackupOrEmpty(location: string, names: readonly string[]): void {
  const isBackup = names.some(
    (name) => name.startsWith('follow.') || fileKindOf(name) !== undefined,
  )
  const other = names.find((name) => !ignoredNames.test(name))
  if (isBackup || other === undefined) return
  throw new FolderError(
    `${location} contains unrelated files, such as ${other}: use an empty folder`,
  )
}

/** Waits for `waitMs`, and throws FolderError if another agent writes to the store meanwhile. */
async function checkIsNotGrowing(store: Store, waitMs: number, deps: WaitDeps): Promise<void> {
  const readEnd = async (): Promise<string> => {
    const last = (await store.list()).findLast(({ name }) => fileKindOf(name) === 'changes')
    return `${last?.name} ${last?.size}`
  }
  const end = await readEnd()
  const reason = 'the previous backup agent did not shut down cleanly'
  deps.log.warn(`${reason}; waiting to confirm that it has stopped`, {
    'wait-seconds': Math.ceil(waitMs / 1000),
  })
  await pause(deps, waitMs, { signal: deps.signal })
  if ((await readEnd()) === end) return
  throw new FolderError(`another \`backup follow\` is writing to ${store.name}; only one may run`)
}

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
  if (isDirectoryBucket(bucket.name)) {
    const problem = `${bucket.name} is a directory bucket (S3 Express), which is not supported`
    throw new FolderError(`${problem}: use a general purpose bucket`)
  }
  const names = (await store.list()).map((file) => file.name)
  checkIsBackupOrEmpty(store.name, names)
  // A key that is limited to `PREFIX/*` cannot see an object named PREFIX, nor read it by mistake.
  if (prefix !== '' && (await bucket.stat(prefix).catch(ignoreDenial)) !== undefined) {
    const problem = `${store.name} is already the name of an S3 object, such as a snapshot`
    if (names.length === 0)
      throw new FolderError(`${problem}: rename that object, or use another prefix`)
    const advice = 'to read the backup later, end the location with / or rename the object'
    uploadOptions.log.warn(
      `continuing, although an S3 object has the same name as the backup; ${advice}`,
      {
        backup: store.name,
      },
    )
  }
  const openSegment = await store.findOpenSegment()
  if (openSegment !== undefined) {
    const start = await readSegmentStart(store, openSegment.name)
    const intervalMs = start?.header.uploadIntervalMs ?? uploadOptions.intervalMs
    // A running agent whose bucket is reachable uploads at least once in this time.
    await checkIsNotGrowing(store, 2 * intervalMs + 2000, uploadOptions)
  }
  await store.cleanUp()
  return { store, unlock: () => store.close() }
}
