// A test helper that builds one item of the key bucket as it appears in a page of a db file.
import type { BucketRecord } from '../../../src/storage/mvcc/store.js'

/** `key` is an encoded revision, `value` an encoded KeyValue. */
export function bucketRecord(key: Buffer, value: Buffer): BucketRecord {
  // Surround the item with other bytes, as neighboring items do in a real page.
  const bytes = Buffer.concat([Buffer.from([0x0a]), key, value, Buffer.from([0x2a, 0x30])])
  const valueStart = 1 + key.length
  return { bytes, keyStart: 1, valueStart, valueEnd: valueStart + value.length }
}
