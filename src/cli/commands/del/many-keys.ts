// many-keys.ts: care for a deletion of many keys: what it would delete, printed for --dry-run and
// asked about on a terminal, and how it is undone.

import { type KeyRange, openEnd } from '../../../connection/key-range.js'
import type { DeleteRangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../framework/context.js'
import { openedSource, withSource } from '../../framework/sources.js'
import { newUndo } from '../../framework/undo.js'
import type { Column } from '../../output/column.js'
import { shownText } from '../../output/shown-text.js'

/** More keys than this are asked about. */
const unaskedKeysMax = 100

const namedKeysMax = 10

const columns: readonly Column<{ key: Buffer }>[] = [
  { name: 'key', isLeft: true, value: ({ key }) => key },
]

export function printKeys(ctx: CommandContext, range: KeyRange): Promise<void> {
  return withSource(ctx, undefined, async (source) => {
    await ctx.printRows(columns, source.pairs(range), (out, { key }) => out.line(key))
  })
}

/** Few keys need no question. */
export async function isMeant(ctx: CommandContext, range: KeyRange): Promise<boolean> {
  if (range.range_end.length === 0) return true
  const isEverything = range.key.equals(openEnd) && range.range_end.equals(openEnd)
  const { kv } = await ctx.connect()
  const request = { ...range, keys_only: true, limit: String(namedKeysMax) }
  // Who may delete keys need not be allowed to read them.
  const answer = await kv.range(request, ctx.commandBudget()()).catch(() => undefined)
  const count = Number(answer?.count ?? 0)
  if (!isEverything && count <= unaskedKeysMax) return true
  const names = (answer?.kvs ?? []).map(({ key }) => `  ${shownText(key)}\n`).join('')
  const more = count > namedKeysMax ? `  and ${count - namedKeysMax} more\n` : ''
  ctx.warn(names + more)
  const what = isEverything ? 'EVERY key' : `these ${count} keys`
  const size = isEverything && answer !== undefined ? ` (${count})` : ''
  return ctx.confirm(`Delete ${what}${size} of ${(await ctx.endpoints()).join(', ')}?`)
}

/** What the keys held is read from the revision before, which the cluster still has for a while. */
export async function tellUndo(
  ctx: CommandContext,
  range: KeyRange,
  { header }: DeleteRangeResponse,
): Promise<void> {
  const revision = Number(header?.revision)
  const where = { clusterId: header?.cluster_id ?? '0', revision }
  const undo = newUndo(ctx)
  try {
    const older = await openedSource(ctx, { kind: 'cluster', revision: revision - 1 })
    for await (const pairs of older.pairs(range, { detail: 'values' })) {
      const keys = pairs.map((before) => ({ key: before.key, before, isDeleted: true }))
      if (!(await undo.add(keys, where))) break
    }
  } catch (error) {
    undo.fail(where, error)
  }
  await undo.tell()
}
