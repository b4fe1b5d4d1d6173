// Tests bbolt files that each have one defect. `checkDatabase` must report the offset, the reader
// must reject what it cannot read safely, and both must terminate.
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { type Meta, readMeta, writeMeta } from '../../../src/storage/bbolt/meta.js'
import { pageFlag, writePageHeader, writePageId } from '../../../src/storage/bbolt/page.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { planDatabase } from '../../../src/storage/bbolt/writer.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { files, numberedItems, readContents } from '../../support/storage/bbolt-databases.js'

const pageSizeBytes = 1024

/**
 * Returns a valid file with 1024-byte pages. Bucket `key` has its root branch on page 8 and leaves
 * on pages 2 to 7, with five items each: 00000000, 00000002, … 00000008 in the first, 00000010
 * onward in the next. Bucket `small` is inline, and page 9 is the root bucket.
 */
async function validDatabase(): Promise<Buffer> {
  const even = numberedItems(60, 176).filter((_, at) => at % 2 === 0)
  const plan = await planDatabase(
    [
      { name: 'key', items: even },
      { name: 'small', items: numberedItems(2, 3) },
    ],
    { pageSizeBytes },
  )
  const chunks: Buffer[] = []
  for await (const chunk of plan.chunks()) chunks.push(chunk)
  return Buffer.concat(chunks)
}

const branchOffset = 8 * pageSizeBytes
const pageOffset = (id: number): number => id * pageSizeBytes
/** Returns the file offset of the element for child `at` in the branch page. */
const childOffset = (at: number): number => branchOffset + 16 + 16 * at
/** Returns the file offset of the element for item `at` in leaf page `id`. */
const itemOffset = (id: number, at: number): number => pageOffset(id) + 16 + 16 * at

interface DamageCase {
  what: string
  damage: (bytes: Buffer) => Buffer | undefined
  finding: string
  /** True if the reader accepts the file, although etcd could not use it. */
  isReadable?: boolean
}

