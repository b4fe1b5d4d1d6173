// Tests `ObjectFile`, which reads an S3 object as a file: reads in any order return the right
// bytes, and each block is fetched only once.
import { expect, test } from 'vitest'
import { blockSizeBytes, ObjectFile } from '../../../src/data/s3/object-file.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const random = seededRandom(Number(process.env.SEED ?? 1))
const content = Buffer.from(Array.from({ length: 997 }, () => random(256)))
const sizeBytes = 12 * blockSizeBytes + 5
const object = Buffer.alloc(sizeBytes, content)

async function openObjectFile(isBroken: (at: number) => boolean = () => false) {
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

test('random and concurrent reads return the right bytes and fetch no block twice', async () => {
  const { file, fetched } = await openObjectFile()
  for (let round = 0; round < 30; round++) {
    const reads = Array.from({ length: 3 }, async () => {
      const from = random(sizeBytes)
      const chunk = Buffer.alloc(random(blockSizeBytes))
      const size = await file.read(chunk, from)
      expect(chunk.subarray(0, size).equals(object.subarray(from, from + chunk.length))).toBe(true)
    })
    await Promise.all(reads)
  }
  expect(await file.read(Buffer.alloc(9), sizeBytes)).toBe(0)
  expect(new Set(fetched).size).toBe(fetched.length)
  await file.close()
})

test('a single read fetches one block, and sequential reads prefetch the following ones', async () => {
  const { file, fetched } = await openObjectFile()
  await file.read(Buffer.alloc(64), 7 * blockSizeBytes)
  expect(fetched).toEqual([7])
  await file.read(Buffer.alloc(64), 8 * blockSizeBytes)
  await file.close()
  expect(fetched).toEqual([7, 8, 9, 10, 11])
})

test('a block whose fetch failed is fetched again by the next read', async () => {
  let isBroken = true
  const { file } = await openObjectFile(() => isBroken)
  await expect(file.read(Buffer.alloc(64), 0)).rejects.toThrow('no answer')
  isBroken = false
  expect(await file.read(Buffer.alloc(64), 0)).toBe(64)
  await file.close()
})
