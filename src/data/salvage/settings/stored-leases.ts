// This module reads the leases of a commit, checks them against the grants and revocations in the
// WAL, and derives from those which leases existed at an earlier entry.
import { decodeLease, type LeaseRecord } from '../../../storage/schema.js'
import { type Commit, readBucketOrOlder } from '../database/commits.js'
import type { Evidence } from '../evidence.js'
import type { LogEvent } from '../log/survey.js'

export interface StoredLeases {
  readonly leases: readonly LeaseRecord[]
  readonly isExact: boolean
  /** Returns whether the lease existed after the entry at `index`, which precedes the commit. */
  existedAt(id: bigint, index: number): boolean
  /** Returns whether the commit has the lease, or a later entry grants it. */
  isKnown(id: bigint): boolean
}

interface Rejections {
  /** Whether an alarm may have rejected a grant or a revocation. */
  readonly hadAlarm: boolean
  /** Whether a revocation may have been denied. */
  readonly hadAuth: boolean
}

export async function readLeases(
  commit: Commit,
  evidence: Evidence,
  { hadAlarm, hadAuth }: Rejections,
): Promise<StoredLeases> {
  const { log, events } = evidence.survey
  const { consistentIndex } = commit
  const { items, isComplete } = await readBucketOrOlder(evidence, commit, 'lease')
  const records = items.flatMap(({ value }) => decodeLease(value) ?? [])
  const leases = new Map(records.map((lease) => [lease.id, lease]))
  const earlier = new Map<bigint, LogEvent[]>()
  const changedLater = new Set<bigint>()
  const after = log.contiguousAfter(consistentIndex)
  for (const event of events) {
    if (!('lease' in event) || event.index <= after) continue
    if (event.index > consistentIndex) changedLater.add(event.lease)
    else earlier.set(event.lease, [...(earlier.get(event.lease) ?? []), event])
  }
  let isExact = isComplete
  for (const [id, history] of isComplete && hadAlarm ? [] : earlier) {
    const last = history.at(-1)
    if (last === undefined || (last.kind === 'grant') === leases.has(id)) continue
    if (last.kind === 'grant') {
      leases.set(id, { id, ttlSeconds: last.ttlSeconds, remainingTtlSeconds: 0 })
    } else {
      const user = (await log.requestAt(last.index))?.header?.username
      if (hadAuth && user !== 'root') continue
      leases.delete(id)
    }
    // etcd 3.4 does not store the consistent index with a lease, so its leases can be ahead of it.
    if (!changedLater.has(id)) isExact = false
  }
  return {
    leases: [...leases.values()],
    isExact,
    existedAt(id, index) {
      const history = earlier.get(id) ?? []
      const next = history.find((event) => event.index > index)
      const previous = history.findLast((event) => event.index <= index)
      // A lease that is older than the log may be among those that the database has lost.
      if (next === undefined) return leases.has(id) || (!isComplete && previous === undefined)
      return previous === undefined ? next.kind === 'revoke' : previous.kind === 'grant'
    },
    isKnown: (id) => leases.has(id) || changedLater.has(id),
  }
}
