// This module computes CRC-32C (Castagnoli), the checksum of etcd's WAL, its .snap files and
// HashKV. It uses the reflected polynomial 0x82f63b78, with all bits set in both the initial value
// and the final xor.
//
// Each step processes 16 bytes ("slicing-by-16"). The table for slice k holds the effect of a byte
// that is followed by k more bytes in the step. All slices share one array, with 256 entries each,
// because lookups in a single array are fast. Longer inputs are processed by `WasmCrc`, which uses
// the same tables. It first folds a long input into a short one with the same checksum, which needs
// no lookups. Its memory has this layout, in which the remainder and the zeros each have the size
// of the folding window:
//
//     | tables | remainder | zeros | chunk |
import { createWasmCrc, foldWindowBytes, type WasmCrc } from './crc32c-wasm.js'

const polynomial = 0x82f63b78
const sliceCount = 16
const table = buildTable()

/**
 * The minimum input size for `WasmCrc`. For shorter inputs, copying the data into WebAssembly
 * memory costs more than it saves. Compiled ahead of time, `updateCrc` takes six times as long.
 */
const wasmInputBytesMin = process.versions.bun === undefined ? 512 : 64
/**
 * The number of bytes that are copied into WebAssembly memory at a time. It is small enough to stay
 * in the CPU cache together with the tables.
 */
const wasmChunkBytes = 64 * 1024
/** The minimum size of a chunk for which folding saves more than its fixed cost. */
const foldedChunkBytesMin = 6 * 1024
const remainderOffset = table.byteLength
const chunkOffset = remainderOffset + 2 * foldWindowBytes
const isLittleEndian = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1
let wasmCrc: WasmCrc | undefined

/**
 * Returns the checksum of the first `length` bytes of `data`. Pass an earlier result as
 * `previousCrc` to continue it: crc32c(a‖b) = crc32c(b, crc32c(a)).
 */
export function crc32c(data: Uint8Array, previousCrc = 0, length = data.length): number {
  if (length < wasmInputBytesMin || !isLittleEndian) {
    return ~updateCrc(~previousCrc, data, 0, length) >>> 0
  }
  wasmCrc ??= createWasmCrc(table)
  const end = length - (length % sliceCount)
  let crc = ~previousCrc
  for (let at = 0; at < end; at += wasmChunkBytes) {
    const chunk = data.subarray(at, Math.min(at + wasmChunkBytes, end))
    wasmCrc.memory.set(chunk, chunkOffset)
    crc = sumChunk(wasmCrc, crc, chunk.length)
  }
  return ~updateCrc(crc, data, end, length) >>> 0
}

/** Returns the checksum of [`from`, `to`). For a few bytes, a subarray would cost more. */
export const crc32cOfRange = (data: Uint8Array, from: number, to: number): number =>
  to - from < wasmInputBytesMin
    ? ~updateCrc(~0, data, from, to) >>> 0
    : crc32c(data.subarray(from, to))

/** Continues `crc` over the first `size` bytes at `chunkOffset`, and may overwrite them. */
function sumChunk({ memory, sum, fold }: WasmCrc, crc: number, size: number): number {
  const end = chunkOffset + size
  if (size < foldedChunkBytesMin) return sum(crc, chunkOffset, end)
  // Starting with `crc` is the same as starting with zero and xoring `crc` into the first bytes.
  for (let i = 0; i < 4; i++) {
    memory[chunkOffset + i] = byteAt(memory, chunkOffset + i) ^ (crc >>> (8 * i))
  }
  // The words of the remainder receive folded words, but are not folded themselves. They are moved
  // away and replaced by zeros, so that they do not appear in each other's windows.
  const foldedEnd = end - foldWindowBytes
  const remainderEnd = remainderOffset + foldWindowBytes
  memory.copyWithin(remainderOffset, foldedEnd, end).fill(0, foldedEnd, end)
  fold(chunkOffset - foldWindowBytes, chunkOffset, foldedEnd)
  fold(foldedEnd - foldWindowBytes, remainderOffset, remainderEnd)
  // The remainder is an odd number of words, and `sum` takes pairs.
  return sum(
    updateCrc(0, memory, remainderOffset, remainderOffset + 8),
    remainderOffset + 8,
    remainderEnd,
  )
}

function updateCrc(initialCrc: number, data: Uint8Array, from: number, end: number): number {
  let crc = initialCrc
  let at = from
  for (; at + sliceCount <= end; at += sliceCount) {
    crc =
      lookup(15, (crc ^ byteAt(data, at)) & 0xff) ^
      lookup(14, ((crc >>> 8) ^ byteAt(data, at + 1)) & 0xff) ^
      lookup(13, ((crc >>> 16) ^ byteAt(data, at + 2)) & 0xff) ^
      lookup(12, (crc >>> 24) ^ byteAt(data, at + 3)) ^
      lookup(11, byteAt(data, at + 4)) ^
      lookup(10, byteAt(data, at + 5)) ^
      lookup(9, byteAt(data, at + 6)) ^
      lookup(8, byteAt(data, at + 7)) ^
      lookup(7, byteAt(data, at + 8)) ^
      lookup(6, byteAt(data, at + 9)) ^
      lookup(5, byteAt(data, at + 10)) ^
      lookup(4, byteAt(data, at + 11)) ^
      lookup(3, byteAt(data, at + 12)) ^
      lookup(2, byteAt(data, at + 13)) ^
      lookup(1, byteAt(data, at + 14)) ^
      lookup(0, byteAt(data, at + 15))
  }
  for (; at < end; at++) crc = lookup(0, (crc ^ byteAt(data, at)) & 0xff) ^ (crc >>> 8)
  return crc
}

// The indexes in `lookup` and `byteAt` are always in bounds, which the type checker cannot verify.
function lookup(slice: number, value: number): number {
  return table[slice * 256 + value] as number
}

function byteAt(data: Uint8Array, at: number): number {
  return data[at] as number
}

function buildTable(): Int32Array {
  const entries = new Int32Array(sliceCount * 256)
  for (let value = 0; value < 256; value++) {
    let crc = value
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1
    entries[value] = crc
  }
  for (let at = 256; at < entries.length; at++) {
    const previous = entries[at - 256] as number
    entries[at] = (previous >>> 8) ^ (entries[previous & 0xff] as number)
  }
  return entries
}
