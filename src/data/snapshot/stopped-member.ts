// stopped-member.ts: work on the database of a member that does not run. The database is written
// anew beside the old one, as small as its contents, and takes its place when it is on disk. The
// log is not touched.
//
//     DATA/member/tsctl.lock     keeps others out meanwhile
//     DATA/member/snap/db        what is written anew
import path from 'node:path'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import { systemReason } from '../../platform/system-error.js'
import { type Database, openDatabase } from '../../storage/bbolt/reader.js'
import { type BucketStream, createDatabase, type Item } from '../../storage/bbolt/writer.js'
import { lockedByEtcd, takeLock, thisProcess } from '../../storage/dir-lock.js'
import { DataDirError } from '../../storage/errors.js'
import { SnapshotError } from './errors.js'

export interface StoppedMemberParts {
  files: Files
  clock: Clock
  /** How long to wait for a process that uses the directory; absent: not at all. */
  timeoutMs?: number
  progress?: (amount: { doneBytes: number; totalBytes: number }) => void
  /** Gives up and leaves everything as it was. */
  signal?: AbortSignal
}

/** Between two looks at a directory in use. */
const lookAgainMs = 100

const dbOf = (dataDir: string): string => `${dataDir}/member/snap/db`

/** Sizes in bytes. @throws SnapshotError, DataDirError if the member runs, CorruptionError */
export async function defragmentMember(
  dataDir: string,
  parts: StoppedMemberParts,
): Promise<{ before: number; after: number }> {
  const { files } = parts
  const sizeOf = async (): Promise<number> => (await files.stat(dbOf(dataDir)))?.size ?? 0
  return withDatabase(dataDir, parts, async (database) => {
    const before = await sizeOf()
    await rewrite(database, parts)
    return { before, after: await sizeOf() }
  })
}

/** Opens the database of a member that nobody else can start meanwhile. */
export async function withDatabase<T>(
  dataDir: string,
  parts: StoppedMemberParts,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const { files } = parts
  const file = dbOf(dataDir)
  if (!(await files.exists(file))) {
    throw new SnapshotError(`stat ${file}: no such file or directory`)
  }
  const unlock = await locked(dataDir, parts)
  try {
    await using database = await openDatabase(file, { files })
    return await work(database)
  } finally {
    await unlock()
  }
}

/** Other items in the place of those of a bucket, which has to be a small one. */
export type Changes = Readonly<Record<string, (items: readonly Item[]) => readonly Item[]>>

/** Writes the database anew. */
export async function rewrite(
  database: Database,
  { files, progress, signal }: StoppedMemberParts,
  changes: Changes = {},
): Promise<void> {
  const totalBytes = database.sizeBytes
  let doneBytes = 0
  async function* passing(name: string): BucketStream['batches'] {
    for await (const leaves of database.passing(name)) {
      signal?.throwIfAborted()
      yield leaves
      for (const { bytes } of leaves) doneBytes += bytes.length
      progress?.({ doneBytes, totalBytes })
    }
  }
  async function* changed(name: string, change: Changes[string]): AsyncGenerator<Iterable<Item>> {
    const items: Item[] = []
    for await (const leaf of database.leaves(name)) items.push(...leaf)
    yield change(items)
  }
  const buckets = database.bucketNames.map((name): BucketStream => {
    const change = changes[name]
    return { name, batches: change === undefined ? passing(name) : changed(name, change) }
  })
  await replace(database.file, buckets, files)
}

async function replace(file: string, buckets: readonly BucketStream[], files: Files) {
  // etcd removes files of this name when it starts, so nothing is left behind for good.
  const beside = `${file}.tmp.1`
  await files.remove(beside)
  try {
    await createDatabase(beside, buckets, { files })
    // The member runs as somebody else than the person who repairs it.
    await files.copyOwner?.(file, beside)
    await files.rename(beside, file)
    await files.syncDir(path.dirname(file))
  } catch (error) {
    await files.remove(beside)
    if (!(error instanceof Error && 'syscall' in error)) throw error
    throw new SnapshotError(systemReason('write', beside, error), { cause: error })
  }
}

/** The function returned gives the directory free. */
async function locked(
  dataDir: string,
  { files, clock, timeoutMs = 0, signal }: StoppedMemberParts,
): Promise<() => Promise<void>> {
  const owner = await thisProcess(files)
  const startedMs = clock.now()
  for (;;) {
    try {
      const unlock = await takeLock(`${dataDir}/member/tsctl.lock`, owner, files)
      const held = await lockedByEtcd([dbOf(dataDir)], files)
      if (held === undefined) return unlock
      await unlock()
      throw new DataDirError(`data-dir "${dataDir}" is in use by process ${held.pid ?? 'unknown'}`)
    } catch (error) {
      const isOver = clock.now() - startedMs >= timeoutMs
      if (!(error instanceof DataDirError) || isOver) throw error
    }
    signal?.throwIfAborted()
    await new Promise<void>((resolve) => clock.after(lookAgainMs, resolve).hold?.())
  }
}
