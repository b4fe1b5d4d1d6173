// Tests the bbolt reader with each byte of a file changed in turn, with the file truncated at every
// length, and with random pages. Data pages have no checksum, so a changed value goes unnoticed,
// but the reader must terminate and may throw only `CorruptionError`.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { writeMeta } from '../../../src/storage/bbolt/meta.js'
import { pageFlag, writePageHeader } from '../../../src/storage/bbolt/page.js'
import { planDatabase } from '../../../src/storage/bbolt/writer.js'
import { CorruptionError } from '../../../src/storage/errors.js'
import { inMemoryFiles } from '../../support/disks/in-memory-files.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { numberedItems, readContents } from '../../support/storage/bbolt-databases.js'
import { sweepOffsets } from '../../support/storage/sweep.js'

/**
 * Returns a database with 1024-byte pages that has a three-level tree, an overflow page and an
 * inline bucket.
 */
async function smallDatabase(): Promise<Buffer> {
  const long = { key: Buffer.alloc(400, '1'), value: Buffer.alloc(1500, 'w') }
  const plan = await planDatabase(
    [
      { name: 'key', items: [...numberedItems(6, 400), long] },
      { name: 'meta', items: numberedItems(3, 4) },
    ],
    { pageSizeBytes: 1024 },
  )
  const chunks: Buffer[] = []
  for await (const chunk of plan.chunks()) chunks.push(chunk)
  return Buffer.concat(chunks)
}

/** Returns 'read', or 'refused' after a `CorruptionError`. Any other error is rethrown. */
async function tryRead(bytes: Uint8Array): Promise<'read' | 'refused'> {
  try {
    await checkDatabase('db', { files: inMemoryFiles(bytes) })
    await readContents('db', inMemoryFiles(bytes))
    return 'read'
  } catch (error) {
    if (error instanceof CorruptionError) return 'refused'
    throw error
  }
}

test('a file with any one byte changed is either read or rejected as corrupt', async () => {
  const bytes = await smallDatabase()
  const outcomes = new Set<string>()
  // Each page begins with its header and that of its first element, which have 16 bytes each.
  const isBoundary = (at: number) => at % 1024 < 32 && at % 2 === 0
  for (const at of sweepOffsets({ end: bytes.length, stride: 89, isBoundary })) {
    const before = bytes.readUInt8(at)
    bytes.writeUInt8(before ^ (at % 3 === 0 ? 0xff : 1 << (at % 8)), at)
    outcomes.add(await tryRead(bytes))
    bytes.writeUInt8(before, at)
  }
  expect([...outcomes].sort()).toEqual(['read', 'refused'])
})

test('a file truncated at any length is rejected', async () => {
  const bytes = await smallDatabase()
  const isBoundary = (length: number) => (length + 1) % 1024 <= 2
  for (const length of sweepOffsets({ end: bytes.length, stride: 37, isBoundary })) {
    expect(await tryRead(bytes.subarray(0, length))).toBe('refused')
  }
  expect(await tryRead(Buffer.concat([bytes, Buffer.alloc(32, 1)]))).toBe('read')
})

test('changing any byte of one meta page does not change the contents', async () => {
  const bytes = await smallDatabase()
  const contents = await readContents('db', inMemoryFiles(bytes))
  for (const page of [0, 1024]) {
    for (let at = page + 16; at < page + 80; at++) {
      bytes.writeUInt8(bytes.readUInt8(at) ^ 0x10, at)
      expect(await readContents('db', inMemoryFiles(bytes))).toEqual(contents)
      bytes.writeUInt8(bytes.readUInt8(at) ^ 0x10, at)
    }
  }
})

test('random pages with valid meta pages are either read or rejected as corrupt', async () => {
  const header = fc.record({
    id: fc.integer({ min: 2, max: 9 }),
    flags: fc.constantFrom<number>(...Object.values(pageFlag)),
    count: fc.oneof(fc.nat(8), fc.nat(0xffff)),
    overflow: fc.oneof(fc.nat(3), fc.nat(2 ** 32 - 1)),
  })
  const numbers = fc.array(fc.oneof(fc.nat(9), fc.nat(1024), fc.nat(2 ** 32 - 1)), {
    maxLength: 60,
  })
  const pages = fc.array(fc.tuple(header, numbers), { minLength: 8, maxLength: 8 })
  await fc.assert(
    fc.asyncProperty(pages, fc.boolean(), async (contents, fixIds) => {
      const bytes = Buffer.alloc(10 * 1024)
      for (const [at, [pageHeader, words]] of contents.entries()) {
        const page = bytes.subarray((at + 2) * 1024, (at + 3) * 1024)
        for (const [word, value] of words.entries()) page.writeUInt32LE(value, 16 + 4 * word)
        writePageHeader(page, fixIds ? { ...pageHeader, id: at + 2, overflow: 0 } : pageHeader)
      }
      const meta = { pageSizeBytes: 1024, root: 2, freelist: 9, highWaterMark: 10, txid: 5n }
      for (const id of [0, 1]) writeMeta(bytes.subarray(id * 1024), id, meta)
      await tryRead(bytes)
    }),
    { numRuns: repetitions({ always: 100, all: 1000 }) },
  )
})
