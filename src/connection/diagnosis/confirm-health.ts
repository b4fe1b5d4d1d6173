// `confirmHealth` separates the faults of a cluster from its transient states: an election, a write
// that is being applied, or a change of the membership. It queries the members again only while
// `assessCluster` suspects a violation, so a healthy cluster costs no further request.
import type { Clock } from '../../platform/clock.js'
import { pause } from '../retry.js'
import { assessCluster, type ClusterHealth } from './cluster-health.js'
import type { MemberView } from './cluster-view.js'

const intervalMs = 200

/** A cluster that shows one transient violation after another for this long is not healthy. */
const durationMsMax = 6000

interface ConfirmDeps {
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly queryAgain: (earlier: readonly MemberView[]) => Promise<readonly MemberView[]>
}

/** Returns the first assessment in which every violation has lasted for its `confirmMs`. */
export async function confirmHealth(
  members: readonly MemberView[],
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
    const latest = await queryAgain(earlierMembers)
    // No endpoint has listed the members this time, so the suspicion stands.
    if (latest.length === 0) return health
    health = assessCluster({ members: latest, earlierMembers })
  }
}