const cases: DamageCase[] = [
  {
    what: 'a page with another id',
    damage: (bytes) => void writePageId(bytes, 77, pageOffset(3)),
    finding: 'at byte 3072 (found page 77, expected page 3',
  },
  {
    what: 'a page with two flags',
    damage: (bytes) => void bytes.writeUInt16LE(3, pageOffset(3) + 8),
    finding: 'at byte 3080 (found page flags 3, expected page flags 1, 2, 4 or 16',
  },
  {
    what: 'a freelist page in a tree',
    damage: (bytes) => void bytes.writeUInt16LE(pageFlag.freelist, pageOffset(3) + 8),
    finding: 'at byte 3080 (found page flags 16, expected a branch or a leaf',
  },
  {
    what: 'an overflow that leaves the file',
    damage: (bytes) => void bytes.writeUInt32LE(7, pageOffset(3) + 12),
    finding: 'at byte 3084 (found 7 overflow pages, expected at most 6 overflow pages',
  },
  {
    what: 'an overflow over a page that is in use',
    damage: (bytes) => void bytes.writeUInt32LE(1, pageOffset(3) + 12),
    finding: 'at byte 4096 (found a second reference to page 4',
  },
  {
    what: 'more elements than a page holds',
    damage: (bytes) => void bytes.writeUInt16LE(64, pageOffset(3) + 10),
    finding: 'at byte 3082 (found 64 elements, expected elements within 1024 bytes',
  },
  {
    what: 'a child outside the file',
    damage: (bytes) => void writePageId(bytes, 10, childOffset(1) + 8),
    finding: 'at byte 8232 (found page 10, expected a page from 2 to 9',
  },
  {
    what: 'a child ID above the safe integer range',
    damage: (bytes) => void bytes.writeBigUInt64LE(2n ** 64n - 1n, childOffset(1) + 8),
    finding: 'at byte 8232 (found page 18446744073709552000, expected a page from 2 to 9',
  },
  {
    what: 'a child that is a meta page',
    damage: (bytes) => void writePageId(bytes, 1, childOffset(1) + 8),
    finding: 'at byte 8232 (found page 1, expected a page from 2 to 9',
  },
  {
    what: 'a branch that is its own child',
    damage: (bytes) => void writePageId(bytes, 8, childOffset(1) + 8),
    finding: 'at byte 8192 (found a second reference to page 8',
  },
  {
    what: 'a page with two parents',
    damage: (bytes) => void writePageId(bytes, 2, childOffset(1) + 8),
    finding: 'at byte 2048 (found a second reference to page 2',
  },
  {
    what: 'a key that is not above the one before',
    damage: (bytes) => void bytes.write('00000010', keyOffset(bytes, 3, 1)),
    finding: ` (found a lower or equal key, expected a key greater than the previous one`,
  },
  {
    what: 'a branch key that is not above the one before',
    damage: (bytes) => void bytes.write('00000000', childKeyOffset(bytes, 1)),
    finding: ' (found a lower or equal key, expected a key greater than the previous one',
  },
  {
    what: 'a key below the lower bound in its parent',
    damage: (bytes) => void bytes.write('00000009', keyOffset(bytes, 3, 0)),
    finding: ' (found a lower key, expected a key at or above that of the parent page',
  },
  {
    what: "a key that belongs under the parent's next",
    damage: (bytes) => void bytes.write('00000020', keyOffset(bytes, 3, 4)),
    finding: ' (found a higher or equal key, expected a key below the next key of the parent page',
  },
  {
    what: 'a branch key that is only near the first key of its child',
    damage: (bytes) => void bytes.write('00000009', childKeyOffset(bytes, 1)),
    finding: ' (found a different key, expected the key that the parent page has for it',
    isReadable: true,
  },
  {
    what: 'a branch with one child',
    damage: (bytes) => void bytes.writeUInt16LE(1, branchOffset + 10),
    finding: 'at byte 8202 (found 1 child, expected at least 2 children',
    isReadable: true,
  },
  {
    what: 'a branch with no child',
    damage: (bytes) => void bytes.writeUInt16LE(0, branchOffset + 10),
    finding: 'at byte 8202 (found 0, expected 1 to 63 elements',
  },
  {
    what: 'an empty leaf under a branch',
    damage: (bytes) => void bytes.writeUInt16LE(0, pageOffset(3) + 10),
    finding: 'at byte 3082 (found none, expected at least one element',
  },
  {
    what: 'an item that leaves its page',
    damage: (bytes) => void bytes.writeUInt32LE(1000, itemOffset(3, 1) + 4),
    finding: 'expected a non-empty key and its value within bytes 96 to 1024',
  },
  {
    what: 'sizes that overflow 32 bits together',
    damage: (bytes) => void bytes.writeUInt32LE(0xffffffff, itemOffset(3, 1) + 12),
    finding: 'expected a non-empty key and its value within bytes 96 to 1024',
  },
  {
    what: 'a key without bytes',
    damage: (bytes) => void bytes.writeUInt32LE(0, itemOffset(3, 1) + 8),
    finding: 'expected a non-empty key and its value within bytes 96 to 1024',
  },
  {
    what: 'a bucket inside a bucket',
    damage: (bytes) => void bytes.writeUInt32LE(1, itemOffset(3, 1)),
    finding: 'at byte 3104 (found leaf flags 1, expected leaf flags 0',
  },
  {
    what: 'a root item that is not a bucket',
    damage: (bytes) => void bytes.writeUInt32LE(0, itemOffset(9, 0)),
    finding: 'at byte 9232 (found leaf flags 0, expected leaf flags 1',
  },
  {
    what: 'an inline bucket that is flagged as a branch',
    damage: (bytes) => void bytes.writeUInt16LE(1, inlineBucketOffset(bytes) + 8),
    finding: 'expected an inline leaf with id 0',
  },
  {
    what: 'a bucket too short for its header',
    damage: (bytes) => void bytes.writeUInt32LE(15, itemOffset(9, 1) + 12),
    finding: ' (found 15, expected a bucket of at least 16 bytes',
  },
  {
    what: 'a bucket root outside the file',
    damage: (bytes) => void writePageId(bytes, 99, bytes.indexOf('key', pageOffset(9)) + 3),
    finding: ' (found page 99, expected a page from 2 to 9',
  },
]

for (const { what, damage, finding, isReadable } of cases) {
  test(`${what} is detected${isReadable ? ' but can be read' : ' and cannot be read'}`, async () => {
    await using tempDir = temporaryDir()
    const bytes = await validDatabase()
    const file = tempDir.file('db')
    await writeFile(file, damage(bytes) ?? bytes)
    const { findings } = await checkDatabase(file, { files })
    expect(findings.map(({ message }) => message).join('\n')).toContain(finding)
    const read = readContents(file)
    if (isReadable) await read
    else await expect(read).rejects.toThrow(finding)
  })
}

test('the check continues after a defect and reports each one', async () => {
  await using tempDir = temporaryDir()
  const bytes = await validDatabase()
  writePageId(bytes, 70, pageOffset(3))
  writePageId(bytes, 71, pageOffset(5))
  await writeFile(tempDir.file('db'), bytes)
  const { findings, findingCount } = await checkDatabase(tempDir.file('db'), { files })
  expect(findings.map(({ offset, found }) => [offset, found])).toEqual([
    [3072, 'page 70'],
    [5120, 'page 71'],
  ])
  expect(findingCount).toBe(2)
})

test('the reader returns the leaves before a defect and then throws', async () => {
  await using tempDir = temporaryDir()
  const bytes = await validDatabase()
  writePageId(bytes, 70, pageOffset(4))
  await writeFile(tempDir.file('db'), bytes)
  const database = await openDatabase(tempDir.file('db'), { files })
  const leaves = database.leaves('key')
  const first: string[] = []
  for (const _ of [2, 3]) first.push(String((await leaves.next()).value?.key(0)))
  expect(first).toEqual(['00000000', '00000010'])
  await expect(leaves.next()).rejects.toThrow('at byte 4096 (found page 70, expected page 4')
  await database.close()
})

