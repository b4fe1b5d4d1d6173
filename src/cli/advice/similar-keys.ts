// This module looks for the key that a `get` without a result has probably meant: one that differs
// only by a slash, or the same key after the revision of --rev. Without such evidence it is silent.

import type { SourceSpec } from '../../data/keyspace/sources/source-spec.js'
import { formatCount } from '../../platform/plural.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { argToBytes, type CommandContext, goQuote } from '../command.js'
import type { Hint } from '../output/notice.js'
import type { NoKeys } from '../runtime/outcome.js'
import { withSource } from '../runtime/sources/sources.js'
import { commandArgs } from '../runtime/suggested/command-args.js'
import { formatSuggestedCommand } from '../runtime/suggested/suggested-command.js'

export async function findSimilarKey(
  ctx: CommandContext,
  noKeys: NoKeys,
): Promise<Hint | undefined> {
  const { key, hasRangeFlag, from, similarKeys } = noKeys
  if (similarKeys === undefined) return undefined
  if (hasRangeFlag) return similarKeys.isPrefix ? findOtherPrefix(ctx, noKeys) : undefined
  const { revision } = similarKeys
  const moment = revision === undefined ? '' : ` at revision ${revision}`
  const noSuchKey = `there is no such key${moment}`
  if (revision !== undefined && (await findFirst(ctx, undefined, [key], toKeyRange))) {
    const command = formatSuggestedCommand(commandArgs(['history'], [key]), ctx)
    return { text: `${noSuchKey}, but it exists now; to see its changes`, command }
  }
  const candidates = [...varySlashes(key), key.endsWith('/') ? key.slice(0, -1) : `${key}/`]
  const found = await findFirst(ctx, from, candidates, toKeyRange)
  return found && { text: `${noSuchKey}, but ${goQuote(found.name)} exists` }
}

async function findOtherPrefix(ctx: CommandContext, { key, from }: NoKeys) {
  const found = await findFirst(ctx, from, varySlashes(key), toPrefixRange)
  if (found === undefined) return undefined
  const keys = formatCount(found.count, 'key begins', 'keys begin')
  return { text: `no key has this prefix, but ${keys} with ${goQuote(found.name)}` }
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
