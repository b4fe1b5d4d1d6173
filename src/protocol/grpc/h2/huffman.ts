// This module decodes strings in HPACK's Huffman code (RFC 7541 §5.2, Appendix B).
//
// The code is canonical: symbols are sorted by code length and then by value, and codes are
// assigned consecutively in that order. The lengths therefore determine the codes, which are
// computed when the first coded string arrives.
//
// The decoder is a state machine that consumes four bits at a time. Its states are the internal
// nodes of the code tree. No code is shorter than five bits, so a transition emits at most one
// symbol.

import { OperatingError } from '../../../platform/operating-error.js'

/** The code length in bits of each byte from 0 to 255, sixteen per line. */
const codeLengths: readonly number[] = [
  [13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28],
  [28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28],
  [6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6],
  [5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10],
  [13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7],
  [7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6],
  [15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5],
  [6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28],
  [20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23],
  [24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24],
  [22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23],
  [21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23],
  [26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25],
  [19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27],
  [20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23],
  [26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26],
].flat()

const minCodeLength = 5
const maxCodeLength = 30

/** The EOS symbol, whose code is thirty 1 bits. It must never appear in full in a string. */
const endOfString = 256

/**
 * One level of the code tree, which holds the codes of one bit length. In a canonical code, the
 * leaves of a level come before its internal nodes. A few numbers per level therefore describe the
 * whole tree, and no time is spent building it at startup.
 */
interface TreeLevel {
  /**
   * The first code of this level. Codes from here up to, but excluding, `firstInner` are symbols.
   */
  readonly firstLeaf: number
  /** The first code of this level that is an internal node. */
  readonly firstInner: number
  /** The index in `CodeTree.symbols` of the symbol for `firstLeaf`. */
  readonly firstSymbol: number
  /** The state number of the node `firstInner`. */
  readonly firstState: number
}

interface CodeTree {
  readonly levels: readonly TreeLevel[]
  /** The symbols in the order of their codes. */
  readonly symbols: readonly number[]
}

function buildCodeTree(): CodeTree {
  const symbolsByLength: number[][] = Array.from({ length: maxCodeLength + 1 }, () => [])
  for (let symbol = 0; symbol < codeLengths.length; symbol++) {
    symbolsByLength[codeLengths[symbol] as number]?.push(symbol)
  }
  symbolsByLength[maxCodeLength]?.push(endOfString)
  const levels: TreeLevel[] = []
  const symbols: number[] = []
  let firstLeaf = 0
  let firstState = 0
  for (let bits = 0; bits <= maxCodeLength; bits++) {
    const leaves = symbolsByLength[bits] as number[]
    const firstInner = firstLeaf + leaves.length
    levels.push({ firstLeaf, firstInner, firstSymbol: symbols.length, firstState })
    symbols.push(...leaves)
    firstState += 2 ** bits - firstInner
    firstLeaf = 2 * firstInner
  }
  return { levels, symbols }
}

// A transition is packed into one integer: the next state in the high bits, then a flag that a
// symbol is complete, then that symbol.
const stateShift = 9
const symbolFlag = 0x100

/** The value that replaces a transition that would complete the EOS code, which is an error. */
const invalidTransition = 0xffff_ffff

interface StateMachine extends CodeTree {
  /**
   * The transitions, indexed by state * 16 + the next four bits. They are computed lazily, and 0
   * means not yet computed. No real transition is 0, because a return to state 0 (the root) always
   * sets `symbolFlag`.
   */
  readonly transitions: Uint32Array
  /**
   * For each state, whether a string may end there, that is, after fewer than eight 1 bits of
   * padding.
   */
  readonly mayEnd: Uint8Array
}

/** A binary tree with 257 leaves (256 bytes and EOS) has 256 internal nodes. */
const stateCount = codeLengths.length

function buildStateMachine(): StateMachine {
  const tree = buildCodeTree()
  const mayEnd = new Uint8Array(stateCount)
  // Padding consists of zero to seven 1 bits. A run of n such bits leads to the last internal node
  // of level n, whose state number is one less than the first state of level n + 1.
  for (const { firstState } of tree.levels.slice(1, 9)) mayEnd[firstState - 1] = 1
  return { ...tree, transitions: new Uint32Array(stateCount * 16), mayEnd }
}

