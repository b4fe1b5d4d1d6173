// This module reads a bbolt file in memory, and reports the subtrees that are malformed. It shares
// no code with the readers in src/, so that a mistake in them cannot hide itself.
import assert from 'node:assert'

export interface Meta {
  readonly pageId: number
  readonly pageBytes: number
  readonly rootPageId: number
  readonly sizeBytes: number
  readonly txid: number
}

export interface Item {
  readonly bucket: string
  readonly key: Buffer
  readonly value: Buffer
}

/** The position of a subtree. The root bucket has the empty name, and `end` is exclusive. */
export interface Bounds {
  readonly bucket: string
  readonly first?: Buffer | undefined
  readonly end?: Buffer | undefined
}

export interface TreePage {
  readonly id: number
  readonly bucket: string
  readonly kind: 'branch' | 'leaf' | 'overflow'
}

export interface Tree {
  readonly items: Item[]
  /** A parent precedes its children. */
  readonly pages: TreePage[]
  readonly malformed: Bounds[]
}

/** The length of the start of a file that holds both meta pages, for any page size in use. */
export const metaAreaBytes = 65_536 + 80

const headerBytes = 16
const elementBytes = 16
const PageFlag = { branch: 1, leaf: 2 } as const

/** Reads the meta pages of an undamaged file. */
export function readMetas(image: Buffer): [last: Meta, previous: Meta] {
  const pageBytes = image.readUInt32LE(24)
  const readMeta = (pageId: number): Meta => {
    const field = (offset: number) => Number(image.readBigUInt64LE(pageId * pageBytes + offset))
    const sizeBytes = field(56) * pageBytes
    return { pageId, pageBytes, rootPageId: field(32), sizeBytes, txid: field(64) }
  }
  const first = readMeta(0)
  const second = readMeta(1)
  return first.txid > second.txid ? [first, second] : [second, first]
}

export function readTree(image: Buffer, { pageBytes, rootPageId } = readMetas(image)[0]): Tree {
  const tree: Tree = { items: [], pages: [], malformed: [] }
  const visited = new Set<number>()

  function readPage(id: number, bucket: string): Buffer {
    const page = image.subarray(id * pageBytes)
    const pageCount = page.readUInt32LE(12) + 1
    assert(Number(page.readBigUInt64LE(0)) === id && !visited.has(id), 'wrong page ID')
    assert(pageCount * pageBytes <= page.length, 'the page is cut')
    visited.add(id)
    tree.pages.push({ id, bucket, kind: isBranch(page) ? 'branch' : 'leaf' })
    for (let i = 1; i < pageCount; i++) tree.pages.push({ id: id + i, bucket, kind: 'overflow' })
    return page.subarray(0, pageCount * pageBytes)
  }

  function visit(idOrInlinePage: number | Buffer, bounds: Bounds): void {
    const { bucket } = bounds
    try {
      const page =
        typeof idOrInlinePage === 'number' ? readPage(idOrInlinePage, bucket) : idOrInlinePage
      const elements = readElements(page, bounds)
      for (const [i, { key, value }] of elements.entries()) {
        if (isBranch(page)) {
          const end = elements[i + 1]?.key ?? bounds.end
          visit(Number(value.readBigUInt64LE()), { bucket, first: key, end })
        } else if (bucket === '') {
          visit(Number(value.readBigUInt64LE()) || value.subarray(16), { bucket: key.toString() })
        } else tree.items.push({ bucket, key, value })
      }
    } catch {
      tree.malformed.push(bounds)
    }
  }

  visit(rootPageId, { bucket: '' })
  return tree
}

const isBranch = (page: Buffer): boolean => page.readUInt16LE(8) === PageFlag.branch

/** The value of a branch element is the ID of its child. Throws if the page is malformed. */
function readElements(page: Buffer, { bucket, first, end }: Bounds): Item[] {
  const isLeaf = page.readUInt16LE(8) === PageFlag.leaf
  assert(isLeaf || isBranch(page), 'wrong page type')
  const count = page.readUInt16LE(10)
  const elements: Item[] = []
  let dataOffset = headerBytes + count * elementBytes
  const take = (length: number): Buffer => {
    dataOffset += length
    assert(dataOffset <= page.length, 'the data exceeds the page')
    return page.subarray(dataOffset - length, dataOffset)
  }
  for (let i = 0; i < count; i++) {
    const offset = headerBytes + i * elementBytes
    const field = (position: number) => page.readUInt32LE(offset + position * 4)
    assert(!isLeaf || field(0) === Number(bucket === ''), 'wrong element type')
    assert(offset + field(isLeaf ? 1 : 0) === dataOffset, 'the data is not packed')
    const key = take(field(isLeaf ? 2 : 1))
    const value = isLeaf ? take(field(3)) : page.subarray(offset + 8, offset + elementBytes)
    assert(key.compare(elements.at(-1)?.key ?? Buffer.of()) > 0, 'the keys are out of order')
    assert(end === undefined || key.compare(end) < 0, 'a key belongs to the next page')
    elements.push({ bucket, key, value })
  }
  assert(first === undefined || elements[0]?.key.equals(first), 'the parent names another key')
  return elements
}

export function isWithin(item: Item, { bucket, first, end }: Bounds): boolean {
  if (bucket !== '' && bucket !== item.bucket) return false
  const key = bucket === '' ? Buffer.from(item.bucket) : item.key
  return (!first || key.compare(first) >= 0) && (!end || key.compare(end) < 0)
}
