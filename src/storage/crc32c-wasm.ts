// This module assembles the inner loop of CRC-32C as a WebAssembly function, opcode by opcode. The
// loop has only a few dozen instructions and is three times as fast as the same loop in JavaScript.
// The WebAssembly memory holds the lookup tables of `crc32c`, followed by the input bytes.
//
//     (func (param $crc i32) (param $at i32) (param $end i32) (result i32)
//       loop
//         load four words at $at, xor the first with $crc, compute the next $crc with 16 lookups
//         $at += 16, repeat while $at < $end
//       $crc)

// The indexes of the function's three parameters and four local variables.
const [crcLocal, atLocal, endLocal, ...wordLocals] = [0, 1, 2, 3, 4, 5, 6]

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

function functionBody(): Code {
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
    ...localGet(atLocal),
    ...constant(16),
    i32.add,
    opcode.tee,
    atLocal,
    ...localGet(endLocal),
    i32.lessUnsigned,
    opcode.branchIf,
    0,
    opcode.end,
    ...localGet(crcLocal),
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
function moduleBytes(pageCount: number): Uint8Array<ArrayBuffer> {
  const { type } = i32
  const locals = vector([wordLocals.length, type])
  return new Uint8Array([
    0x00,
    0x61,
    0x73,
    0x6d,
    1,
    0,
    0,
    0,
    ...section(1, vector([0x60, ...vector([type], [type], [type]), ...vector([type])])),
    ...section(3, vector([0])),
    ...section(5, vector([0, pageCount])),
    ...section(7, vector(exportEntry('memory', 2, 0), exportEntry('sum', 0, 0))),
    ...section(10, vector(lengthPrefixed([...locals, ...functionBody()]))),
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
}

const wasmPageBytes = 65536

/**
 * Declares the parts of the WebAssembly API that are used here, because Node's type definitions do
 * not include it.
 */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: object }
}

/**
 * Instantiates the module. Its memory starts with `tables`, followed by space for `dataBytes` of
 * input.
 */
export function createWasmCrc(tables: Int32Array, dataBytes: number): WasmCrc {
  const pages = Math.ceil((tables.byteLength + dataBytes) / wasmPageBytes)
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(moduleBytes(pages)))
  // The cast is safe because `moduleBytes` defines exactly these two exports.
  const { memory, sum } = exports as { memory: { buffer: ArrayBuffer }; sum: WasmCrc['sum'] }
  new Int32Array(memory.buffer).set(tables)
  return { memory: new Uint8Array(memory.buffer), sum }
}
