// Tests the HPACK Huffman decoder with codes as RFC 7541 prints them, and with invalid padding. The
// HPACK interoperability tests cover the other byte values.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { decodeHuffman, HpackError } from '../../../../src/protocol/grpc/h2/huffman.js'

const decode = (bytes: Buffer): string => decodeHuffman(bytes, 0, bytes.length)

/**
 * A sample of the codes in RFC 7541 appendix B, keyed by byte value, with at least one code of each
 * length.
 */
const codes: Readonly<Record<number, string>> = {
  48: '00000',
  97: '00011',
  116: '01001',
  32: '010100',
  37: '010101',
  117: '101101',
  58: '1011100',
  122: '1111011',
  38: '11111000',
  88: '11111100',
  90: '11111101',
  33: '1111111000',
  63: '1111111100',
  39: '11111111010',
  124: '11111111100',
  35: '111111111010',
  62: '111111111011',
  0: '1111111111000',
  126: '1111111111101',
  94: '11111111111100',
  125: '11111111111101',
  60: '111111111111100',
  123: '111111111111110',
  92: '1111111111111110000',
  195: '1111111111111110001',
  208: '1111111111111110010',
  128: '11111111111111100110',
  226: '11111111111111101101',
  153: '111111111111111011100',
  236: '111111111111111111110100',
  129: '1111111111111111010010',
  233: '1111111111111111101011',
  1: '11111111111111111011000',
  239: '11111111111111111110100',
  9: '111111111111111111101010',
  237: '111111111111111111110101',
  199: '1111111111111111111101100',
  235: '1111111111111111111101111',
  192: '11111111111111111111100000',
  255: '11111111111111111111101110',
  203: '111111111111111111111011110',
  254: '111111111111111111111110000',
  2: '1111111111111111111111100010',
  249: '1111111111111111111111111110',
  10: '111111111111111111111111111100',
  13: '111111111111111111111111111101',
  22: '111111111111111111111111111110',
}
const endOfString = '1'.repeat(30)

const packBits = (bits: string): Buffer => {
  const paddedBits = bits.padEnd(Math.ceil(bits.length / 8) * 8, '1')
  return Buffer.from((paddedBits.match(/.{8}/g) ?? []).map((byte) => Number.parseInt(byte, 2)))
}

describe('a Huffman-coded string', () => {
  test('is decoded with the codes of the RFC, singly and in any sequence', () => {
    for (const [byte, code] of Object.entries(codes)) {
      expect(decode(packBits(code))).toBe(String.fromCharCode(Number(byte)))
    }
    const known = fc.constantFrom(...Object.keys(codes).map(Number))
    fc.assert(
      fc.property(fc.array(known, { maxLength: 400 }), (bytes) => {
        const bits = bytes.map((byte) => codes[byte]).join('')
        expect(decode(packBits(bits))).toBe(String.fromCharCode(...bytes))
      }),
    )
  })

  test('may be empty', () => {
    expect(decode(Buffer.alloc(0))).toBe('')
  })

  test('may be long', () => {
    const bits = (codes[0x30] ?? '').repeat(100_000)
    expect(decode(packBits(bits))).toBe('0'.repeat(100_000))
  })

  test('may be padded with at most seven one bits', () => {
    const letter = codes[0x61] ?? '' // This code has five bits.
    for (let padding = 0; padding < 40; padding++) {
      const bits = letter + '1'.repeat(padding)
      if (bits.length % 8 !== 0) continue
      const read = () => decode(packBits(bits))
      if (padding < 8) expect(read()).toBe('a')
      else expect(read).toThrow(HpackError)
    }
    expect(() => decode(Buffer.from([0xff]))).toThrow(HpackError)
  })

  test('must not be padded with zero bits or end within a code', () => {
    const letter = codes[0x61] ?? ''
    for (const rest of ['000', '110', '101', '011']) {
      expect(() => decode(packBits(letter + rest)), rest).toThrow(HpackError)
    }
    const code = codes[0x0a] ?? ''
    for (let cut = 8; cut < code.length; cut += 8) {
      expect(() => decode(packBits(code.slice(0, cut)))).toThrow(HpackError)
    }
  })

  test('must not contain the EOS code', () => {
    const letter = codes[0x61] ?? ''
    for (const bits of [endOfString, letter + endOfString, endOfString + letter]) {
      expect(() => decode(packBits(bits)), bits).toThrow(HpackError)
    }
  })

  test('is decoded from a range within a larger buffer', () => {
    const bytes = Buffer.concat([
      Buffer.from([0xff]),
      packBits(codes[0x26] ?? ''),
      Buffer.from([0]),
    ])
    expect(decodeHuffman(bytes, 1, 2)).toBe('&')
  })
})
