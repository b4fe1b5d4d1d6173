// This module prints the keys of `get` as rows: in every format with columns, and with --where.

import type { Connection } from '../../../connection/connection.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import {
  emptyRangeResponse,
  mergeRangeMetadata,
  summarizeRange,
} from '../../../protocol/etcd/range-summary.js'
import type { CommandContext } from '../../command.js'
import type { DeclaredRows } from '../../command-line/flags/row-flags.js'
import type { Column } from '../../output/columns/column.js'
import { encryptionColumnNames } from '../../output/columns/encryption-columns.js'
import {
  type KeyValueRow,
  type KeyValueSettings,
  keyNameColumn,
  keyValueColumns,
} from '../../output/columns/key-value-columns.js'
import { keyValuesOf } from '../../output/formats/raw-range-simple.js'
import type { Batches, SimpleRowWriter } from '../../output/row-list.js'
import { keyRetention } from '../../output/selection/key-retention.js'
import type { RowSelection } from '../../output/selection/select-rows.js'
import { pastTtlError, RemainingTtls } from '../../runtime/sources/remaining-ttls.js'
import { isTerminalTable } from '../../runtime/terminal/table-details.js'
import type { Mode } from './mode.js'
import type { PrintKeys, RangeReader, ReadOptions, Request } from './read.js'

export const keyColumns = (
  settings: KeyValueSettings,
  ttls = new RemainingTtls(),
): readonly Column<KeyValueRow>[] => [...keyValueColumns(settings), ttls.column, keyNameColumn()]

const countColumns = (count?: number): readonly Column<unknown>[] => [
  { name: 'count', value: () => count },
]

export const declareRows = ({ countOnly }: { countOnly: boolean }): DeclaredRows => ({
  columns: countOnly ? countColumns() : keyColumns({}),
  comparable: keyColumns({}),
  hasJsonDocument: true,
})

interface RowOptions extends ReadOptions {
  readonly mode: Mode
  readonly valuesOnly: boolean
  readonly hasRevisionFilter: boolean
}

export async function prepareRows(ctx: CommandContext, options: RowOptions): Promise<PrintKeys> {
  const { request, valuesOnly, isBatched } = options
  const decode = (await ctx.out.loadDecoder())?.decode
  const ttls = new RemainingTtls()
  const table = isTerminalTable(ctx) ? await import('./terminal-table.js') : undefined
  const offered = keyColumns({ decode, keysOnly: request.keys_only }, ttls)
  const isCompared = (name: string): boolean => selection.compares(name)
  const adapted = table?.adaptToTerminal(ctx, offered, { ...request, isCompared })
  const { columns = offered, printHint } = adapted ?? {}
  const { selection, readMatches } = await selectKeys(ctx, request, { columns, ttls })
  const writeKey: SimpleRowWriter<KeyValueRow> = (out, row) => {
    if (!valuesOnly) out.line(row.key)
    if (request.keys_only) out.ascii('\n')
    else out.valueLine(row)
  }
  const { hasConditions, order } = selection
  const withValues = ctx.out.format.isText ? !request.keys_only : readsValues(selection, request)
  // One value is not worth the request that `isKeysOnlyEnough()` may send.
  const mayOmitValues =
    request.keys_only ||
    Boolean(isBatched && !withValues && request.range_end?.length && !request.sort_target)
  // The server would count the keys that --where excludes, and cannot sort by a field.
  const needsAllKeys = hasConditions || order || ctx.out.plan.isGrouped
  const sentLimit = needsAllKeys ? '0' : (request.limit ?? '0')
  const held = keyRetention({ withValues })
  // A table has a limit of its own, which counts only what its cells show.
  const retention = table && !order ? { ...held, sizeOf: () => 0 } : held
  // As in etcd, a negative limit is none.
  const limit = Math.max(0, Number(request.limit))
  return async (reader) => {
    const rows = await readMatches(reader, { mayOmitValues, limit: sentLimit })
    const list = { isFiltered: true, isExpiring: isBatched, order, retention, limit }
    const count = await ctx.out.printRows(columns, rows, writeKey, list)
    printHint?.()
    return count
  }
}

