// Tests mapping a time to a revision of a backup, or to the reason why that revision is unknown.
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import type { RevisionSample } from '../../../../src/data/backup/format/segment-header.js'
import { revisionAtTime } from '../../../../src/data/backup/read/timeline.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { FakeFiles, seededRandom } from '../../../support/disks/fake-files.js'
import { changesFrom } from '../changes.js'

const [history, cluster] = ['h1', 'c1']
const compacted = -1

/** A value so large that the file is read in several chunks. */
const large = `k=${'v'.repeat(600_000)}`

/**
 * Replays `steps`, each an action of the backup agent at a given second, and looks up the revision
 * at each of `seconds`.
 */
async function revisionsAt(
  steps: readonly [number, string, number?][],
  seconds: readonly number[],
) {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  let now = 0
  const writer = new ChainWriter(store, await readChain(store), () => now * 1000)
  let sample: RevisionSample | undefined
  for (const [second, step, revision = 0] of steps) {
    now = second
    if (step === 'change') await writer.append(changesFrom(revision, large), { isComplete: true })
    else if (step === 'begin') {
      await writer.startSegment({
        history,
        clusterId: cluster,
        after: revision,
        ...(sample && { sample }),
      })
    } else if (step === 'heard') {
      sample = { time: now * 1000, revision, compactRevision: compacted }
      await writer.appendSample(sample)
    }
  }
  await writer.close()
  const chain = await readChain(store)
  const results = await Promise.all(
    seconds.map((second) => revisionAtTime(store, chain, { time: second * 1000, now: now * 1000 })),
  )
  return results.map((one) => (one.kind === 'found' ? one.revision : one.kind))
}

test('a time maps to the newest revision that was received or sampled by then', async () => {
  const steps: [number, string, number][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [102, 'change', 6],
    [103, 'heard', 7],
    [104, 'change', 7],
    [105, 'change', 8],
    [106, 'heard', 8],
  ]
  const results = await revisionsAt(steps, [99, 100, 101, 102, 103, 104, 105, 106, 108, 109])
  expect(results).toEqual(['tooEarly', 5, 5, 6, 7, 7, 8, 8, 8, 'tooLate'])
})

test('a time at which no agent was running is known only if nothing changed', async () => {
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
  expect(await revisionsAt(steps, [150, 250, 302, 304])).toEqual([5, 'unknown', 'unknown', 7])
})

test('times after the clock was ahead have their own states, and skipped times have none', async () => {
  const steps: [number, string, number][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [5000, 'heard', 5],
    [5000, 'begin', 5],
    [5001, 'heard', 5],
    [104, 'heard', 5],
    [105, 'change', 6],
    [106, 'heard', 6],
    [200, 'begin', 6],
    [201, 'change', 7],
    [202, 'heard', 7],
  ]
  const results = await revisionsAt(steps, [101, 105, 106, 150, 202, 4000])
  expect(results).toEqual([5, 6, 6, 'unknown', 7, 'tooLate'])
})

test('after the clock was set back, only times that it showed in two states are refused', async () => {
  const steps: [number, string, number][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [110, 'heard', 5],
    [120, 'change', 6],
    [120, 'heard', 6],
    [110, 'begin', 6],
    [110, 'heard', 6],
    [114, 'change', 7],
    [114, 'heard', 7],
  ]
  expect(await revisionsAt(steps, [101, 110, 114, 120])).toEqual([5, 'ambiguous', 7, 6])
})

test('a pause that ends in the future says nothing about the times in it', async () => {
  const steps: [number, string, number?][] = [
    [100, 'begin', 5],
    [101, 'heard', 5],
    [5000, 'heard', 5],
    [300, 'read'],
  ]
  expect(await revisionsAt(steps, [101, 200])).toEqual([5, 'unknown'])
})
