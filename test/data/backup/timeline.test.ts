// timeline.test.ts: a time becomes a revision, or a reason why nobody can know it.
import { expect, test } from 'vitest'
import { readChain } from '../../../src/data/backup/chain.js'
import { ChainWriter } from '../../../src/data/backup/chain-writer.js'
import type { RevisionSample } from '../../../src/data/backup/segment-header.js'
import { folderStore } from '../../../src/data/backup/store.js'
import { revisionAtTime } from '../../../src/data/backup/timeline.js'
import { FakeFiles, seededRandom } from '../../support/fake-files.js'
import { changesFrom } from './changes.js'

const [history, cluster] = ['h1', 'c1']
const compacted = -1

/** So long that the file is read in several pieces. */
const large = `k=${'v'.repeat(600_000)}`

/** Each step is what the follower did at that second. */
async function foundAt(steps: readonly [number, string, number?][], seconds: readonly number[]) {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  const store = folderStore('/backup', files)
  let now = 0
  const writer = new ChainWriter(store, await readChain(store), () => now * 1000)
  let heard: RevisionSample | undefined
  for (const [second, step, revision = 0] of steps) {
    now = second
    if (step === 'change') await writer.append(changesFrom(revision, large), { isComplete: true })
    else if (step === 'begin') {
      await writer.startSegment({
        history,
        cluster,
        after: revision,
        ...(heard && { sample: heard }),
      })
    } else {
      heard = { time: now * 1000, revision, compacted }
      await writer.appendSample(heard)
    }
  }
  await writer.close()
  const chain = await readChain(store)
  const found = await Promise.all(
    seconds.map((second) => revisionAtTime(store, chain, second * 1000)),
  )
  return found.map((one) => (one.kind === 'found' ? one.revision : one.kind))
}

test('what had arrived by then counts, as far as the cluster was there', async () => {
  const steps: [number, string, number][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [102, 'change', 6],
    [103, 'heard', 7],
    [104, 'change', 7],
    [105, 'change', 8],
    [106, 'heard', 8],
  ]
  const found = await foundAt(steps, [99, 100, 101, 102, 103, 104, 105, 106, 115, 117])
  expect(found).toEqual(['tooEarly', 5, 5, 6, 7, 7, 8, 8, 8, 'tooLate'])
})

test('while nobody listened a time is known only if nothing changed', async () => {
  const steps: [number, string, number][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [200, 'begin', 5],
    [201, 'heard', 5],
    [301, 'begin', 5],
    [302, 'change', 6],
    [303, 'change', 7],
    [304, 'heard', 7],
  ]
  expect(await foundAt(steps, [150, 250, 302, 304])).toEqual([5, 'unknown', 'unknown', 7])
})

test('a time that a clock told twice is the later one', async () => {
  const steps: [number, string, number][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [5000, 'change', 6],
    [5001, 'heard', 6],
    [102, 'heard', 6],
    [103, 'change', 7],
    [104, 'heard', 7],
    [105, 'change', 8],
    [106, 'heard', 8],
  ]
  const found = await foundAt(steps, [101, 102, 104, 105, 106, 4000])
  expect(found).toEqual([5, 6, 7, 8, 8, 'tooLate'])
})
