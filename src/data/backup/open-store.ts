// place.ts: where a backup is: in a folder, or in a bucket under s3://BUCKET/PREFIX.

import type { Files } from '../../platform/files.js'
import type { Bucket } from '../s3/bucket.js'
import { parseS3Location } from '../s3/location.js'
import { fileKindOf } from './file-names.js'
import { folderStore, type Store } from './store.js'

/** What a place is looked up with; the context of a command is one of these. */
export interface StoreDeps {
  readonly files: Files
  bucket(name: string, endpoint?: string): Promise<Bucket>
}

/** To be read. Whoever writes changes needs lockedStore(). */
export async function openStore(location: string, { files, bucket }: StoreDeps): Promise<Store> {
  const bucketLocation = parseS3Location(location)
  if (bucketLocation === undefined) return folderStore(location, files)
  const { BucketStore } = await import('./bucket-store.js')
  const store = new BucketStore(
    await bucket(bucketLocation.bucket, bucketLocation.endpoint),
    bucketLocation.name,
  )
  const openUncached = store.open.bind(store)
  const endpointQuery =
    bucketLocation.endpoint === undefined ? '' : `?endpoint=${bucketLocation.endpoint}`
  // All but changes are read in no order: `files` keeps what has come of them.
  return Object.assign(store, {
    open: (name: string) =>
      ['db', 'keys'].includes(fileKindOf(name) ?? '')
        ? files.open(`${store.name}/${name}${endpointQuery}`, 'read')
        : openUncached(name),
  })
}
