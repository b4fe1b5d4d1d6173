// This module explains why `get`, `del`, `watch` or `wait` has found no key: the
// argument is a prefix or has a wildcard, or two arguments were meant as two keys.

import { childPrefix } from '../../../data/keyspace/key-directory.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { argToBytes, bytesToArg, type CommandContext } from '../../command.js'
import { shellQuote } from '../../command-line/arguments/shell-quote.js'
import {
  describeEmptyRange,
  looksLikePrefix,
  needsExplanation,
} from '../../command-line/checks/key-checks.js'
import type { KeyArgs } from '../../command-line/flags/range-flags.js'
import { displayText } from '../../output/text/display-text.js'
import { withSource } from '../sources/sources.js'
import { commandArgs } from '../suggested/command-args.js'
import { formatSuggestedCommand } from '../suggested/suggested-command.js'
import { countKeysBelow, formatKeysBelow, refuseKeysBelow } from './keys-below.js'

export interface NoKeysOptions extends KeyArgs {
  readonly command: 'get' | 'del' | 'del with flags' | 'watch' | 'wait' | 'request'
  /** The source that was read, if it is not the current state of the cluster. */
  readonly from?: SourceSpec | undefined
  /** Whether the command has not read the key, so that it may exist. */
  readonly isUnchecked?: boolean
  /** Whether a pattern selects among keys, so that a single one is hardly meant. */
  readonly hasKeyPattern?: boolean
  /** Whether a check or a deletion depends on the key, so that keys below it are an error. */
  readonly isDecisive?: boolean
  /** Whether to suggest --prefix even if no key is below the key yet. It is never a mistake. */
  readonly expectsKeysBelow?: boolean
  /** Looks for another cause, if the argument is neither a prefix with keys nor a pattern. */
  readonly explainOtherwise?: (() => Promise<void>) | undefined
}

const separator = Buffer.from('/')

/** A `?` before `name=` begins the query of a URL, which is a common part of a key. */
const wildcardPattern = /\*|\?(?![^/]*=)/

/** Prints a hint if a mistake is likely. The requests for a hint never fail the command. */
export async function explainNoKeys(ctx: CommandContext, options: NoKeysOptions): Promise<void> {
  const { command, key, end, hasRangeFlag, isUnchecked } = options
  if (!needsExplanation(ctx, options) || options.isOneKeyMeant) return
  if (end !== undefined) {
    // The range of `del` has been confirmed.
    if (command === 'get' && !isUnchecked && ctx.audience.gets('hint'))
      ctx.hint(describeEmptyRange(end))
    return
  }
  const isMistake = looksLikePrefix(key) && !hasRangeFlag
  const report = (text: string, command?: string) =>
    isMistake ? ctx.mistake(text, { kind: 'hint', command }) : ctx.hint(text, command)
  const hasWildcard = wildcardPattern.test(key)
  if (hasRangeFlag && !hasWildcard) return options.explainOtherwise?.()
  const exists = isUnchecked && (await mayExist(ctx, options))
  if (exists && (hasWildcard || !options.hasKeyPattern)) return
  if (exists) return suggestPrefix(ctx, options, 'only this key was compared', ctx.hint)
  if (options.isDecisive && !hasRangeFlag) await refuseMissingPrefix(ctx, options)
  if (hasWildcard) return report(...suggestFind(ctx, options))
  if (!options.isDecisive) await suggestPrefix(ctx, options, 'there is no such key', report)
}

async function refuseMissingPrefix(ctx: CommandContext, options: NoKeysOptions): Promise<void> {
  const directory = { prefix: argToBytes(options.key), separator }
  const advise = (prefix: Buffer): string =>
    `write \`${shellQuote(bytesToArg(prefix))} --prefix\` to select them, ` +
    'or add --prefix=false for this one key'
  const { from } = options
  // A pipe, as in `--from <(…)`, cannot be read a second time.
  const stats = from?.kind === 'path' ? await ctx.files.stat(from.path) : undefined
  if (stats !== undefined && !stats.isFile && !stats.isDirectory) return
  await withSource(ctx, from, (source) => refuseKeysBelow(source, directory, advise))
}

async function suggestPrefix(
  ctx: CommandContext,
  { command, key, from, expectsKeysBelow, explainOtherwise }: NoKeysOptions,
  finding: string,
  report: CommandContext['hint'],
): Promise<void> {
  const directory = { prefix: argToBytes(key), separator }
  const count = await withSource(ctx, from, (it) => countKeysBelow(it, directory)).catch(
    () => undefined,
  )
  if (count === 0 && expectsKeysBelow) {
    const advice = `add --prefix to include the keys below ${displayText(directory.prefix)}`
    return ctx.hint(`${finding}; ${advice}`)
  }
  if (!count) return explainOtherwise?.()
  const problem = `${finding}, but ${formatKeysBelow(count, directory)}`
  // The prefix ends with the separator, because `del /dir --prefix` would also delete /dir2.
  const prefix = bytesToArg(childPrefix(directory))
  if (command === 'del') {
    const args = commandArgs(['del'], [prefix], ['--prefix'])
    return report(`${problem}; to delete everything there`, formatSuggestedCommand(args, ctx))
  }
  if (command === 'get') return report(`${problem}; use --prefix for values, or \`ls\` for names`)
  const needsSeparator = command === 'del with flags' && prefix !== key
  const advice = `${needsSeparator ? 'end the key with / and ' : ''}add --prefix to include them`
  report(`${problem}; ${advice}`)
}

async function mayExist(ctx: CommandContext, { key, hasRangeFlag, from }: NoKeysOptions) {
  const bytes = argToBytes(key)
  const range = hasRangeFlag ? prefixRange(bytes) : { key: bytes, range_end: Buffer.alloc(0) }
  const [count] = await withSource(ctx, from, (it) => it.countKeys([range])).catch(() => [])
  return count !== 0
}

function suggestFind(
  ctx: CommandContext,
  { key, from }: NoKeysOptions,
): [text: string, command?: string] {
  const problem = 'a key has no wildcards; --prefix selects the keys that begin with a text'
  // A user may be allowed to read only this directory.
  const directory = /^[^-*?[][^*?[]*\//.exec(key) ?? []
  const command = formatSuggestedCommand(['find', ...directory, '--name', key], ctx)
  if (from === undefined) return [`${problem}, and this lists those that match`, command]
  return [`${problem}, and \`find --name\` lists those that match`]
}
