// This module adapts a bucket whose server has no conditional writes.
import type { Bucket } from './bucket.js'
import { BucketError } from './errors.js'

/**
 * Returns a bucket that implements `ifAbsent` with a lookup before the write. The two requests are
 * not atomic, so this is safe only if there is a single writer.
 */
export const forSingleWriter = (bucket: Bucket): Bucket => ({
  name: bucket.name,
  list: (prefix) => bucket.list(prefix),
  stat: (name) => bucket.stat(name),
  read: (name, from, to, etag) => bucket.read(name, from, to, etag),
  createUpload: (name) => bucket.createUpload(name),
  remove: (names) => bucket.remove(names),
  abortUploads: (isOwn) => bucket.abortUploads(isOwn),
  async write(name, content, { ifAbsent = false } = {}) {
    const existing = ifAbsent ? await bucket.stat(name) : undefined
    if (existing === undefined) return bucket.write(name, content)
    // An earlier attempt may have succeeded even though its response was lost.
    const hasSameSize = existing.size === content.length
    if (hasSameSize && (await bucket.read(name, 0, content.length)).equals(content)) return
    throw new BucketError(`${bucket.name}/${name} already exists`, { code: 'EEXIST' })
  },
})