function cacheTransition(machine: StateMachine, index: number): number {
  const transition = computeTransition(machine, index >>> 4, index & 15)
  if (transition === invalidTransition) throw new HpackError('EOS symbol in a Huffman-coded string')
  machine.transitions[index] = transition
  return transition
}

function computeTransition({ levels, symbols }: CodeTree, state: number, nibble: number): number {
  let bits = levels.findLastIndex(({ firstState }) => firstState <= state)
  let code = state + codeOffset(levels[bits] as TreeLevel)
  let symbol = 0
  for (let bit = 3; bit >= 0; bit--) {
    bits++
    code = 2 * code + ((nibble >>> bit) & 1)
    const { firstInner, firstLeaf, firstSymbol } = levels[bits] as TreeLevel
    if (code >= firstInner) continue
    const leafSymbol = symbols[firstSymbol + code - firstLeaf] as number
    if (leafSymbol === endOfString) return invalidTransition
    symbol = symbolFlag | leafSymbol
    bits = 0
    code = 0
  }
  return ((code - codeOffset(levels[bits] as TreeLevel)) << stateShift) | symbol
}

/** Returns the number to add to a state of this level to get the code bits that lead to it. */
const codeOffset = ({ firstInner, firstState }: TreeLevel): number => firstInner - firstState

let machine: StateMachine | undefined

/**
 * The Huffman-coded strings that every gRPC server sends, with their decoded text. Because they are
 * looked up here, a short CLI command such as `tsctl get` does not have to build the state machine.
 */
const commonStrings: ReadonlyMap<string, string> = new Map([
  ['\x1d\x75\xd0\x62\x0d\x26\x3d\x4c\x4d\x65\x64', 'application/grpc'],
  ['\x9a\xca\xc8\xb2\x12\x34\xda\x8f', 'grpc-status'],
  ['\x9a\xca\xc8\xb5\x25\x42\x07\x31\x7f', 'grpc-message'],
])
const maxCommonStringBytes = 11

/** A reusable output buffer that fits most strings. Its contents are valid only during one call. */
const scratch = Buffer.allocUnsafeSlow(1024)

/**
 * Decodes a Huffman-coded string, with one character per byte. Throws `HpackError` if it contains
 * EOS or has invalid padding.
 */
export function decodeHuffman(bytes: Buffer, start: number, end: number): string {
  if (end - start <= maxCommonStringBytes) {
    const text = commonStrings.get(bytes.toString('latin1', start, end))
    if (text !== undefined) return text
  }
  machine ??= buildStateMachine()
  const { transitions, mayEnd } = machine
  const maxSize = Math.ceil(((end - start) * 8) / minCodeLength)
  const out = maxSize <= scratch.length ? scratch : Buffer.allocUnsafe(maxSize)
  let length = 0
  let state = 0
  for (let offset = start; offset < end; offset++) {
    const byte = bytes[offset] as number
    const highIndex = state * 16 + (byte >>> 4)
    const highTransition = transitions[highIndex] || cacheTransition(machine, highIndex)
    if ((highTransition & symbolFlag) !== 0) out[length++] = highTransition
    const lowIndex = (highTransition >>> stateShift) * 16 + (byte & 15)
    const lowTransition = transitions[lowIndex] || cacheTransition(machine, lowIndex)
    if ((lowTransition & symbolFlag) !== 0) out[length++] = lowTransition
    state = lowTransition >>> stateShift
  }
  if (mayEnd[state] === 0) throw new HpackError('invalid padding in a Huffman-coded string')
  return out.toString('latin1', 0, length)
}

/**
 * An error for a header block that cannot be decoded (RFC 7541). The two endpoints' tables are then
 * out of sync, so the decoder is unusable and the connection must be closed with COMPRESSION_ERROR
 * (RFC 9113 §4.3).
 */
export class HpackError extends OperatingError {
  readonly code = 'invalidHpack'
}
