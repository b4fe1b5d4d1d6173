// This module rescues the valid records of leaves that also have invalid ones.
import { type Item, pageHeaderSize, recordSize } from '../../../storage/bbolt/page.js'
import { decodeRevision, revisionKeySize } from '../../../storage/schema.js'
import { isValidRecord, type KeyLeaf } from './key-leaf.js'
import type { LeafStore } from './leaf-store.js'
import { type PageScan, readBlock } from './page-scan.js'

const zeroSector = Buffer.alloc(512)

/** Stores each run of valid records as a leaf. No tree references it, so it only fills gaps. */
export async function splitDamagedLeaves(scan: PageScan, store: LeafStore): Promise<KeyLeaf[]> {
  const leaves: KeyLeaf[] = []
  for (const id of scan.otherLeafIds) {
    const data = await readBlock(scan, id)
    if (data === undefined) continue
    const count = Math.min(data.readUInt16LE(10), (data.length - pageHeaderSize) / recordSize)
    let run: Item[] = []
    let end = pageHeaderSize + count * recordSize
    for (let index = 0; index <= count; index++) {
      const item = index < count ? readRecord(data, index) : undefined
      const previous = run.at(-1)?.key
      const isInOrder =
        previous === undefined ||
        item?.key.compare(previous, 0, revisionKeySize, 0, revisionKeySize) === 1
      if (item !== undefined && item.start >= end && isInOrder) {
        if (item.value.includes(zeroSector)) scan.suspects.add(item)
        run.push(item)
        end = item.start + item.key.length + item.value.length
      } else if (run.length > 0) {
        leaves.push(...(await store.append(run)))
        run = []
      }
    }
  }
  return leaves
}

function readRecord(
  data: Buffer,
  index: number,
): { main: number; start: number; key: Buffer; value: Buffer } | undefined {
  const element = pageHeaderSize + index * recordSize
  const start = element + data.readUInt32LE(element + 4)
  const valueStart = start + data.readUInt32LE(element + 8)
  const end = valueStart + data.readUInt32LE(element + 12)
  const revision = end <= data.length ? decodeRevision(data, start, valueStart) : undefined
  if (revision === undefined || end === valueStart) return undefined
  if (!isValidRecord(data, { start: valueStart, end }, revision)) return undefined
  const key = data.subarray(start, valueStart)
  return { main: revision.main, start, key, value: data.subarray(valueStart, end) }
}
