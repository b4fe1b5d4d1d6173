// Tests the elapsed time across a segment whose only sample is older than its header.
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import { findCertainAges, measurePauses } from '../../../../src/data/backup/chain/elapsed-time.js'
import { segmentsOf } from '../../../../src/data/backup/chain/ranges.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const now = 21_000

/** Starts segments at 10 s, 20 s and 21 s. The second one has a sample that was taken at 12 s. */
async function writeSegments(agent: { isSameAgent?: boolean }) {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/b')
  const store = createFolderStore('/b', files)
  let time = 10_000
  const writer = new ChainWriter(store, await readChain(store), () => time)
  const header = { history: 'h', clusterId: 'c', after: 1 }
  const sample = { time: 12_000, revision: 1, compactRevision: -1 }
  await writer.startSegment(header)
  time = 20_000
  await writer.startSegment({ ...header, ...agent })
  await writer.appendSample(sample)
  time = now
  await writer.startSegment({ ...header, ...agent, sample })
  await writer.close()
  return segmentsOf((await readChain(store)).runs)
}

test('a sample that waited for a stalled store is not a jump of the clock', async () => {
  const segments = await writeSegments({ isSameAgent: true })
  expect(measurePauses(segments, now)[1]).toMatchObject({ minMs: 9000, maxMs: 9000 })
})

test('the time that a sample waited counts only once towards an age', async () => {
  const segments = await writeSegments({ isSameAgent: true })
  expect(findCertainAges(segments, now)).toEqual([11_000, 1000, 0])
})

test('in a segment of an early release, such a sample may follow a jump back', async () => {
  const segments = await writeSegments({})
  expect(measurePauses(segments, now)[1]?.maxMs).toBe(Number.POSITIVE_INFINITY)
})