const metaCases: [what: string, change: Partial<Meta>, finding: string][] = [
  [
    'a root outside the file',
    { root: 10 },
    'at byte 32 (found page 10, expected a root page from 2 to 9',
  ],
  [
    'a root that is a meta page',
    { root: 1 },
    'at byte 32 (found page 1, expected a root page from 2 to 9',
  ],
  [
    'fewer pages than the minimum',
    { highWaterMark: 2 },
    'at byte 56 (found 2, expected at least 3 pages',
  ],
  [
    'more pages than the file has',
    { highWaterMark: 11 },
    'at byte 56 (found 11 pages of 1024 bytes, expected no more than the 10240 bytes of the file',
  ],
]

for (const [what, change, finding] of metaCases) {
  test(`a meta page that specifies ${what} is rejected`, async () => {
    await using tempDir = temporaryDir()
    await writeFile(tempDir.file('db'), withMeta(await validDatabase(), change))
    await expect(readContents(tempDir.file('db'))).rejects.toThrow(finding)
    await expect(checkDatabase(tempDir.file('db'), { files })).rejects.toThrow(finding)
  })
}

test('tolerates one corrupt meta page, whichever it is, but not two', async () => {
  await using tempDir = temporaryDir()
  for (const damaged of [[0], [1], [0, 1]]) {
    const bytes = await validDatabase()
    for (const id of damaged) bytes.writeUInt8(0x55, pageOffset(id) + 20)
    await writeFile(tempDir.file('db'), bytes)
    const read = readContents(tempDir.file('db')).then(({ key }) => key?.length)
    if (damaged.length === 1) expect(await read).toBe(30)
    else await expect(read).rejects.toThrow('at byte 20 (found 85, expected version 2')
  }
})

test('reports a database from a big-endian machine as such', async () => {
  await using tempDir = temporaryDir()
  const bytes = await validDatabase()
  for (const id of [0, 1]) bytes.subarray(pageOffset(id) + 16, pageOffset(id) + 20).reverse()
  await writeFile(tempDir.file('db'), bytes)
  await expect(readContents(tempDir.file('db'))).rejects.toThrow('a big-endian machine')
})

for (const [what, bytes] of [
  ['an empty file', Buffer.alloc(0)],
  ['a file of a few bytes', Buffer.from('hello')],
  ['a file of zeros', Buffer.alloc(100_000)],
  ['a file of ones', Buffer.alloc(100_000, 0xff)],
] as const) {
  test(`${what} is rejected as not a database`, async () => {
    await using tempDir = temporaryDir()
    await writeFile(tempDir.file('db'), bytes)
    await expect(readContents(tempDir.file('db'))).rejects.toThrow('database')
  })
}

test('if the file has a freelist, every page must be in use or free', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('db')
  const findingsWith = async (free: number[], isLong = false): Promise<string[]> => {
    await writeFile(file, withFreelist(await validDatabase(), free, isLong))
    const { findings } = await checkDatabase(file, { files })
    return findings.map(({ expected, found }) => `${found}, expected ${expected}`)
  }
  // Pages 10 and 11 are appended, and page 12 is the freelist itself.
  expect(await findingsWith([10, 11])).toEqual([])
  expect(await findingsWith([10, 11], true)).toEqual([])
  expect(await findingsWith([10])).toEqual(['neither: page 11, expected a page in use or free'])
  expect(await findingsWith([10, 11, 11])).toEqual([
    'it is used or listed already, expected page 11 to be free',
  ])
  expect(await findingsWith([5, 10, 11])).toEqual([
    'it is used or listed already, expected page 5 to be free',
  ])
  expect(await findingsWith([1, 10, 11])).toEqual(['page 1, expected a free page from 2 to 12'])
})

function keyOffset(bytes: Buffer, id: number, at: number): number {
  return itemOffset(id, at) + bytes.readUInt32LE(itemOffset(id, at) + 4)
}

function childKeyOffset(bytes: Buffer, at: number): number {
  return childOffset(at) + bytes.readUInt32LE(childOffset(at))
}

function inlineBucketOffset(bytes: Buffer): number {
  return bytes.indexOf('small', pageOffset(9)) + 'small'.length + 16
}

function withMeta(bytes: Buffer, change: Partial<Meta>): Buffer {
  for (const id of [0, 1]) {
    const target = bytes.subarray(pageOffset(id), pageOffset(id + 1))
    const reading = readMeta(target)
    if ('meta' in reading) writeMeta(target, id, { ...reading.meta, ...change })
  }
  return bytes
}

function withFreelist(bytes: Buffer, free: readonly number[], isLong: boolean): Buffer {
  const added = Buffer.alloc(3 * pageSizeBytes)
  const freelist = added.subarray(2 * pageSizeBytes)
  const count = isLong ? 0xffff : free.length
  writePageHeader(freelist, { id: 12, flags: pageFlag.freelist, count, overflow: 0 })
  for (const [at, id] of (isLong ? [free.length, ...free] : free).entries()) {
    writePageId(freelist, id, 16 + 8 * at)
  }
  return withMeta(Buffer.concat([bytes, added]), { freelist: 12, highWaterMark: 13 })
}
