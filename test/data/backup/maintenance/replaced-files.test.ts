// Tests backups in which a file was overwritten with another intact file, or that were mixed
// with the files of another backup.
import { describe, expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { finishedFiles, readChain } from '../../../../src/data/backup/chain/chain.js'
import {
  encodeFrame,
  frameHeaderSize,
  frameKind,
} from '../../../../src/data/backup/format/frames.js'
import { writeIndex } from '../../../../src/data/backup/format/key-index.js'
import { readStoredDigest } from '../../../../src/data/backup/format/snapshot-checks.js'
import { planPrune } from '../../../../src/data/backup/maintenance/prune.js'
import { verifyBackup } from '../../../../src/data/backup/maintenance/verify.js'
import { indexFileName } from '../../../../src/data/backup/store/file-names.js'
import { createFolderStore, type Store } from '../../../../src/data/backup/store/store.js'
import { openMoment } from '../../../../src/data/keyspace/backups/backup-moment.js'
import { KeyReader } from '../../../../src/data/snapshot/keys/key-reader.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { addSnapshot, changesFrom } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const [oldSnapshot, oldSegment, newSnapshot, newSegment] = [
  '00000001-19700101T000000Z.db',
  '00000002-19700101T000000Z.changes',
  '00000003-19700101T000000Z.db',
  '00000004-19700101T000000Z.changes',
] as const
const now = 60_000

/** Returns a store in which segments are written without their name, as the first releases did. */
function withoutSegmentNames(store: Store): Store {
  return {
    ...store,
    async create(name) {
      const file = await store.create(name)
      const append = file.append.bind(file)
      file.append = (chunks) => {
        if (file.size > 0 || !name.endsWith('.changes')) return append(chunks)
        const header = JSON.parse(Buffer.concat(chunks).subarray(frameHeaderSize).toString())
        const content = Buffer.from(JSON.stringify({ ...header, file: undefined }))
        return append(encodeFrame(frameKind.header, 0, [content]))
      }
      return file
    },
  }
}

/** Writes the keys a to d at revisions 2 to 5, with snapshots at revisions 2 and 4. */
async function createBackup({ isOldFormat = false, history = 'h', time = 0 } = {}) {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/b')
  const store = createFolderStore('/b', files)
  const target = isOldFormat ? withoutSegmentNames(store) : store
  const writer = new ChainWriter(target, await readChain(store), () => time)
  const record = async (texts: Record<number, string>, ...changes: string[]) => {
    const info = await addSnapshot(writer, texts)
    await using handle = await store.open(info.file)
    const snapshot = isOldFormat ? info : { ...info, digest: await readStoredDigest(handle) }
    await writer.startSegment({ history, clusterId: 'c', after: info.revision, snapshot })
    await writer.append(changesFrom(info.revision + 1, ...changes), { isComplete: true })
  }
  await record({ 2: 'a=2' }, 'b=3', 'c=4')
  await record({ 2: 'a=2', 3: 'b=3', 4: 'c=4' }, 'd=5')
  await writer.close()
  const { signal } = new AbortController()
  for (const file of finishedFiles((await readChain(store)).runs)) {
    await writeIndex(store, file, { readStore: store, signal })
  }
  return {
    store,
    writer,
    async copy(from: string, to: string, destination = store): Promise<void> {
      await using handle = await store.open(from)
      const content = Buffer.alloc(await handle.size())
      await handle.read(content, 0)
      await destination.remove(to)
      const file = await destination.create(to)
      await file.append([content])
      await file.close()
    },
    async readKeys(): Promise<string> {
      const openBucket = () => Promise.reject(new Error('the backup is a folder'))
      const deps = { files, openBucket, clock: { ...systemClock, wall: () => now } }
      const opened = await openMoment(deps, { path: '/b' })
      await using records = opened.records
      const reader = new KeyReader(records, records.lastRevision)
      const all = { from: Buffer.alloc(0), end: undefined }
      let keys = ''
      for await (const kvs of reader.keyValues(all, { withValues: true })) {
        keys += kvs.map(({ key }) => key).join('')
      }
      return keys
    },
    findProblems: async () => (await verifyBackup({ store, wall: () => now })).problems,
  }
}

const replaced = `${newSnapshot} is not the snapshot that was taken at revision 4`

describe.each([{ isOldFormat: false }, { isOldFormat: true }])('%o', (format) => {
  test('a replaced snapshot is reported, is not read, and does not justify pruning', async () => {
    const { store, copy, readKeys, findProblems } = await createBackup(format)
    const planRemovals = async () =>
      (await planPrune(store, await readChain(store), { keepForMs: 1, now })).files
    expect(await findProblems()).toEqual([])
    expect(await planRemovals()).not.toEqual([])
    await copy(oldSnapshot, newSnapshot)
    expect(await findProblems()).toEqual([replaced])
    expect(await readKeys()).toBe('abcd')
    expect(await planRemovals()).toEqual([])
  })

  test('an older segment in place of the newest is damage, not an earlier end', async () => {
    const { copy, readKeys, findProblems } = await createBackup(format)
    await copy(oldSegment, newSegment)
    const cause = `${newSegment} is a copy of ${oldSegment}`
    expect(await findProblems()).toEqual([cause])
    await expect(readKeys()).rejects.toThrow(cause)
  })

  test('a newer segment in place of an older one is damage', async () => {
    const { copy, readKeys, findProblems } = await createBackup(format)
    await copy(newSegment, oldSegment)
    expect(await findProblems()).toEqual([expect.stringContaining(`${oldSegment} is a copy of`)])
    expect(await readKeys()).toBe('abcd')
  })
})

test('the digest identifies a snapshot of another cluster with the same revision', async () => {
  const { writer, copy, findProblems } = await createBackup()
  const other = await addSnapshot(writer, { 2: 'x=2', 3: 'y=3', 4: 'z=4' })
  await copy(other.file, newSnapshot)
  expect(await findProblems()).toEqual([replaced])
})

test('the index of another snapshot is ignored', async () => {
  const { copy, readKeys } = await createBackup()
  await copy(indexFileName(oldSnapshot), indexFileName(newSnapshot))
  expect(await readKeys()).toBe('abcd')
})

test('the mixed files of two backups are reported and are not pruned', async () => {
  const { store, findProblems } = await createBackup()
  const other = await createBackup({ history: 'other', time: 1000 })
  for (const { name } of await other.store.list()) await other.copy(name, name, store)
  expect(await findProblems()).toContainEqual(expect.stringContaining('different backups'))
  expect(await planPrune(store, await readChain(store), { keepForMs: 1, now })).toEqual({
    files: [],
    problems: [expect.stringContaining('different backups')],
  })
})
