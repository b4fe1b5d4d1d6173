// `mirror status [prefix]` prints the positions of the mirrors in a destination. It exits with 1 if
// a mirror has stopped, if its copy was changed, or if it is not current within --max-lag.

import { countCurrentKeys, hasPuts, isUnchanged } from '../../../data/mirror/comparison.js'
import {
  ignoreDenial,
  type ListedPosition,
  listPositions,
  type MirrorRequest,
  type PositionList,
} from '../../../data/mirror/lookup.js'
import { openCopy, positionDirectory } from '../../../data/mirror/mirror.js'
import { mirrorStates, type Position } from '../../../data/mirror/position.js'
import { lastWriteRevision } from '../../../data/mirror/position-store.js'
import {
  assessMirror,
  findLagDoubt,
  formatLag,
  type MirrorFacts,
} from '../../../data/mirror/state.js'
import { onceForEach } from '../../../platform/once.js'
import { type CommandContext, CommandError, defineCommand } from '../../command.js'
import { parseLongDurationMs } from '../../command-line/arguments/flag-values.js'
import { type Column, secondsKind } from '../../output/columns/column.js'
import { alignColumns } from '../../output/tables/aligned-columns.js'
import { loadTerminal, type Terminal } from '../../output/terminal.js'
import { type Destination, openDestination } from '../../runtime/sources/destination.js'
import { escapeInvisible } from '../../ui/model/format.js'
import { formatAssessment, noMirrorError } from './advice.js'
import { declareDestinationFlags, parseDestinationOptions } from './arguments.js'
import { findTarget, tryReadClusters } from './clusters.js'

interface StatusRow
  extends Partial<Pick<Position, 'source' | 'sourcePrefix' | 'revision' | 'agent' | 'reason'>> {
  readonly destinationPrefix: string
  readonly state: Position['state'] | 'unreadable'
  /** It is negative if the agent's clock is ahead of ours. */
  readonly lagMs?: number | undefined
  readonly keyCount?: number | undefined
}

export const mirrorStatusCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .add(declareDestinationFlags)
      .option(
        '--max-lag <duration>',
        'fail if a mirror is promoted, or further behind than this (e.g. 1m)',
        parseLongDurationMs,
      ),
  options(flags, [prefix]) {
    const listsAll = prefix === undefined && flags.positionKey === undefined
    const request = { ...parseDestinationOptions(flags), destinationPrefix: prefix ?? '' }
    return { ...request, listsAll, maxLagMs: flags.maxLag }
  },
  formats: 'rows',
  rows: () => ({ columns }),
  isCheck: true,
  async run(ctx, { listsAll, maxLagMs, to, ...request }) {
    const destination = await openDestination(ctx, to)
    const list = await (listsAll ? readAll(destination) : readOne(ctx, destination, request))
    const nowMs = ctx.clock.wall()
    const rows = await createRows(destination, list, nowMs)
    const terminal = await loadTerminal(ctx.out.tableWidth)
    const shown = await ctx.out.filterRows(columns, rows)
    await ctx.out.printRows(
      columns,
      [shown],
      (out, row) => {
        // The widths of the columns depend on all rows.
        if (row === shown[0]) out.text(formatSimple(shown, terminal))
      },
      { isFiltered: true },
    )
    const lagLimit = maxLagMs === undefined ? undefined : { nowMs, maxLagMs }
    const problems = list.unreadable.map(({ reason }) => reason)
    const warn = onceForEach((message: string) => ctx.warning(message))
    for (const [index, listed] of list.positions.entries()) {
      const { key: positionKey, position } = listed
      const keyCount = rows[index]?.keyCount
      const isActive = position.state === 'following' || position.state === 'copying'
      const target = { destination, positionKey, settings: position }
      const copy = isActive
        ? ((await checkCopy(destination, listed).catch(ignoreDenial)) ?? 'denied')
        : undefined
      const clusters =
        lagLimit && position.state === 'promoted' ? await tryReadClusters(ctx, target) : undefined
      const facts = { position, settings: position, lagLimit, keyCount, copy, clusters }
      const assessment = assessMirror('status', facts)
      if (assessment.warning !== undefined) warn(assessment.warning)
      if (assessment.problem === undefined) {
        const doubt = lagLimit && findLagDoubt(position, nowMs)
        if (doubt !== undefined) warn(doubt)
        continue
      }
      problems.push(await formatAssessment(ctx, assessment, { action: 'status', target, position }))
    }
    if (problems.length > 0) throw new CommandError(problems.join('\n'))
  },
})

