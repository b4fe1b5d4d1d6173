// `history <key|prefix/>` prints every retained change to a key, or to all keys under a prefix,
// oldest first. On a running cluster, these are the changes that have not been compacted.

import { childPrefix } from '../../data/keyspace/key-directory.js'
import { formatChangeTime } from '../../data/keyspace/sources/time-spec.js'
import { prefixRange } from '../../protocol/etcd/key-range.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { argToBytes, type CommandContext, defineCommand, UsageError } from '../command.js'
import { decodeFlags } from '../command-line/flags/decode-flags.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import {
  createHistoryWriter,
  formatHistoryHeader,
  type HistoryRow,
  valueWidthMin,
} from '../output/changes/history-lines.js'
import { loadValueComparer } from '../output/changes/load-comparer.js'
import { previewBytes } from '../output/changes/value-change.js'
import type { Column } from '../output/columns/column.js'
import { type EventRow, eventColumns } from '../output/columns/key-value-columns.js'
import { eventRetention } from '../output/selection/key-retention.js'
import { loadTerminal } from '../output/terminal.js'
import { displayText } from '../output/text/display-text.js'
import { refuseKeysBelow, reportNoKeys } from '../runtime/guards/keys-below.js'
import {
  parsePeriodBound,
  refuseCheckAcrossGap,
  requireCompletePeriod,
} from '../runtime/sources/deleted-flags.js'
import { anyPrefixFlag, toKeysWithPrefix } from '../runtime/sources/folder-flags.js'
import { resolveLocation } from '../runtime/sources/location.js'
import { fromFlag, parseSeparator, printNotices, withSource } from '../runtime/sources/sources.js'
import { suggestSeparator } from '../runtime/suggested/suggested-command.js'
import { withLimitedGarbage } from './history/garbage.js'
import {
  type PreviousValues,
  rememberAllValues,
  rememberRecentValues,
} from './history/previous-values.js'
import { findLastGapEnd, resolvePeriod } from './history/since.js'

export const historyCommand = defineCommand({
  isPaged: true,
  declareArgs: (command) =>
    command
      .argument('<key|prefix/>', 'prefix')
      .option('--diff', 'print a diff of the value for each change', false)
      .add(decodeFlags())
      .option(...fromFlag)
      .option(
        '--since <moment>',
        'only changes since this revision (1800) or time (2h, 14:05)',
        parsePeriodBound,
      )
      .option(
        '--who',
        'print who made each change (user names need --from with the data directory of a member)',
      )
      .option(...anyPrefixFlag)
      .option(...separatorFlag),
  /** `/app` selects that key, and `/app/` selects all keys under it. */
  options(flags, args, { values }) {
    const [keyArg, ...rest] = args
    if (keyArg === undefined || keyArg === '' || rest.length > 0) {
      throw new UsageError(
        'history takes one key, or a prefix that ends with the separator, such as /app/',
      )
    }
    const name = argToBytes(keyArg)
    const folder = { prefix: name, separator: parseSeparator(flags.separator) }
    const { separator } = flags.prefix ? toKeysWithPrefix(folder) : folder
    const isPrefix = childPrefix({ prefix: name, separator }).equals(name)
    const range = isPrefix ? prefixRange(name) : { key: name, range_end: Buffer.alloc(0) }
    const { diff: withDiff, who: withAuthors, from, since } = flags
    const shouldDecode = flags.decode
    const isLiteral = values.literal === true
    return { name, separator, range, withDiff, shouldDecode, from, withAuthors, since, isLiteral }
  },
  formats: 'rows',
  rows: ({ diff, who }) => ({
    columns: [
      ...eventColumns({ withPrevious: diff, withTime: true }),
      ...(who ? [authorColumn] : []),
    ],
  }),
  sorting: { defaultField: 'modRevision' },
  countBy: { conflicts: ['diff'] },
  async run(ctx, options) {
    const { name, separator, range, withDiff, since } = options
    const isPrefix = range.range_end.length > 0
    const decoding = await ctx.out.loadDecoder()
    const terminal = await loadTerminal(ctx.out.terminalWidth)
    const comparer = await loadValueComparer(decoding?.decodeForDisplay)
    const from = await resolveLocation(ctx, options.from)
    const authors = options.withAuthors ? await import('./history/authors.js') : undefined
    const addAuthors = await authors?.loadAuthorLookup(ctx, from)
    await withSource(ctx, from, async (source) => {
      printNotices(ctx, source.describeMissingChanges?.())
      const period = since && (await resolvePeriod(ctx, source, { range, since }))
      const afterRevision = period?.afterRevision ?? 0
      const previousValues = choosePreviousValues(ctx, options)
      let isEmpty = true
      let isPeriodEmpty = true
      async function* rows(): AsyncGenerator<Iterable<HistoryRow>> {
        for await (const changes of withLimitedGarbage(source.changes(range))) {
          isEmpty &&= changes.length === 0
          isPeriodEmpty &&= !changes.some(({ revision }) => revision > afterRevision)
          const eventRows = toEventRows(changes, previousValues, afterRevision)
          yield addAuthors?.(eventRows) ?? eventRows
        }
      }
      const withTime = source.hasChangeTimes === true
      const decode = decoding?.decode
      const columns = eventColumns({ withPrevious: withDiff, withTime, decode, comparer })
      const timeOf = withTime ? formatTime : undefined
      const layout = { comparer, withDiff, withKey: isPrefix, timeOf, decoder: decoding, terminal }
      const offered = addAuthors === undefined ? columns : [...columns, authorColumn]
      const header = formatHistoryHeader(layout)
      const list = { header, retention: eventRetention<HistoryRow>() }
      const rowCount = await ctx.out.printRows(offered, rows(), createHistoryWriter(layout), list)
      if (period !== undefined) requireCompletePeriod(period)
      else if (withTime && ctx.out.isCheck)
        refuseCheckAcrossGap(ctx, { lastGapEnd: await findLastGapEnd(source, range), rowCount })
      const directory = { prefix: name, separator }
      if (isPrefix && isEmpty) await reportNoKeys(ctx, source, directory)
      if (!isPrefix && isEmpty && ctx.out.plan.expectedCount === 0 && !options.isLiteral)
        await refuseKeysBelow(source, directory, (prefix) => adviseOnPrefix(prefix, separator))
      if (!ctx.audience.gets('hint')) return
      if (isPeriodEmpty && !isEmpty)
        ctx.hint(`${displayText(name)} has no changes since revision ${afterRevision + 1}`)
      if (!isPrefix) await ctx.advise({ kind: 'keyHistory', source, directory, isEmpty })
    })
  },
})

