// Tests the exact bytes that `HpackEncoder` produces for response headers. The HPACK
// interoperability tests check that real clients can decode them.
import { describe, expect, test } from 'vitest'
import { HpackEncoder } from '../../../../src/protocol/grpc/h2/hpack-encoder.js'
import type { HeaderField } from '../../../../src/protocol/grpc/h2/literals.js'

const headers: readonly HeaderField[] = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
]
const trailers: readonly HeaderField[] = [['grpc-status', '0']]
const hex = (encoder: HpackEncoder, fields: readonly HeaderField[]): string =>
  encoder.encode(fields).toString('hex')

const text = (value: string): string =>
  Buffer.concat([Buffer.from([value.length]), Buffer.from(value, 'latin1')]).toString('hex')
// This is a literal with indexing whose name is static entry 31.
const contentType = `5f${text('application/grpc')}`
const grpcStatus = `40${text('grpc-status')}${text('0')}`

describe('HpackEncoder', () => {
  test('sends a field as a literal once and as an index afterwards', () => {
    const encoder = new HpackEncoder()
    expect(hex(encoder, headers)).toBe(`88${contentType}`)
    expect(hex(encoder, headers)).toBe('88be')
    expect(hex(encoder, trailers)).toBe(grpcStatus)
    // The index has grown by one, because grpc-status was inserted after it.
    expect(hex(encoder, headers)).toBe('88bf')
    expect(hex(encoder, trailers)).toBe('be')
  })

  test('reuses the encoded block of an array until the table changes', () => {
    const encoder = new HpackEncoder()
    encoder.encode(headers)
    const once = encoder.encode(headers)
    expect(encoder.encode(headers)).toBe(once)
    expect(encoder.encode([...headers])).toEqual(once)
    encoder.encode(trailers)
    expect(hex(encoder, headers)).toBe('88bf')
    encoder.setMaxTableSize(0)
    expect(hex(encoder, headers)).toBe(`200f10${text('application/grpc')}`.replace('20', '2088'))
  })

  test('indexes nothing when the table size of the client is 0', () => {
    const encoder = new HpackEncoder()
    encoder.setMaxTableSize(0)
    const literal = `0f10${text('application/grpc')}`
    expect(hex(encoder, headers)).toBe(`2088${literal}`)
    expect(hex(encoder, headers)).toBe(`88${literal}`)
  })

  test('empties the table when the client changes its size', () => {
    const encoder = new HpackEncoder()
    encoder.encode(headers)
    encoder.setMaxTableSize(1000)
    expect(hex(encoder, headers)).toBe(`203fc90788${contentType}`)
    expect(hex(encoder, headers)).toBe('88be')
    // The size shrinks and is restored between two blocks. The client has still emptied its table.
    encoder.setMaxTableSize(0)
    encoder.setMaxTableSize(1000)
    expect(hex(encoder, headers)).toBe(`203fc90788${contentType}`)
    encoder.setMaxTableSize(1000)
    expect(hex(encoder, headers)).toBe('88be')
  })

  test('keeps the default table size when the client allows a larger one', () => {
    const encoder = new HpackEncoder()
    encoder.encode(headers)
    encoder.setMaxTableSize(65_536)
    expect(hex(encoder, headers)).toBe('88be')
  })

  test('never evicts table entries', () => {
    const encoder = new HpackEncoder()
    const [status, type] = headers as [HeaderField, HeaderField]
    encoder.setMaxTableSize(60 + 43) // content-type takes 60 bytes, and grpc-status would need 44.
    expect(hex(encoder, [status, type])).toBe(`203f4888${contentType}`)
    expect(hex(encoder, trailers)).toBe(`00${text('grpc-status')}${text('0')}`)
    expect(hex(encoder, trailers)).toBe(`00${text('grpc-status')}${text('0')}`)
    expect(hex(encoder, headers)).toBe('88be')
  })

  test('does not index values that vary between calls', () => {
    const encoder = new HpackEncoder()
    for (const name of ['grpc-message', 'trace-bin']) {
      const literal = `00${text(name)}${text('x')}`
      expect(hex(encoder, [[name, 'x']])).toBe(literal)
      expect(hex(encoder, [[name, 'x']])).toBe(literal)
    }
    expect(hex(encoder, [['content-length', '12']])).toBe(`0f0d${text('12')}`)
    const long = encoder.encode([['a', 'x'.repeat(1000)]])
    expect(encoder.encode([['a', 'x'.repeat(1000)]])).toEqual(long)
  })

  test('uses the static :status name for a status that is not in the static table', () => {
    const encoder = new HpackEncoder()
    expect(hex(encoder, [[':status', '415']])).toBe(`48${text('415')}`)
    expect(hex(encoder, [[':status', '415']])).toBe('be')
    expect(hex(encoder, [[':status', '404']])).toBe('8d')
  })

  test('encodes string lengths as variable-length integers', () => {
    for (const [size, number] of [
      [126, '7e'],
      [127, '7f00'],
      [254, '7f7f'],
      [255, '7f8001'],
      [100_000, '7fa18c06'],
    ] as const) {
      const value = 'x'.repeat(size)
      const block = new HpackEncoder().encode([['grpc-message', value]]).toString('hex')
      expect(block).toBe(`00${text('grpc-message')}${number}${'78'.repeat(size)}`)
    }
  })

  test.each([
    ['an upper case name', 'Grpc-Status', '0'],
    ['an empty name', '', '0'],
    ['a line break', 'a', 'b\r\nc: d'],
    ['a character outside Latin-1', 'a', '√'],
  ])('rejects %s', (_what, name, value) => {
    expect(() => new HpackEncoder().encode([[name, value]])).toThrow(TypeError)
  })
})
