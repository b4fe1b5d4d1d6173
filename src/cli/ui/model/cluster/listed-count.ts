// This module words the note of a list that was cut, for both UIs.
import { formatCount, formatNumber } from '../../../../platform/plural.js'

/** Returns a sentence that says how many of `count` items are listed, or '' if all of them are. */
export const formatListedCount = (
  listed: readonly unknown[],
  count: number,
  noun: string,
): string =>
  listed.length < count
    ? `Only ${formatNumber(listed.length)} of ${formatCount(count, noun)} are listed.`
    : ''