export async function prepareCount(ctx: CommandContext, options: RowOptions): Promise<PrintKeys> {
  const { request, mode, hasRevisionFilter } = options
  const layout = { columns: countColumns(), ttls: new RemainingTtls() }
  const { selection, readMatches } = await selectKeys(ctx, request, layout)
  return async (reader) => {
    // etcd's own count ignores the revision filters.
    const count =
      selection.hasConditions || hasRevisionFilter
        ? await countRows(await readMatches(reader, { mayOmitValues: true, limit: '0' }))
        : await readCount(reader.read(request))
    const writeCount: SimpleRowWriter<number> = (out) => out.ascii(`${count}\n`)
    const list = { isFiltered: true, order: 'none' } as const
    if (mode === 'bareCount') await ctx.out.write(`${count}\n`)
    else await ctx.out.printRows(countColumns(count), [[count]], writeCount, list)
    return count
  }
}

/** Applies --columns and --where, and returns them with a function that reads the matching keys. */
async function selectKeys(
  ctx: CommandContext,
  request: Request,
  { columns, ttls }: { columns: readonly Column<KeyValueRow>[]; ttls: RemainingTtls },
) {
  // --keys-only limits what is printed, not what --where compares.
  const comparable = keyColumns({ decode: (await ctx.out.loadDecoder())?.decode }, ttls)
  const selection = await ctx.out.selectRows(columns, comparable)
  if (selection.uses('ttl') && request.revision !== '0') throw pastTtlError()
  async function readMatches(
    { read, currentCluster }: RangeReader,
    { mayOmitValues, limit }: { mayOmitValues: boolean; limit: string },
  ) {
    const keys_only = mayOmitValues && (await isKeysOnlyEnough(ctx, selection, currentCluster))
    const batches = keyValueBatches(read({ ...request, keys_only, count_only: false, limit }))
    return ttls.select<KeyValueRow>(ctx, { selection, currentCluster }, batches)
  }
  return { selection, readMatches }
}

/** Returns whether a printed column reads the bytes of the values. */
const readsValues = ({ columns }: RowSelection<KeyValueRow>, { keys_only }: Request): boolean =>
  columns.some(
    ({ name }) =>
      name.startsWith('value.') ||
      encryptionColumnNames.includes(name) ||
      (name === 'value' && !keys_only),
  )

/** Returns whether the response to a keys-only request has all that the columns need. */
async function isKeysOnlyEnough(
  ctx: CommandContext,
  selection: RowSelection<KeyValueRow>,
  cluster: Connection | undefined,
): Promise<boolean> {
  const { uses, compares } = selection
  if (readsValues(selection, { keys_only: true }) || compares('value') || uses('size')) return false
  if (encryptionColumnNames.some(uses)) return false
  const printsLease = ctx.out.format.hasColumns && uses('lease')
  if (!printsLease && !compares('lease') && !uses('ttl')) return true
  // Since etcd 3.7, that response has no leases, so leased keys would look permanent.
  const status = await cluster?.maintenance.status(ctx.commandTimeout()).catch(() => undefined)
  return /^3\.[0-6]\./.test(status?.version ?? '')
}

async function* keyValueBatches(
  messages: AsyncIterable<Buffer>,
): AsyncGenerator<Iterable<KeyValueView>> {
  for await (const message of messages) yield keyValuesOf(message)
}

async function readCount(messages: AsyncIterable<Buffer>): Promise<number> {
  let summary = emptyRangeResponse
  for await (const message of messages) {
    summary = mergeRangeMetadata(summary, summarizeRange(message).metadata)
  }
  return Number(summary.count)
}

async function countRows(batches: Batches<unknown>): Promise<number> {
  let count = 0
  for await (const batch of batches) for (const _row of batch) count++
  return count
}
