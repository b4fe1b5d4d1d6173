// `DeletionWindow` collects the deleted keys of a key range in a bounded amount of memory: first
// their deletions, then their last states. When it is full, it moves the states to a `SpillFile`.
// If that is not enough, it drops its highest keys and shortens its range. Those keys need another
// pass over the changes.
//
// An entry is an index into parallel arrays, and a hash table finds the entry of a key.
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { type Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { varintSize, writeVarint } from '../../../protocol/etcd/varint.js'
import { keyValueTag } from '../../../protocol/etcd/wire.js'
import { isInInterval } from '../../snapshot/keys/interval.js'
import { KeyHash } from '../../snapshot/keys/key-table.js'
import { LazySortedKeys } from '../../snapshot/keys/lazy-key-sort.js'
import { batchKeysMax } from '../key-values.js'
import { type ChangeSpan, SourceError } from '../sources/source.js'
import { type BytePart, ByteStrings, keepEntries } from './byte-strings.js'
import { KeyFilter } from './key-filter.js'
import { SpillFile } from './spill-file.js'

export interface Deletion {
  /** It is undefined if the key disappeared in a gap, where the changes are not recorded. */
  readonly revision: number | undefined
  /** The last revision at which the key is known to have existed. It identifies the deletion. */
  readonly revisionBefore: number
  /** When it happened, if a backup has recorded that. */
  readonly time: Change['time']
}

export interface DeletedKey {
  /**
   * The key as it last was. A lease other than 0n means that the key had one; etcd does not record
   * whether the end of the lease or a request deleted it.
   */
  readonly kv: KeyValueView
  readonly deletion: Deletion
}

export interface WindowOptions {
  /** The memory limit for the keys and their last states together. */
  readonly bytesMax: number
  readonly withValues: boolean
}

interface MissingStates {
  readonly count: number
  readonly lastRevisionBefore: number
  /** The `revisionBefore` of each deletion, unless there are more than `fewDeletionsMax`. */
  readonly revisionsBefore: readonly number[] | undefined
}

/** Reading the state before each deletion pays only for a few, because each may scan a backup. */
const fewDeletionsMax = 8

/** The window has one entry for this many bytes. An entry takes about as many again. */
const bytesPerEntry = 56

/**
 * The capacity until the window is first full. Allocating the whole limit makes V8 collect all
 * garbage several times, and most searches find few keys.
 */
const initialBytesMax = 256 * 1024

/** The share of its entries and bytes that a full window keeps. */
const keptShare = 0.75

/** A batch ends early at this size, which limits the memory for large values. */
const batchBytesMax = 1024 * 1024

/** The most that the tag and the length of a field take. */
const fieldHeaderBytesMax = 6

const unknownSize = 2 ** 32 - 1

const noBytes = Buffer.alloc(0)

const capacityOf = (bytesMax: number): { bytesMax: number; entriesMax: number } => ({
  bytesMax,
  entriesMax: Math.ceil(bytesMax / bytesPerEntry),
})

/** Copies `column` to the start of `larger`, and returns that. */
function copiedTo<T extends Uint32Array | Float64Array>(larger: T, column: T): T {
  larger.set(column)
  return larger
}

export class DeletionWindow {
  readonly withValues: boolean
  /** Contains at least the window's keys. */
  readonly filter = new KeyFilter()
  #requested: KeyRange = { key: noBytes, range_end: noBytes }
  /** `end` is the lowest key that was dropped. It and all higher keys are outside the window. */
  #kept: { from: Buffer; end: Buffer | undefined } = { from: noBytes, end: undefined }
  readonly #bytesMax: number
  #count = 0
  #keys: ByteStrings
  /** The fields of the last KeyValue that follow its key, unless they are in `#spillFile`. */
  #states: ByteStrings
  readonly #spillFile = new SpillFile()
  #spillOffsets: Float64Array
  /** The size of the state in `#spillFile`, or 0 if it is not there. */
  #spillSizes: Uint32Array
  /** The size of the last value, or `unknownSize` while the last state is unknown. */
  #valueSizes: Uint32Array
  /** `Deletion.revisionBefore`, negated for a gap. It is NaN if the key exists again. */
  #revisions: Float64Array
  /** The end of `Deletion.time`, or 0 if there is none. */
  #times: Float64Array
  #timeWidthsMs: Uint32Array
  /** A hash table of the entries' IDs plus 1. */
  #slots: Uint32Array
  readonly #hash = new KeyHash()
  #sorted: LazySortedKeys | undefined

  constructor({ bytesMax, withValues }: WindowOptions) {
    const capacity = capacityOf(Math.min(bytesMax, initialBytesMax))
    const { entriesMax } = capacity
    this.withValues = withValues
    this.#bytesMax = bytesMax
    this.#keys = new ByteStrings(capacity)
    this.#states = new ByteStrings(capacity)
    this.#spillOffsets = new Float64Array(entriesMax)
    this.#spillSizes = new Uint32Array(entriesMax)
    this.#valueSizes = new Uint32Array(entriesMax)
    this.#revisions = new Float64Array(entriesMax)
    this.#times = new Float64Array(entriesMax)
    this.#timeWidthsMs = new Uint32Array(entriesMax)
    this.#slots = new Uint32Array(2 * entriesMax)
  }

  /** Empties the window and moves it to `range`. */
  reset(range: KeyRange): void {
    this.#requested = range
    this.#kept.end = undefined
    this.filter.clear()
    this.#spillFile.clear()
    if (this.#count > 0) this.#keepOnly(() => false)
  }

  /** The keys that the window covers. */
  get range(): KeyRange {
    return { key: this.#requested.key, range_end: this.#kept.end ?? this.#requested.range_end }
  }

  /** The part of the requested range that did not fit, if there is one. */
  get rest(): KeyRange | undefined {
    return this.#kept.end && { key: this.#kept.end, range_end: this.#requested.range_end }
  }

  /** Returns whether a key of the requested range is still within the window's range. */
  covers({ bytes, keyFrom: start, keyTo: end }: KeyValueView): boolean {
    return isInInterval(bytes, { start, end }, this.#kept)
  }

  addDeletion(kv: KeyValueView, { revision, revisionBefore, time }: Deletion): void {
    const { bytes, keyFrom, keyTo } = kv
    if (!this.covers(kv)) return
    this.#makeSpace({ entries: 1, bytes: keyTo - keyFrom })
    if (!this.covers(kv)) return
    const slot = this.#findSlot(bytes, keyFrom, keyTo)
    if (this.#slots[slot] === 0) {
      this.#keys.set(this.#count, bytes, [[keyFrom, keyTo]])
      this.#states.set(this.#count, bytes, [])
      this.#spillSizes[this.#count] = 0
      this.#valueSizes[this.#count] = unknownSize
      this.#slots[slot] = ++this.#count
      this.filter.add(bytes, keyFrom, keyTo)
    }
    const id = (this.#slots[slot] ?? 0) - 1
    this.#revisions[id] = revision === undefined ? -revisionBefore : revisionBefore
    this.#times[id] = time?.to ?? 0
    this.#timeWidthsMs[id] = time === undefined ? 0 : Math.min(time.to - time.from, 2 ** 32 - 1)
    this.#sorted = undefined
  }

  /** Forgets a key that exists again. */
  remove(kv: KeyValueView): void {
    const id = this.#find(kv)
    if (id !== undefined) this.#revisions[id] = Number.NaN
  }

  /** Yields the keys that exist again. Call it before the keys are sorted, which drops those. */
  *recreatedKeys(): Generator<Buffer, void, undefined> {
    for (let id = 0; id < this.#count; id++) {
      if (Number.isNaN(this.#revisions[id])) yield this.#keys.get(id)
    }
  }

  /** Returns whether the key was deleted in `span`, and its last state is still unknown. */
  lacksState(kv: KeyValueView, span: ChangeSpan): boolean {
    const id = this.#find(kv)
    return id !== undefined && this.#lacksState(id, span)
  }

  /** Stores `kv` as the last state of its key, if that key was deleted in `span`. */
  setLastState(kv: KeyValueView, span: ChangeSpan): void {
    let id = this.#find(kv)
    if (id === undefined || !this.#isDeletedIn(id, span)) return
    const parts = this.#statePartsOf(kv)
    const bytes = parts.reduce((sum, [start, end]) => sum + end - start, 0)
    if (this.#makeSpace({ entries: 0, bytes })) id = this.#find(kv)
    if (id === undefined) return
    this.#states.set(id, kv.bytes, parts)
    this.#spillSizes[id] = 0
    this.#valueSizes[id] = kv.valueSize
  }

  /** Counts the keys that were deleted in `span` and have no last state yet. */
  findMissingStates(span: ChangeSpan): MissingStates {
    let [count, lastRevisionBefore] = [0, 0]
    const revisions = new Set<number>()
    for (let id = 0; id < this.#count; id++) {
      if (!this.#lacksState(id, span)) continue
      count++
      const revisionBefore = Math.abs(this.#revisions[id] ?? 0)
      lastRevisionBefore = Math.max(lastRevisionBefore, revisionBefore)
      if (revisions.size <= fewDeletionsMax) revisions.add(revisionBefore)
    }
    const revisionsBefore = revisions.size <= fewDeletionsMax ? [...revisions] : undefined
    return { count, lastRevisionBefore, revisionsBefore }
  }

  /** Yields those keys in key order. Their states may be set meanwhile. */
  *keysWithoutState(span: ChangeSpan): Generator<readonly Buffer[], void, undefined> {
    // A full window drops only its highest keys, so the others keep their positions.
    for (let at = 0; at < this.#sortedKeys().length; at += batchKeysMax) {
      const ids = this.#sortedIds(at).filter((id) => this.#lacksState(id, span))
      if (ids.length > 0) yield Array.from(ids, (id) => Buffer.from(this.#keys.get(id)))
    }
  }

  /** Yields the keys whose last state is known, in key order. */
  *batches(): Generator<readonly DeletedKey[], void, undefined> {
    for (let at = 0; at < this.#sortedKeys().length; at += batchKeysMax) {
      let ids: number[] = []
      let sizeBytes = 0
      for (const id of this.#sortedIds(at)) {
        if (this.#valueSizes[id] === unknownSize) continue
        ids.push(id)
        const stateBytes = this.#spillSizes[id] || this.#states.sizeOf(id)
        sizeBytes += fieldHeaderBytesMax + this.#keys.sizeOf(id) + stateBytes
        if (sizeBytes < batchBytesMax) continue
        yield this.#toDeletedKeys(ids, sizeBytes)
        ids = []
        sizeBytes = 0
      }
      if (ids.length > 0) yield this.#toDeletedKeys(ids, sizeBytes)
    }
  }

  #toDeletedKeys(ids: readonly number[], sizeBytes: number): DeletedKey[] {
    const bytes = Buffer.allocUnsafe(sizeBytes)
    let end = 0
    return ids.map((id) => {
      const start = end
      bytes[start] = keyValueTag.key
      const keyStart = writeVarint(bytes, start + 1, this.#keys.sizeOf(id))
      end = this.#copyState(id, bytes, this.#keys.copyTo(id, bytes, keyStart))
      const kv = new KeyValueView(bytes, start, end, this.#valueSizes[id])
      const [stored = 0, to = 0] = [this.#revisions[id], this.#times[id]]
      const time = to === 0 ? undefined : { from: to - (this.#timeWidthsMs[id] ?? 0), to }
      const revision = stored > 0 ? stored + 1 : undefined
      return { kv, deletion: { revision, revisionBefore: Math.abs(stored), time } }
    })
  }

  /** Copies the state of `id` to `target`, and returns the offset after it. */
  #copyState(id: number, target: Buffer, offset: number): number {
    const end = offset + (this.#spillSizes[id] ?? 0)
    if (end === offset) return this.#states.copyTo(id, target, offset)
    this.#spillFile.read(this.#spillOffsets[id] ?? 0, target.subarray(offset, end))
    return end
  }

  /** Returns the parts of `kv` to store, which follow its key. */
  #statePartsOf({ keyTo, valueFrom, valueTo, to }: KeyValueView): BytePart[] {
    if (this.withValues || valueFrom === valueTo) return [[keyTo, to]]
    const fieldStart = valueFrom - varintSize(valueTo - valueFrom) - 1
    return [
      [keyTo, fieldStart],
      [valueTo, to],
    ]
  }

  #isDeletedIn(id: number, { after, to }: ChangeSpan): boolean {
    const revisionBefore = Math.abs(this.#revisions[id] ?? 0)
    return after <= revisionBefore && revisionBefore < to
  }

  #lacksState(id: number, span: ChangeSpan): boolean {
    return this.#isDeletedIn(id, span) && this.#valueSizes[id] === unknownSize
  }

  #find({ bytes, keyFrom, keyTo }: KeyValueView): number | undefined {
    if (!this.filter.mayHave(bytes, keyFrom, keyTo)) return undefined
    const entry = this.#slots[this.#findSlot(bytes, keyFrom, keyTo)] ?? 0
    return entry === 0 ? undefined : entry - 1
  }

  /** Returns the slot of a key, or the empty slot where it belongs. */
  #findSlot(bytes: Buffer, start: number, end: number): number {
    const slots = this.#slots
    this.#hash.compute(bytes, start, end)
    for (let slot = this.#hash.low % slots.length; ; slot = (slot + 1) % slots.length) {
      const entry = slots[slot] ?? 0
      if (entry === 0 || this.#keys.equals(entry - 1, bytes, start, end)) return slot
    }
  }

  #sortedKeys(): LazySortedKeys {
    if (this.#sorted !== undefined) return this.#sorted
    if (this.#revisions.subarray(0, this.#count).some(Number.isNaN)) this.#keepOnly(() => true)
    this.#sorted = new LazySortedKeys(this.#count, this.#keys, () => undefined)
    return this.#sorted
  }

  #sortedIds(from: number): Uint32Array {
    return this.#sortedKeys().slice(from, Math.min(from + batchKeysMax, this.#count))
  }

  /** Makes space for more entries and bytes. Returns whether that has renumbered the entries. */
  #makeSpace(needed: { entries: number; bytes: number }): boolean {
    const fits = (share: number): boolean =>
      (needed.entries === 0 ||
        this.#count + needed.entries <= Math.ceil(share * this.#revisions.length)) &&
      this.#keys.usedBytes + this.#states.usedBytes + needed.bytes <=
        share * this.#keys.bytes.length
    if (!fits(1) && this.#keys.bytes.length < this.#bytesMax) this.#enlarge()
    if (fits(1)) return false
    // Freeing the keys that exist again and the replaced states may be enough.
    this.#keepOnly(() => true)
    if (!fits(keptShare)) this.#spillStates()
    if (!fits(keptShare)) {
      do this.#dropHighestKeys()
      while (!fits(1) && this.#count > 1)
    }
    if (fits(1)) return true
    throw new SourceError(`a deleted key or its value is too large: ${needed.bytes} bytes`)
  }

  /** Moves all states to the file. They stay in memory if it cannot be written. */
  #spillStates(): void {
    const { bytes, starts, usedBytes } = this.#states
    const offset = usedBytes > 0 ? this.#spillFile.append(bytes.subarray(0, usedBytes)) : undefined
    if (offset === undefined) return
    for (let id = 0; id < this.#count; id++) {
      if (this.#states.sizeOf(id) === 0) continue
      this.#spillOffsets[id] = offset + (starts[id] ?? 0)
      this.#spillSizes[id] = this.#states.sizeOf(id)
    }
    this.#states.clear(this.#count)
  }

  /** Allocates the full capacity. The entries keep their IDs. */
  #enlarge(): void {
    const capacity = capacityOf(this.#bytesMax)
    const { entriesMax } = capacity
    this.#keys = this.#keys.enlarged(capacity)
    this.#states = this.#states.enlarged(capacity)
    this.#spillOffsets = copiedTo(new Float64Array(entriesMax), this.#spillOffsets)
    this.#spillSizes = copiedTo(new Uint32Array(entriesMax), this.#spillSizes)
    this.#valueSizes = copiedTo(new Uint32Array(entriesMax), this.#valueSizes)
    this.#revisions = copiedTo(new Float64Array(entriesMax), this.#revisions)
    this.#times = copiedTo(new Float64Array(entriesMax), this.#times)
    this.#timeWidthsMs = copiedTo(new Uint32Array(entriesMax), this.#timeWidthsMs)
    this.#slots = new Uint32Array(2 * entriesMax)
    this.#indexEntries()
  }

  #dropHighestKeys(): void {
    if (this.#count < 2) return
    const position = Math.floor(this.#count * keptShare)
    const [firstDropped = 0] = this.#sortedKeys().slice(position, position + 1)
    this.#kept.end = Buffer.from(this.#keys.get(firstDropped))
    const { bytes, starts, ends } = this.#keys
    this.#keepOnly((id) =>
      isInInterval(bytes, { start: starts[id] ?? 0, end: ends[id] ?? 0 }, this.#kept),
    )
  }

  /** Keeps the selected entries, unless their keys exist again, and renumbers them. */
  #keepOnly(isKept: (id: number) => boolean): void {
    const allIds = new Uint32Array(this.#count)
    let count = 0
    for (let id = 0; id < this.#count; id++) {
      if (!Number.isNaN(this.#revisions[id]) && isKept(id)) allIds[count++] = id
    }
    const ids = allIds.subarray(0, count)
    for (const column of [this.#valueSizes, this.#revisions, this.#times, this.#timeWidthsMs]) {
      keepEntries(column, ids)
    }
    for (const column of [this.#spillOffsets, this.#spillSizes]) keepEntries(column, ids)
    this.#keys.keepOnly(ids)
    this.#states.keepOnly(ids)
    this.#count = count
    this.#slots.fill(0)
    this.#indexEntries()
  }

  /** Enters all entries into the hash table, which must be empty, and discards their order. */
  #indexEntries(): void {
    this.#sorted = undefined
    const { bytes, starts, ends } = this.#keys
    for (let id = 0; id < this.#count; id++) {
      this.#slots[this.#findSlot(bytes, starts[id] ?? 0, ends[id] ?? 0)] = id + 1
    }
  }
}
