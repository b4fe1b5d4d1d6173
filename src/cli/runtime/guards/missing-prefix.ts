// This module finds out whether a key that does not exist was meant as a prefix or a pattern. A
// check or a deletion then fails, and so does any command under --strict.

import { childPrefix } from '../../../data/keyspace/key-directory.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { argToBytes, bytesToArg } from '../../command-line/arguments/argument.js'
import { shellQuote } from '../../command-line/arguments/shell-quote.js'
import { looksLikePrefix } from '../../command-line/checks/key-checks.js'
import type { Hint } from '../../output/notice.js'
import type { CommandContext } from '../command-context.js'
import type { NoKeys } from '../outcome.js'
import { withSource } from '../sources/sources.js'
import { commandArgs } from '../suggested/command-args.js'
import { formatSuggestedCommand } from '../suggested/suggested-command.js'
import { countKeysBelow, formatKeysBelow, refuseKeysBelow } from './keys-below.js'

const directoryOf = ({ key }: NoKeys) => ({ prefix: argToBytes(key), separator: Buffer.from('/') })

/** A `?` before `name=` begins the query of a URL, which is a common part of a key. */
export const hasWildcard = ({ key }: NoKeys): boolean => /\*|\?(?![^/]*=)/.test(key)

export async function refuseMissingPrefix(ctx: CommandContext, noKeys: NoKeys): Promise<void> {
  if (await mayExist(ctx, noKeys)) return
  if (noKeys.isDecisive) await refuseDecision(ctx, noKeys)
  if (!ctx.isStrict || !looksLikePrefix(noKeys.key)) return
  const count = hasWildcard(noKeys) || noKeys.isDecisive ? 0 : await countBelow(ctx, noKeys)
  const mistake = hasWildcard(noKeys) ? suggestFind(ctx, noKeys) : suggestPrefix(ctx, noKeys, count)
  if (mistake !== undefined) ctx.mistake(mistake.text, { kind: 'hint', command: mistake.command })
}

async function refuseDecision(ctx: CommandContext, noKeys: NoKeys): Promise<void> {
  const advise = (prefix: Buffer): string =>
    `write \`${shellQuote(bytesToArg(prefix))} --prefix\` to select them, ` +
    'or add --prefix=false for this one key'
  const { from } = noKeys
  // A pipe, as in `--from <(…)`, cannot be read a second time.
  const stats = from?.kind === 'path' ? await ctx.files.stat(from.path) : undefined
  if (stats !== undefined && !stats.isFile && !stats.isDirectory) return
  await withSource(ctx, from, (source) => refuseKeysBelow(source, directoryOf(noKeys), advise))
}

export async function mayExist(ctx: CommandContext, noKeys: NoKeys): Promise<boolean> {
  const { key, hasRangeFlag, from, isUnchecked } = noKeys
  if (!isUnchecked) return false
  const bytes = argToBytes(key)
  const range = hasRangeFlag ? prefixRange(bytes) : { key: bytes, range_end: Buffer.alloc(0) }
  const [count] = await withSource(ctx, from, (it) => it.countKeys([range])).catch(() => [])
  return count !== 0
}

/** Returns the number of keys below the key, or undefined if they cannot be counted. */
export const countBelow = (ctx: CommandContext, noKeys: NoKeys): Promise<number | undefined> =>
  withSource(ctx, noKeys.from, (it) => countKeysBelow(it, directoryOf(noKeys))).catch(
    () => undefined,
  )

/** Returns undefined unless `countBelow()` has found keys. */
export function suggestPrefix(
  ctx: CommandContext,
  noKeys: NoKeys,
  count: number | undefined,
  finding = 'there is no such key',
): Hint | undefined {
  if (!count) return undefined
  const { command, key } = noKeys
  const problem = `${finding}, but ${formatKeysBelow(count, directoryOf(noKeys))}`
  // The prefix ends with the separator, because `del /dir --prefix` would also delete /dir2.
  const prefix = bytesToArg(childPrefix(directoryOf(noKeys)))
  if (command === 'del') {
    const deletion = formatSuggestedCommand(commandArgs(['del'], [prefix], ['--prefix']), ctx)
    return { text: `${problem}; to delete everything there`, command: deletion }
  }
  if (command === 'get') return { text: `${problem}; use --prefix for values, or \`ls\` for names` }
  const needsSeparator = command === 'del with flags' && prefix !== key
  const advice = `${needsSeparator ? 'end the key with / and ' : ''}add --prefix to include them`
  return { text: `${problem}; ${advice}` }
}

export function suggestFind(ctx: CommandContext, { key, from }: NoKeys): Hint {
  const problem = 'a key has no wildcards; --prefix selects the keys that begin with a text'
  if (from !== undefined) return { text: `${problem}, and \`find --name\` lists those that match` }
  // A user may be allowed to read only this directory.
  const directory = /^[^-*?[][^*?[]*\//.exec(key) ?? []
  const command = formatSuggestedCommand(['find', ...directory, '--name', key], ctx)
  return { text: `${problem}, and this lists those that match`, command }
}
