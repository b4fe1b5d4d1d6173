// Tests `findLastIntactState` on histories with gaps. A span is written as the key's state at each
// of its revisions: `o` is intact, `t` is marked for deletion, and `-` is absent.
import { expect, test } from 'vitest'
import { findLastIntactState } from '../../../../src/data/keyspace/deleted/last-intact.js'
import { createKeyValue } from '../../../../src/data/keyspace/key-values.js'
import type { RecordedSpan } from '../../../../src/data/keyspace/sources/source.js'

const key = Buffer.from('k')
const toKeyValue = (state = '') => createKeyValue({ key, value: Buffer.from(state), lease: 0n })

/** The spans begin at the revisions 10, 20 and so on. */
function toSpan(states: string, index: number): RecordedSpan {
  const after = 10 * (index + 1)
  return {
    after,
    to: after + states.length - 1,
    async *changes() {
      yield [...states].flatMap((state, offset) =>
        offset === 0 || state === states[offset - 1]
          ? []
          : { revision: after + offset, isDeletion: state === '-', pair: toKeyValue(state) },
      )
    },
    openState: async (revision) => ({
      async *keyValues() {},
      get: async () => [
        states[revision - after] === '-' ? undefined : toKeyValue(states[revision - after]),
      ],
      close: async () => {},
    }),
    ttlOf: async () => undefined,
  }
}

test.each([
  ['oott-', 11, false],
  ['o-', 10, false],
  ['ot-oot-', 14, false],
  ['ot-o', 10, false],
  ['oot t- --', 11, false],
  ['ooo t-', 12, true],
  ['o-oo --', 13, true],
  ['ooo oo', undefined, undefined],
  ['tt- -', undefined, undefined],
])('in %s, the last intact revision is %s', async (history, revision, isBeforeGap) => {
  const spans = history.split(' ').map(toSpan)
  const state = await findLastIntactState(
    { spans },
    { key, isIntact: (kv) => `${kv.value}` === 'o' },
  )
  expect([state?.revision, state?.isBeforeGap]).toEqual([revision, isBeforeGap])
})
