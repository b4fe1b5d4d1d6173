// This module has the finding of `top` about a revision that deletes very many keys. A member
// deletes them in one step, for which all other requests wait.

import type { WriteTally } from '../../../../data/keyspace/writes/write-tally.js'
import { countCalls } from '../../../../health/metrics/call-counts.js'
import type { MemberCounts } from '../../../../health/metrics/member-metrics.js'
import type { MemberPeriod } from '../../../../health/metrics/member-period.js'
import { formatNumber } from '../../../../platform/plural.js'
import { displayText } from '../../../output/text/display-text.js'
import { type TopFinding, warning } from './finding.js'

/** etcd takes about 100 ms for this many deletions, which it logs as too long. */
const deletionCountMin = 10_000

const leaseRemedy = 'spread keys over several leases that expire at different times'
const rangeRemedy = 'delete large ranges in batches of about 1,000 keys'

const causes = {
  lease: { subject: 'an expired or revoked lease', remedy: leaseRemedy },
  range: { subject: 'a range deletion', remedy: rangeRemedy },
  unknown: {
    subject: 'an expired or revoked lease or a range deletion',
    remedy: `${leaseRemedy}, and ${rangeRemedy}`,
  },
} as const

export function massDeletionFindings(
  { largestDeletion }: WriteTally,
  members: readonly MemberPeriod[],
): TopFinding[] {
  if (largestDeletion === undefined || largestDeletion.count < deletionCountMin) return []
  const { count, prefix, revision } = largestDeletion
  const { subject, remedy } = causes[findCause(revision, members)]
  const keys =
    prefix === '' ? 'keys' : `keys with the prefix ${displayText(Buffer.from(prefix, 'latin1'))}`
  const message =
    `${subject} removed ${formatNumber(count)} ${keys} in revision ${revision}; ` +
    'such a large deletion blocks other requests'
  return [warning('massDeletion', message, remedy)]
}

/** An event does not say why its key was deleted, but the metrics can rule out a cause. */
function findCause(revision: number, members: readonly MemberPeriod[]): keyof typeof causes {
  const witnesses = members.flatMap(({ counts, sample, hasGap }) => {
    const last = sample?.metrics.revision ?? 0
    const hasApplied = last >= revision && last - (counts?.revisions ?? 0) < revision
    return counts !== undefined && hasApplied && !hasGap ? [counts] : []
  })
  if (witnesses.some(({ endedLeases }) => endedLeases === 0)) return 'range'
  const deletesNoRange = ({ calls }: MemberCounts): boolean =>
    calls !== undefined && countCalls(calls, ['DeleteRange', 'Txn']) === 0
  const areAllSeen = witnesses.length > 0 && witnesses.length === members.length
  return areAllSeen && witnesses.every(deletesNoRange) ? 'lease' : 'unknown'
}
