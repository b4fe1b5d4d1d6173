// stopped-member.ts: work on the database of a member that does not run. The database is written
// anew beside the old one, as small as its contents, and takes its place when it is on disk. The
// log is not touched.
//
//     DATA/member/tsctl.lock     keeps others out meanwhile
//     DATA/member/snap/db        what is written anew
import path from 'node:path'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import { formatSystemError } from '../../platform/system-error.js'
import { type Database, openDatabase } from '../../storage/bbolt/reader.js'
import { type BucketStream, createDatabase, type Item } from '../../storage/bbolt/writer.js'
import { acquireLock, currentProcessOwner, findFileLockedByEtcd } from '../../storage/dir-lock.js'
import { DataDirError } from '../../storage/errors.js'
import { SnapshotError } from './errors.js'

export interface StoppedMemberDeps {
  files: Files
  clock: Clock
  /** How long to wait for a process that uses the directory; absent: not at all. */
  timeoutMs?: number
  progress?: (amount: { doneBytes: number; totalBytes: number }) => void
  /** Gives up and leaves everything as it was. */
  signal?: AbortSignal
}

/** Between two looks at a directory in use. */
const lockRetryMs = 100

const databasePath = (dataDir: string): string => `${dataDir}/member/snap/db`

/** Sizes in bytes. @throws SnapshotError, DataDirError if the member runs, CorruptionError */
export async function defragmentMember(
  dataDir: string,
  deps: StoppedMemberDeps,
): Promise<{ before: number; after: number }> {
  const { files } = deps
  const databaseSize = async (): Promise<number> =>
    (await files.stat(databasePath(dataDir)))?.size ?? 0
  return withLockedDatabase(dataDir, deps, async (database) => {
    const before = await databaseSize()
    await rewriteDatabase(database, deps)
    return { before, after: await databaseSize() }
  })
}

/** Opens the database of a member that nobody else can start meanwhile. */
export async function withLockedDatabase<T>(
  dataDir: string,
  deps: StoppedMemberDeps,
  action: (database: Database) => Promise<T>,
): Promise<T> {
  const { files } = deps
  const file = databasePath(dataDir)
  if (!(await files.exists(file))) {
    throw new SnapshotError(`stat ${file}: no such file or directory`)
  }
  const unlock = await lockDataDir(dataDir, deps)
  try {
    await using database = await openDatabase(file, { files })
    return await action(database)
  } finally {
    await unlock()
  }
}

/** Other items in the place of those of a bucket, which has to be a small one. */
export type BucketChanges = Readonly<Record<string, (items: readonly Item[]) => readonly Item[]>>

/** Writes the database anew. */
export async function rewriteDatabase(
  database: Database,
  { files, progress, signal }: StoppedMemberDeps,
  changes: BucketChanges = {},
): Promise<void> {
  const totalBytes = database.sizeBytes
  let doneBytes = 0
  async function* copyBucket(name: string): BucketStream['batches'] {
    for await (const leaves of database.scanLeaves(name)) {
      signal?.throwIfAborted()
      yield leaves
      for (const { bytes } of leaves) doneBytes += bytes.length
      progress?.({ doneBytes, totalBytes })
    }
  }
  async function* changeBucket(
    name: string,
    change: BucketChanges[string],
  ): AsyncGenerator<Iterable<Item>> {
    const items: Item[] = []
    for await (const leaf of database.leaves(name)) items.push(...leaf)
    yield change(items)
  }
  const buckets = database.bucketNames.map((name): BucketStream => {
    const change = changes[name]
    return { name, batches: change === undefined ? copyBucket(name) : changeBucket(name, change) }
  })
  await replaceDatabase(database.file, buckets, files)
}

async function replaceDatabase(file: string, buckets: readonly BucketStream[], files: Files) {
  // etcd removes files of this name when it starts, so nothing is left behind for good.
  const tempFile = `${file}.tmp.1`
  await files.remove(tempFile)
  try {
    await createDatabase(tempFile, buckets, { files })
    // The member runs as somebody else than the person who repairs it.
    await files.copyOwner?.(file, tempFile)
    await files.rename(tempFile, file)
    await files.syncDir(path.dirname(file))
  } catch (error) {
    await files.remove(tempFile)
    if (!(error instanceof Error && 'syscall' in error)) throw error
    throw new SnapshotError(formatSystemError('write', tempFile, error), { cause: error })
  }
}

/** The function returned gives the directory free. */
async function lockDataDir(
  dataDir: string,
  { files, clock, timeoutMs = 0, signal }: StoppedMemberDeps,
): Promise<() => Promise<void>> {
  const owner = await currentProcessOwner(files)
  const startedMs = clock.now()
  for (;;) {
    try {
      const unlock = await acquireLock(`${dataDir}/member/tsctl.lock`, owner, files)
      const holder = await findFileLockedByEtcd([databasePath(dataDir)], files)
      if (holder === undefined) return unlock
      await unlock()
      throw new DataDirError(
        `data-dir "${dataDir}" is in use by process ${holder.pid ?? 'unknown'}`,
      )
    } catch (error) {
      const hasTimedOut = clock.now() - startedMs >= timeoutMs
      if (!(error instanceof DataDirError) || hasTimedOut) throw error
    }
    signal?.throwIfAborted()
    await new Promise<void>((resolve) => clock.after(lockRetryMs, resolve).hold?.())
  }
}
