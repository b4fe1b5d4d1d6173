// `mirror status [prefix]` prints the positions of the mirrors in a destination. It exits with 1 if
// a mirror has stopped or lags by more than --max-lag, for use in monitoring.

import { prefixRange } from '../../../connection/key-range.js'
import { positionDirectory } from '../../../data/mirror/mirror.js'
import { type Position, parsePosition } from '../../../data/mirror/position.js'
import { readPosition } from '../../../data/mirror/position-store.js'
import { formatDuration } from '../../../platform/durations.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { parseLongDurationMs } from '../../framework/arguments/flag-values.js'
import { CommandError, defineCommand, UsageError } from '../../framework/command.js'
import { alignColumns } from '../../output/aligned-columns.js'
import type { Column } from '../../output/column.js'
import { loadTerminal, type Terminal } from '../../output/terminal.js'
import { escapeInvisible } from '../../ui/model/format.js'
import { declareDestinationFlags, parseDestinationOptions } from './arguments.js'
import { connectToTarget, type MirrorTarget, noMirrorError } from './clusters.js'

interface StatusRow extends Position {
  /** It is negative if the agent's clock is ahead of ours. */
  lagMs: number | undefined
}

export const mirrorStatusCommand = defineCommand({
  declareArgs: (command) =>
    declareDestinationFlags(command.argument('[prefix]')).option(
      '--max-lag <duration>',
      'fail if a mirror is further behind than this (e.g. 1m)',
      parseLongDurationMs,
    ),
  options(flags, [prefix, ...rest]) {
    if (rest.length > 0) throw new UsageError('mirror status takes only the destination prefix')
    const listsAll = prefix === undefined && flags.positionKey === undefined
    return { ...parseDestinationOptions(flags, prefix ?? ''), listsAll, maxLagMs: flags.maxLag }
  },
  formats: 'rows',
  async run(ctx, options) {
    const target = await connectToTarget(ctx, options)
    const positions = options.listsAll ? await readAll(target) : [await readOne(target)]
    const now = ctx.clock.wall()
    const rows = positions.map((position): StatusRow => {
      const { state, reachedMs } = position
      const hasLag = state !== 'promoted' && reachedMs !== undefined
      return { ...position, lagMs: hasLag ? now - reachedMs : undefined }
    })
    const terminal = await loadTerminal(ctx.terminalWidth)
    await ctx.printRows(columns, [rows], (out, row) => {
      // The widths of the columns depend on all rows.
      if (row === rows[0]) out.text(formatSimple(rows, terminal))
    })
    for (const { state, destinationPrefix } of options.maxLagMs === undefined ? [] : rows) {
      if (state === 'promoted')
        ctx.warning(
          `the mirror ${formatPrefix(destinationPrefix)} has ended, so --max-lag does not apply`,
        )
    }
    const problems = rows.flatMap((row) => {
      const problem = findProblem(row, options.maxLagMs)
      return problem ? [`the mirror ${formatPrefix(row.destinationPrefix)} ${problem}`] : []
    })
    if (problems.length > 0) throw failure(problems.join('; '))
  },
})

const failure = (message: string): Error => new CommandError(message)

async function readOne(target: MirrorTarget): Promise<Position> {
  const stored = await readPosition(target)
  if (stored === undefined) throw noMirrorError(target)
  return stored.position
}

async function readAll({ destination, name, call }: MirrorTarget): Promise<Position[]> {
  const range = prefixRange(positionDirectory)
  const { kvs } = await destination.connection.kv.range(range, call).catch((error) => {
    if (!isEtcdError(error, 'permissionDenied')) throw error
    throw failure(`this user may not list ${positionDirectory}; give the prefix of one mirror`)
  })
  if (kvs.length === 0) throw failure(`${name} has no mirrors: ${positionDirectory} is empty`)
  return kvs.map(parsePosition)
}

function findProblem(
  { state, reason, lagMs }: StatusRow,
  maxLagMs: number | undefined,
): string | undefined {
  if (state === 'stopped') return `has stopped: ${reason}`
  if (state === 'promoted' || maxLagMs === undefined) return undefined
  if (lagMs === undefined) return 'has not finished its first copy'
  if (-lagMs > maxLagMs)
    return (
      'was last updated at a time in the future: ' +
      'check the clocks of this machine and of the one that runs `mirror follow`'
    )
  if (lagMs <= maxLagMs) return undefined
  const advice = 'check that `mirror follow` is running, and read its log'
  return `is ${formatLag(lagMs)} behind, more than --max-lag: ${advice}`
}

export const formatLag = (lagMs: number): string =>
  formatDuration(Math.round(Math.max(0, lagMs) / 1000))

const formatPrefix = (prefix: string): string => prefix || '""'

function formatSimple(rows: readonly StatusRow[], terminal: Terminal | undefined): string {
  const cells = rows.map((row) =>
    [
      formatPrefix(row.destinationPrefix),
      `${row.source} ${formatPrefix(row.sourcePrefix)}`,
      row.state,
      String(row.revision),
      row.lagMs === undefined ? '-' : formatLag(row.lagMs),
      row.agent ?? '-',
    ].map(escapeInvisible),
  )
  return alignColumns(
    [['PREFIX', 'SOURCE', 'STATE', 'REVISION', 'LAG', 'AGENT'], ...cells],
    terminal,
  )
}

const columns: readonly Column<StatusRow>[] = [
  { name: 'prefix', isLeftAligned: true, value: ({ destinationPrefix }) => destinationPrefix },
  { name: 'source', isLeftAligned: true, value: ({ source }) => source },
  { name: 'sourcePrefix', isLeftAligned: true, value: ({ sourcePrefix }) => sourcePrefix },
  { name: 'state', isLeftAligned: true, value: ({ state }) => state },
  { name: 'revision', value: ({ revision }) => revision },
  { name: 'lagSeconds', value: ({ lagMs }) => lagMs && Math.round(Math.max(0, lagMs) / 100) / 10 },
  { name: 'agent', isLeftAligned: true, value: ({ agent }) => agent },
  { name: 'reason', isLeftAligned: true, isOptional: true, value: ({ reason }) => reason },
]
