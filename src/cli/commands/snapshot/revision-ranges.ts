// This module formats ranges of revisions for a report about damaged data.
import type { RevisionRange } from '../../../data/salvage/report.js'

/** With more ranges than this, the last one that is printed spans all the remaining ones. */
const rangesMax = 20

export function formatRanges(ranges: readonly RevisionRange[]): string {
  const format = ({ from, to }: RevisionRange): string => {
    if (to === Number.POSITIVE_INFINITY) return `${from} and later`
    return from === to ? `${from}` : `${from} to ${to}`
  }
  const texts = ranges.slice(0, rangesMax).map(format)
  const from = ranges[rangesMax]?.from
  if (from !== undefined)
    texts.push(`and parts of ${format({ from, to: ranges.at(-1)?.to ?? from })}`)
  return texts.join(', ')
}
