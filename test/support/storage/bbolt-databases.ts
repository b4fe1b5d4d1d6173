// This module generates bbolt buckets, and reads the contents of a database back.
import fc from 'fast-check'
import { type Files, systemFiles } from '../../../src/platform/files/files.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import type { Bucket, Item } from '../../../src/storage/bbolt/writer.js'

export const files = systemFiles

/** The contents of all buckets as Latin-1 strings, for use in comparisons. */
export type Contents = Record<string, [key: string, value: string][]>

export function contentsOf(buckets: readonly Bucket[]): Contents {
  return Object.fromEntries(
    buckets.map(({ name, items }) => [
      name,
      [...items].map(({ key, value }) => [toLatin1(key), toLatin1(value)]),
    ]),
  )
}

export async function readContents(file: string, fileSystem: Files = files): Promise<Contents> {
  const database = await openDatabase(file, { files: fileSystem })
  try {
    const contents: Contents = {}
    for (const name of database.bucketNames) {
      const items: [string, string][] = []
      for await (const leaf of database.leaves(name)) {
        for (const { key, value } of leaf) items.push([toLatin1(key), toLatin1(value)])
      }
      contents[name] = items
    }
    return contents
  } finally {
    await database.close()
  }
}

function toLatin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1')
}

/** Returns `count` items with the keys 00000000, 00000001, … and values of `valueSize` bytes. */
export function numberedItems(count: number, valueSize: number): Item[] {
  const value = Buffer.alloc(valueSize, 'v')
  return Array.from({ length: count }, (_, at) => ({
    key: Buffer.from(String(at).padStart(8, '0')),
    value,
  }))
}

/** Value sizes around the layout thresholds: the inline limit, the page size and several pages. */
const valueSize = fc.oneof(
  { weight: 6, arbitrary: fc.nat(60) },
  { weight: 2, arbitrary: fc.nat(1200) },
  { weight: 1, arbitrary: fc.integer({ min: 3900, max: 4200 }) },
  { weight: 1, arbitrary: fc.integer({ min: 8000, max: 20000 }) },
)

const keySize = fc.oneof(
  { weight: 9, arbitrary: fc.integer({ min: 3, max: 30 }) },
  { weight: 1, arbitrary: fc.integer({ min: 300, max: 3000 }) },
)

/** Items in key order. Each key is a two-byte position followed by filler of random length. */
const items = fc.array(fc.tuple(keySize, valueSize), { maxLength: 120 }).map((sizes) =>
  sizes.map(([keyLength, valueLength], at): Item => {
    const key = Buffer.alloc(keyLength, at & 0xff)
    key.writeUInt16BE(at)
    return { key, value: Buffer.alloc(valueLength, (at * 7) & 0xff) }
  }),
)

export const bucketsArbitrary = fc
  .uniqueArray(fc.constantFrom('alarm', 'auth', 'cluster', 'key', 'lease', 'members', 'meta'))
  .chain((names) =>
    fc.tuple(
      ...names.sort().map((name) => items.map((bucketItems) => ({ name, items: bucketItems }))),
    ),
  )
