// `confirmHealth` separates the faults of a cluster from its transient states: an election, a write
// that is being applied, or a change of the membership. It queries the members again only while
// `assessCluster` suspects a violation, so a healthy cluster costs no further request.

import type { ReadCheck } from '../connection/diagnosis/read-check.js'
import type { Clock } from '../platform/time/clock.js'
import { pause } from '../platform/time/pause.js'
import { assessCluster, type ClusterHealth } from './cluster-health.js'
import type { MemberView } from './cluster-view.js'

const intervalMs = 200

/** A cluster that shows one transient violation after another for this long is not healthy. */
const durationMsMax = 6000

interface ConfirmDeps {
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly queryAgain: (
    earlier: readonly MemberView[],
    readCheck: ReadCheck,
  ) => Promise<readonly MemberView[]>
}

/**
 * Returns the confirmed health of `members`, whose reads were brief. Full reads are sent only if
 * nothing else explains why a brief one has failed, because each of them can take seconds.
 */
export async function confirmHealth(
  members: readonly MemberView[],
  deps: ConfirmDeps,
): Promise<ClusterHealth> {
  const health = await waitOutTransients(members, 'brief', deps)
  const isSuspected = health.members.some(({ state }) => state === 'notServing')
  if (!isSuspected || deps.signal.aborted) return health
  const latest = await deps.queryAgain(health.reports.members, 'full')
  return latest.length === 0 ? health : waitOutTransients(latest, 'full', deps)
}

/** Returns the first assessment in which every violation has lasted for its `confirmMs`. */
async function waitOutTransients(
  members: readonly MemberView[],
  readCheck: ReadCheck,
  { clock, signal, queryAgain }: ConfirmDeps,
): Promise<ClusterHealth> {
  const startMs = clock.now()
  let health = assessCluster({ members })
  let dueTimes = new Map<string, number>()
  for (let queriedAtMs = startMs; ; ) {
    const previous = dueTimes
    dueTimes = new Map(
      health.violations.flatMap(({ symptom, memberIds, confirmMs }) => {
        const key = `${symptom} ${memberIds}`
        return confirmMs === undefined ? [] : [[key, previous.get(key) ?? queriedAtMs + confirmMs]]
      }),
    )
    if (dueTimes.size === 0) return health
    const dueMs = Math.min(Math.max(...dueTimes.values()), startMs + durationMsMax)
    if (queriedAtMs >= dueMs) return assessCluster({ ...health.reports, isSettled: true })
    await pause({ clock }, intervalMs, { signal }).catch(() => {})
    if (signal.aborted) return health
    const earlierMembers = health.reports.members
    queriedAtMs = clock.now()
    const latest = await queryAgain(earlierMembers, readCheck)
    // No endpoint has listed the members this time, so the suspicion stands.
    if (latest.length === 0) return health
    health = assessCluster({ members: latest, earlierMembers })
  }
}
