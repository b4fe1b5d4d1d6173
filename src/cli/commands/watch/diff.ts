// This module implements `watch --diff` in the simple format, which prints each event as
// `history --diff` does.
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'
import { createHistoryWriter, formatHistoryHeader } from '../../output/changes/history-lines.js'
import type { ValueComparer } from '../../output/changes/value-change.js'
import { eventRows } from '../../output/columns/key-value-columns.js'

/** Prints the events of a response. `time` is the time at which it was received, for --time. */
export type DiffPrinter = (response: WatchResponse, time: string | undefined) => Promise<void>

export function createDiffPrinter(
  ctx: CommandContext,
  { comparer, withKey }: { comparer: ValueComparer; withKey: boolean },
): DiffPrinter {
  let hasHeader = false
  return async (response, time) => {
    const timeOf = time === undefined ? undefined : () => time
    const layout = { comparer, withDiff: true, withKey, timeOf }
    const header = hasHeader ? undefined : formatHistoryHeader(layout)
    hasHeader = true
    const rows = [eventRows(response)]
    await ctx.out.printRows([], rows, createHistoryWriter(layout), { header, isFiltered: true })
  }
}
