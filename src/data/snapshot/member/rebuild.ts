// This module copies a snapshot's database into a new file, as defragmentation would, and replaces
// the old cluster's membership with the new one along the way. It uses constant memory, whatever
// the size of the database.
import type { Files } from '../../../platform/files/files.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import { type Database, openDatabase } from '../../../storage/bbolt/reader.js'
import { type BucketStream, createDatabase, type Item } from '../../../storage/bbolt/writer.js'
import { sortByKey } from '../../../storage/bucket-items.js'
import * as schema from '../../../storage/schema.js'
import { readCompactRevision, revisionAt } from '../keys/key-bucket.js'

interface RebuildOptions {
  members: readonly schema.MemberRecord[]
  /** The position of the last log entry that the new cluster starts with. */
  raft: { index: number; term: number }
  /**
   * Returns the revision at which the new store starts, compacted up to there, or undefined to
   * leave the revisions unchanged. A compaction can have removed the last records, so
   * `compactRevision` may be the higher one.
   */
  chooseRevision(source: { lastRevision: number; compactRevision: number }): number | undefined
  /**
   * Resolves when the source file has been verified. The new file becomes a valid database only
   * after that, and never if this promise rejects.
   */
  verified: Promise<void>
  progress?: ((done: { readBytes: number; totalBytes: number }) => void) | undefined
  signal?: AbortSignal | undefined
}

/** Writes the database of a new cluster to `target`, which must not exist, and syncs it. */
export async function rebuildDatabase(
  source: string,
  target: string,
  options: RebuildOptions,
  files: Files,
): Promise<void> {
  await using database = await openDatabase(source, { files })
  await createDatabase(target, new DatabaseCopier(database, options).buckets(), { files })
}

class DatabaseCopier {
  readonly #database: Database
  readonly #options: RebuildOptions
  /**
   * The revision of the last record copied from the `key` bucket, which is copied before `meta`.
   */
  #lastRevision = 1
  #newRevisionKey: Buffer | undefined
  #readBytes = 0

  constructor(database: Database, options: RebuildOptions) {
    this.#database = database
    this.#options = options
  }

  /**
   * Returns all buckets of the source, plus any of etcd's ten standard buckets that it lacks,
   * because etcd's tools crash without them.
   */
  buckets(): BucketStream[] {
    const names = new Set<string>([...schema.bucketNames, ...this.#database.bucketNames])
    const sorted = [...names].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
    return sorted.map((name) => ({ name, batches: this.#batches(name) }))
  }

  #batches(name: string): BucketStream['batches'] {
    if (name === 'members') return this.#members()
    if (name === 'members_removed') return once([])
    if (name === 'key') return this.#records()
    if (name === 'meta') return this.#meta()
    return this.#leaves(name)
  }

  async *#leaves(name: string): AsyncGenerator<readonly Leaf[]> {
    const totalBytes = this.#database.sizeBytes
    for await (const leaves of this.#database.scanLeaves(name)) {
      this.#options.signal?.throwIfAborted()
      yield leaves
      for (const { bytes } of leaves) this.#readBytes += bytes.length
      this.#options.progress?.({ readBytes: this.#readBytes, totalBytes })
    }
  }

  async *#members(): AsyncGenerator<Item[]> {
    const items = this.#options.members.map((member) => ({
      key: Buffer.from(hexId(member.id)),
      value: Buffer.from(schema.encodeMember(member)),
    }))
    yield sortByKey(items)
  }

  async *#records(): AsyncGenerator<Iterable<Item | Leaf>> {
    const compactRevision = Math.max(0, await readCompactRevision(this.#database))
    for await (const leaves of this.#leaves('key')) {
      for (const leaf of leaves) if (leaf.count > 0) this.#lastRevision = this.#lastRevisionIn(leaf)
      yield leaves
    }
    const revision = this.#options.chooseRevision({
      lastRevision: this.#lastRevision,
      compactRevision,
    })
    if (revision === undefined) return
    this.#newRevisionKey = schema.encodeRevision(revision, 0)
    yield [{ key: this.#newRevisionKey, value: Buffer.alloc(0) }]
  }

  /** Returns the revision of the last record in `leaf`. */
  #lastRevisionIn(leaf: Leaf): number {
    return revisionAt(this.#database, leaf, leaf.count - 1).main
  }

  /**
   * Yields the `meta` bucket of the old cluster, with the consistent index and the term replaced.
   */
  async *#meta(): AsyncGenerator<Item[]> {
    const items = new Map<string, Item>()
    for await (const leaf of this.#database.leaves('meta')) {
      for (const item of leaf) items.set(item.key.toString('latin1'), item)
    }
    const { raft } = this.#options
    const replacements: Item[] = [
      { key: schema.metaKey.consistentIndex, value: schema.encodeUint64(raft.index) },
      { key: schema.metaKey.term, value: schema.encodeUint64(raft.term) },
    ]
    // Schedule a compaction at the new revision. A server executes a scheduled compaction at
    // startup, so reads of all older revisions then fail as compacted.
    if (this.#newRevisionKey !== undefined) {
      replacements.push({
        key: schema.metaKey.scheduledCompactRevision,
        value: this.#newRevisionKey,
      })
    }
    for (const item of replacements) items.set(Buffer.from(item.key).toString('latin1'), item)
    yield sortByKey([...items.values()])
    await this.#options.verified
  }
}

async function* once<T>(batch: T): AsyncGenerator<T> {
  yield batch
}
