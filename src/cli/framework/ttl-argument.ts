// This module lets the TTLs of `lease grant` and `lock`, which etcdctl takes as integers, also be
// durations such as `30s`.
import { parseDuration, tsctlUnits } from '../../protocol/etcd/duration.js'

/**
 * Returns a positive duration with a unit in whole seconds, rounded up. Any other text is returned
 * unchanged, so that it is parsed or rejected as in etcdctl.
 */
export function durationToSeconds(text: string): string {
  const parsed = parseDuration(text, tsctlUnits)
  return parsed.kind === 'valid' && parsed.ms > 0 ? String(Math.ceil(parsed.ms / 1000)) : text
}
