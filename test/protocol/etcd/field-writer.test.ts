// Tests the hand-written protobuf field encoder against the writer that the generated codecs use.
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { expect, test } from 'vitest'
import { encodeBytesField } from '../../../src/protocol/etcd/field-writer.js'

test.each([1, 15, 16, 100, 1300])(
  'encodes bytes field number %i as the protobuf library does',
  (number) => {
    for (const length of [0, 1, 32, 33, 300]) {
      const content = Buffer.alloc(length, 'x')
      const expected = new BinaryWriter().uint32(number * 8 + 2).bytes(content)
      expect(encodeBytesField(number, content)).toEqual(Buffer.from(expected.finish()))
    }
  },
)