function adviseOnPrefix(prefix: Buffer, separator: Buffer): string {
  const isDirectory = childPrefix({ prefix, separator }) === prefix
  const advice = isDirectory ? `write ${displayText(prefix)} for them` : suggestSeparator(prefix)
  return `${advice}, or add --literal for this one key`
}

const authorColumn: Column<HistoryRow> = {
  name: 'who',
  isLeftAligned: true,
  fit: { isRequested: true },
  value: ({ author }) => author,
}

/** Without --diff, previous values serve only to show what has changed in a shortened value. */
function choosePreviousValues(
  { out }: CommandContext,
  { withDiff, shouldDecode }: { withDiff: boolean; shouldDecode: boolean },
): PreviousValues | undefined {
  if (withDiff) return rememberAllValues()
  const isShortened = out.format.isText ? !shouldDecode : out.format.hasCells
  if (!isShortened) return undefined
  const width = out.format.isFitted ? out.tableWidth : out.terminalWidth
  return rememberRecentValues(width === undefined ? previewBytes : valueWidthMin)
}

const formatTime = ({ time }: EventRow): string => (time ? formatChangeTime(time) : '')

/** Yields the rows lazily, because one batch may contain a hundred thousand changes. */
function* toEventRows(
  changes: readonly Change[],
  previousValues: PreviousValues | undefined,
  afterRevision: number,
): Generator<EventRow> {
  for (const change of changes) {
    // An earlier change is not printed, but it has the previous value for the first diff.
    const row = toEventRow(change, previousValues)
    if (change.revision > afterRevision) yield row
  }
}

function toEventRow(change: Change, previousValues: PreviousValues | undefined): EventRow {
  const { revision, isDeletion, pair, time } = change
  const kv = isDeletion ? { ...tombstoneFields, key: pair.key, modRevision: revision } : pair
  const previousKv = previousValues?.exchange(change)
  return { event: isDeletion ? 'DELETE' : 'PUT', kv, previousKv, time }
}

/** The field values of a deleted key. */
const tombstoneFields = {
  value: Buffer.alloc(0),
  valueSize: 0,
  createRevision: 0,
  version: 0,
  lease: 0n,
}
