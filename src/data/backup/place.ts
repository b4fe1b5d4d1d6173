// place.ts: where a backup is: in a folder, or in a bucket under s3://BUCKET/PREFIX.

import type { Files } from '../../platform/files.js'
import type { Bucket } from '../s3/bucket.js'
import { bucketPlace } from '../s3/place.js'
import { kindOf } from './file-names.js'
import { folderStore, type Store } from './store.js'

/** What a place is looked up with; the context of a command is one of these. */
export interface Surroundings {
  readonly files: Files
  bucket(name: string, endpoint?: string): Promise<Bucket>
}

/** To be read. Whoever writes changes needs lockedStore(). */
export async function storeAt(place: string, { files, bucket }: Surroundings): Promise<Store> {
  const found = bucketPlace(place)
  if (found === undefined) return folderStore(place, files)
  const { BucketStore } = await import('./bucket-store.js')
  const store = new BucketStore(await bucket(found.bucket, found.endpoint), found.name)
  const open = store.open.bind(store)
  const server = found.endpoint === undefined ? '' : `?endpoint=${found.endpoint}`
  // All but changes are read in no order: `files` keeps what has come of them.
  return Object.assign(store, {
    open: (name: string) =>
      ['db', 'keys'].includes(kindOf(name) ?? '')
        ? files.open(`${store.name}/${name}${server}`, 'read')
        : open(name),
  })
}
