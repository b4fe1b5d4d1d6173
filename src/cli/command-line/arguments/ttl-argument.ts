// This module lets the TTLs of `lease grant` and `lock`, which etcdctl takes as integers, also be
// durations such as `30s`.
import { parseDuration, tsctlUnits } from '../../../protocol/etcd/duration.js'

/**
 * Returns a positive duration with a unit in whole seconds, rounded up. Any other text is returned
 * unchanged, so that it is parsed or rejected as in etcdctl.
 */
export function durationToSeconds(text: string): string {
  const parsed = parseDuration(text, tsctlUnits)
  if (parsed.kind !== 'valid' || parsed.ms <= 0) return text
  // A fraction such as 1.1h is not exact in binary, which must not add a second.
  return String(Math.ceil(Math.max(1, Math.round(parsed.ms)) / 1000))
}

/** Returns the hint for a duration that was given to `put --lease`. */
export const suggestTtlFlag = (duration: string): string =>
  `--lease takes the ID of a lease; for a key that expires after a time, use --ttl ${duration}`
