// This module writes buckets as a snapshot file: a database, followed by its digest.

import { awaitBoth } from '../../../platform/await-both.js'
import type { Files } from '../../../platform/files/files.js'
import { type Bucket, type BucketStream, writeDatabase } from '../../../storage/bbolt/writer.js'
import { readDigest } from './digest.js'
import { writeThroughPartFile } from './part-file.js'

interface WriteDeps {
  readonly files: Files
  /** Checks the source while the snapshot is written. If it throws, nothing is saved. */
  readonly checkSource?: () => Promise<void>
}

/** Writes the snapshot atomically: `target` appears only after all of it is on disk. */
export async function writeSnapshotFile(
  target: string,
  buckets: readonly (Bucket | BucketStream)[],
  { files, checkSource }: WriteDeps,
): Promise<void> {
  await writeThroughPartFile(target, { files }, async (handle) => {
    const checking = checkSource?.() ?? Promise.resolve()
    await awaitBoth(checking, writeDatabase(handle, buckets, {}))
    const { computed, contentBytes } = await readDigest(handle)
    await handle.write([computed], contentBytes)
  })
}
