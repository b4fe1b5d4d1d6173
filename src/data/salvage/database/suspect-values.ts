// A lost write inside a value leaves a well-formed record. `SuspectValues` collects the records
// that show one of the two signs of this: a disk sector of zeros, or a different copy in another
// commit.

import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import { crc32c } from '../../../storage/crc32c.js'
import { decodeRevision } from '../../../storage/schema.js'
import { mergeRanges, type RevisionRange } from '../report.js'

interface RecordBytes {
  readonly main: number
  /** The encoded `KeyValue`. */
  readonly value: Buffer
}

const sectorBytes = 512
/** A value that ends with fewer zeros in the last sector of its leaf is not suspect. */
const zeroBytesMin = 16

export class SuspectValues {
  /** The checksums of the suspect records of each revision. Other copies may be intact. */
  readonly #checksums = new Map<number, number[]>()
  readonly #tornRevisions: number[] = []

  /** Adds the records of a valid leaf that have a sector of zeros, but are not zeros throughout. */
  addZeroed(leaf: Leaf): void {
    const { bytes } = leaf
    const end = leaf.valueEnd(leaf.count - 1)
    let index = 0
    for (let start = sectorBytes; start + zeroBytesMin <= end; start += sectorBytes) {
      if (!isZero(bytes, start, Math.min(start + sectorBytes, end))) continue
      while (leaf.valueEnd(index) <= start) index++
      const view = new KeyValueView(bytes, leaf.valueStart(index), leaf.valueEnd(index))
      const main = decodeRevision(leaf.key(index))?.main ?? 0
      if (!isZero(bytes, view.valueFrom, view.valueTo)) this.add({ main, value: leaf.value(index) })
      start = Math.max(start, view.to - 1 - ((view.to - 1) % sectorBytes))
    }
  }

  /** The revisions in which the newer copy shows both signs, and the older copy has no zeros. */
  get tornRevisions(): readonly number[] {
    return this.#tornRevisions
  }

  /**
   * Adds the newer copy `a` and the older copy `b` of one record if they differ, unless one of them
   * is suspect already.
   */
  addIfDifferent(a: RecordBytes, b: RecordBytes): void {
    if (a.value.equals(b.value)) return
    if (this.has(a) && !this.has(b)) this.#tornRevisions.push(a.main)
    if (this.has(a) || this.has(b)) return
    this.add(a)
    this.add(b)
  }

  has({ main, value }: RecordBytes): boolean {
    return this.#checksums.get(main)?.includes(crc32c(value)) ?? false
  }

  revisions(): RevisionRange[] {
    return mergeRanges([...this.#checksums.keys()].map((main) => ({ from: main, to: main })))
  }

  add({ main, value }: RecordBytes): void {
    this.#checksums.set(main, [...(this.#checksums.get(main) ?? []), crc32c(value)])
  }
}

function isZero(bytes: Buffer, start: number, end: number): boolean {
  for (let offset = start; offset < end; offset++) if (bytes[offset] !== 0) return false
  return true
}
