// `find --deleted` prints the keys that no longer exist, each as it last was, with its deletion.

import type { DeletedKey, Deletion } from '../../../data/keyspace/deleted/deleted-keys.js'
import { type Source, SourceError } from '../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../platform/plural.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { CommandContext } from '../../command.js'
import {
  type Column,
  columnOfFlag,
  columnOfPart,
  countKind,
  idKind,
} from '../../output/columns/column.js'
import type { KeyValueRow } from '../../output/columns/key-value-columns.js'
import type { SimpleRowWriter } from '../../output/row-list.js'
import type { RowRetention } from '../../output/selection/sort-rows.js'
import { humanSize } from '../../output/text/numbers.js'
import {
  formatDeletionRevision,
  formatDeletionTime,
  openDeletedKeys,
  refuseCheckAcrossGap,
  reportSearch,
  requireCompletePeriod,
  type Since,
} from '../../runtime/sources/deleted-flags.js'
import { type Listing, orderOfWord, valueColumnNames } from './listing.js'

interface DeletedListing extends Listing {
  readonly since: Since | undefined
  readonly includesLeased: boolean
  readonly withValues: boolean
}

export async function printDeletedKeys(
  ctx: CommandContext,
  source: Source,
  listing: DeletedListing,
): Promise<void> {
  const { directory, since, includesLeased, matches, sortWord, isLong } = listing
  const columns = deletedColumns(listing.columns, includesLeased)
  const selection = await ctx.out.selectRows(columns)
  if (selection.hasComparison('deleteTime') && !source.hasChangeTimes) {
    const problem = `${source.name} does not record times (only a continuous backup does)`
    throw new SourceError(`${problem}; compare deleteRevision instead of deleteTime`)
  }
  const withValues = listing.withValues || valueColumnNames.some(selection.uses)
  const deleted = await openDeletedKeys(ctx, source, { directory, since, withValues })
  let [keyCount, leasedCount] = [0, 0]
  async function* matchingKeys(): AsyncGenerator<readonly DeletedKey[]> {
    for await (const batch of deleted.read()) {
      const listed = batch.filter((row) => {
        if (!matches(row.kv)) return false
        if (includesLeased || row.kv.lease === 0n) return selection.matches(row)
        if (selection.judge(row) === true) leasedCount++
        return false
      })
      keyCount += listed.length
      yield listed
    }
  }
  const order =
    selection.order ??
    orderOfWord<DeletedKey>(sortWord, ctx.out.plan, {
      size: ({ kv }) => kv.valueSize,
      revision: ({ deletion }) => deletion.revisionBefore,
      version: ({ kv }) => kv.version,
    })
  const header = isLong ? longHeader : undefined
  const writeRow: SimpleRowWriter<DeletedKey> = (out, { kv, deletion }) => {
    if (isLong) out.text(`${formatDeletion(deletion)} ${humanSize(kv.valueSize).padStart(8)}  `)
    listing.writeKey(out, kv)
  }
  const list = { header, order, retention, isFiltered: true }
  await ctx.out.printRows(columns, matchingKeys(), writeRow, list)
  if (leasedCount > 0) {
    const keys = formatCount(leasedCount, 'key had a lease and is', 'keys had a lease and are')
    ctx.warning(`${keys} left out; --include-leased lists such keys`)
  }
  const { limit, isGrouped } = ctx.out.plan
  const isPartial = order === undefined && !isGrouped && limit > 0 && keyCount >= limit
  reportSearch(ctx, deleted, { prefix: directory.prefix, keyCount, isPartial })
  requireCompletePeriod(deleted)
  refuseCheckAcrossGap(ctx, { lastGapEnd: deleted.lastGapEnd, rowCount: keyCount })
}

/** The rows are not reused, so they need no copy. */
const retention: RowRetention<DeletedKey> = {
  copy: (row) => row,
  sizeOf: ({ kv }) => kv.to - kv.from,
}

const timeWidth = '2026-12-25 14:05:01'.length
const longHeader = `${'DELETED'.padEnd(timeWidth)}   REVISION     SIZE  KEY`

const formatDeletion = (deletion: Deletion): string =>
  `${formatDeletionTime(deletion).padEnd(timeWidth)} ` +
  formatDeletionRevision(deletion).padStart(10)

export const deletedColumns = (
  foundColumns: readonly Column<KeyValueRow>[],
  includesLeased: boolean,
): readonly Column<DeletedKey>[] => [
  ...foundColumns
    .filter(({ name }) => name !== leaseColumn.name)
    .map((column) => columnOfPart(column, ({ kv }: DeletedKey) => kv)),
  ...deletionColumns,
  columnOfFlag(leaseColumn, includesLeased),
]

const deletionColumns: readonly Column<DeletedKey>[] = [
  {
    name: 'deleteRevision',
    kind: countKind,
    value: ({ deletion }) => deletion.revision,
    cell: ({ deletion }) => formatDeletionRevision(deletion),
  },
  {
    name: 'deleteTime',
    isLeftAligned: true,
    value: ({ deletion: { time } }) => time && new Date(time.to).toISOString(),
    cell: ({ deletion }) => formatDeletionTime(deletion),
  },
]

const leaseColumn: Column<DeletedKey> = {
  name: 'lease',
  kind: idKind,
  value: ({ kv: { lease } }) => (lease === 0n ? undefined : hexId(String(lease))),
}
