// Tests the header block of the first call, which is sent before the full client is loaded. The
// full client takes over the connection, so the HPACK table of the server must match the one that
// its own encoder would have produced.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { HpackDecoder } from '../../../../src/protocol/grpc/h2/hpack-decoder.js'
import { HpackEncoder } from '../../../../src/protocol/grpc/h2/hpack-encoder.js'
import { encodeFirstHeaders } from '../../../../src/protocol/grpc/h2/literals.js'
import { callFields, connectionFields } from '../../../../src/protocol/grpc/header-fields.js'

test('the first header block leaves the HPACK table in the state that the full encoder expects', () => {
  const token = fc.string({ unit: 'grapheme-ascii', maxLength: 600 }).filter(isPrintable)
  const head = fc.record({
    port: fc.integer({ min: 1, max: 65_535 }),
    scheme: fc.constantFrom('http', 'https'),
    path: fc.constantFrom('/etcdserverpb.KV/Range', '/etcdserverpb.Auth/UserList'),
    timeout: fc.option(fc.constantFrom('5000m', '1S'), { nil: undefined }),
    metadata: fc.dictionary(fc.constantFrom('token', 'hasleader', 'client-api-version'), token),
  })
  fc.assert(
    fc.property(head, head, ({ port, scheme, ...first }, { port: _, scheme: __, ...second }) => {
      const connection = connectionFields({ host: '127.0.0.1', port }, scheme)
      const fields = [...connection, ...callFields(first, 'agent')]
      const encoder = new HpackEncoder()
      // The full client encodes the same fields to update its table, and discards the result.
      encoder.encode(fields)
      const decoder = new HpackDecoder({ maxHeaderListBytes: 10_000 })
      const read = (block: Buffer) => ({ ...decoder.decode(block, 0, block.length).headers })
      expect(read(encodeFirstHeaders(fields))).toEqual(Object.fromEntries(fields))
      const next = [...connection, ...callFields(second, 'agent')]
      expect(read(encoder.encode(next))).toEqual(Object.fromEntries(next))
    }),
  )
})

test('rejects an invalid header value', () => {
  expect(() => encodeFirstHeaders([['token', 'a\nb']])).toThrow(TypeError)
})

const isPrintable = (text: string): boolean => !/[^\x20-\x7e]/.test(text)
