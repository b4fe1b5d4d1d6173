// This module finds the commits of a damaged database, and reads their small buckets. bbolt never
// overwrites a page that is in use, so the two meta pages name the last two commits, and free pages
// may still hold the roots of earlier ones.
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import {
  bucketHeaderSize,
  pageFlag,
  pageHeaderSize,
  readPageId,
} from '../../../storage/bbolt/page.js'
import * as schema from '../../../storage/schema.js'
import { findMetadataProblem } from '../../snapshot/checks/metadata-checks.js'
import type { SalvageBase } from '../report.js'
import { tryParseLeaf } from './key-leaf.js'
import { type PageScan, readBlock } from './page-scan.js'
import { isWithinBounds, walkDamagedTree } from './tree-walk.js'

export interface BucketItem {
  readonly key: Buffer
  readonly value: Buffer
}

/** The readable items of a bucket. */
export interface BucketContents {
  readonly items: readonly BucketItem[]
  readonly isComplete: boolean
}

export interface Commit {
  readonly base: SalvageBase
  /** The entry of each bucket in the root: its root page, or its inline leaf. */
  readonly buckets: ReadonlyMap<string, Buffer>
  readonly metaItems: readonly BucketItem[]
  /** The index of the last log entry that the commit reflects. */
  readonly consistentIndex: number
  /** The revision of the last compaction that was begun, or 0. */
  readonly compactRevision: number
}

/** Older roots are not tried, because their pages have almost always been reused. */
const freeRootsMax = 3

/** Returns the commits whose root page is readable, with those of the meta pages first. */
export async function findCommits(scan: PageScan): Promise<Commit[]> {
  const namedRoots = [...new Set(scan.metas.map(({ root }) => root))]
  const named: Commit[] = []
  for (const [position, id] of namedRoots.entries()) {
    const commit = await readCommit(scan, id, position === 0 ? 'lastCommit' : 'previousCommit')
    if (commit !== undefined) named.push(commit)
  }
  const free: Commit[] = []
  for (const id of scan.rootIds) {
    const commit = namedRoots.includes(id) ? undefined : await readCommit(scan, id, 'pages')
    if (commit === undefined) continue
    free.push(commit)
    free.sort((a, b) => b.consistentIndex - a.consistentIndex).splice(freeRootsMax)
  }
  return [...named, ...free]
}

async function readCommit(
  scan: PageScan,
  rootId: number,
  base: SalvageBase,
): Promise<Commit | undefined> {
  const root = await readTree(scan, rootId, { holdsBuckets: true })
  const buckets = new Map(root.items.map(({ key, value }) => [key.toString(), value]))
  const { items: metaItems, isComplete } = await readBucket(scan, { buckets }, 'meta')
  const hasDamagedKey = metaItems.some(({ key }) => !/^\w+$/.test(key.toString()))
  if (!isComplete || hasDamagedKey) return undefined
  const compactionOf = (key: Buffer): number =>
    schema.decodeRevision(findValue(metaItems, key))?.main ?? 0
  return {
    base,
    buckets,
    metaItems,
    consistentIndex: schema.decodeUint64(findValue(metaItems, schema.metaKey.consistentIndex)) ?? 0,
    compactRevision: Math.max(
      compactionOf(schema.metaKey.scheduledCompactRevision),
      compactionOf(schema.metaKey.finishedCompactRevision),
    ),
  }
}

/** Returns the value of `key`, which is empty if there is no such item. */
export const findValue = (items: readonly BucketItem[], key: Buffer): Buffer =>
  items.find((item) => item.key.equals(key))?.value ?? Buffer.alloc(0)

