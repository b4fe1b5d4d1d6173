// This module looks for the key that a `get` without a result has probably meant: one that differs
// only by a slash, or the same key after the revision of --rev. Without such evidence it is silent.

import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { formatCount } from '../../../platform/plural.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import { argToBytes, type CommandContext, goQuote } from '../../command.js'
import type { KeyArgs } from '../../command-line/flags/range-flags.js'
import { withSource } from '../../runtime/sources/sources.js'
import { commandArgs } from '../../runtime/suggested/command-args.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'
import type { Request } from './read.js'

interface MissingKey {
  readonly keyArgs: KeyArgs
  readonly request: Request
  /** The source that was read, if it is not the current state of the cluster. */
  readonly from: SourceSpec | undefined
  /** The value of --rev, if a cluster was read at a revision. */
  readonly revision: number | undefined
}

/** Prints at most one hint. Its own requests never fail the command. */
export async function explainMissingKey(ctx: CommandContext, missing: MissingKey): Promise<void> {
  const { keyArgs, request, from, revision } = missing
  const { key, hasRangeFlag } = keyArgs
  if (hasRangeFlag) {
    const isPrefix = request.range_end?.equals(toPrefixRange(key).range_end) === true
    return isPrefix ? suggestOtherPrefix(ctx, missing) : undefined
  }
  const moment = revision === undefined ? '' : ` at revision ${revision}`
  const noSuchKey = `there is no such key${moment}`
  if (revision !== undefined && (await findFirst(ctx, undefined, [key], toKeyRange))) {
    const command = formatSuggestedCommand(commandArgs(['history'], [key]), ctx)
    return ctx.hint(`${noSuchKey}, but it exists now; to see its changes`, command)
  }
  const candidates = [...varySlashes(key), key.endsWith('/') ? key.slice(0, -1) : `${key}/`]
  const found = await findFirst(ctx, from, candidates, toKeyRange)
  if (found !== undefined) ctx.hint(`${noSuchKey}, but ${goQuote(found.name)} exists`)
}

async function suggestOtherPrefix(ctx: CommandContext, { keyArgs, from }: MissingKey) {
  const found = await findFirst(ctx, from, varySlashes(keyArgs.key), toPrefixRange)
  if (found === undefined) return
  const keys = formatCount(found.count, 'key begins', 'keys begin')
  ctx.hint(`no key has this prefix, but ${keys} with ${goQuote(found.name)}`)
}

/** The last slash is not varied here, because a prefix without it selects other directories. */
function varySlashes(name: string): string[] {
  const variants = [name.startsWith('/') ? name.slice(1) : `/${name}`, name.replace(/\/+/g, '/')]
  return variants.filter((variant) => variant !== name)
}

const toKeyRange = (name: string): KeyRange => ({
  key: argToBytes(name),
  range_end: Buffer.alloc(0),
})

const toPrefixRange = (name: string): KeyRange => prefixRange(argToBytes(name))

/** Returns the first of `names` whose range has keys. A range that cannot be read has none. */
async function findFirst(
  ctx: CommandContext,
  from: SourceSpec | undefined,
  names: readonly string[],
  toRange: (name: string) => KeyRange,
): Promise<{ name: string; count: number } | undefined> {
  // The command has already printed the warnings of its source.
  const quietCtx: CommandContext = Object.create(ctx, { warning: { value: () => undefined } })
  const results = await withSource(quietCtx, from, (source) =>
    Promise.all(
      [...new Set(names)].filter(Boolean).map(async (name) => {
        const [count = 0] = await source.countKeys([toRange(name)]).catch(() => [])
        return { name, count }
      }),
    ),
  ).catch(() => [])
  return results.find(({ count }) => count > 0)
}
