// Tests the floats of CBOR, of which JSON can represent only the finite ones.
import { expect, test } from 'vitest'
import { decodeCbor } from '../../../src/data/kubernetes/cbor.js'

test('decodes the largest half-precision float', () => {
  expect(decodeCbor(Buffer.from('f97bff', 'hex'))).toBe(65504)
})

test.each(['f97c00', 'f9fc00', 'f97e00', 'fa7f800000', 'fb7ff8000000000000'])(
  'rejects %s',
  (hex) => {
    expect(() => decodeCbor(Buffer.from(hex, 'hex'))).toThrow('is not a JSON number')
  },
)
