// Tests that reading a backup through its key indexes gives the same results as reading its files,
// even if indexes are missing, truncated or corrupt.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { finishedFiles, lastSegment, readChain } from '../../../../src/data/backup/chain/chain.js'
import { writeIndex } from '../../../../src/data/backup/format/key-index.js'
import { storedKeyValue } from '../../../../src/data/backup/format/records.js'
import { verifyBackup } from '../../../../src/data/backup/maintenance/verify.js'
import { readKeyHistory } from '../../../../src/data/backup/read/key-history.js'
import {
  type Moment,
  momentAt,
  openMomentRecords,
} from '../../../../src/data/backup/read/moment.js'
import { fileKindOf, indexFileName } from '../../../../src/data/backup/store/file-names.js'
import { createFolderStore, type Store } from '../../../../src/data/backup/store/store.js'
import { KeyReader } from '../../../../src/data/snapshot/keys/key-reader.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../../../src/protocol/etcd/key-value-view.js'
import { pageFlag, readPageHeader } from '../../../../src/storage/bbolt/page.js'
import { encodeRevision } from '../../../../src/storage/schema.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { database, snapshotOf, withDigest } from '../../../support/storage/snapshot-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import '../../../support/runner/seed.js'

const identity = { history: 'h', clusterId: 'c' }

/**
 * Writes the changes of consecutive revisions to several segments, with snapshots in between.
 * Returns the last revision.
 */
async function writeHistory(store: Store, random: (limit: number) => number): Promise<number> {
  let time = 0
  const writer = new ChainWriter(store, await readChain(store), () => (time += 1000))
  const created = new Map<string, number>()
  const all: Change[] = []
  let revision = 1
  let sample = { time, revision, compactRevision: 0 }
  await writer.startSegment({ ...identity, after: 1, sample })
  while (revision < 40) {
    revision++
    const keys = new Set(Array.from({ length: 1 + random(4) }, () => `/${random(5)}/${random(7)}`))
    const changes = [...keys].map((key) => changeOf(key, revision, { created, random }))
    all.push(...changes)
    await writer.append(changes, { isComplete: true })
    if (random(2) === 0) {
      // The changes may lag behind the sampled revision.
      sample = {
        time,
        revision: Math.max(sample.revision, revision + random(9)),
        compactRevision: 0,
      }
      await writer.appendSample(sample)
    }
    if (random(8) === 0) await writer.startSegment({ ...identity, after: revision, sample })
    if (random(10) !== 0) continue
    // A snapshot may be older than the changes that were written while it was being taken.
    const last = revision - random(Math.min(revision - 1, 4))
    const snapshot = await addSnapshot(writer, all, last)
    await writer.startSegment({ ...identity, after: revision, sample, snapshot })
  }
  await writer.close()
  return revision
}

function changeOf(
  name: string,
  revision: number,
  { created, random }: { created: Map<string, number>; random: (limit: number) => number },
): Change {
  const key = Buffer.from(name)
  const isDeletion = created.has(name) && random(3) === 0
  if (!created.has(name)) created.set(name, revision)
  const put = {
    value: Buffer.alloc(random(400), `${revision}`),
    version: '1',
    create_revision: `${created.get(name)}`,
    lease: `${random(2)}`,
  }
  if (isDeletion) created.delete(name)
  const fields = { key, mod_revision: `${revision}`, ...(!isDeletion && put) }
  const bytes = Buffer.from(KeyValue.encode(KeyValue.fromPartial(fields)).finish())
  return { revision, isDeletion, pair: new KeyValueView(bytes, 0, bytes.length) }
}

async function addSnapshot(writer: ChainWriter, all: readonly Change[], revision: number) {
  const records = all
    .filter((change) => change.revision <= revision)
    .map((change, at, { [at - 1]: before }) => ({
      change,
      isFirst: before?.revision !== change.revision,
    }))
  let sub = 0
  const items = records.map(({ change, isFirst }) => {
    sub = isFirst ? 0 : sub + 1
    const key = encodeRevision(change.revision, sub, change.isDeletion)
    return { key, value: storedKeyValue(change) }
  })
  const bytes = reverseLeaves(await snapshotOf(database(items), { pageSizeBytes: pageSize }))
  const file = await writer.createFile('db')
  await file.append([bytes])
  await file.sync()
  await file.close()
  const auth = { isEnabled: false, revision: 0 }
  return { file: file.name, size: bytes.length, revision, compactRevision: -1, time: 0, auth }
}

const pageSize = 1024

/**
 * Reverses the order of the leaf pages in the file. etcd reuses freed pages, so its leaves are not
 * in file order either.
 */
function reverseLeaves(snapshot: Buffer): Buffer {
  const bytes = Buffer.from(snapshot.subarray(0, -32))
  const links: { at: number; place: number; leaf: Buffer }[] = []
  for (let page = 0; page < bytes.length; page += pageSize) {
    const count =
      readPageHeader(bytes.subarray(page)).flags === pageFlag.branch
        ? bytes.readUInt16LE(page + 10)
        : 0
    for (let at = page + 24; at < page + 24 + 16 * count; at += 16) {
      const offset = Number(bytes.readBigUInt64LE(at)) * pageSize
      const { flags, overflow } = readPageHeader(bytes.subarray(offset))
      const leaf = Buffer.from(bytes.subarray(offset, offset + pageSize))
      if (flags === pageFlag.leaf && overflow === 0) links.push({ at, place: offset, leaf })
    }
  }
  const offsets = links.map(({ place: offset }) => offset).reverse()
  for (const [at, link] of links.entries()) {
    const offset = offsets[at] ?? 0
    link.leaf.copy(bytes, offset)
    for (const id of [offset, link.at]) bytes.writeBigUInt64LE(BigInt(offset / pageSize), id)
  }
  return withDigest(bytes)
}

