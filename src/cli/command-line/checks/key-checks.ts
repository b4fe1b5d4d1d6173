// This module finds the keys, prefixes and ranges of a line that select something other than their
// author has meant.

import {
  describeKeyList,
  describeWildcard,
  withoutWildcards,
} from '../../../data/access/pattern-syntax.js'
import { namesFile } from '../../../platform/files/names-file.js'
import { argToBytes } from '../arguments/argument.js'
import { describeEmpty, kindOf } from '../arguments/declaration.js'
import { shellQuote } from '../arguments/shell-quote.js'
import { type KeyArgs, toKeyArgs } from '../flags/range-flags.js'
import {
  argsBeforeSeparator,
  childIndex,
  type DeclaredLine,
  hasRangeBeforeChild,
  type LineContext,
  ownArgs,
  rangeEndIndex,
} from './declared-line.js'
import { isFlagSet } from './declared-rules.js'

/** Only such a key suggests a missing --prefix. Any other may well have keys below it. */
export const looksLikePrefix = (key: string): boolean => /[/*]$/.test(key)

/** Returns the index of the key that the flag --prefix applies to, or -1 if there is none. */
const keyIndex = ({ flags, declaredArgs }: DeclaredLine): number =>
  flags.some(({ parse }) => parse.kind === 'keyIsPrefix')
    ? declaredArgs.findIndex((it) => kindOf(it) === 'key')
    : -1

export function keyArgsOf(line: DeclaredLine): KeyArgs {
  const index = keyIndex(line)
  return toKeyArgs(line.values, index < 0 ? [] : ownArgs(line).slice(index))
}

export const findMisreadKey = (line: DeclaredLine): string | undefined =>
  findFlagAsRangeEnd(line) ??
  findMisreadRange(line) ??
  findWildcard(line) ??
  findMissingPrefixFlag(line)

/** `/app/ prefix` and `/app/a --keys-only false` would select all keys up to that word. */
function findFlagAsRangeEnd(line: DeclaredLine): string | undefined {
  const index = rangeEndIndex(line)
  const args = argsBeforeSeparator(line)
  const end = args[index]
  // `del` and `watch` already need --range for such a line.
  if (end === undefined || line.flags.some(({ name }) => name === 'range')) return undefined
  const previous = line.typedFlags.findLast((it) => it.positionalsBefore === index)
  const isSwitch = line.flags.some(({ name, isBoolean }) => isBoolean && name === previous?.name)
  const isValue = isSwitch && (end === 'true' || end === 'false')
  // `user=a user=z` is a range of keys.
  const assigned = line.flags.find(
    ({ name }) => end.startsWith(`${name}=`) && !args[index - 1]?.startsWith(`${name}=`),
  )
  if (!isValue && !assigned && end !== 'prefix' && end !== 'from-key') return undefined
  // The value of a flag may be a secret.
  const shown = assigned ? `${assigned.name}=VALUE` : end
  const meant = isValue ? `--${previous?.name}=${end}` : `--${shown}`
  const literal = 'put the flags first, and `--` before the keys'
  return `${shown} would be the end of a range; write ${meant}, or for that range, ${literal}`
}

function findMisreadRange(line: DeclaredLine): string | undefined {
  const { key, end } = keyArgsOf(line)
  // An end that is empty or NUL is no bound.
  if (end === undefined || end === '' || end === '\0') return undefined
  const mayBeCommand = hasRangeBeforeChild(line) && !line.values.range
  const commandAdvice = 'to run a command, put `--` before it'
  if (argToBytes(end).compare(argToBytes(key)) < 0) {
    const advice = mayBeCommand ? `; ${commandAdvice}` : ''
    return `${describeEmptyRange(end)}, or begin with the lower key${advice}`
  }
  if (!mayBeCommand || !key.startsWith('/') || (end.startsWith('/') && !namesFile(end)))
    return undefined
  const problem = 'two arguments watch every key from the first up to the second'
  return `${problem}; ${commandAdvice}, or add --range for the range`
}

/** `end` is not repeated, because it may be a value that was meant for `put`. */
export function describeEmptyRange(end: string): string {
  const advice = end.startsWith('--') ? 'flags must come before the `--`' : 'name one key at a time'
  return `two arguments select the range from the first up to the second, which is empty; ${advice}`
}

function findWildcard(line: DeclaredLine): string | undefined {
  const { declaredArgs, flags, values } = line
  const prefixArgs = declaredArgs.map((it, index) =>
    index === keyIndex(line) ? values.prefix === true : kindOf(it) === 'prefix',
  )
  const arg = argsBeforeSeparator(line).find((it, at) => prefixArgs[at] && describeWildcard(it))
  const prefix =
    arg ??
    flags
      .filter(({ parse }) => parse.kind === 'prefix')
      .map(({ key }) => `${values[key] ?? ''}`)
      .find(describeWildcard)
  if (prefix === undefined) return undefined
  // The advice must select no more than the pattern does, as `/users/` would for `/users/*/tmp*`.
  const meant = /\*[^*]/.test(prefix) ? '' : withoutWildcards(prefix)
  const selection = flags.some(({ name }) => name === 'regex') ? ', or select with --regex' : ''
  const advice = meant ? `use ${shellQuote(meant)}` : `write the prefix in full${selection}`
  const literal =
    arg !== undefined && childIndex(line) < 0
      ? 'put the flags first, and `--` before the prefix'
      : `use ${shellQuote(`${prefix}/`)}`
  return `${describeWildcard(prefix)}; ${advice}; for keys with a real *, ${literal}`
}

function findMissingPrefixFlag(line: DeclaredLine): string | undefined {
  const { key, end, hasRangeFlag, isOneKeyMeant } = keyArgsOf(line)
  if (end || hasRangeFlag || isOneKeyMeant || !looksLikePrefix(key)) return undefined
  const isGrant = line.command.effect === 'grant'
  const acceptsNoKeys = line.declaredFlags.some(
    ({ name, option }) => option.acceptsNoKeys && isFlagSet(line, name),
  )
  if (!isGrant && !acceptsNoKeys) return undefined
  const verb = isGrant ? 'grants' : 'selects'
  const problem = `this ${verb} only the key ${shellQuote(key)}`
  const advice = `${key.endsWith('*') ? 'replace the * with' : 'add'} --prefix`
  return `${problem}; ${advice} for the keys below it, or add --prefix=false for this one key`
}

export const findEmptyGrant = (line: DeclaredLine): string | undefined =>
  keyArgsOf(line).key === '' && line.values.prefix
    ? `${describeEmpty('the prefix')} To grant every key, use "" --from-key`
    : undefined

export function reportDoubtfulGrant(ctx: LineContext, line: DeclaredLine): void {
  const { key, end } = keyArgsOf(line)
  if (key === '' && end) ctx.mistake(describeEmpty('the start of the range'))
  const list = end ? undefined : describeKeyList(key)
  if (list !== undefined && ctx.audience.gets('remedy')) ctx.warning(list)
}
