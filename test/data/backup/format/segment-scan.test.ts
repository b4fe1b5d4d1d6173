// Tests that a scan keeps little of an old segment, and that continuing it changes no result.
import { expect, test } from 'vitest'
import { encodeFrame, frameKind } from '../../../../src/data/backup/format/frames.js'
import { PackedSamples } from '../../../../src/data/backup/format/packed-samples.js'
import { encodeRecord } from '../../../../src/data/backup/format/records.js'
import { encodeSample } from '../../../../src/data/backup/format/samples.js'
import { scanSegment } from '../../../../src/data/backup/format/segment-scan.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { change } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const sample = (time, revision) =>
  encodeFrame(frameKind.sample, time, [encodeSample({ revision, compactRevision: -1 })])
const put = (revision, kind = frameKind.changes) =>
  encodeFrame(kind, 0, encodeRecord(change(revision, 'k', 'v'), 0))

async function scan(bytes, options) {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  await (await store.create('segment')).append([bytes])
  return scanSegment(store, 'segment', options)
}

const unpack = (result) => ({ ...result, samples: result.samples.select(() => true) })
const keepsSamples = true
const segment = Buffer.concat(
  [
    sample(9, 1),
    put(2, frameKind.partialChanges),
    put(2),
    sample(5, 3),
    put(3),
    sample(7, 4),
  ].flat(),
)

test('of many samples, a scan keeps the last reached one and the last of each later revision', async () => {
  const busy = Array.from({ length: 1000 }, (_, at) => [...put(at + 1), ...sample(at, at + 1)])
  const lagging = Array.from({ length: 1000 }, (_, at) => sample(1000 + at, 1005))
  expect(await scan(Buffer.concat([...busy, ...lagging].flat()))).toMatchObject({
    samples: undefined,
    lastSamples: [
      { time: 999, revision: 1000 },
      { time: 1999, revision: 1005 },
    ],
  })
})

test('a scan that continues after any byte equals a whole scan, and leaves the earlier one alone', async () => {
  const whole = unpack(await scan(segment, { keepsSamples }))
  for (let size = 0; size <= segment.length; size++) {
    const earlier = await scan(segment.subarray(0, size), { keepsSamples })
    const before = structuredClone(unpack(earlier))
    expect(unpack(await scan(segment, { keepsSamples, earlier }))).toEqual(whole)
    expect(unpack(earlier)).toEqual(before)
  }
})

test('damage or a cut in bytes that were scanned before is found', async () => {
  const earlier = await scan(segment)
  for (let at = 0; at < segment.length; at++) {
    const damaged = Buffer.from(segment)
    damaged[at] ^= 1
    for (const bytes of [damaged, segment.subarray(0, at)])
      expect(await scan(bytes, { earlier })).toEqual(await scan(bytes))
  }
})

test('bytes that were scanned before are not parsed again', async () => {
  const earlier = await scan(segment)
  expect((await scan(segment, { earlier })).lastSamples[0]).toBe(earlier.lastSamples[0])
})

test('packed samples keep differences of any size and sign', () => {
  const random = seededRandom(1)
  const steps = [0, 1, -1, 1000, 32_767, 32_768, -32_768, -32_769, 2 ** 40]
  const next = (value) => value + steps[random(steps.length)]
  const samples = [{ time: 1.8e12, revision: 2 ** 52, offset: 0 }]
  while (samples.length < 500) {
    const { time, revision, offset } = samples.at(-1)
    samples.push({ time: next(time), revision: next(revision), offset: next(offset) })
  }
  const packed = new PackedSamples()
  for (const one of samples) packed.push(one)
  expect(packed.select(() => true)).toEqual(samples)
  expect(packed.select(() => false)).toEqual([samples[0], samples.at(-1)])
})
