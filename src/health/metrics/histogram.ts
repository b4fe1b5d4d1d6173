// This module computes with Prometheus' latency histograms. etcd's buckets double in width (1, 2,
// 4, 8 ms), so a quantile is reported as the bounds of its bucket and never interpolated.
import { type MetricSample, parseMetricValue } from './text-format.js'

export interface Bucket {
  /** The inclusive upper bound, which is Infinity for the last bucket. */
  readonly boundMs: number
  /** The number of observations in this bucket and in all lower ones. */
  readonly count: number
}

/** Buckets in ascending order. It is empty if the member does not report the metric. */
export type Histogram = readonly Bucket[]

/** A latency that is more than `aboveMs` and at most `atMostMs`. */
export interface LatencyBounds {
  readonly aboveMs: number
  readonly atMostMs: number
}

/** Builds a histogram from the NAME_bucket samples of a metric in seconds. */
export const toHistogram = (samples: readonly MetricSample[]): Histogram =>
  samples
    .map(({ labels, value }) => ({
      boundMs: Math.round(parseMetricValue(labels.get('le') ?? '') * 1e6) / 1000,
      count: value,
    }))
    .filter(({ boundMs }) => !Number.isNaN(boundMs))
    .sort((a, b) => a.boundMs - b.boundMs)

/** Builds a histogram for each value of `label`. Series that differ in other labels are added. */
export function toHistogramsBy(
  label: string,
  samples: readonly MetricSample[],
): Map<string, Histogram> {
  const groups = new Map<string, Map<string | undefined, MetricSample>>()
  for (const { labels, value } of samples) {
    const [name, bound] = [labels.get(label), labels.get('le')]
    if (name === undefined) continue
    const buckets = groups.get(name) ?? new Map<string | undefined, MetricSample>()
    buckets.set(bound, { labels, value: value + (buckets.get(bound)?.value ?? 0) })
    groups.set(name, buckets)
  }
  return new Map([...groups].map(([name, buckets]) => [name, toHistogram([...buckets.values()])]))
}

export const observationCount = (histogram: Histogram): number => histogram.at(-1)?.count ?? 0

/** Returns the observations that were made between two samples of one process. */
export const subtractHistogram = (later: Histogram, earlier: Histogram): Histogram =>
  later.map(({ boundMs, count }) => ({ boundMs, count: count - countUpTo(earlier, boundMs) }))

export const addHistograms = (a: Histogram, b: Histogram): Histogram =>
  a.length === 0
    ? b
    : a.map(({ boundMs, count }) => ({ boundMs, count: count + countUpTo(b, boundMs) }))

const countUpTo = (histogram: Histogram, ms: number): number =>
  histogram.findLast(({ boundMs }) => boundMs <= ms)?.count ?? 0

/** Returns the bucket that contains a quantile, or undefined if nothing was observed. */
export function quantileBounds(histogram: Histogram, quantile: number): LatencyBounds | undefined {
  const total = observationCount(histogram)
  if (total <= 0) return undefined
  const index = histogram.findIndex(({ count }) => count >= quantile * total)
  return {
    aboveMs: histogram[index - 1]?.boundMs ?? 0,
    atMostMs: histogram[index]?.boundMs ?? Number.POSITIVE_INFINITY,
  }
}

/**
 * Returns how many observations certainly took more than `ms`, and how long they took together at
 * least.
 */
export function observationsAbove(
  histogram: Histogram,
  ms: number,
): { count: number; totalMs: number } {
  const result = { count: 0, totalMs: 0 }
  for (const [index, { count }] of histogram.entries()) {
    const lower = histogram[index - 1]
    if (lower === undefined || lower.boundMs < ms) continue
    result.count += count - lower.count
    result.totalMs += (count - lower.count) * lower.boundMs
  }
  return result
}

/** Formats bounds as `< 8 ms`, or as `> 8192 ms` for the last bucket. */
export const formatLatencyBounds = ({ aboveMs, atMostMs }: LatencyBounds): string =>
  Number.isFinite(atMostMs) ? `< ${Math.ceil(atMostMs)} ms` : `> ${Math.floor(aboveMs)} ms`

/** Returns the upper bound, or the lower bound of the last bucket, which has no upper one. */
export const finiteBoundMs = ({ aboveMs, atMostMs }: LatencyBounds): number =>
  Number.isFinite(atMostMs) ? atMostMs : aboveMs
