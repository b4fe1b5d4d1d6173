// This helper writes the metrics of an imaginary member, for tests of what is computed from them.
import { parseMemberMetrics } from '../../../src/health/metrics/member-metrics.js'
import {
  joinPeriods,
  type MemberPeriod,
  PeriodTracker,
} from '../../../src/health/metrics/member-period.js'

/** Returns the lines of a histogram from the number of observations at each bound in ms. */
export function histogramText(
  name: string,
  counts: Readonly<Record<number, number>>,
  labels = '',
): string {
  let total = 0
  const lines = Array.from({ length: 14 }, (_, exponent) => {
    total += counts[2 ** exponent] ?? 0
    return `${name}_bucket{${labels}le="${2 ** exponent / 1000}"} ${total}`
  })
  return [...lines, `${name}_bucket{${labels}le="+Inf"} ${total}`].join('\n')
}

/** Returns the line that counts the calls of a unary method. */
export const callsText = (method: string, count: number): string =>
  `grpc_server_started_total{grpc_method="${method}",grpc_type="unary"} ${count}`

/** Returns the period of samples that are a second apart. Undefined stands for no response. */
export function periodsOf(texts: readonly (string | undefined)[]): MemberPeriod[] {
  const tracker = new PeriodTracker()
  const periods = texts.map((text, index) => {
    const id = 'etcd_server_id{server_id="a1"} 1'
    const metrics = text === undefined ? undefined : parseMemberMetrics(`${id}\n${text}`)
    const sample = metrics && { metrics, atMs: 1000 * index, endpoint: 'a:2379' }
    return tracker.advance([{ id: 'a1', name: 'a', sample, problem: sample ? undefined : 'down' }])
  })
  return periods.slice(1).reduce(joinPeriods)
}
