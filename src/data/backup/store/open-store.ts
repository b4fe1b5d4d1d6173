// This module opens a backup for reading, given its location: a directory, or s3://BUCKET/PREFIX.

import type { Files } from '../../../platform/files/files.js'
import type { Bucket } from '../../s3/bucket.js'
import { ignoreDenial } from '../../s3/errors.js'
import { parseS3Location, type S3Location } from '../../s3/location.js'
import { endMarkerName } from './bucket-layout.js'
import { fileKindOf } from './file-names.js'
import type { ReadOptions } from './object-reader.js'
import { createFolderStore, FolderError, type Store } from './store.js'

/** Access to the file system and to buckets. A command's context satisfies this interface. */
export interface StoreDeps {
  readonly files: Files
  openBucket(name: string, endpoint?: string): Promise<Bucket>
}

const endpointQueryOf = ({ endpoint }: S3Location): string =>
  endpoint === undefined ? '' : `?endpoint=${endpoint}`

/** Returns whether the folder at `location` contains files of a continuous backup. */
export const hasBackupFiles = async (location: string, files: Files): Promise<boolean> =>
  (await files.list(location)).some((name) => fileKindOf(name) !== undefined)

/**
 * Throws FolderError if the existing file `location` is an object that has the name of a backup. A
 * bucket can hold both `prod` and `prod/…`, and the object is usually an old snapshot.
 */
export async function rejectHiddenBackup(location: string, files: Files): Promise<void> {
  const bucketLocation = parseS3Location(location)
  if (bucketLocation === undefined) return
  const url = `s3://${bucketLocation.bucket}/${bucketLocation.objectName}`
  const problem = `${url} is the name of both an S3 object and a backup folder`
  if (await hasBackupFiles(location, files).catch(ignoreDenial))
    throw new FolderError(`${problem}: use ${url}/ for the backup, or rename the object`)
  // MinIO lists nothing below the name of an object, but still serves what is there.
  const firstMarker = `${url}/${endMarkerName(undefined)}${endpointQueryOf(bucketLocation)}`
  if (await files.exists(firstMarker).catch(ignoreDenial))
    throw new FolderError(`${problem}, and the object hides the backup's files: rename the object`)
}

/** Opens the backup at `location` for reading. Use `lockStore` to write changes. */
export async function openStore(
  location: string,
  { files, openBucket }: StoreDeps,
  readOptions?: ReadOptions,
): Promise<Store> {
  const bucketLocation = parseS3Location(location)
  if (bucketLocation === undefined) return createFolderStore(location, files)
  const { BucketStore } = await import('./bucket-store.js')
  const store = new BucketStore(
    await openBucket(bucketLocation.bucket, bucketLocation.endpoint),
    bucketLocation.objectName,
  )
  const openUncached = store.open.bind(store)
  const endpointQuery = endpointQueryOf(bucketLocation)
  // Snapshots and key indexes are read at random offsets, so open them through `files`, which also
  // handles s3:// URLs and caches what it has downloaded.
  return Object.assign(store, {
    open: (name: string) =>
      ['db', 'keys'].includes(fileKindOf(name) ?? '')
        ? files.open(`${store.name}/${name}${endpointQuery}`, 'read')
        : openUncached(name, readOptions),
  })
}