/** The position shows no write of another client unless an agent was there to record it. */
async function checkCopy(
  destination: Destination,
  listed: ListedPosition,
): Promise<MirrorFacts['copy']> {
  const copy = openCopy(destination.connection, listed.position, listed.key)
  const span = { from: lastWriteRevision(listed), to: listed.readRevision }
  const isIntact = await isUnchanged(destination, copy, span)
  if (isIntact !== undefined) return isIntact ? 'intact' : 'changed'
  return (await hasPuts(destination, copy, span)) ? 'changed' : 'compacted'
}

async function readOne(
  ctx: CommandContext,
  destination: Destination,
  request: MirrorRequest,
): Promise<PositionList> {
  const target = await findTarget(ctx, destination, request)
  const { stored, positionKey: key } = target
  if (stored === undefined) throw noMirrorError(target)
  return { positions: [{ key, ...stored }], unreadable: [] }
}

async function readAll({ connection, name, call }: Destination): Promise<PositionList> {
  const list = await listPositions(connection, call).catch(ignoreDenial)
  if (list === undefined) {
    const advice = 'give the prefix of one mirror'
    throw new CommandError(`this user may not list ${positionDirectory}; ${advice}`)
  }
  if (list.positions.length + list.unreadable.length > 0) return list
  throw new CommandError(`${name} has no mirrors: ${positionDirectory} is empty`)
}

async function createRows(
  destination: Destination,
  { positions, unreadable }: PositionList,
  nowMs: number,
): Promise<StatusRow[]> {
  const rows: StatusRow[] = []
  for (const { key, position } of positions) {
    const { state, reachedMs } = position
    const lagMs = state === 'promoted' || reachedMs === undefined ? undefined : nowMs - reachedMs
    const copy = openCopy(destination.connection, position, key)
    // A user who only monitors the mirror may be allowed to read nothing but its position.
    const keyCount = await countCurrentKeys(destination, copy, key).catch(ignoreDenial)
    rows.push({ ...position, lagMs, keyCount })
  }
  for (const { key, reason } of unreadable) {
    const destinationPrefix = key.subarray(positionDirectory.length).toString()
    rows.push({ destinationPrefix, state: 'unreadable', reason })
  }
  return rows
}

const formatPrefix = (prefix: string): string => prefix || '""'

function formatSimple(rows: readonly StatusRow[], terminal: Terminal | undefined): string {
  const cells = rows.map((row) =>
    [
      formatPrefix(row.destinationPrefix),
      row.sourcePrefix === undefined ? '-' : `${row.source} ${formatPrefix(row.sourcePrefix)}`,
      row.state,
      String(row.revision ?? '-'),
      row.lagMs === undefined ? '-' : formatLag(row.lagMs),
      row.agent ?? '-',
      String(row.keyCount ?? '-'),
    ].map(escapeInvisible),
  )
  return alignColumns(
    [['PREFIX', 'SOURCE', 'STATE', 'REVISION', 'LAG', 'AGENT', 'KEYS'], ...cells],
    terminal,
  )
}

const columns: readonly Column<StatusRow>[] = [
  { name: 'prefix', isLeftAligned: true, value: ({ destinationPrefix }) => destinationPrefix },
  { name: 'source', isLeftAligned: true, value: ({ source }) => source },
  { name: 'sourcePrefix', isLeftAligned: true, value: ({ sourcePrefix }) => sourcePrefix },
  {
    name: 'state',
    kind: { words: mirrorStates },
    isLeftAligned: true,
    value: ({ state }) => state,
  },
  { name: 'revision', value: ({ revision }) => revision },
  {
    name: 'lagSeconds',
    kind: secondsKind,
    value: ({ lagMs }) => lagMs && Math.round(Math.max(0, lagMs) / 100) / 10,
  },
  { name: 'agent', isLeftAligned: true, value: ({ agent }) => agent },
  { name: 'reason', isLeftAligned: true, isOptional: true, value: ({ reason }) => reason },
  { name: 'keys', value: ({ keyCount }) => keyCount },
]
