// key-index.test.ts: what a backup says by its indexes is what its files say, whichever indexes are
// missing, cut or damaged.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { finishedFiles, lastSegment, readChain } from '../../../src/data/backup/chain.js'
import { ChainWriter } from '../../../src/data/backup/chain-writer.js'
import { fileKindOf, indexFileName } from '../../../src/data/backup/file-names.js'
import { readKeyHistory } from '../../../src/data/backup/key-history.js'
import { writeIndex } from '../../../src/data/backup/key-index.js'
import { type Moment, momentAt, openMomentRecords } from '../../../src/data/backup/moment.js'
import { storedKeyValue } from '../../../src/data/backup/records.js'
import { folderStore, type Store } from '../../../src/data/backup/store.js'
import { verifyBackup } from '../../../src/data/backup/verify.js'
import { KeyReader } from '../../../src/data/snapshot/key-reader.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'
import { pageFlag, readPageHeader } from '../../../src/storage/bbolt/page.js'
import { encodeRevision } from '../../../src/storage/schema.js'
import { FakeFiles, seededRandom } from '../../support/fake-files.js'
import { database, snapshotOf, withDigest } from '../snapshot/files.js'
import '../../support/seed.js'

const about = { history: 'h', cluster: 'c' }

/** Changes of one revision after the other, in several files, with snapshots in between. */
async function writeHistory(store: Store, random: (limit: number) => number): Promise<number> {
  let time = 0
  const writer = new ChainWriter(store, await readChain(store), () => (time += 1000))
  const created = new Map<string, number>()
  const all: Change[] = []
  let revision = 1
  let heard = { time, revision, compacted: 0 }
  await writer.startSegment({ ...about, after: 1, sample: heard })
  while (revision < 40) {
    revision++
    const keys = new Set(Array.from({ length: 1 + random(4) }, () => `/${random(5)}/${random(7)}`))
    const changes = [...keys].map((key) => changeOf(key, revision, { created, random }))
    all.push(...changes)
    await writer.append(changes, { isComplete: true })
    if (random(2) === 0) {
      // The changes may be behind.
      heard = { time, revision: Math.max(heard.revision, revision + random(9)), compacted: 0 }
      await writer.appendSample(heard)
    }
    if (random(8) === 0) await writer.startSegment({ ...about, after: revision, sample: heard })
    if (random(10) !== 0) continue
    // It may be older than what was written meanwhile.
    const last = revision - random(Math.min(revision - 1, 4))
    const snapshot = await addSnapshot(writer, all, last)
    await writer.startSegment({ ...about, after: revision, sample: heard, snapshot })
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
  const bytes = backwards(await snapshotOf(database(items), { pageSizeBytes: pageSize }))
  const file = await writer.create('db')
  await file.append([bytes])
  await file.sync()
  await file.close()
  const auth = { isEnabled: false, revision: 0 }
  return { file: file.name, size: bytes.length, revision, compacted: -1, time: 0, auth }
}

const pageSize = 1024

/** The last leaf comes first: etcd, too, uses pages again that have become free. */
function backwards(snapshot: Buffer): Buffer {
  const bytes = Buffer.from(snapshot.subarray(0, -32))
  const links: { at: number; place: number; leaf: Buffer }[] = []
  for (let page = 0; page < bytes.length; page += pageSize) {
    const count =
      readPageHeader(bytes.subarray(page)).flags === pageFlag.branch
        ? bytes.readUInt16LE(page + 10)
        : 0
    for (let at = page + 24; at < page + 24 + 16 * count; at += 16) {
      const place = Number(bytes.readBigUInt64LE(at)) * pageSize
      const { flags, overflow } = readPageHeader(bytes.subarray(place))
      const leaf = Buffer.from(bytes.subarray(place, place + pageSize))
      if (flags === pageFlag.leaf && overflow === 0) links.push({ at, place, leaf })
    }
  }
  const places = links.map(({ place }) => place).reverse()
  for (const [at, link] of links.entries()) {
    const place = places[at] ?? 0
    link.leaf.copy(bytes, place)
    for (const id of [place, link.at]) bytes.writeBigUInt64LE(BigInt(place / pageSize), id)
  }
  return withDigest(bytes)
}

/** Everything that can be asked about some keys. */
async function answersOf(store: Store, moment: Moment, keys: readonly string[]) {
  const [from = '', end = '', only = ''] = keys
  const interval = { from: Buffer.from(from), end: Buffer.from(end) }
  const single = { from: Buffer.from(only), end: Buffer.from(`${only}\0`) }
  const { revision } = moment
  await using records = await openMomentRecords(store, moment)
  const reader = new KeyReader(records, revision)
  const text = (pair: KeyValueView | undefined): unknown =>
    pair && [`${pair.key}`, `${pair.value}`, pair.valueSize, pair.numbers()]
  const found: unknown[] = [await reader.get(single.from).then(text)]
  const isWanted = ({ valueSize }: KeyValueView): boolean => valueSize % 2 === 0
  for (const options of [{ withValues: true }, { withValues: false, isWanted }]) {
    for await (const pairs of reader.pairs(interval, options)) found.push(...pairs.map(text))
    found.push('and')
  }
  const { runs } = await readChain(store)
  for (const asked of [interval, single]) {
    for await (const changes of readKeyHistory(store, runs, { interval: asked, revision })) {
      found.push(...changes.map(({ pair, ...change }) => [change, text(pair)]))
    }
  }
  return [...found, await reader.count(interval)]
}

/** The same backup for who has no indexes. */
const withoutIndexes = (store: Store): Store => ({
  ...store,
  open: (name) => (fileKindOf(name) === 'keys' ? Promise.reject(new Error()) : store.open(name)),
})

const { signal } = new AbortController()

async function newBackup(seed: number) {
  const random = seededRandom(seed)
  const files = new FakeFiles({ random })
  await files.makeDir('/backup')
  const store = folderStore('/backup', files)
  const last = await writeHistory(store, random)
  const chain = await readChain(store)
  return { random, files, store, last, chain, finished: finishedFiles(chain.runs) }
}

const key = fc.tuple(fc.nat(5), fc.nat(7)).map(([a, b]) => `/${a}/${b}`)
const keys = fc.array(key, { minLength: 3, maxLength: 3 })

test('an answer by index is the one without, also if indexes are missing or damaged', async () => {
  let byIndex = 0
  const property = fc.asyncProperty(fc.nat(), keys, async (seed, asked) => {
    const { random, files, store, last, chain, finished } = await newBackup(seed)
    for (const one of finished) {
      if (random(6) === 0) continue
      await writeIndex(store, one, { readStore: store, signal, tableRecords: 1 + random(40) })
      if (random(8) !== 0) continue
      await using index = await files.open(`/backup/${indexFileName(one.name)}`, 'write')
      const place = random(await index.size())
      if (random(2) === 0) await index.truncate(place)
      else await index.write([Buffer.of(random(256))], place)
    }
    for (let count = 0; count < 4; count++) {
      const moment = momentAt(chain, { history: 'h', revision: last - random(20) })
      if (moment === undefined) continue
      await using records = await openMomentRecords(store, moment)
      if ((await records.sorted?.()) !== undefined) byIndex++
      const expected = await answersOf(withoutIndexes(store), moment, asked)
      expect(await answersOf(store, moment, asked)).toEqual(expected)
    }
  })
  await fc.assert(property, { numRuns: 25 })
  expect(byIndex).toBeGreaterThan(25)
})

test('damage is found by who reads it: a value, or an index by verify', async () => {
  const { files, store, chain, finished } = await newBackup(5)
  for (const one of finished) await writeIndex(store, one, { readStore: store, signal })
  const damage = async (name: string, place: number) => {
    await using handle = await files.open(`/backup/${name}`, 'write')
    await handle.write([Buffer.of(0xff)], place)
  }
  const problems = async () => (await verifyBackup({ store, files, onStep: () => {} })).problems
  expect(await problems()).toEqual([])
  const index = indexFileName(finished[0]?.name ?? '')
  await damage(index, 40)
  expect(await problems()).toEqual([expect.stringContaining(`/backup/${index} at 0: `)])

  const moment = momentAt(chain, { history: 'h', revision: lastSegment(chain)?.header.after ?? 0 })
  if (moment === undefined) throw new Error('there is no snapshot')
  const all = { from: Buffer.alloc(0), end: undefined }
  const listed = async (withValues: boolean): Promise<KeyValueView[]> => {
    await using records = await openMomentRecords(store, moment)
    const reader = new KeyReader(records, moment.revision)
    const pairs: KeyValueView[] = []
    for await (const some of reader.pairs(all, { withValues })) pairs.push(...some)
    return pairs
  }
  const changed = (await listed(true)).find(
    ({ modRevision, valueSize }) => modRevision > moment.snapshot.revision && valueSize > 100,
  )
  const file = moment.segments.find(({ last }) => last >= (changed?.modRevision ?? 0))?.name ?? ''
  const content = await files.readFile(`/backup/${file}`)
  await damage(file, content.indexOf(changed?.value ?? '') + 50)
  expect(await listed(false)).not.toHaveLength(0)
  await expect(listed(true)).rejects.toThrow(`backup /backup/${file} at `)
})
