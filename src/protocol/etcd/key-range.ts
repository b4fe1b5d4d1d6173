// This module builds key ranges as etcd's API encodes them. An empty `range_end` selects a single
// key, a single NUL byte selects everything from the key on, and any other end is exclusive.
//
//   selection      key    range_end
//   one key        "a"    ""
//   a prefix       "a"    "b"          from "a" up to but excluding "b"
//   from a key     "a"    "\0"
//   all keys       "\0"   "\0"         keys cannot be empty, so NUL is the first key

import { openEnd, prefixEnd } from './key-order.js'

export interface KeyRange {
  key: Buffer
  range_end: Buffer
}

export function prefixRange(prefix: Buffer): KeyRange {
  if (prefix.length === 0) return { key: openEnd, range_end: openEnd }
  return { key: prefix, range_end: prefixEnd(prefix) }
}

/** Returns the range of all keys from `key` on, as selected by etcdctl's --from-key. */
export function fromKeyRange(key: Buffer): KeyRange {
  return { key: key.length === 0 ? openEnd : key, range_end: openEnd }
}

/** Returns whether a key could lie in both ranges. */
export const rangesOverlap = (first: KeyRange, second: KeyRange): boolean =>
  isBeforeEnd(first.key, second) && isBeforeEnd(second.key, first)

function isBeforeEnd(key: Buffer, { key: start, range_end: end }: KeyRange): boolean {
  if (end.length === 0) return key.compare(start) <= 0
  return end.equals(openEnd) || key.compare(end) < 0
}
