// `ByteStrings` stores one byte string for each entry of a table, in a single buffer of fixed size.
// A million Buffers or strings would take several times the memory, and V8 would free them late.

/** A part of a buffer. */
export type BytePart = readonly [start: number, end: number]

export class ByteStrings {
  /** Memory pages that are never written take no physical memory. */
  readonly bytes: Buffer
  readonly starts: Uint32Array
  readonly ends: Uint32Array
  #usedBytes = 0

  constructor({ entriesMax, bytesMax }: { entriesMax: number; bytesMax: number }) {
    this.bytes = Buffer.allocUnsafeSlow(bytesMax)
    this.starts = new Uint32Array(entriesMax)
    this.ends = new Uint32Array(entriesMax)
  }

  /** Returns a copy with a larger capacity. */
  enlarged(capacity: { entriesMax: number; bytesMax: number }): ByteStrings {
    const copy = new ByteStrings(capacity)
    copy.#usedBytes = this.bytes.copy(copy.bytes, 0, 0, this.#usedBytes)
    copy.starts.set(this.starts)
    copy.ends.set(this.ends)
    return copy
  }

  /** It includes the strings that were replaced since the last call of `keepOnly`. */
  get usedBytes(): number {
    return this.#usedBytes
  }

  sizeOf(id: number): number {
    return (this.ends[id] ?? 0) - (this.starts[id] ?? 0)
  }

  /** Returns a view that is valid until the next change. */
  get(id: number): Buffer {
    return this.bytes.subarray(this.starts[id], this.ends[id])
  }

  equals(id: number, source: Buffer, start: number, end: number): boolean {
    if (this.sizeOf(id) !== end - start) return false
    const offset = (this.starts[id] ?? 0) - start
    for (let at = start; at < end; at++) if (this.bytes[offset + at] !== source[at]) return false
    return true
  }

  /** Sets the string of `id` to the joined parts of `source`. The caller checks that they fit. */
  set(id: number, source: Buffer, parts: readonly BytePart[]): void {
    this.starts[id] = this.#usedBytes
    for (const part of parts) this.#usedBytes = copyPart(source, part, this.bytes, this.#usedBytes)
    this.ends[id] = this.#usedBytes
  }

  /** Copies the string of `id` to `target`, and returns the offset after it. */
  copyTo(id: number, target: Buffer, offset: number): number {
    return copyPart(this.bytes, [this.starts[id] ?? 0, this.ends[id] ?? 0], target, offset)
  }

  /** Empties the strings of the first `count` entries, which must be all that are in use. */
  clear(count: number): void {
    this.starts.fill(0, 0, count)
    this.ends.fill(0, 0, count)
    this.#usedBytes = 0
  }

  /** Frees all other strings, and renumbers the ascending `ids` from 0. */
  keepOnly(ids: Uint32Array): void {
    const { bytes, starts, ends } = this
    keepEntries(starts, ids)
    keepEntries(ends, ids)
    const byOffset = ids.map((_, id) => id).sort((a, b) => (starts[a] ?? 0) - (starts[b] ?? 0))
    this.#usedBytes = 0
    for (const id of byOffset) {
      const start = this.#usedBytes
      this.#usedBytes = this.copyTo(id, bytes, start)
      starts[id] = start
      ends[id] = this.#usedBytes
    }
  }
}

/** Moves the entries with the ascending `ids` to the start of `column`. */
export function keepEntries(column: Uint32Array | Float64Array, ids: Uint32Array): void {
  for (let at = 0; at < ids.length; at++) column[at] = column[ids[at] ?? 0] ?? 0
}

/** Up to this size, copying in JavaScript is faster than a call into native code. */
const shortPartBytes = 64

function copyPart(source: Buffer, [start, end]: BytePart, target: Buffer, offset: number): number {
  if (end - start > shortPartBytes) return offset + source.copy(target, offset, start, end)
  for (let at = start; at < end; at++) target[offset + at - start] = source[at] ?? 0
  return offset + end - start
}
