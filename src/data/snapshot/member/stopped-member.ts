// This module modifies the database of a stopped member. It writes a new, defragmented database
// next to the old one, and renames it into place once it is on disk. The WAL is not touched.
//
//     DATA/member/tsctl.lock     keeps other processes out in the meantime
//     DATA/member/snap/db        the file that is rewritten

import type { Files } from '../../../platform/files/files.js'
import { replaceFile } from '../../../platform/files/replace-file.js'
import { OperatingError } from '../../../platform/operating-error.js'
import { formatSystemError } from '../../../platform/system-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import { checkMetaPages, type Database, openDatabase } from '../../../storage/bbolt/reader.js'
import { type BucketStream, createDatabase, type Item } from '../../../storage/bbolt/writer.js'
import { currentProcessOwner } from '../../../storage/dir-lock.js'
import { DataDirError } from '../../../storage/errors.js'
import {
  describeHolder,
  findEtcdBeforeWriting,
  isDatabaseLocked,
} from '../../../storage/etcd-lock.js'
import { lockMember } from '../../../storage/member-lock.js'
import { checkNotBeingReplaced } from '../../../storage/replacement-marker.js'
import { segmentPaths } from '../../../storage/wal/segment.js'
import { SnapshotError } from '../errors.js'
import type { Progress } from '../progress.js'

export interface StoppedMemberDeps {
  files: Files
  clock: Clock
  /** How long to wait for another process to release the directory. The default is not to wait. */
  timeoutMs?: number
  /** Whether to continue if the system cannot tell whether etcd is using the directory. */
  assumesStopped?: boolean
  progress?: Progress
  /** Receives the new path of a damaged database that is kept beside its replacement. */
  onDamagedKept?(file: string): void
  /** Aborts the operation and leaves everything unchanged. */
  signal?: AbortSignal
}

/** Thrown before anything is changed if the system cannot tell whether the member is running. */
export class UnknownUseError extends OperatingError {
  readonly code = 'unknownDirectoryUse'
}

/** The interval between attempts to lock a directory that is in use. */
const lockRetryMs = 100

const databasePath = (dataDir: string): string => `${dataDir}/member/snap/db`

/**
 * Defragments the database, and returns its size in bytes before and after. Throws SnapshotError,
 * CorruptionError, or DataDirError if the member is running.
 */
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

/**
 * Calls `action` with the member's database, holding a lock that keeps the member from starting.
 */
export async function withLockedDatabase<T>(
  dataDir: string,
  deps: StoppedMemberDeps,
  action: (database: Database) => Promise<T>,
): Promise<T> {
  const { files } = deps
  const file = databasePath(dataDir)
  await checkNotBeingReplaced({ dataDir, walDir: `${dataDir}/member/wal` }, files)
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

/**
 * Functions that replace the items of a bucket, by bucket name. Each bucket that has such a
 * function is loaded completely, so it must fit in memory.
 */
export type BucketChanges = Readonly<Record<string, (items: readonly Item[]) => readonly Item[]>>

/** Rewrites the database, applying `changes`, and closes `database`. */
export async function rewriteDatabase(
  database: Database,
  deps: StoppedMemberDeps,
  changes: BucketChanges = {},
): Promise<void> {
  const { progress, signal } = deps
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
  await replaceDatabase(database, buckets, deps)
}

async function replaceDatabase(
  database: Database,
  buckets: readonly BucketStream[],
  deps: StoppedMemberDeps,
): Promise<void> {
  const { files } = deps
  const { file } = database
  // etcd removes files with this name at startup, so a crash leaves nothing behind permanently.
  const tempFile = `${file}.tmp.1`
  await replaceFile(file, { files, tempFile }, async () => {
    await createDatabase(tempFile, buckets, { files })
    // Keep the file's owner, because the member usually runs as a different user than this command.
    await files.copyOwner?.(file, tempFile)
    await database.close() // Windows cannot replace an open file.
    // A supervisor can have started etcd in the meantime, which would continue on the old file.
    if (await isDatabaseLocked(file, files))
      throw new DataDirError(`${file} is now in use by another process; nothing was changed`)
    await keepIfDamaged(file, deps)
  }).catch((error: unknown) => {
    if (!(error instanceof Error && 'syscall' in error)) throw error
    throw new SnapshotError(formatSystemError('write', tempFile, error), { cause: error })
  })
}

/**
 * If a meta page is damaged, the rewrite may have read the commit before the last one. Only a
 * salvage finds the pages of the last commit, so they must not be deleted.
 */
async function keepIfDamaged(file: string, deps: StoppedMemberDeps): Promise<void> {
  const { files, clock } = deps
  await using handle = await files.open(file, 'read')
  const [damage] = await checkMetaPages(file, handle)
  if (damage === undefined) return
  if (files.link === undefined) throw damage
  const copy = `${file}.${clock.wall()}.broken`
  await files.link(file, copy)
  deps.onDamagedKept?.(copy)
}

/** Locks the data directory, and returns a function that unlocks it. */
export async function lockDataDir(
  dataDir: string,
  deps: StoppedMemberDeps & { walDir?: string },
): Promise<() => Promise<void>> {
  const { files, clock, timeoutMs = 0, signal } = deps
  const owner = await currentProcessOwner(files)
  const startedMs = clock.now()
  for (;;) {
    try {
      const { release: unlock } = await lockMember(dataDir, { files, owner })
      await checkNotUsedByEtcd(dataDir, deps).catch(async (error) => {
        await unlock()
        throw error
      })
      return unlock
    } catch (error) {
      const hasTimedOut = clock.now() - startedMs >= timeoutMs
      if (!(error instanceof DataDirError) || hasTimedOut) throw error
    }
    signal?.throwIfAborted()
    await new Promise<void>((resolve) => clock.after(lockRetryMs, resolve).hold?.())
  }
}

export async function checkNotUsedByEtcd(
  dataDir: string,
  { files, assumesStopped, walDir }: StoppedMemberDeps & { walDir?: string },
): Promise<undefined> {
  const segments = await segmentPaths(`${dataDir}/member/wal`, files)
  if (walDir !== undefined) segments.push(...(await segmentPaths(walDir, files)))
  const locked = await findEtcdBeforeWriting({ dbFile: databasePath(dataDir), segments }, files)
  if (typeof locked === 'object') {
    throw new DataDirError(`data-dir "${dataDir}" is in use by ${describeHolder(locked)}`)
  }
  if (locked === 'unknown' && !assumesStopped) {
    throw new UnknownUseError(`this system cannot tell whether etcd is using data-dir "${dataDir}"`)
  }
}
