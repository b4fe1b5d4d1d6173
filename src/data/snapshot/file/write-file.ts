// This module writes buckets as a snapshot file: a database, followed by its digest.
import type { Files } from '../../../platform/files.js'
import { replaceFile } from '../../../platform/replace-file.js'
import { type Bucket, type BucketStream, createDatabase } from '../../../storage/bbolt/writer.js'
import { awaitBoth } from '../await-both.js'
import { readDigest } from './digest.js'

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
  const tempFile = `${target}.part`
  await replaceFile(target, { files, tempFile }, async () => {
    const checking = checkSource?.() ?? Promise.resolve()
    await awaitBoth(checking, createDatabase(tempFile, buckets, { files }))
    await appendDigest(tempFile, files)
  })
}

async function appendDigest(file: string, files: Files): Promise<void> {
  await using handle = await files.open(file, 'write')
  const { computed, contentBytes } = await readDigest(handle)
  await handle.write([computed], contentBytes)
  await handle.sync()
}
