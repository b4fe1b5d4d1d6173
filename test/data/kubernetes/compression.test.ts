// Tests the reader of Kubernetes' compression frames on intact, damaged and oversized frames.
import { expect, test } from 'vitest'
import {
  DamagedFrameError,
  decompressValue,
  inflatedBytesMax,
  UnknownAlgorithmError,
} from '../../../src/data/kubernetes/compression.js'
import { unwrapValue } from '../../../src/data/kubernetes/stored-object.js'
import { encryptValue } from '../../support/values/kubernetes-encryption.js'
import { deflatedFrame, frame, sized, withFlippedBit } from './compressed.js'

const plain = Buffer.from(`{"text":"${'made up '.repeat(200)}"}`)
const frames = [
  ['verbatim', frame(0, plain)],
  ['DEFLATE', deflatedFrame(plain)],
] as const

test.each(frames)('opens a %s frame, and notices every cut and every flipped bit', (_, stored) => {
  expect(decompressValue(stored)).toEqual(plain)
  for (let offset = 4; offset < stored.length; offset++) {
    expect(() => decompressValue(stored.subarray(0, offset))).toThrow(DamagedFrameError)
    expect(() => decompressValue(withFlippedBit(stored, offset))).toThrow('checksum does not match')
  }
})

test.each(['', '\0', '\0k8', '\0binary data', 'k8s\0', '\0k8s-prod\0node1'])(
  '%j is no frame',
  (text) => {
    const value = Buffer.from(text)
    expect(decompressValue(value)).toBe(value)
  },
)

test.each([
  ['no size', Buffer.alloc(0), 'size of the object is missing'],
  ['the size 0', sized(0, plain), 'size of the object is missing'],
  ['a size that does not end', Buffer.alloc(20, 0xff), 'size of the object is missing'],
  ['a huge size', sized(2 ** 40, plain), 'the limit is'],
  ['more data than declared', sized(plain.length - 1, plain), 'does not inflate to'],
  ['less data than declared', sized(plain.length + 1, plain), 'does not inflate to'],
  ['a cut stream', sized(plain.length, plain).subarray(0, -3), 'does not inflate to'],
  ['no DEFLATE stream', Buffer.of(5, 0xff, 0xff), 'does not inflate to'],
])('refuses a frame with a right checksum and %s', (_, body, reason) => {
  expect(() => decompressValue(frame(1, body))).toThrow(reason)
})

test('inflates up to the limit of the API server', () => {
  const ofSize = (sizeBytes: number) => decompressValue(deflatedFrame(Buffer.alloc(sizeBytes)))
  expect(ofSize(inflatedBytesMax).length).toBe(1_507_328)
  expect(() => ofSize(inflatedBytesMax + 1)).toThrow('the limit is 1507328')
})

test('an unknown algorithm is not damage', () => {
  expect(() => decompressValue(frame(2, plain))).toThrow(new UnknownAlgorithmError(2))
})

test.each(['aescbc', 'aesgcm'] as const)('only a wrong %s key is blamed', (provider) => {
  const secret = { provider, name: 'one', secret: Buffer.alloc(32, 7) }
  const key = Buffer.from('/registry/a')
  const read = (stored: Buffer, usedKey = secret) =>
    unwrapValue({ key, value: encryptValue(secret, { key, plain: stored }) }, [usedKey])
  const stored = deflatedFrame(plain)
  expect(read(stored)).toEqual(plain)
  expect(() => read(withFlippedBit(stored, 20))).toThrow(DamagedFrameError)
  expect(() => read(frame(2, plain))).toThrow(UnknownAlgorithmError)
  expect(() => read(stored, { ...secret, secret: Buffer.alloc(32, 8) })).toThrow('different secret')
})
