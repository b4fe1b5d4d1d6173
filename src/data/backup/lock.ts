// lock.ts: one follower for each backup. The lock of a folder names its process, so that one which
// was killed holds up nobody on its machine. On another machine a second follower is noticed when
// it makes a file: writer.ts. In a bucket a follower is known by what it writes, and whoever writes
// behind another one stops: objects.ts.
import path from 'node:path'
import { pause } from '../../connection/retry.js'
import type { Files } from '../../platform/files.js'
import { takeLock, thisProcess } from '../../storage/dir-lock.js'
import { DataDirError } from '../../storage/errors.js'
import type { Bucket } from '../s3/bucket.js'
import { bucketPlace } from '../s3/place.js'
import { kindOf } from './file-names.js'
import type { Uploading } from './growing-object.js'
import type { Surroundings } from './place.js'
import { folderStore, type Store } from './store.js'

const lockName = 'follow.lock'

/** Nobody may write here. */
export class FolderError extends Error {
  override readonly name = 'FolderError'
}

export interface Locked {
  readonly store: Store
  unlock(): Promise<void>
}

/** For whoever writes changes. What has other files in it is none of ours. */
export async function lockedStore(
  place: string,
  { files, bucket }: Surroundings,
  uploading: Uploading,
): Promise<Locked> {
  const found = bucketPlace(place)
  if (found === undefined) return lockedFolder(place, files)
  return lockedBucket(await bucket(found.bucket, found.endpoint), found.name, uploading)
}

/** Makes the folder if it is not there. */
export async function lockedFolder(folder: string, files: Files): Promise<Locked> {
  await files.makeDir(folder)
  checkOwner(folder, await files.list(folder))
  const owner = await thisProcess(files)
  const unlock = await takeLock(path.join(folder, lockName), owner, files).catch((error) => {
    if (!(error instanceof DataDirError)) throw error
    const [who = 'another process'] = /process \d+/.exec(error.message) ?? []
    throw new FolderError(`${folder} is written by ${who} already`, { cause: error })
  })
  return { store: folderStore(folder, files), unlock }
}

function checkOwner(place: string, names: readonly string[]): void {
  const isOurs = names.some((name) => name.startsWith('follow.') || kindOf(name) !== undefined)
  if (isOurs || names.length === 0) return
  throw new FolderError(`${place} has other files, such as ${names[0]}: name an empty folder`)
}

/** Longer than a follower is silent, if its bucket answers. */
const silenceMs = (everyMs: number): number => 2 * everyMs + 2000

export async function lockedBucket(
  bucket: Bucket,
  prefix: string,
  uploading: Uploading,
): Promise<Locked> {
  const { BucketStore } = await import('./bucket-store.js')
  const store = new BucketStore(bucket, prefix, uploading)
  checkOwner(
    store.name,
    (await store.list()).map((file) => file.name),
  )
  const end = await store.openEnd()
  if (end !== undefined) {
    const waitMs = silenceMs(uploading.everyMs)
    const doubt = 'the last follower did not say that it has stopped'
    uploading.tell(`${doubt}: looks for ${Math.ceil(waitMs / 1000)} s whether it still writes`)
    await pause(uploading, waitMs, { signal: uploading.signal })
    if ((await store.openEnd()) !== end) {
      throw new FolderError(`${store.name} is written by another follower already`)
    }
  }
  await store.tidy()
  return { store, unlock: () => store.close() }
}
