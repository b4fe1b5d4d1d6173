// This module prints the ranges of a backup: what can be restored, and why the rest cannot.

import { type Chain, lastSegment } from '../../../data/backup/chain/chain.js'
import type { ClockJump } from '../../../data/backup/chain/clock-jumps.js'
import type { BackupRange, RangeState } from '../../../data/backup/chain/ranges.js'
import { isAfterDamage } from '../../../data/backup/chain/ranges.js'
import { isOnlyClockJump } from '../../../data/backup/chain/runs.js'
import { maxClockSkewMs } from '../../../data/backup/read/timeline.js'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import type { CommandContext } from '../../command.js'
import type { Column } from '../../output/columns/column.js'
import { alignColumns } from '../../output/tables/aligned-columns.js'
import { loadTerminal, type Terminal } from '../../output/terminal.js'

interface RangeRow extends Omit<BackupRange, 'state'> {
  readonly history: number
  readonly state: RangeState | 'clockJump'
}

/** Lists the ranges. Each jump of the clock follows the range in which it happened. */
function toRows({ histories, clockJumps }: Chain): RangeRow[] {
  return histories.flatMap(({ id, number, ranges }) => {
    const jumps = clockJumps.filter(({ history }) => history === id).map(toJumpRow)
    const rows = [...ranges, ...jumps].toSorted((a, b) => a.from - b.from)
    return rows.map((row) => ({ ...row, history: number }))
  })
}

function toJumpRow({ revision, fromTime, toTime }: ClockJump): Omit<RangeRow, 'history'> {
  const cause =
    toTime < fromTime
      ? 'the clock of the backup host was set back, so these times occur twice'
      : 'the clock of the backup host jumped forward, so this period has no revisions'
  return { state: 'clockJump', cause, from: revision, to: revision, fromTime, toTime }
}

const formatIsoTime = (time: number): string => new Date(time).toISOString()

const stateNames: Readonly<Record<RangeRow['state'], string>> = {
  restorable: 'restorable',
  gap: 'gap',
  missing: 'missing file',
  damaged: 'damage',
  noSnapshot: 'not restorable',
  clockJump: 'unreliable clock',
}

/** Public format: the fields of `backup status --ranges`. */
export const rangeColumns: readonly Column<RangeRow>[] = [
  { name: 'history', value: ({ history }) => history },
  { name: 'from', isLeftAligned: true, value: ({ fromTime }) => formatIsoTime(fromTime) },
  { name: 'to', isLeftAligned: true, value: ({ toTime }) => formatIsoTime(toTime) },
  { name: 'fromRevision', value: ({ from }) => from },
  { name: 'toRevision', value: ({ to }) => to },
  {
    name: 'state',
    kind: { words: Object.keys(stateNames) },
    isLeftAligned: true,
    value: ({ state }) => state,
  },
  { name: 'cause', isLeftAligned: true, isOptional: true, value: ({ cause }) => cause },
]

/** Prints the ranges in the --write-out format. */
export async function printRanges(ctx: CommandContext, chain: Chain, now: number): Promise<void> {
  if (ctx.out.format.isText) {
    ctx.out.countRows(toRows(chain).length)
    await printRangesTable(ctx, chain, now)
  } else await ctx.out.printRows(rangeColumns, [toRows(chain)])
}

export const printRangesTable = async (ctx: CommandContext, chain: Chain, now: number) =>
  ctx.out.write(formatRangesTable(chain, now, await loadTerminal(ctx.out.tableWidth)))

const describeHistoryStart = ({ histories }: Chain, number: number): string =>
  histories.some((history) => history.number === number && isAfterDamage(history))
    ? 'a new full backup begins here, because earlier files were damaged'
    : 'the cluster was restored or replaced'

/** Formats the ranges as aligned columns, with local times. */
export function formatRangesTable(chain: Chain, now: number, terminal?: Terminal): string {
  const rows = toRows(chain)
  const segment = lastSegment(chain)
  // After a jump, the end of the newest range is no longer a time on the present clock.
  const endsWithJump = segment !== undefined && isOnlyClockJump(segment)
  const newest = endsWithJump ? undefined : rows.findLast(({ state }) => state !== 'clockJump')
  const cells = rows.map((row, index) => {
    const { history, fromTime, toTime, from, to, state, cause } = row
    const isCurrent = row === newest && toTime <= now && now - toTime < maxClockSkewMs
    const startsHistory = history > 1 && index > 0 && rows[index - 1]?.history !== history
    const note = startsHistory ? `; ${describeHistoryStart(chain, history)}` : ''
    return [
      String(history),
      formatLocalTime(fromTime),
      isCurrent ? `now (${Math.round((now - toTime) / 1000)} s ago)` : formatLocalTime(toTime),
      from === to ? String(from) : `${from}-${to ?? '?'}`,
      `${stateNames[state]}${cause === undefined ? '' : `: ${cause}`}${note}`,
    ]
  })
  const lines = [['HISTORY', 'FROM', 'TO', 'REVISIONS', 'STATE'], ...cells]
  return alignColumns(lines, terminal)
}
