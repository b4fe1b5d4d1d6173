// This module assembles the two inner loops of CRC-32C as WebAssembly functions, opcode by opcode.
// Each has only a few dozen instructions, and `sum` is three times as fast as the same loop in
// JavaScript. The WebAssembly memory holds the lookup tables of `crc32c`, followed by the input.
//
//     (func $sum (param $crc i32) (param $at i32) (param $end i32) (result i32)
//       loop
//         load four words at $at, xor the first with $crc, compute the next $crc with 16 lookups
//         $at += 16, repeat while $at < $end
//       $crc)
//
//     (func $fold (param $window i32) (param $at i32) (param $end i32)
//       loop
//         xor the eight bytes at $at with those at $window plus each of `foldOffsets`
//         $window += 8, $at += 8, repeat while $at < $end)

/**
 * The CRC-32C polynomial divides x^209 + x^144 + x^54 + x^39 + x^14 + 1. Squaring a polynomial over
 * GF(2) doubles its exponents, so it also divides the one whose exponents are 64 times as large.
 * Adding a multiple of the polynomial to the input leaves the checksum unchanged. A 64-bit word can
 * therefore be set to zero if it is xored into five words among the next 209. Seen from the word
 * that receives them, the five words lie at these offsets in a window of the 209 preceding words.
 */
const foldOffsets = [144, 54, 39, 14, 0].map((words) => 8 * words)
export const foldWindowBytes = 8 * 209

/** The size of the memory in pages of 64 KiB. It must hold the layout that `crc32c` defines. */
const memoryPages = 2

// The indexes of `sum`'s three parameters and four local variables.
const [crcLocal, atLocal, endLocal, ...wordLocals] = [0, 1, 2, 3, 4, 5, 6]
/** The first parameter of `fold`. Its other two are those of `sum`. */
const windowLocal = 0

const opcode = { loop: 0x03, end: 0x0b, branchIf: 0x0d, get: 0x20, set: 0x21, tee: 0x22 } as const
const i32 = {
  type: 0x7f,
  load: 0x28,
  const: 0x41,
  lessUnsigned: 0x49,
  add: 0x6a,
  and: 0x71,
  xor: 0x73,
  shiftLeft: 0x74,
  shiftRight: 0x76,
} as const
const i64 = { load: 0x29, store: 0x37, xor: 0x85 } as const
/** The block type of a loop that leaves no value on the stack. */
const noType = 0x40

/** A sequence of bytes in the WebAssembly binary format. */
type Code = number[]

const localGet = (local: number): Code => [opcode.get, local]
const localSet = (local: number): Code => [opcode.set, local]
const constant = (value: number): Code => [i32.const, ...signedLeb128(value)]
const loadAt = (offset: number): Code => [i32.load, 2, ...unsignedLeb128(offset)]

/**
 * Emits the table lookup for one byte: the byte that starts at bit `fromBit` of the local variable
 * with the index `wordLocal`. `bytesAfter` is the number of bytes that follow that byte in the
 * 16-byte step, which selects the table (1024 bytes each).
 */
function byteLookup(bytesAfter: number, wordLocal: number, fromBit: number): Code {
  // Shifting right by two bits fewer than `fromBit` leaves the byte multiplied by 4, the size of a
  // table entry.
  const shift = fromBit - 2
  const [count, direction] =
    shift < 0 ? [-shift, i32.shiftLeft] : ([shift, i32.shiftRight] as const)
  const address = [
    ...localGet(wordLocal),
    ...constant(count),
    direction,
    ...constant(0x3fc),
    i32.and,
  ]
  return [...address, ...loadAt(bytesAfter * 1024)]
}

const wordLookups = (bytesAfter: number, word: number): Code => [
  ...byteLookup(bytesAfter + 3, word, 0),
  ...byteLookup(bytesAfter + 2, word, 8),
  i32.xor,
  ...byteLookup(bytesAfter + 1, word, 16),
  i32.xor,
  ...byteLookup(bytesAfter, word, 24),
  i32.xor,
]

/** Emits the end of a loop that advances `$at` by `stepBytes` until it reaches `$end`. */
const repeatUntilEnd = (stepBytes: number): Code => [
  ...localGet(atLocal),
  ...constant(stepBytes),
  i32.add,
  opcode.tee,
  atLocal,
  ...localGet(endLocal),
  i32.lessUnsigned,
  opcode.branchIf,
  0,
  opcode.end,
]