/** Returns a bucket's root page ID or inline leaf, or undefined if its entry is damaged. */
export function locateBucket(
  { buckets }: Pick<Commit, 'buckets'>,
  name: schema.BucketName,
): number | Leaf | undefined {
  const entry = buckets.get(name)
  if (entry === undefined || entry.length < bucketHeaderSize) return undefined
  if (entry.length === bucketHeaderSize) return readPageId(entry, 0)
  const data = entry.subarray(bucketHeaderSize)
  if (data.length < pageHeaderSize || data.readUInt16LE(8) !== pageFlag.leaf) return undefined
  const leaf = tryParseLeaf(data, { offset: 0 })
  if (leaf === undefined) return undefined
  const end = leaf.count === 0 ? pageHeaderSize : leaf.valueEnd(leaf.count - 1)
  return end === data.length ? leaf : undefined
}

/** Reads a bucket other than `key`, without the items that are malformed. */
export async function readBucket(
  scan: PageScan,
  commit: Pick<Commit, 'buckets'>,
  name: schema.BucketName,
): Promise<BucketContents> {
  const location = locateBucket(commit, name)
  const { items, isComplete } =
    typeof location === 'number'
      ? await readTree(scan, location, { holdsBuckets: false })
      : { items: [...(location ?? [])], isComplete: location !== undefined }
  const valid = items.filter((item) => isValidItem(name, item))
  return { items: valid, isComplete: isComplete && valid.length === items.length }
}

/** Like `readBucket`, but takes the items that a damaged bucket lacks from the other commits. */
export async function readBucketOrOlder(
  { scan, commits }: { scan: PageScan; commits: readonly Commit[] },
  commit: Commit,
  name: schema.BucketName,
): Promise<BucketContents> {
  const own = await readBucket(scan, commit, name)
  if (own.isComplete) return own
  const items = new Map<string, BucketItem>()
  for (const source of [commit, ...commits]) {
    const contents = await readBucket(scan, source, name)
    for (const item of contents.items) {
      if (!items.has(item.key.toString('latin1'))) items.set(item.key.toString('latin1'), item)
    }
    if (contents.isComplete) break
  }
  return { items: [...items.values()].sort((a, b) => a.key.compare(b.key)), isComplete: false }
}

function isValidItem(name: schema.BucketName, { key, value }: BucketItem): boolean {
  if (findMetadataProblem(name, key, value) !== undefined) return false
  // The decoders stop at a zero byte and skip unknown fields, so they accept a torn item, and a
  // role in the place of a user. Encoding the result again exposes that.
  if (name === 'lease') return isCanonical(value, schema.decodeLease, schema.encodeLease)
  if (name === 'authRoles') return isCanonical(value, schema.decodeRole, schema.encodeRole)
  if (name === 'auth') return Object.values(schema.authKey).some((it) => it.equals(key))
  if (name !== 'authUsers') return true
  const hash = schema.decodeUser(value)?.password.toString('latin1') ?? ''
  return /^[ -~]*$/.test(hash) && isCanonical(value, schema.decodeUser, schema.encodeUser)
}

function isCanonical<T>(
  value: Buffer,
  decode: (value: Buffer) => T | undefined,
  encode: (item: T) => Buffer,
): boolean {
  const item = decode(value)
  return item !== undefined && encode(item).equals(value)
}

async function readTree(
  scan: PageScan,
  rootId: number,
  { holdsBuckets }: { holdsBuckets: boolean },
): Promise<BucketContents> {
  const items: BucketItem[] = []
  let isComplete = true
  await walkDamagedTree(scan, rootId, {
    async takeLeaf(id, bounds) {
      // A stale reference can lead into the `key` bucket, which would not fit in memory.
      const data = scan.keyLeaves[id] === undefined ? await readBlock(scan, id) : undefined
      if (data?.readUInt16LE(8) !== pageFlag.leaf) return false
      const found = [...(tryParseLeaf(data, { offset: 0, holdsBuckets }) ?? [])]
      if (!isWithinBounds(found, bounds)) return false
      items.push(...found)
      return true
    },
    onLostPage() {
      isComplete = false
    },
  })
  return { items, isComplete }
}
