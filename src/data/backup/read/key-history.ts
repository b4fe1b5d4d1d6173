// This module reads everything that a backup has recorded about a range of keys: first the old
// revisions that the oldest snapshot still contains, then every later change with the time at which
// it happened.
//
// The later changes come from segments (files of changes). Where changes are lost, reading
// continues with the next snapshot. Times are estimated from samples, which record the cluster's
// revision at a point in time.
import { type Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { decodeRevision, revisionKeySize } from '../../../storage/schema.js'
import { readRecordChanges } from '../../snapshot/keys/changes.js'
import { type Interval, isInInterval } from '../../snapshot/keys/interval.js'
import { keyAt } from '../../snapshot/keys/key-bucket.js'
import type { KeyEntry } from '../../snapshot/keys/key-window.js'
import { BrokenListError } from '../../snapshot/keys/merge-key-lists.js'
import type { ChangeFilter } from '../../snapshot/keys/record.js'
import { checkRecord, type Records, type SortedRecords } from '../../snapshot/keys/records.js'
import type { Coverage, RevisionRange } from '../chain/ranges.js'
import type { Segment } from '../chain/runs.js'
import { type FrameChunk, frameKind, readFrameChunks } from '../format/frames.js'
import { openIndex } from '../format/key-index.js'
import { ChangeBlock, changeAt, isDeletionAt, revisionAt } from '../format/records.js'
import { decodeSample } from '../format/samples.js'
import type { RevisionSample } from '../format/segment-header.js'
import type { Store } from '../store/store.js'
import { openMomentRecords } from './moment.js'

export interface KeyHistoryOptions {
  interval: Interval
  /** Only changes after this revision are included. */
  after?: number
  /** The last revision to include. */
  revision: number
  /**
   * Filters the changes that come from segments. It may also be called for changes outside the
   * range that `after` and `revision` define.
   */
  isWanted?: ChangeFilter | undefined
}

/**
 * Returns the coverages (revision ranges that are restorable from one snapshot) that end at a later
 * revision than all earlier coverages. The others add no changes up to `revision`.
 */
export function selectExtending(coverages: readonly Coverage[], revision: number): Coverage[] {
  const selected: Coverage[] = []
  for (const coverage of coverages) {
    const reached = selected.at(-1)?.to ?? 0
    if (reached < Math.min(coverage.to, revision) && coverage.from <= revision)
      selected.push(coverage)
  }
  return selected
}

/**
 * Returns the revisions whose changes `readKeyHistory` may lack. A snapshot keeps only the last put
 * of each key up to its compaction revision, and no deletion.
 */
export function findMissingChanges(
  coverages: readonly Coverage[],
  revision: number,
): RevisionRange[] {
  const selected = selectExtending(coverages, revision)
  return selected
    .slice(1)
    .map(({ snapshot }, index) => ({
      from: (selected[index]?.to ?? 0) + 1,
      to: snapshot.compactRevision,
    }))
    .filter(({ from, to }) => from <= to)
}

/** Yields the changes to the keys in revision order. `coverages` must belong to one history. */
export async function* readKeyHistory(
  store: Store,
  coverages: readonly Coverage[],
  { interval, after = 0, revision, isWanted }: KeyHistoryOptions,
): AsyncGenerator<readonly Change[], void, undefined> {
  let yieldedRevision = after
  const newChanges = (changes: readonly Change[]): readonly Change[] =>
    changes.filter((change) => change.revision > yieldedRevision && change.revision <= revision)
  for (const { snapshot, segments } of selectExtending(coverages, revision)) {
    const last = Math.min(snapshot.revision, revision)
    if (last > after) {
      const moment = { revision: last, snapshot, segments: [] }
      await using records = await openMomentRecords(store, moment)
      const indexedChanges = await readChangesByIndex(records, interval)
      if (indexedChanges !== undefined) yield newChanges(indexedChanges)
      else
        for await (const changes of readRecordChanges(records, interval, last))
          yield newChanges(changes)
    }
    yieldedRevision = Math.max(yieldedRevision, last)
    const estimator = new ChangeTimeEstimator()
    for (const [index, file] of segments.entries()) {
      if (file.header.after >= revision) break
      if (
        (file.lastRevision >= after && hasSamplesForNext(file, segments[index + 1])) ||
        (file.lastRevision > after && (await mayContain(store, file, interval)))
      ) {
        for await (const changes of readSegmentChanges(store, file, {
          interval,
          isWanted,
          estimator,
        }))
          yield newChanges(changes)
      }
      yieldedRevision = Math.max(yieldedRevision, Math.min(file.lastRevision, revision))
    }
  }
}

const maxIndexedKeys = 1000

/**
 * Reads the changes through the snapshot's key index. Returns undefined if there is no usable
 * index, there are too many keys, or a key was deleted or has more than one change.
 */
async function readChangesByIndex(
  records: Records,
  interval: Interval,
): Promise<Change[] | undefined> {
  const sorted = await records.sorted?.()
  if (sorted === undefined) return undefined
  const entries = await findIndexEntries(sorted, interval).catch((error) => {
    if (error instanceof BrokenListError) return undefined
    throw error
  })
  if (entries === undefined) return undefined
  const changes: (Change & { sub: number })[] = []
  for (const entry of entries) {
    const { recordOffset, recordSize } = entry
    // The revision is stored immediately before the record. The CRC does not cover it, so it only
    // orders the changes within one revision.
    const bytes = await records.read(recordOffset - revisionKeySize, revisionKeySize + recordSize)
    checkRecord(bytes.subarray(revisionKeySize), entry, sorted)
    const { sub = 0 } = decodeRevision(bytes, 0, revisionKeySize) ?? {}
    const pair = new KeyValueView(bytes, revisionKeySize, bytes.length)
    changes.push({ revision: pair.modRevision, sub, isDeletion: false, pair })
  }
  changes.sort((a, b) => a.revision - b.revision || a.sub - b.sub)
  return changes.map(({ sub: _, ...change }) => change)
}

type IndexEntry = Pick<KeyEntry, 'recordOffset' | 'recordSize' | 'crc'>

async function findIndexEntries(
  { lists }: SortedRecords,
  interval: Interval,
): Promise<IndexEntry[] | undefined> {
  const entries = new Map<string, IndexEntry>()
  for (const list of lists) {
    for await (const block of list(interval)) {
      for (let hasKey = block.seek(interval); hasKey; hasKey = block.next()) {
        const { recordOffset, recordSize, isDeletion, crc, keyStart, keyEnd } = block
        const key = block.bytes.toString('latin1', keyStart, keyEnd)
        const isOnlyPut = !isDeletion && !block.hasHistory && !entries.has(key)
        if (!isOnlyPut || entries.size === maxIndexedKeys) return undefined
        entries.set(key, { recordOffset, recordSize, crc })
      }
    }
  }
  return [...entries.values()]
}

/**
 * Returns whether the cluster had already made some of the changes in `next` before `next` was
 * started. The samples that give the times of those changes are then in the segment before it,
 * which is the first argument.
 */
const hasSamplesForNext = ({ lastRevision }: Segment, next: Segment | undefined): boolean =>
  (next?.header.sample?.revision ?? 0) > lastRevision

/** Returns false if the segment's index shows that it has no changes in `interval`. */
async function mayContain(store: Store, { name, validSize }: Segment, interval: Interval) {
  const index = await openIndex(store, { name, size: validSize })
  if (index === undefined) return true
  try {
    return !(await index.keys(interval).next()).done
  } catch {
    return true
  } finally {
    await index.close()
  }
}

/**
 * Returns the newest coverages whose files total at most `maxBytes`, but at least the last
 * coverage. Unless all coverages fit, the segments that precede each snapshot are omitted.
 */
export function selectRecentCoverages(
  coverages: readonly Coverage[],
  maxBytes: number,
): Coverage[] {
  const trimmed = coverages.map((coverage) => ({
    ...coverage,
    segments: coverage.segments.filter((one) => one.lastRevision > coverage.snapshot.revision),
  }))
  const first = trimmed.findIndex((_, index) => readSizeBytes(trimmed.slice(index)) <= maxBytes)
  return first === 0 ? [...coverages] : trimmed.slice(first)
}

const readSizeBytes = (coverages: readonly Coverage[]): number =>
  selectExtending(coverages, Number.POSITIVE_INFINITY)
    .flatMap(({ snapshot, segments }) => [snapshot.size, ...segments.map((one) => one.validSize)])
    .reduce((sum, size) => sum + size, 0)

interface SegmentReadOptions extends Pick<KeyHistoryOptions, 'interval' | 'isWanted'> {
  estimator: ChangeTimeEstimator
}

async function* readSegmentChanges(
  store: Store,
  segment: Segment,
  options: SegmentReadOptions,
): AsyncGenerator<readonly Change[], void, undefined> {
  const { name, header } = segment
  if (header.sample !== undefined) options.estimator.add(header.sample)
  for await (const chunk of readFrameChunks(store, segment)) {
    yield changesInChunk(chunk, `${store.name}/${name}`, options)
  }
}

function changesInChunk(
  chunk: FrameChunk,
  file: string,
  { interval, isWanted, estimator }: SegmentReadOptions,
): Change[] {
  const changes: Change[] = []
  const records = { file }
  const block = new ChangeBlock(chunk, { after: 0, baseOffset: 0, file })
  let index = 0
  for (const frame of chunk.frames) {
    if (frame.kind === frameKind.sample) estimator.add(decodeSample(chunk.bytes, frame))
    for (; index < block.count && block.keyStart(index) < frame.to; index++) {
      const key = keyAt(records, block, index)
      if (!isInInterval(block.bytes, key, interval)) continue
      if (isWanted?.(block.bytes, key, isDeletionAt(block, index)) === false) continue
      const { revision, isDeletion, pair } = changeAt(block, index)
      changes.push({ revision, isDeletion, pair, time: estimator.estimate(revision, frame.time) })
    }
  }
  if (block.count > 0) estimator.advanceTo(revisionAt(block, block.count - 1))
  return changes
}

/**
 * Estimates the time window in which each change happened: from the last sample with an earlier
 * revision until the change arrived at the backup agent. Samples and changes must both be supplied
 * in order.
 */
class ChangeTimeEstimator {
  /** The last sample before the current change, and all later ones. */
  readonly #samples: RevisionSample[] = []

  add(sample: RevisionSample): void {
    // Of the samples of an idle period, only the last one is needed.
    if (this.#samples.at(-1)?.revision === sample.revision) this.#samples.pop()
    this.#samples.push(sample)
  }

  /** Discards the samples that are not needed for changes at or after `revision`. */
  advanceTo(revision: number): void {
    while ((this.#samples[1]?.revision ?? revision) < revision) this.#samples.shift()
  }

  estimate(revision: number, arrivalTime: number): NonNullable<Change['time']> {
    this.advanceTo(revision)
    const [before] = this.#samples
    const from = before !== undefined && before.revision < revision ? before.time : arrivalTime
    return { from: Math.min(from, arrivalTime), to: arrivalTime }
  }
}
