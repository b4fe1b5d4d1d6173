// This module copies a snapshot's database into a new file, as defragmentation would, and replaces
// the old cluster's membership with the new one along the way. It uses constant memory, whatever
// the size of the database.
import type { Files } from '../../../platform/files.js'
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import { type Database, openDatabase } from '../../../storage/bbolt/reader.js'
import { type BucketStream, createDatabase, type Item } from '../../../storage/bbolt/writer.js'
import * as schema from '../../../storage/schema.js'
import { invalidRecordMessage, SnapshotError } from '../errors.js'

interface RebuildOptions {
  members: readonly schema.MemberRecord[]
  /** The position of the last log entry that the new cluster starts with. */
  raft: { index: number; term: number }
  /** The amount to add to the last revision; 0 leaves the revisions unchanged. */
  bumpRevision: number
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
      key: Buffer.from(schema.formatMemberHex(member.id)),
      value: Buffer.from(schema.encodeMember(member)),
    }))
    yield items.sort((a, b) => Buffer.compare(a.key, b.key))
  }

  async *#records(): AsyncGenerator<Iterable<Item | Leaf>> {
    for await (const leaves of this.#leaves('key')) {
      for (const leaf of leaves) if (leaf.count > 0) this.#lastRevision = this.#lastRevisionIn(leaf)
      yield leaves
    }
    if (this.#options.bumpRevision > 0)
      yield [{ key: this.#bumpedRevisionKey(), value: Buffer.alloc(0) }]
  }

  /** Returns the revision of the last record in `leaf`. */
  #lastRevisionIn(leaf: Leaf): number {
    const last = leaf.count - 1
    const revision = schema.decodeRevision(leaf.bytes, leaf.keyStart(last), leaf.valueStart(last))
    if (revision !== undefined) return revision.main
    throw new SnapshotError(invalidRecordMessage(this.#database.file, leaf.offset(last)))
  }

  /**
   * Yields the `meta` bucket of the old cluster, with the consistent index and the term replaced.
   */
  async *#meta(): AsyncGenerator<Item[]> {
    const items = new Map<string, Item>()
    for await (const leaf of this.#database.leaves('meta')) {
      for (const item of leaf) items.set(item.key.toString('latin1'), item)
    }
    const { raft, bumpRevision } = this.#options
    const replacements: Item[] = [
      { key: schema.metaKey.consistentIndex, value: schema.encodeUint64(raft.index) },
      { key: schema.metaKey.term, value: schema.encodeUint64(raft.term) },
    ]
    // Schedule a compaction at the bumped revision. A server executes a scheduled compaction at
    // startup, so reads of all older revisions then fail as compacted.
    if (bumpRevision > 0) {
      replacements.push({
        key: schema.metaKey.scheduledCompactRevision,
        value: this.#bumpedRevisionKey(),
      })
    }
    for (const item of replacements) items.set(Buffer.from(item.key).toString('latin1'), item)
    yield [...items.values()].sort((a, b) => Buffer.compare(a.key, b.key))
    await this.#options.verified
  }

  #bumpedRevisionKey(): Buffer {
    const main = this.#lastRevision + this.#options.bumpRevision
    if (Number.isSafeInteger(main)) return schema.encodeRevision(main, 0)
    throw new SnapshotError(
      `--bump-revision would result in revision ${main}, which exceeds the maximum`,
    )
  }
}

async function* once<T>(batch: T): AsyncGenerator<T> {
  yield batch
}
