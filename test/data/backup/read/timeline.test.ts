// Tests mapping a time to a revision of a backup, or to the reason why that revision is unknown.
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain, toChain, verifyFiles } from '../../../../src/data/backup/chain/chain.js'
import type { RevisionSample } from '../../../../src/data/backup/format/segment-header.js'
import { revisionAtTime } from '../../../../src/data/backup/read/timeline.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { changesFrom } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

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

const lookupFields = 'kind reason positions before after last firstTime time revision'.split(' ')

/** Writes segments with pauses, steps back and void samples. Returns the times of the samples. */
async function writeRandomSamples(store, random): Promise<number[]> {
  let sample = { time: 1e6, revision: 5, compactRevision: compacted }
  const times = []
  const writer = new ChainWriter(store, await readChain(store), () => sample.time)
  for (let count = 0; count < 60; count++) {
    if (count % 20 === 0) {
      const voids = random(2) === 0 && { verifiedRevision: sample.revision - 2 }
      await writer.startSegment({ history, clusterId: cluster, after: 5, sample, ...voids })
    }
    const stepMs = [-7000, -300, 0, 9000, 9000][random(30)] ?? 1000
    const revision = sample.revision + Number(random(4) === 0)
    sample = { ...sample, time: sample.time + stepMs, revision }
    times.push(sample.time)
    await writer.appendSample(sample)
  }
  await writer.close()
  return times
}

test.each(repetitions({ always: [1], all: [1, 2, 3, 4, 5, 6] }))(
  'the samples that a lookup skips change no result (seed %i)',
  async (seed) => {
    const random = seededRandom(seed)
    const files = new FakeFiles({ random })
    await files.makeDir('/backup')
    const store = createFolderStore('/backup', files)
    const times = await writeRandomSamples(store, random)
    const names = (await store.list()).map(({ name }) => name)
    const chain = await verifyFiles(store, await readChain(store), { names, keepsSamples: true })
    const scans = [...chain.inventory.scans].map(([name, scan]) => {
      const all = scan.samples.select(() => true)
      return [name, { ...scan, samples: { select: () => all } }]
    })
    const unabridged = toChain({ ...chain.inventory, scans: new Map(scans) })
    for (const time of times.flatMap((it) => [it, it + 2500])) {
      const lookUp = async (source) =>
        JSON.stringify(await revisionAtTime(store, source, { time, now: 2e6 }), lookupFields)
      expect(await lookUp(chain)).toBe(await lookUp(unabridged))
    }
  },
)
