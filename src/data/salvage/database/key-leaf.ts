// A `KeyLeaf` describes an intact leaf of the `key` bucket. The salvage plans with these
// descriptions, and reads the records only when it needs them.
import { Leaf } from '../../../storage/bbolt/leaf.js'
import { CorruptionError } from '../../../storage/errors.js'
import type { Revision } from '../../../storage/mvcc/key-index.js'
import { parseKeyValue, tombstoneSize } from '../../../storage/mvcc/key-value.js'
import { decodeRevision, type RevisionKey } from '../../../storage/schema.js'

/** The revisions are not nested objects, because a gigabyte has 250,000 leaves. */
export interface KeyLeaf {
  /** The position of the leaf in the `LeafStore`. */
  readonly offset: number
  readonly sizeBytes: number
  readonly firstMain: number
  readonly firstSub: number
  readonly lastMain: number
  readonly lastSub: number
  /** The highest revision that lacks a record between two records of this leaf, or 0. */
  readonly lastSkipped: number
}

export const firstOf = (leaf: KeyLeaf): Revision => ({ main: leaf.firstMain, sub: leaf.firstSub })
export const lastOf = (leaf: KeyLeaf): Revision => ({ main: leaf.lastMain, sub: leaf.lastSub })

export const compareLeaves = (a: KeyLeaf, b: KeyLeaf): number =>
  a.firstMain - b.firstMain || a.firstSub - b.firstSub

/** Returns whether `next` can be the record that was written directly after `previous`. */
export const isSuccessor = (previous: Revision, next: Revision): boolean =>
  next.sub === 0
    ? next.main === previous.main + 1
    : next.main === previous.main && next.sub === previous.sub + 1

/** Returns the revision of the record that was written directly before `revision`. */
export const revisionBefore = ({ main, sub }: Revision): number => (sub === 0 ? main - 1 : main)

/** A scan meets many invalid pages, and creating an error for each of them would be slow. */
const invalidLeaf = new CorruptionError('database', {
  file: '',
  offset: 0,
  expected: 'a leaf',
  found: 'invalid data',
})

/** Parses a page as a leaf whose items are contiguous, as bbolt writes them. */
export function tryParseLeaf(
  data: Buffer,
  { offset, holdsBuckets = false }: { offset: number; holdsBuckets?: boolean },
): Leaf | undefined {
  try {
    const leaf = new Leaf({ data, count: data.readUInt16LE(10), offset, holdsBuckets }, () => {
      return invalidLeaf
    })
    return leaf.packedBytes() === undefined ? undefined : leaf
  } catch (error) {
    if (error === invalidLeaf) return undefined
    throw error
  }
}

/** Describes the leaf at `offset`. Returns undefined unless all of its items are valid records. */
export function describeKeyLeaf(leaf: Leaf, offset: number): KeyLeaf | undefined {
  let first: Revision | undefined
  let last: Revision | undefined
  let lastSkipped = 0
  for (let index = 0; index < leaf.count; index++) {
    const revision = decodeRevision(leaf.bytes, leaf.keyStart(index), leaf.valueStart(index))
    const value = { start: leaf.valueStart(index), end: leaf.valueEnd(index) }
    if (revision === undefined || !isValidRecord(leaf.bytes, value, revision)) return undefined
    if (last !== undefined && !isSuccessor(last, revision)) lastSkipped = revisionBefore(revision)
    first ??= revision
    last = revision
  }
  if (first === undefined || last === undefined) return undefined
  return {
    offset,
    sizeBytes: leaf.bytes.length,
    firstMain: first.main,
    firstSub: first.sub,
    lastMain: last.main,
    lastSub: last.sub,
    lastSkipped,
  }
}

export function isValidRecord(
  bytes: Buffer,
  { start, end }: { start: number; end: number },
  { main, tombstone }: RevisionKey,
): boolean {
  const size = end - start
  // `snapshot restore --bump-revision` writes an empty record.
  if (size === 0) return !tombstone
  const record = parseKeyValue(bytes, start, end)
  if (record === undefined || record.keyStart === record.keyEnd) return false
  if (tombstone) return size === tombstoneSize(record.keyEnd - record.keyStart)
  const { modRevision, createRevision, version } = record.fields
  return modRevision === main && createRevision <= main && version > 0
}