function sumBody(): Code {
  const [first = 0, ...others] = wordLocals
  const load = others.flatMap((word, i) => [
    ...localGet(atLocal),
    ...loadAt(4 * (i + 1)),
    ...localSet(word),
  ])
  // The word that depends on the previous step's CRC is processed last, so that the other lookups
  // do not wait for it.
  const sum = others.flatMap((word, i) => [
    ...wordLookups(8 - 4 * i, word),
    ...(i > 0 ? [i32.xor] : []),
  ])
  return [
    opcode.loop,
    noType,
    ...localGet(atLocal),
    ...loadAt(0),
    ...localGet(crcLocal),
    i32.xor,
    ...localSet(first),
    ...load,
    ...sum,
    ...wordLookups(12, first),
    i32.xor,
    ...localSet(crcLocal),
    ...repeatUntilEnd(16),
    ...localGet(crcLocal),
    opcode.end,
  ]
}

function foldBody(): Code {
  const load = (local: number, offset: number): Code => [
    ...localGet(local),
    i64.load,
    3,
    ...unsignedLeb128(offset),
  ]
  return [
    opcode.loop,
    noType,
    ...localGet(atLocal),
    ...load(atLocal, 0),
    ...foldOffsets.flatMap((offset) => [...load(windowLocal, offset), i64.xor]),
    i64.store,
    3,
    0,
    ...localGet(windowLocal),
    ...constant(8),
    i32.add,
    ...localSet(windowLocal),
    ...repeatUntilEnd(8),
    opcode.end,
  ]
}

const section = (id: number, content: Code): Code => [
  id,
  ...unsignedLeb128(content.length),
  ...content,
]
const vector = (...items: Code[]): Code => [...unsignedLeb128(items.length), ...items.flat()]
const lengthPrefixed = (content: Code): Code => [...unsignedLeb128(content.length), ...content]
const exportEntry = (name: string, ...descriptor: Code): Code => [
  ...lengthPrefixed([...Buffer.from(name)]),
  ...descriptor,
]

/**
 * Assembles the binary module. The magic number "\0asm" and the version 1 are followed by these
 * sections: 1 (types), 3 (functions), 5 (memory), 7 (exports) and 10 (code).
 */
export function moduleBytes(): Uint8Array<ArrayBuffer> {
  const { type } = i32
  const functionType = (...results: Code[]) => [
    0x60,
    ...vector([type], [type], [type]),
    ...vector(...results),
  ]
  const sum = lengthPrefixed([...vector([wordLocals.length, type]), ...sumBody()])
  const fold = lengthPrefixed([...vector(), ...foldBody()])
  const exports = [exportEntry('memory', 2, 0), exportEntry('sum', 0, 0), exportEntry('fold', 0, 1)]
  return new Uint8Array([
    0x00,
    0x61,
    0x73,
    0x6d,
    1,
    0,
    0,
    0,
    ...section(1, vector(functionType([type]), functionType())),
    ...section(3, vector([0], [1])),
    ...section(5, vector([0, memoryPages])),
    ...section(7, vector(...exports)),
    ...section(10, vector(sum, fold)),
  ])
}

function unsignedLeb128(value: number): Code {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsignedLeb128(value >>> 7)]
}

function signedLeb128(value: number): Code {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signedLeb128(value >>> 7)]
}

export interface WasmCrc {
  readonly memory: Uint8Array
  /**
   * Continues the checksum `crc` over the bytes of `memory` from offset `start` to offset
   * `end`. The length must be a positive multiple of 16.
   */
  sum(crc: number, start: number, end: number): number
  /**
   * Xors each word of `memory` from offset `start` to offset `end` with five words of a window. The
   * window begins at offset `window` and advances with the word. The length must be a positive
   * multiple of 8.
   */
  fold(window: number, start: number, end: number): void
}

/**
 * Bun compiles WebAssembly ahead of time only if it is a constant, and otherwise interprets it. The
 * build of the single executable therefore defines this name as `moduleBytes()` in base64. The
 * compiler recognizes it by the call of `atob`.
 */
declare const BUILT_CRC_MODULE: string | undefined

/**
 * Declares the parts of the WebAssembly API that are used here, because Node's type definitions do
 * not include it.
 */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: object }
}

/** Instantiates the module. Its memory starts with `tables`, followed by space for the input. */
export function createWasmCrc(tables: Int32Array): WasmCrc {
  const bytes =
    typeof BUILT_CRC_MODULE === 'string'
      ? Buffer.from(atob(BUILT_CRC_MODULE), 'latin1')
      : moduleBytes()
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(bytes))
  // The cast is safe because `moduleBytes` defines exactly these three exports.
  const { memory, sum, fold } = exports as Omit<WasmCrc, 'memory'> & {
    memory: { buffer: ArrayBuffer }
  }
  new Int32Array(memory.buffer).set(tables)
  return { memory: new Uint8Array(memory.buffer), sum, fold }
}