/** Returns the results of every kind of query for the given keys. */
async function queryAll(store: Store, moment: Moment, keys: readonly string[]) {
  const [from = '', end = '', only = ''] = keys
  const interval = { from: Buffer.from(from), end: Buffer.from(end) }
  const single = { from: Buffer.from(only), end: Buffer.from(`${only}\0`) }
  const { revision } = moment
  await using records = await openMomentRecords(store, moment)
  const reader = new KeyReader(records, revision)
  const text = (pair: KeyValueView | undefined): unknown =>
    pair && [`${pair.key}`, `${pair.value}`, pair.valueSize, pair.numbers()]
  const results: unknown[] = [await reader.get(single.from).then(text)]
  const isWanted = ({ valueSize }: KeyValueView): boolean => valueSize % 2 === 0
  for (const options of [{ withValues: true }, { withValues: false, isWanted }]) {
    for await (const kvs of reader.keyValues(interval, options)) results.push(...kvs.map(text))
    results.push('and')
  }
  const { coverages = [] } = (await readChain(store)).histories[0] ?? {}
  for (const range of [interval, single]) {
    for await (const changes of readKeyHistory(store, coverages, { interval: range, revision })) {
      results.push(...changes.map(({ pair, ...change }) => [change, text(pair)]))
    }
  }
  return [...results, await reader.count(interval)]
}

/** Returns a view of the same backup in which no index can be opened. */
const withoutIndexes = (store: Store): Store => ({
  ...store,
  open: (name) => (fileKindOf(name) === 'keys' ? Promise.reject(new Error()) : store.open(name)),
})

const { signal } = new AbortController()

async function createBackup(seed: number) {
  const random = seededRandom(seed)
  const files = new FakeFiles({ random })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  const last = await writeHistory(store, random)
  const chain = await readChain(store)
  return { random, files, store, last, chain, finished: finishedFiles(chain.runs) }
}

const key = fc.tuple(fc.nat(5), fc.nat(7)).map(([a, b]) => `/${a}/${b}`)
const keys = fc.array(key, { minLength: 3, maxLength: 3 })

test('results with indexes equal those without, even if indexes are missing or corrupt', async () => {
  let indexedCount = 0
  const property = fc.asyncProperty(fc.nat(), keys, async (seed, queryKeys) => {
    const { random, files, store, last, chain, finished } = await createBackup(seed)
    for (const one of finished) {
      if (random(6) === 0) continue
      await writeIndex(store, one, { readStore: store, signal, tableRecords: 1 + random(40) })
      if (random(8) !== 0) continue
      await using index = await files.open(`/backup/${indexFileName(one.name)}`, 'write')
      const offset = random(await index.size())
      if (random(2) === 0) await index.truncate(offset)
      else await index.write([Buffer.of(random(256))], offset)
    }
    for (let count = 0; count < 4; count++) {
      const moment = momentAt(chain, { history: 'h', revision: last - random(20) })
      if (moment === undefined) continue
      await using records = await openMomentRecords(store, moment)
      if ((await records.sorted?.()) !== undefined) indexedCount++
      const expected = await queryAll(withoutIndexes(store), moment, queryKeys)
      expect(await queryAll(store, moment, queryKeys)).toEqual(expected)
    }
  })
  const numRuns = repetitions({ always: 2, all: 25 })
  await fc.assert(property, { numRuns })
  expect(indexedCount).toBeGreaterThan(numRuns)
})

test('a corrupt value is detected when it is read, and a corrupt index by verify', async () => {
  const { files, store, chain, finished } = await createBackup(5)
  for (const one of finished) await writeIndex(store, one, { readStore: store, signal })
  const damage = async (name: string, offset: number) => {
    await using handle = await files.open(`/backup/${name}`, 'write')
    await handle.write([Buffer.of(0xff)], offset)
  }
  const problems = async () => (await verifyBackup({ store, wall: Date.now })).problems
  expect(await problems()).toEqual([])
  const index = indexFileName(finished[0]?.name ?? '')
  await damage(index, 40)
  expect(await problems()).toEqual([
    expect.stringContaining(`/backup/${index} is damaged at byte 0 (`),
  ])

  const moment = momentAt(chain, { history: 'h', revision: lastSegment(chain)?.header.after ?? 0 })
  if (moment === undefined) throw new Error('there is no snapshot')
  const all = { from: Buffer.alloc(0), end: undefined }
  const listKeys = async (withValues: boolean): Promise<KeyValueView[]> => {
    await using records = await openMomentRecords(store, moment)
    const reader = new KeyReader(records, moment.revision)
    const kvs: KeyValueView[] = []
    for await (const batch of reader.keyValues(all, { withValues })) kvs.push(...batch)
    return kvs
  }
  const changed = (await listKeys(true)).find(
    ({ modRevision, valueSize }) => modRevision > moment.snapshot.revision && valueSize > 100,
  )
  const file =
    moment.segments.find(({ lastRevision }) => lastRevision >= (changed?.modRevision ?? 0))?.name ??
    ''
  const content = await files.readFile(`/backup/${file}`)
  await damage(file, content.indexOf(changed?.value ?? '') + 50)
  expect(await listKeys(false)).not.toHaveLength(0)
  await expect(listKeys(true)).rejects.toThrow(`backup /backup/${file} is damaged at `)
})
