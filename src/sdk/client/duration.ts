// This module parses the durations that the client library accepts.
import { toMilliseconds } from '../../protocol/etcd/duration.js'

/** A number of milliseconds, or a string such as '30s', '5m' or '1h30m'. */
export type Duration = number | string

/** Converts a duration to milliseconds. Throws a TypeError if it is invalid or negative. */
export function parseDurationMs(duration: Duration): number {
  const ms = toMilliseconds(duration)
  if (Number.isFinite(ms) && ms >= 0) return ms
  throw new TypeError(
    `${duration} is not a duration; use milliseconds or a string such as '30s' or '1h30m'`,
  )
}

/**
 * Converts a lease TTL to whole seconds, rounding up. Throws a TypeError if it is less than a
 * second.
 */
export function parseTtlSeconds(ttl: Duration): number {
  const ms = parseDurationMs(ttl)
  // Reject less than a second, because `ttl: 30` was most likely meant as seconds.
  if (ms >= 1000) return Math.ceil(ms / 1000)
  throw new TypeError(
    `a lease TTL must be at least 1 second, not ${ms} ms; write '30s' for seconds`,
  )
}
