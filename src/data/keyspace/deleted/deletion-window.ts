// `DeletionWindow` collects the deleted keys of a key range in a bounded amount of memory. When it
// is full, it drops its highest keys and shortens its range. Those keys need another window, and so
// another pass over the changes.
import type { KeyRange } from '../../../connection/key-range.js'
import { type Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { varintSize } from '../../../protocol/etcd/varint.js'
import { batchKeysMax } from '../key-values.js'

/** One act of deleting. The keys that it deleted share the object. */
export interface Deletion {
  /** It is undefined if the keys disappeared in a gap, where the changes are not recorded. */
  readonly revision: number | undefined
  /** The last revision at which the keys are known to have existed. */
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

interface Entry {
  readonly deletion: Deletion
  /** The encoded KeyValue as a latin1 string, which takes a fraction of the memory of a Buffer. */
  encodedKv: string
  valueSize: number
}

/** The approximate size of an `Entry`, its slot in the map and the headers of its strings. */
const entryOverheadBytes = 130

/** The share of the keys that a full window keeps. */
const keptShare = 0.75

/** A batch ends early at this size, which limits the memory for large values. */
const batchBytesMax = 1024 * 1024

export interface WindowOptions {
  readonly bytesMax: number
  readonly withValues: boolean
}

export const latin1KeyOf = ({ bytes, keyFrom, keyTo }: KeyValueView): string =>
  bytes.toString('latin1', keyFrom, keyTo)

export class DeletionWindow {
  readonly #requested: KeyRange
  readonly #options: WindowOptions
  readonly #entries = new Map<string, Entry>()
  /** The lowest key that was dropped. It and all higher keys are outside the window. */
  #end: string | undefined
  #sizeBytes = 0

  constructor(range: KeyRange, options: WindowOptions) {
    this.#requested = range
    this.#options = options
  }

  /** The keys that the window covers. */
  get range(): KeyRange {
    if (this.#end === undefined) return this.#requested
    return { key: this.#requested.key, range_end: Buffer.from(this.#end, 'latin1') }
  }

  /** The part of the requested range that did not fit, if there is one. */
  get rest(): KeyRange | undefined {
    if (this.#end === undefined) return undefined
    return { key: Buffer.from(this.#end, 'latin1'), range_end: this.#requested.range_end }
  }

  get withValues(): boolean {
    return this.#options.withValues
  }

  /** Returns whether a key of the requested range is still within the window's range. */
  covers(key: string): boolean {
    return this.#end === undefined || key < this.#end
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  addDeletion(key: string, deletion: Deletion): void {
    if (!this.covers(key)) return
    this.remove(key)
    this.#entries.set(key, { deletion, encodedKv: '', valueSize: 0 })
    this.#grow(entryOverheadBytes + key.length)
  }

  /** Forgets a key that exists again. */
  remove(key: string): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) return
    this.#entries.delete(key)
    this.#sizeBytes -= entryOverheadBytes + key.length + entry.encodedKv.length
  }

  deletionOf(key: string): Deletion | undefined {
    return this.#entries.get(key)?.deletion
  }

  /** Stores `kv` as the last state of `key`, if that key is in the window. */
  setLastState(key: string, kv: KeyValueView): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) return
    const previousSize = entry.encodedKv.length
    entry.encodedKv = encodeKeyValue(kv, this.#options)
    entry.valueSize = kv.valueSize
    this.#grow(entry.encodedKv.length - previousSize)
  }

  /** Returns, sorted, the keys of the selected deletions whose last state is not known yet. */
  keysWithoutState(isSelected: (deletion: Deletion) => boolean): string[] {
    const keys: string[] = []
    for (const [key, { deletion, encodedKv }] of this.#entries) {
      if (encodedKv === '' && isSelected(deletion)) keys.push(key)
    }
    return keys.sort()
  }

  /** Yields the keys whose last state is known, in key order. */
  *batches(): Generator<readonly DeletedKey[], void, undefined> {
    let batch: DeletedKey[] = []
    let batchBytes = 0
    for (const key of [...this.#entries.keys()].sort()) {
      const entry = this.#entries.get(key)
      if (entry === undefined || entry.encodedKv === '') continue
      const bytes = Buffer.from(entry.encodedKv, 'latin1')
      const kv = new KeyValueView(bytes, 0, bytes.length, entry.valueSize)
      batch.push({ kv, deletion: entry.deletion })
      batchBytes += bytes.length
      if (batch.length < batchKeysMax && batchBytes < batchBytesMax) continue
      yield batch
      batch = []
      batchBytes = 0
    }
    if (batch.length > 0) yield batch
  }

  #grow(bytes: number): void {
    this.#sizeBytes += bytes
    while (this.#sizeBytes > this.#options.bytesMax && this.#entries.size > 1) {
      const keys = [...this.#entries.keys()].sort()
      const droppedKeys = keys.slice(Math.floor(keys.length * keptShare))
      for (const key of droppedKeys) this.remove(key)
      this.#end = droppedKeys[0]
    }
  }
}

function encodeKeyValue(kv: KeyValueView, { withValues }: WindowOptions): string {
  const { bytes, from, to, valueFrom, valueTo } = kv
  if (withValues || valueFrom === valueTo) return bytes.toString('latin1', from, to)
  const fieldStart = valueFrom - varintSize(valueTo - valueFrom) - 1
  const parts = [bytes.subarray(from, fieldStart), bytes.subarray(valueTo, to)]
  return Buffer.concat(parts).toString('latin1')
}
