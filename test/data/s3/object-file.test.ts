// object-file.test.ts: whatever is read of an object, and in whatever order, is what it holds, and
// each block is fetched once.
import { expect, test } from 'vitest'
import { blockSizeBytes, ObjectFile } from '../../../src/data/s3/object-file.js'
import { FakeFiles, seededRandom } from '../../support/fake-files.js'

const random = seededRandom(Number(process.env.SEED ?? 1))
const content = Buffer.from(Array.from({ length: 997 }, () => random(256)))
const sizeBytes = 12 * blockSizeBytes + 5
const object = Buffer.alloc(sizeBytes, content)

async function opened(isBroken: (at: number) => boolean = () => false) {
  const fetched: number[] = []
  const read = async (from: number, to: number): Promise<Buffer> => {
    fetched.push(from / blockSizeBytes)
    await new Promise(setImmediate)
    if (isBroken(from / blockSizeBytes)) throw new Error('no answer')
    return object.subarray(from, to)
  }
  const cache = await new FakeFiles({ random }).open('/cache', 'create')
  return { file: new ObjectFile({ sizeBytes, read, cache }), fetched }
}

test('reads in any order, some at the same time, are right and fetch nothing twice', async () => {
  const { file, fetched } = await opened()
  for (let round = 0; round < 30; round++) {
    const reads = Array.from({ length: 3 }, async () => {
      const from = random(sizeBytes)
      const piece = Buffer.alloc(random(blockSizeBytes))
      const size = await file.read(piece, from)
      expect(piece.subarray(0, size).equals(object.subarray(from, from + piece.length))).toBe(true)
    })
    await Promise.all(reads)
  }
  expect(await file.read(Buffer.alloc(9), sizeBytes)).toBe(0)
  expect(new Set(fetched).size).toBe(fetched.length)
  await file.close()
})

test('one look takes one block, and reading in order has the next ones on their way', async () => {
  const { file, fetched } = await opened()
  await file.read(Buffer.alloc(64), 7 * blockSizeBytes)
  expect(fetched).toEqual([7])
  await file.read(Buffer.alloc(64), 8 * blockSizeBytes)
  await file.close()
  expect(fetched).toEqual([7, 8, 9, 10, 11])
})

test('what failed is fetched again by whoever needs it next', async () => {
  let isBroken = true
  const { file } = await opened(() => isBroken)
  await expect(file.read(Buffer.alloc(64), 0)).rejects.toThrow('no answer')
  isBroken = false
  expect(await file.read(Buffer.alloc(64), 0)).toBe(64)
  await file.close()
})
