// Tests how a backup agent detects that a cluster has a different history from the one that it has
// backed up.
import { expect, test } from 'vitest'
import { historyMismatch } from '../../../src/data/backup/cluster-queries.js'

const backedUp = { cluster: 'a1', last: 100, appliedIndexOffset: 20 }

test.each([
  [
    'the same, at a later revision',
    { cluster: 'a1', revision: 180, appliedIndexOffset: 25 },
    undefined,
  ],
  [
    'another one',
    { cluster: 'b2', revision: 100, appliedIndexOffset: 20 },
    'this is cluster b2, not a1',
  ],
  ['restored', { cluster: 'a1', revision: 60, appliedIndexOffset: 20 }, 'at revision 60, not 100'],
  [
    'restored, and written to',
    { cluster: 'a1', revision: 130, appliedIndexOffset: 5 },
    'was restored',
  ],
  [
    'restored with new revisions',
    { cluster: 'a1', revision: 1e9, appliedIndexOffset: 5 - 1e9 },
    'was restored',
  ],
])('compares the history of a cluster that is %s', (_what, position, reason) => {
  const actualReason = historyMismatch(backedUp, position)
  expect(actualReason).toEqual(reason === undefined ? undefined : expect.stringContaining(reason))
})
