// Tests how a backup agent detects that a cluster has a different history from the one that it has
// backed up.
import { expect, test } from 'vitest'
import { findHistoryMismatch } from '../../../../src/data/backup/cluster/history-checks.js'

const backedUp = { clusterId: 'a1', lastRevision: 100, appliedIndexOffset: 20 }

test.each([
  [
    'the same, at a later revision',
    { clusterId: 'a1', revision: 180, appliedIndexOffset: 25 },
    undefined,
  ],
  [
    'another one',
    { clusterId: 'b2', revision: 100, appliedIndexOffset: 20 },
    'the cluster ID has changed from a1 to b2',
  ],
  [
    'restored',
    { clusterId: 'a1', revision: 60, appliedIndexOffset: 20 },
    'revision 60, but the backup has reached 100',
  ],
  [
    'restored, and written to',
    { clusterId: 'a1', revision: 130, appliedIndexOffset: 5 },
    'was restored',
  ],
  [
    'restored with new revisions',
    { clusterId: 'a1', revision: 1e9, appliedIndexOffset: 5 - 1e9 },
    'was restored',
  ],
])('compares the history of a cluster that is %s', (_what, position, reason) => {
  const actualReason = findHistoryMismatch(backedUp, position)
  expect(actualReason).toEqual(reason === undefined ? undefined : expect.stringContaining(reason))
})
