// This module has the safeguards of `del` for ranges: listing the keys for --dry-run, confirming
// large deletions on a terminal, and printing the undo command.

import type { KeySample } from '../../../data/keyspace/key-sample.js'
import type { DeleteRangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { revisionTooLargeError } from '../../../protocol/etcd/revision-number.js'
import { type CommandContext, CommandError } from '../../command.js'
import type { Column } from '../../output/columns/column.js'
import type { Batches } from '../../output/row-list.js'
import { displayText } from '../../output/text/display-text.js'
import { checkDryRunRefusal } from '../../runtime/contexts/dry-run-refusal.js'
import { createUndoRecorder } from '../../runtime/plans/undo.js'
import { openCommandSource, withSource } from '../../runtime/sources/sources.js'

/** Deleting more keys than this requires confirmation. */
const unconfirmedKeysMax = 100

/** The maximum number of keys that are listed before the confirmation prompt. */
const listedKeysMax = 10

export const dryRunColumns: readonly Column<{ key: Buffer }>[] = [
  { name: 'key', isLeftAligned: true, value: ({ key }) => key },
]

/** Returns the number of keys. */
export const printKeyRows = (
  ctx: CommandContext,
  keys: Batches<{ key: Buffer }>,
): Promise<number> => ctx.out.printRows(dryRunColumns, keys, (out, { key }) => out.line(key))

/** Returns the number of keys. The guard refuses a range even if it holds no protected key. */
export async function printKeys(ctx: CommandContext, range: KeyRange): Promise<number> {
  const count = await withSource(ctx, undefined, (source) =>
    printKeyRows(ctx, source.keyValues(range)),
  )
  const { guard } = await ctx.connect()
  checkDryRunRefusal(guard, guard?.refusal(range))
  return count
}

interface Confirmation {
  /** Whether the line needs a confirmation, however few keys it deletes. */
  readonly isDoubtful: boolean
}

/** Prompts before a doubtful deletion or one of many keys, and throws if the user declines. */
export async function confirmDeletion(
  ctx: CommandContext,
  range: KeyRange,
  { isDoubtful }: Confirmation,
): Promise<void> {
  if (range.range_end.length === 0 && !isDoubtful) return
  const isEverything = range.key.equals(openEnd) && range.range_end.equals(openEnd)
  const { kv } = await ctx.connect()
  const request = { ...range, keys_only: true, limit: String(listedKeysMax) }
  // Ignore failures, because a user may be allowed to delete keys but not to read them.
  const response = await kv.range(request, ctx.commandTimeout()).catch(() => undefined)
  const count = Number(response?.count ?? 0)
  if (!isDoubtful && count <= unconfirmedKeysMax) return
  const names = (response?.kvs ?? []).map(({ key }) => `  ${displayText(key)}\n`).join('')
  const more = count > listedKeysMax ? `  and ${count - listedKeysMax} more\n` : ''
  ctx.writeStderr(names + more)
  if (response === undefined) return confirm(ctx, isEverything ? 'EVERY key' : 'these keys')
  await confirm(ctx, isEverything ? `EVERY key (${count})` : describeKeys(count))
}

export async function confirmSelection(
  ctx: CommandContext,
  keys: KeySample,
  { isDoubtful }: Confirmation,
): Promise<void> {
  if (!isDoubtful && keys.count <= unconfirmedKeysMax) return
  ctx.writeStderr(`  ${keys.format(displayText, '\n  ')}\n`)
  await confirm(ctx, describeKeys(keys.count))
}

const describeKeys = (count: number): string => (count === 1 ? 'this key' : `these ${count} keys`)

async function confirm(ctx: CommandContext, keys: string): Promise<void> {
  if (await ctx.input.confirm(`Delete ${keys} of ${(await ctx.endpoints()).join(', ')}?`)) return
  throw new CommandError('nothing deleted', { code: 'conditionNotMet' })
}

/**
 * Saves the deleted values and prints the undo command. The values are read from the previous
 * revision, which is available until the next compaction.
 */
export async function printUndoCommand(
  ctx: CommandContext,
  range: KeyRange,
  { header }: DeleteRangeResponse,
): Promise<void> {
  const revision = Number(header?.revision)
  if (header && !Number.isSafeInteger(revision))
    return ctx.warning(`there is no undo: ${revisionTooLargeError(header.revision).message}`)
  const commit = { clusterId: header?.cluster_id ?? '0', revision }
  const undo = createUndoRecorder(ctx)
  try {
    const previousState = await openCommandSource(ctx, { kind: 'cluster', revision: revision - 1 })
    for await (const kvs of previousState.keyValues(range, { detail: 'values' })) {
      const keys = kvs.map((before) => ({ key: before.key, before, value: undefined }))
      await undo.add(keys, commit)
    }
  } catch (error) {
    undo.recordFailure(commit, error)
  }
  await undo.finish()
}
