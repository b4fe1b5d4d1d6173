// duration.ts: spans of time as programs write them.
import { toMilliseconds } from '../../protocol/etcd/duration.js'

/** Milliseconds, or a text such as '30s', '5m' or '1h30m'. */
export type Duration = number | string

/** @throws TypeError */
export function durationMs(duration: Duration): number {
  const ms = toMilliseconds(duration)
  if (Number.isFinite(ms) && ms >= 0) return ms
  throw new TypeError(`${duration} is not a duration; write milliseconds, or '30s', '1h30m'`)
}

/** The time to live of a lease, which etcd counts in whole seconds. @throws TypeError */
export function ttlSeconds(ttl: Duration): number {
  const ms = durationMs(ttl)
  // `ttl: 30` is most likely meant to be seconds.
  if (ms >= 1000) return Math.ceil(ms / 1000)
  throw new TypeError(`a lease lives for at least a second, not ${ms} ms; write '30s' for seconds`)
}
