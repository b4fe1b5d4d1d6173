// This module repairs the values that differ from the WAL entries that wrote them. It needs no
// replay, so it also works for compacted revisions, whose preceding state is unknown.

import { countWhile } from '../../../platform/count-while.js'
import type { Item } from '../../../storage/bbolt/page.js'
import { visitOperations } from '../../snapshot/wal/operations.js'
import type { KeyHistory } from '../database/fill-gaps.js'
import { type KeyRecord, type LeafStore, viewOf, withValue } from '../database/leaf-store.js'
import type { PageScan } from '../database/page-scan.js'
import type { IndexRange, MemberLog } from '../log/member-log.js'
import type { LogSurvey } from '../log/survey.js'
import { type DamagedValue, mergeRanges, overlapsRanges, type RevisionRange } from '../report.js'
import type { Section } from './alignment.js'

interface RepairDeps {
  readonly scan: PageScan
  readonly store: LeafStore
  readonly survey: LogSurvey
  readonly consistentIndex: number
}

/** A value is replaced only if this many earlier anchors show that the log has its entry. */
const supportMin = 2

/** More unlogged revisions between two anchors are reported, but not searched for in the log. */
const repairsMax = 100

/** Further damaged values are reported only by their revisions. */
const namedKeysMax = 20

export interface RepairedHistory extends KeyHistory {
  readonly repairedCount: number
  readonly damaged: readonly DamagedValue[]
  /** The gaps whose records the log contradicts. The other damaged values are only suspect. */
  readonly contradicted: readonly RevisionRange[]
}

/** Returns the repaired history. A revision that cannot be repaired becomes a gap. */
export async function repairValues(
  history: KeyHistory,
  sections: readonly Section[],
  { scan, store, survey: { log, puts }, consistentIndex }: RepairDeps,
): Promise<RepairedHistory> {
  const leaves = [...history.leaves]
  const gaps = [...history.gaps]
  let repairedCount = 0

  const damaged: DamagedValue[] = []
  const contradicted: RevisionRange[] = []

  function addDamaged(record: KeyRecord): void {
    gaps.push({ from: record.main, to: record.main })
    const key = Buffer.from(viewOf(record).key)
    const isNamed = damaged.some((it) => it.revision === record.main && it.key.equals(key))
    if (!isNamed && damaged.length < namedKeysMax) damaged.push({ key, revision: record.main })
  }

  async function repair(record: KeyRecord, { start }: Section, range: IndexRange): Promise<Item> {
    const { key, value } = viewOf(record)
    if (record.tombstone || puts.find(key, value) !== 'absent') return record
    const values = await findLoggedValues(log, range, { key, sizeBytes: value.length })
    if (values === 'kept') return record
    const [logged, other] = values
    const support = log.covers(range) ? start.support : 0
    if (logged !== undefined && other === undefined && support >= supportMin) {
      repairedCount++
      return withValue(record, logged)
    }
    // Without this evidence, the record's entry may just be missing from the log.
    const isSolePut = logged !== undefined && typeof puts.find(key, logged) === 'number'
    if (isSolePut || support > 0) addDamaged(record)
    if (support > 0) contradicted.push({ from: record.main, to: record.main })
    return record
  }

  for (const section of sections) {
    const { start, end, unlogged } = section
    const range = { after: start.index, through: end ? end.index - 1 : consistentIndex }
    if (unlogged.length > repairsMax) {
      const isCovered = start.support > 0 && log.covers(range) && !puts.hasKeptValues
      if (isCovered) for (const main of unlogged) contradicted.push({ from: main, to: main })
      continue
    }
    for (const main of unlogged) {
      let position = countWhile(leaves, ({ lastMain }) => lastMain < main)
      for (let leaf = leaves[position]; leaf && leaf.firstMain <= main; leaf = leaves[position]) {
        const items: Item[] = []
        for (const record of await store.readRecords(leaf)) {
          items.push(record.main === main ? await repair(record, section, range) : record)
        }
        const replacements = await store.append(items)
        leaves.splice(position, 1, ...replacements)
        position += replacements.length
      }
    }
  }
  const suspectRevisions = scan.suspects.revisions()
  for (const leaf of leaves) {
    if (!overlapsRanges(suspectRevisions, { from: leaf.firstMain, to: leaf.lastMain })) continue
    for (const record of await store.readRecords(leaf)) {
      const { key, value } = viewOf(record)
      if (scan.suspects.has(record) && puts.find(key, value) === 'absent') addDamaged(record)
    }
  }
  return {
    leaves,
    gaps: mergeRanges(gaps.concat(contradicted)),
    repairedCount,
    damaged,
    contradicted: mergeRanges(contradicted),
  }
}

/**
 * Returns up to two different values of the given size that entries in the range put to `key`, or
 * 'kept' if one of them keeps the key's earlier value.
 */
async function findLoggedValues(
  log: MemberLog,
  range: IndexRange,
  { key, sizeBytes }: { key: Buffer; sizeBytes: number },
): Promise<Buffer[] | 'kept'> {
  let isKept = false
  const values: Buffer[] = []
  for await (const requests of log.requests(range)) {
    for (const { request } of requests) {
      visitOperations(request, {
        onPut(put) {
          isKept ||= put.ignore_value && put.key.equals(key)
          const fits = put.value.length === sizeBytes && put.key.equals(key)
          if (fits && values.length < 2 && !values[0]?.equals(put.value)) values.push(put.value)
        },
      })
    }
  }
  return isKept ? 'kept' : values
}
