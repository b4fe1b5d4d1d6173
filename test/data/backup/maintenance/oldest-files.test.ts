// Tests that `verify` distinguishes the files that pruning removes from those that are lost.
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { finishedFiles, readChain } from '../../../../src/data/backup/chain/chain.js'
import { writeIndex } from '../../../../src/data/backup/format/key-index.js'
import { planPrune, removePrunedFiles } from '../../../../src/data/backup/maintenance/prune.js'
import { verifyBackup } from '../../../../src/data/backup/maintenance/verify.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { addSnapshot, changesFrom } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const ids = { history: 'h', clusterId: 'c' }
const firstSegment = '00000001-19700101T000000Z.changes'

async function createBackup() {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/b')
  const store = createFolderStore('/b', files)
  const clock = { now: 0 }
  const wall = () => clock.now
  const writer = new ChainWriter(store, await readChain(store), wall)
  return { store, clock, writer, verify: () => verifyBackup({ store, wall }) }
}

/** Takes a snapshot at revision 3, while the changes after `lastReceived` are compacted. */
async function createBackupWithGap({ lastReceived }: { lastReceived: 3 | 4 }) {
  const backup = await createBackup()
  const { writer, clock } = backup
  await writer.startSegment({ ...ids, after: 2 })
  const received = changesFrom(3, 'a=3', 'a=4').filter(({ revision }) => revision <= lastReceived)
  await writer.append(received, { isComplete: true })
  const old = await addSnapshot(writer, { 3: 'a=3' }, { compacted: 3 })
  await writer.startSegment({ ...ids, after: 8, snapshot: old })
  clock.now = 60_000
  const snapshot = await addSnapshot(writer, { 8: 'a=8' }, { compacted: 8 })
  await writer.startSegment({ ...ids, after: 8, snapshot })
  await writer.close()
  return backup
}

test('a gap directly after the oldest snapshot is still a gap after pruning', async () => {
  const { store, clock, verify } = await createBackupWithGap({ lastReceived: 3 })
  const plan = await planPrune(store, await readChain(store), { keepForMs: 1000, now: clock.now })
  expect(plan.files.map(({ name }) => name)).toEqual([firstSegment])
  await removePrunedFiles(store, plan)
  const { chain, problems } = await verify()
  expect(problems).toEqual([])
  expect(chain.histories[0]?.ranges[1]).toMatchObject({ state: 'gap', from: 4, to: 7 })
})

test('the oldest segment is missing if it had changes after the oldest snapshot', async () => {
  const { store, verify } = await createBackupWithGap({ lastReceived: 4 })
  await store.remove(firstSegment)
  expect((await verify()).problems).toEqual([`${firstSegment} is missing`])
})

const oldSnapshot = '00000002-19700101T000000Z.db'
const namingSegment = '00000003-19700101T000000Z.changes'

/** Writes two indexed snapshots. The second is compacted, so it cannot replace `oldSnapshot`. */
async function createIndexedBackup() {
  const backup = await createBackup()
  const { store, writer } = backup
  await writer.startSegment({ ...ids, after: 2 })
  await writer.startSegment({ ...ids, after: 2, snapshot: await addSnapshot(writer, { 2: 'a=2' }) })
  await writer.append(changesFrom(3, 'a=3', 'a=4'), { isComplete: true })
  const snapshot = await addSnapshot(writer, { 4: 'a=4' }, { compacted: 4 })
  await writer.startSegment({ ...ids, after: 4, snapshot })
  await writer.close()
  const { signal } = new AbortController()
  for (const file of finishedFiles((await readChain(store)).runs)) {
    await writeIndex(store, file, { readStore: store, signal })
  }
  return backup
}

test('the loss of the oldest segments is reported while their snapshot remains', async () => {
  const { store, verify } = await createIndexedBackup()
  await store.remove(firstSegment)
  await store.remove(namingSegment)
  expect((await verify()).problems).toEqual([
    `the change log file that follows ${oldSnapshot} is missing`,
  ])
  // An agent that was suspended may upload an index after its snapshot was pruned.
  await store.remove(oldSnapshot)
  expect((await verify()).problems).toEqual([])
})

test('the oldest segment is not also reported as missing if it is damaged', async () => {
  const { store, verify } = await createIndexedBackup()
  await store.remove(firstSegment)
  await store.remove(namingSegment)
  await (await store.create(namingSegment)).close()
  expect((await verify()).problems).toEqual([
    expect.stringContaining(`${namingSegment} has 0 bytes`),
  ])
})
