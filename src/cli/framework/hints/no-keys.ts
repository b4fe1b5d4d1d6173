// This module explains why `get`, `del`, `watch` or `wait` has found no key: the
// argument is a prefix or has a wildcard, or two arguments were meant as two keys.

import { childPrefix } from '../../../data/keyspace/key-directory.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { argToBytes, bytesToArg, type CommandContext, goQuote } from '../command.js'
import type { KeyArgs } from '../flags/range-flags.js'
import { withSource } from '../sources/sources.js'
import { describeKeysBelow } from './keys-below.js'
import { showsHints } from './shows-hints.js'
import { formatSuggestedCommand } from './suggested-command.js'

export interface NoKeysOptions extends KeyArgs {
  readonly command: 'get' | 'del' | 'del --dry-run' | 'watch' | 'wait'
  /** The source that was read, if it is not the current state of the cluster. */
  readonly from?: SourceSpec | undefined
  /** Whether the command has not read the key, so that it may exist. */
  readonly isUnchecked?: boolean
  /** Whether the command is meant for a key that may be missing, which may have keys below it. */
  readonly expectsAbsence?: boolean
}

const separator = Buffer.from('/')

/** A `?` before `name=` begins the query of a URL, which is a common part of a key. */
const wildcardPattern = /\*|\?(?![^/]*=)/

/** Prints a hint if a mistake is likely. Its own requests never fail the command. */
export async function explainNoKeys(ctx: CommandContext, options: NoKeysOptions): Promise<void> {
  const { command, key, end, hasRangeFlag, from, isUnchecked } = options
  const report = (text: string, command?: string) => ctx.mistake(text, { kind: 'hint', command })
  if (end !== undefined) {
    // `del` has warned of its range beforehand.
    if (command !== 'get') return
    const range = `the range from ${goQuote(key)} to just before ${goQuote(end)}`
    const advice = end.startsWith('--')
      ? 'flags must come before the `--`'
      : 'get two keys one at a time'
    return report(`two arguments select ${range}, which is empty; ${advice}`)
  }
  const hasWildcard = wildcardPattern.test(key)
  const isMistake = hasWildcard || !options.expectsAbsence || key.endsWith('/')
  if (!isMistake && !showsHints(ctx)) return
  if ((hasRangeFlag && !hasWildcard) || (isUnchecked && (await mayExist(ctx, options)))) return
  if (hasWildcard) return report(...suggestFind(ctx, options))
  const directory = { prefix: argToBytes(key), separator }
  const keysBelow = await withSource(ctx, from, (it) => describeKeysBelow(it, directory)).catch(
    () => undefined,
  )
  if (keysBelow === undefined) return
  const problem = `there is no such key, but ${keysBelow}`
  if (command !== 'del') {
    const advice =
      command === 'get'
        ? 'use --prefix for values, or `ls` for names'
        : 'add --prefix to include them'
    return (isMistake ? report : ctx.hint)(`${problem}; ${advice}`)
  }
  // The prefix ends with the separator, because `del /dir --prefix` would also delete /dir2.
  const prefix = bytesToArg(childPrefix(directory))
  const args = prefix.startsWith('-') ? ['--prefix', '--', prefix] : [prefix, '--prefix']
  report(`${problem}; to delete everything there`, formatSuggestedCommand(['del', ...args], ctx))
}

async function mayExist(ctx: CommandContext, { key, hasRangeFlag }: KeyArgs): Promise<boolean> {
  try {
    const { kv } = await ctx.connect()
    const range = hasRangeFlag ? prefixRange(argToBytes(key)) : { key: argToBytes(key) }
    const request = { ...range, count_only: true }
    return (await kv.range(request, ctx.commandTimeout())).count !== '0'
  } catch {
    return true
  }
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
