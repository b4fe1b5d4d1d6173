// This module formats grants in the notation of an access file, in which a single key, a prefix and
// an interval can be told apart:
//
//     read /shared/
//     read key /shared/
//     readwrite from /a to /b
import { toRangeNotation } from '../../../data/access/access-document.js'
import type { Grant } from '../../../data/access/access-state.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { displayText } from './display-text.js'

export const formatGrant = (grant: Grant): string => `${grant.access} ${formatGrantedRange(grant)}`

export function formatGrantedRange(keys: KeyRange): string {
  const range = toRangeNotation(keys)
  if (typeof range === 'string') return displayText(Buffer.from(range))
  if ('key' in range) return `key ${displayText(range.key)}`
  if ('prefix' in range)
    return range.prefix.length === 0 ? 'all keys' : `prefix ${displayText(range.prefix)}`
  const end = range.to === undefined ? '' : ` to ${displayText(range.to)}`
  return `from ${displayText(range.from)}${end}`
}
