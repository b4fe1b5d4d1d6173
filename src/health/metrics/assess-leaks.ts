// This module finds watchers, watch streams and leases that clients create and never end. It does
// no I/O.
import type { Observation, Symptom } from '../../connection/diagnosis/diagnosis.js'
import { formatFigure } from './assess-load.js'
import { countCalls } from './call-counts.js'
import { type MemberPeriod, type Resource, resources } from './member-period.js'

interface LeakRule {
  readonly symptom: Symptom
  /** A lower count does no harm, even if it rises. */
  readonly countMin: number
  /** The call that creates the resource. */
  readonly method: string
}

const rules: Readonly<Record<Resource, LeakRule>> = {
  watchers: { symptom: 'watcherLeak', countMin: 10_000, method: 'Watch' },
  watchStreams: { symptom: 'watchStreamLeak', countMin: 1000, method: 'Watch' },
  leases: { symptom: 'leaseLeak', countMin: 10_000, method: 'LeaseGrant' },
}

/** The count of a large and healthy cluster drifts by less. */
const growthMin = 50
const riseCountMin = 3

/** A count that was reached more quickly at its present rate may be that of clients that start. */
const accumulationMsMin = 30_000

/** Returns each kind of leak once, for the member that has the highest count. */
export function assessLeaks(periods: readonly MemberPeriod[]): Observation[] {
  return resources.flatMap((resource) => {
    const [period] = periods
      .filter((it) => isLeaking(it, resource))
      .sort((a, b) => countOf(b, resource) - countOf(a, resource))
    if (period === undefined) return []
    const { name: member, trends, measuredMs } = period
    // Leaked streams take their watchers with them when they are closed.
    const isDueToStreams =
      isLeaking(period, 'watchStreams') && 2 * trends.watchStreams.change >= trends.watchers.change
    if (resource === 'watchers' && isDueToStreams) return []
    const count = formatFigure(countOf(period, resource))
    const rate = formatFigure((1000 * trends[resource].change) / measuredMs)
    return [{ symptom: rules[resource].symptom, facts: { member, count, rate } }]
  })
}

/** Returns whether a count is so high that it is worth measuring whether it rises. */
export const hasHighCount = (period: MemberPeriod): boolean =>
  resources.some((resource) => countOf(period, resource) >= rules[resource].countMin)

function isLeaking(period: MemberPeriod, resource: Resource): boolean {
  const { countMin, method } = rules[resource]
  const { trends, counts, measuredMs } = period
  const { change, riseCount, fallCount, sinceRiseMs } = trends[resource]
  const count = countOf(period, resource)
  const keepsRising =
    riseCount >= Math.max(riseCountMin, 3 * fallCount) && sinceRiseMs <= measuredMs / 4
  return (
    count >= countMin &&
    keepsRising &&
    change >= Math.max(growthMin, countCalls(counts?.calls, [method]) / 2) &&
    (count / change) * measuredMs >= accumulationMsMin
  )
}

const countOf = ({ sample }: MemberPeriod, resource: Resource): number =>
  sample?.metrics[resource] ?? 0
