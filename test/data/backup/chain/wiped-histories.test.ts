// Tests which sequences of histories leave it open whether the newest state is the one to restore.
import { expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import { findWipedHistories } from '../../../../src/data/backup/chain/wiped-histories.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { addSnapshot } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

/** What the agent saw when it began a history. */
interface Start {
  revision: number
  index?: number
  isAfterDamage?: boolean
  hasSnapshot?: boolean
}

const real = { revision: 1000, index: 1500 }
const empty = { revision: 1, index: 8 }
const restored = { revision: 1000, index: 8 }

test.each<[string, Start[], number[]]>([
  ['one history', [real], []],
  ['one empty history', [empty], []],
  ['a restore', [real, restored], []],
  ['a restore at a higher revision', [real, { revision: 2e15, index: 8 }], []],
  ['a restore of a much older state', [real, { revision: 20, index: 8 }], []],
  ['a restore that clients have written to', [real, { revision: 1500, index: 508 }], []],
  ['a restore without a recorded index', [real, { revision: 20 }], []],
  ['damage to the backup', [real, { ...real, isAfterDamage: true }], []],
  ['a wipe', [real, empty], [1]],
  ['a wipe without a recorded index', [real, { revision: 1 }], [1]],
  ['a wipe and some writes', [real, { revision: 41, index: 48 }], [1]],
  ['a wipe and more writes than before', [real, { revision: 2000, index: 2007 }], [1]],
  ['a wipe of a busy cluster', [real, { revision: 2000, index: 1950 }], [1]],
  ['a wipe of an empty cluster', [empty, empty], []],
  ['a wipe of data that cannot be restored', [{ ...real, hasSnapshot: false }, empty], []],
  ['two wipes', [real, empty, empty], [1]],
  ['two wipes with writes in between', [real, { revision: 41, index: 48 }, empty], [2, 1]],
  ['a wipe and then damage', [real, empty, { ...empty, isAfterDamage: true }], [1]],
  ['a wipe and then a restore', [real, empty, restored], []],
  ['a restore and then a wipe', [real, restored, empty], [2]],
  ['a wipe just after a restore', [real, { ...restored, hasSnapshot: false }, empty], [1]],
])('%s', async (_, starts, expected) => {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  const writer = new ChainWriter(store, await readChain(store), () => 1000)
  for (const [position, start] of starts.entries()) {
    const { revision, index, isAfterDamage, hasSnapshot = true } = start
    await writer.startSegment({
      history: `h${position}`,
      clusterId: 'c1',
      after: revision,
      ...(index !== undefined && { appliedIndexOffset: index - revision }),
      ...(isAfterDamage && { isAfterDamage }),
      ...(hasSnapshot && {
        snapshot: await addSnapshot(writer, revision > 1 ? { [revision]: 'a=1' } : {}),
      }),
    })
  }
  await writer.close()
  const chain = await readChain(store)
  expect(chain.histories).toHaveLength(starts.length)
  expect(findWipedHistories(chain).map(({ number }) => number)).toEqual(expected)

  // The result is the same if the agent has not yet seen the last cluster.
  const last = starts.at(-1)
  if (starts.length === 1 || last === undefined || last.isAfterDamage) return
  const { revision, index } = last
  const successor = { clusterId: 'c1', revision, appliedIndexOffset: index && index - revision }
  const earlier = { histories: chain.histories.slice(0, -1) }
  expect(findWipedHistories(earlier, successor).map(({ number }) => number)).toEqual(expected)
  const unrelated = findWipedHistories(earlier, { ...successor, clusterId: 'c2' })
  expect(unrelated.map(({ number }) => number)).toEqual(revision === 1 ? expected : [])
})
