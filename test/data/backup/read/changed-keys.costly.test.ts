// Tests finding the keys that changed between any two revisions of a backup, however many segments
// the changes span.
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { finishedFiles, readChain } from '../../../../src/data/backup/chain/chain.js'
import { writeIndex } from '../../../../src/data/backup/format/key-index.js'
import {
  findChangedKeys,
  readChangesBetween,
  segmentsBetween,
} from '../../../../src/data/backup/read/changed-keys.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { changesFrom } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const seeds = repetitions({ always: [3], all: [1, 2, 3] })

test.each(seeds)('reports exactly the keys that changed (seed %i)', async (seed) => {
  const random = seededRandom(seed)
  const files = new FakeFiles({ random })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  const writer = new ChainWriter(store, await readChain(store), () => 1000)
  const identity = { history: 'h', clusterId: 'c' }
  await writer.startSegment({ ...identity, after: 1 })
  const [lostRevision, last] = [15, 40]
  const keys = new Map<number, string>()
  for (let revision = 2; revision <= last; revision++) {
    if (revision === lostRevision) await writer.startSegment({ ...identity, after: lostRevision })
    if (revision === lostRevision) continue
    const key = 'abcdefgh'[random(8)] as string
    keys.set(revision, key)
    const text = random(3) === 0 ? key : `${key}=${revision}`
    await writer.append(changesFrom(revision, text), { isComplete: true })
    if (random(4) === 0) await writer.startSegment({ ...identity, after: revision })
  }
  await writer.close()
  const { runs } = await readChain(store)
  const { signal } = new AbortController()
  for (const finished of finishedFiles(runs)) {
    if (random(2) === 0) await writeIndex(store, finished, { readStore: store, signal })
  }
  const interval = { from: Buffer.from('b'), end: Buffer.from('g') }
  for (let after = 1; after <= last; after++) {
    for (let to = after; to <= last; to++) {
      const between = [...keys].filter(([revision]) => revision > after && revision <= to)
      const expected = new Set(between.map(([, key]) => key).filter((key) => /[b-f]/.test(key)))
      const actual = await findChangedKeys(store, runs, { interval, after, to, maxKeys: 5 })
      expect(actual).toEqual(after < lostRevision && to >= lostRevision ? undefined : expected)
      const files = segmentsBetween(runs, { after, to }) ?? []
      const reported: [number, string][] = []
      for await (const changes of readChangesBetween(store, files, { interval, after, to })) {
        for (const { revision, pair } of changes) reported.push([revision, `${pair.key}`])
      }
      expect(reported).toEqual(actual ? between.filter(([, key]) => expected.has(key)) : [])
    }
  }
})
