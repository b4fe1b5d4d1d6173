// This module counts the calls that a member serves, by the name of their gRPC method.
import type { MetricSample } from './text-format.js'

/** A method that was never called has no entry. */
export type CallCounts = ReadonlyMap<string, number>

/**
 * Returns undefined if the member reports no calls at all. A client opens one Watch or
 * LeaseKeepAlive stream for many requests, so the requests on such streams are counted instead.
 */
export function toCallCounts(samples: {
  started: readonly MetricSample[]
  received: readonly MetricSample[]
}): CallCounts | undefined {
  if (samples.started.length === 0) return undefined
  const isBidirectional = ({ labels }: MetricSample): boolean =>
    labels.get('grpc_type') === 'bidi_stream'
  const counts = new Map<string, number>()
  for (const { labels, value } of [
    ...samples.started.filter((sample) => !isBidirectional(sample)),
    ...samples.received.filter(isBidirectional),
  ]) {
    const method = labels.get('grpc_method')
    if (method !== undefined && value > 0) counts.set(method, (counts.get(method) ?? 0) + value)
  }
  return counts
}

/** Returns the number of calls of any of `methods`. */
export const countCalls = (calls: CallCounts | undefined, methods: readonly string[]): number =>
  methods.reduce((sum, method) => sum + (calls?.get(method) ?? 0), 0)

export const readMethods = ['Range', 'RangeStream'] as const

/** Adds or subtracts the counts of each method. */
export function combineCalls(
  a: CallCounts | undefined,
  b: CallCounts | undefined,
  combine: (a: number, b: number) => number | undefined,
): CallCounts | undefined {
  if (a === undefined || b === undefined) return undefined
  const counts = new Map<string, number>()
  for (const method of new Set([...a.keys(), ...b.keys()])) {
    const count = combine(a.get(method) ?? 0, b.get(method) ?? 0) ?? 0
    if (count !== 0) counts.set(method, count)
  }
  return counts
}
