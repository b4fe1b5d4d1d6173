// This module has the findings of `top` about the writes to a prefix or to one key.

import type { WriteCounts } from '../../../../data/keyspace/writes/write-tally.js'
import type { TimedTally } from '../../../../data/keyspace/writes/write-watch.js'
import { displayText } from '../../../output/text/display-text.js'
import { humanSize } from '../../../output/text/numbers.js'
import { formatRate } from '../../../ui/model/format.js'
import { type DominantKey, findDominantKey } from '../dominant-key.js'
import { missingFinding, startingWithName, type TopFinding, warning } from './finding.js'

/** A prefix is reported if at least half of its writes change nothing, and at least this many. */
const unchangedMin = { count: 20, perSecond: 1 }
const largePutCountMin = 2
/** Leases, the busiest objects of a healthy Kubernetes cluster, are written every 2 seconds. */
const hotObjectMin = { count: 20, perSecond: 5 }
/** Only the heaviest prefixes are assessed, which keeps the findings few. */
const assessedPrefixCount = 5

export function tallyFindings({ tally, durationMs }: TimedTally): TopFinding[] {
  const findings: (TopFinding | undefined)[] = []
  if (tally.hasDropped) {
    const message = 'there are too many prefixes to track, so the figures of small ones are too low'
    findings.push(missingFinding('manyPrefixes', message, 'use a smaller --depth'))
  }
  for (const [prefix, counts] of tally.heaviest('writes', assessedPrefixCount).prefixes) {
    findings.push(assessUnchanged(prefix, counts, durationMs), assessHotObject(counts, durationMs))
  }
  for (const [prefix, counts] of tally.heaviest('bytes', assessedPrefixCount).prefixes) {
    findings.push(assessLargeValues(prefix, counts))
  }
  return findings.filter((finding) => finding !== undefined)
}

const isFrequent = (count: number, min: typeof unchangedMin, durationMs: number): boolean =>
  count >= Math.max(min.count, (min.perSecond * durationMs) / 1000)

function assessUnchanged(
  prefix: string,
  { unchanged, compared }: WriteCounts,
  durationMs: number,
): TopFinding | undefined {
  if (!isFrequent(unchanged, unchangedMin, durationMs) || 2 * unchanged < compared) return undefined
  const percent = Math.floor((100 * unchanged) / compared)
  const share = `${percent}% of writes`
  const message = `${display(prefix)} gets writes that do not change the value (${share})`
  const remedy = 'make the client write only when a value changes; every write uses space'
  return startingWithName(warning('unchangedWrites', message, remedy))
}

function assessHotObject(counts: WriteCounts, durationMs: number): TopFinding | undefined {
  if (!isFrequent(counts.dominantKey?.writes ?? 0, hotObjectMin, durationMs)) return undefined
  const dominant = findDominantKey(counts)
  if (dominant?.object === undefined) return undefined
  const rate = formatRate((1000 * dominant.writes) / durationMs)
  const message = `${describeKey(dominant)} is rewritten ${rate} times per second`
  const remedy = "look for a controller that loops, or for two that undo each other's changes"
  return startingWithName(warning('hotObject', message, remedy))
}

/** Large puts are counted apart, because many small ones would hide them in an average. */
function assessLargeValues(prefix: string, counts: WriteCounts): TopFinding | undefined {
  const { largePuts, largeBytes, bytes } = counts
  if (largePuts < largePutCountMin || 2 * largeBytes < bytes) return undefined
  const dominant = findDominantKey(counts)
  // With more bytes than all small puts together, the key is one of those with large values.
  const isOneKey = dominant !== undefined && 2 * dominant.bytes > bytes
  const subject = isOneKey ? describeKey(dominant) : display(prefix)
  const size = humanSize(Math.round(largeBytes / largePuts))
  const message = `${subject} gets large values (${size} on average)`
  const remedy = 'split such values or store them elsewhere; every write keeps a full copy'
  return startingWithName(warning('largeValues', message, remedy))
}

const display = (key: string): string => displayText(Buffer.from(key, 'latin1'))

function describeKey({ key, object, manager }: DominantKey): string {
  if (object === undefined) return display(key)
  return `${display(key)} (${object}${manager === undefined ? '' : `, field manager ${manager}`})`
}
