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
import {
  type Inspect,
  type ReadOptions,
  type Request,
  readInspected,
  withRangeReader,
} from './read.js'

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

export interface RowOptions extends ReadOptions {
  readonly countOnly: boolean
  readonly valuesOnly: boolean
  hasRevisionFilter: boolean
}

/** Prints the matching keys or their count, and returns that count. */
export async function printKeyRows(
  ctx: CommandContext,
  options: RowOptions & { isBareCount: boolean },
  inspect: Inspect,
) {
  const { request, countOnly, valuesOnly, hasRevisionFilter } = options
  const printCount = options.isBareCount ? printBareCount : printCountRow
  const decode = (await ctx.out.loadDecoder())?.decode
  const ttls = new RemainingTtls()
  const table = isTerminalTable(ctx) ? await import('./terminal-table.js') : undefined
  const offered = keyColumns({ decode, keysOnly: request.keys_only }, ttls)
  const isCompared = (name: string): boolean => selection.compares(name)
  const adapted = table?.adaptToTerminal(ctx, offered, { ...request, isCompared })
  const { columns = offered, printHint } = adapted ?? {}
  // --keys-only limits what is printed, not what --where compares.
  const comparable = keyColumns({ decode }, ttls)
  const selection = await ctx.out.selectRows(countOnly ? countColumns() : columns, comparable)
  if (selection.uses('ttl') && request.revision !== '0') throw pastTtlError()
  const writeKey: SimpleRowWriter<KeyValueRow> = (out, row) => {
    if (!valuesOnly) out.line(row.key)
    if (request.keys_only) out.ascii('\n')
    else out.valueLine(row)
  }
  const isBatched = !(ctx.isDropIn || options.stream || hasRevisionFilter)
  return withRangeReader(ctx, { ...options, isBatched }, async (reader) => {
    const { currentCluster } = reader
    const { hasConditions, order } = selection
    const read = (sent: Request) => readInspected(reader, sent, inspect)
    // etcd's own count ignores the revision filters.
    if (countOnly && !hasConditions && !hasRevisionFilter)
      return printCount(ctx, await readCount(read(request)))
    const printsValues = !request.keys_only && !countOnly
    const withValues = ctx.out.format.isText ? printsValues : readsValues(selection, request)
    // One value is not worth the request that `isKeysOnlyEnough()` may send.
    const mayOmitValues =
      isBatched && !withValues && request.range_end?.length && !request.sort_target
    const keys_only =
      Boolean(!printsValues || mayOmitValues) &&
      (await isKeysOnlyEnough(ctx, selection, currentCluster))
    // The server would count the keys that --where excludes, and cannot sort by a field.
    const needsAllKeys = hasConditions || order || countOnly || ctx.out.plan.isGrouped
    const limit = needsAllKeys ? '0' : (request.limit ?? '0')
    const batches = readKeys(read({ ...request, keys_only, count_only: false, limit }))
    const rows = ttls.select<KeyValueRow>(ctx, { selection, currentCluster }, batches)
    if (countOnly) return printCount(ctx, await countRows(rows))
    const held = keyRetention({ withValues })
    // A table has a limit of its own, which counts only what its cells show.
    const retention = table && !order ? { ...held, sizeOf: () => 0 } : held
    // As in etcd, a negative limit is none.
    const list = { isFiltered: true, order, retention, limit: Math.max(0, Number(request.limit)) }
    const count = await ctx.out.printRows(columns, rows, writeKey, {
      ...list,
      isExpiring: isBatched,
    })
    printHint?.()
    return count
  })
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

async function* readKeys(messages: AsyncIterable<Buffer>): AsyncGenerator<Iterable<KeyValueView>> {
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

async function printBareCount(ctx: CommandContext, count: number): Promise<number> {
  await ctx.out.write(`${count}\n`)
  return count
}

async function printCountRow(ctx: CommandContext, count: number): Promise<number> {
  const writeCount: SimpleRowWriter<number> = (out) => out.ascii(`${count}\n`)
  await ctx.out.printRows(countColumns(count), [[count]], writeCount, {
    isFiltered: true,
    order: 'none',
  })
  return count
}
