// This module parses Prometheus' text format, in which a member serves /metrics:
//
//     # TYPE etcd_network_peer_round_trip_time_seconds histogram
//     etcd_network_peer_round_trip_time_seconds_bucket{To="8e9e05c52164694d",le="0.0008"} 17
//     etcd_server_quota_backend_bytes 2.147483648e+09

export interface MetricSample {
  readonly labels: ReadonlyMap<string, string>
  readonly value: number
}

/** The samples of each name. A histogram has the names NAME_bucket, NAME_sum and NAME_count. */
export type MetricSamples = ReadonlyMap<string, readonly MetricSample[]>

/**
 * Returns the samples with one of `names`. Most of a member's 2,000 lines are not wanted, and
 * are skipped without being parsed. Malformed lines and NaN values are left out.
 */
export function parseMetrics(text: string, names: ReadonlySet<string>): MetricSamples {
  const samples = new Map<string, MetricSample[]>()
  for (const line of text.split('\n')) {
    const [start = '', name = ''] = namePattern.exec(line) ?? []
    if (!names.has(name)) continue
    const [, labelText = '', valueText = ''] = restPattern.exec(line.slice(start.length)) ?? []
    const value = parseMetricValue(valueText)
    if (Number.isNaN(value)) continue
    const list = samples.get(name) ?? []
    list.push({ labels: parseLabels(labelText), value })
    samples.set(name, list)
  }
  return samples
}

const namePattern = /^\s*([a-zA-Z_:][\w:]*)/

/** Matches the labels, the value and an optional timestamp. */
const restPattern = /^\s*(?:\{(.*)\}\s*)?([^\s{}]+)(?:\s+-?\d+)?\s*$/

const labelPattern = /(\w+)\s*=\s*"((?:[^"\\]|\\.)*)"/g

function parseLabels(text: string): ReadonlyMap<string, string> {
  const labels = new Map<string, string>()
  for (const [, name = '', value = ''] of text.matchAll(labelPattern)) {
    labels.set(
      name,
      value.replace(/\\(.)/g, (_, character) => (character === 'n' ? '\n' : character)),
    )
  }
  return labels
}

/** Parses a value or a bucket's bound. Returns NaN if `text` is not a number. */
export const parseMetricValue = (text: string): number =>
  text === '' ? Number.NaN : Number(text.replace(/inf$/i, 'Infinity'))
