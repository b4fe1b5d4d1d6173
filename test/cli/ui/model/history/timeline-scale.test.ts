// These tests check how the time of a revision is estimated from observed samples, and how the
// timeline ruler uses it.
import { describe, expect, test } from 'vitest'
import {
  addObservation,
  downsample,
  type RevisionObservation,
  revisionTime,
} from '../../../../../src/cli/ui/model/history/revision-times.js'
import {
  chooseTimelineLabels,
  findNextChange,
  formatRevisionTime,
  listMomentShortcuts,
  positionOfRevision,
  revisionAt,
  type TimelineScale,
} from '../../../../../src/cli/ui/model/history/timeline-scale.js'

const noon = new Date(2026, 11, 24, 12).getTime()
const minute = 60_000

/** Builds samples from pairs of a revision and the minutes after noon at which it was observed. */
function readingsOf(
  ...samples: readonly [revision: number, minutes: number][]
): RevisionObservation[] {
  const readings: RevisionObservation[] = []
  for (const [revision, minutes] of samples)
    addObservation(readings, revision, noon + minutes * minute)
  return readings
}

describe('the time of a revision', () => {
  const readings = readingsOf([100, 0], [100, 10], [101, 10], [105, 70])
  test.each([
    [100, undefined],
    [101, '12:10'],
    // These revisions were written during an hour without samples.
    [103, 'by 13:10'],
    [105, 'by 13:10'],
    [106, undefined],
  ])('revision %i is labeled %s', (revision, text) => {
    const time = revisionTime(readings, revision)
    expect(time && formatRevisionTime(time, noon)).toBe(text)
  })

  test('ignores a sample from a clock that was set back', () => {
    const same = readingsOf([100, 0], [101, 10], [102, 5], [103, 11])
    expect(same.map(({ revision }) => revision)).toEqual([100, 101, 103])
  })

  test('thinned samples give wider but still correct time spans', () => {
    const all = readingsOf(...Array.from({ length: 500 }, (_, at) => [at, at] as [number, number]))
    const few = downsample(all, 50)
    expect(few.length).toBeLessThanOrEqual(51)
    for (let revision = 1; revision < 500; revision++) {
      const time = revisionTime(few, revision)
      const exact = noon + revision * minute
      expect(time && time.from <= exact && exact <= time.to).toBe(true)
    }
  })
})

describe('the timeline ruler', () => {
  const scale: TimelineScale = { oldest: 1000, newest: 2000, offset: 40, length: 1000 }

  test('snaps to a change near the pointer', () => {
    expect(positionOfRevision(scale, 1500)).toBe(540)
    expect(revisionAt(scale, 541, [1503, 1700])).toBe(1503)
    expect(revisionAt(scale, 541, [1520])).toBe(1501)
    expect([revisionAt(scale, -5, []), revisionAt(scale, 5000, [])]).toEqual([1000, 2000])
  })

  test('steps from change to change, and then to either end', () => {
    const step = (at: number, step: 1 | -1) =>
      findNextChange(scale, { at, step, changes: [1700, 1200] })
    expect([step(2000, -1), step(1700, -1), step(1200, -1)]).toEqual([1700, 1200, 1000])
    expect([step(1000, 1), step(1200, 1), step(1700, 1)]).toEqual([1200, 1700, 2000])
  })

  test('is labeled with times where they are known, and with revisions elsewhere', () => {
    const readings = readingsOf([1500, -13 * 60], [1700, 0], [1705, 61], [1900, 130])
    const labels = chooseTimelineLabels(scale, { observations: readings, now: noon, width: 80 })
    expect(labels.map(({ text }) => text)).toEqual([
      ...['1,000', '1,200', '1,400', '23 Dec 23:00', '12:00', '14:10'],
    ])
  })

  test('offers preset times, or revisions if no times are known', () => {
    const line = { oldest: 1000, newest: 2000 }
    const readings = readingsOf([1500, -13 * 60], [1700, 0])
    const presets = listMomentShortcuts({ ...line, observations: readings }, noon + 30 * minute)
    expect(presets.map(({ name, revision }) => `${name} ${revision}`)).toEqual([
      '20 minutes ago 1700',
      'An hour ago 1500',
      'Midnight 1500',
      'Oldest available 1000',
    ])
    const [first] = listMomentShortcuts({ ...line, observations: [] }, noon)
    expect(first).toMatchObject({ name: '10 revisions ago', revision: 1990 })
  })
})
