// This module writes a key range as the arguments of a suggested command, and in a sentence.

import { isOpenEnd, keyAfter } from '../../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import { bytesToArg } from '../../command-line/arguments/argument.js'
import { looksLikePrefix } from '../../command-line/checks/key-checks.js'
import { commandArgs } from './command-args.js'
import { quoteForLocalShell, type SuggestedArg } from './suggested-command.js'

/** Returns the arguments of a command in which `range` follows the other operands. */
export function rangeArgs(
  command: readonly string[],
  operands: readonly string[],
  range: KeyRange,
): readonly string[] {
  const { keys, flag } = toNotation(range)
  const isFolderName = range.range_end.length === 0 && keys.some(looksLikePrefix)
  const flags = isFolderName ? ['--prefix=false'] : flag === undefined ? [] : [flag]
  return commandArgs(command, [...operands, ...keys], flags)
}

/** Returns a range as a user types it. An empty argument stands for the smallest key. */
function toNotation({ key, range_end: end }: KeyRange) {
  const start = isOpenEnd(key) ? '' : bytesToArg(key)
  if (end.length === 0) return { keys: [start] }
  if (isOpenEnd(end)) return { keys: [start], flag: '--from-key' }
  const isPrefix = prefixRange(key).range_end.equals(end)
  return isPrefix ? { keys: [start], flag: '--prefix' } : { keys: [start, bytesToArg(end)] }
}

/** Describes a range in a sentence, such as "the prefix /app/". */
export function describeRange({ key, range_end: end }: KeyRange): string {
  if (isOpenEnd(key) && isOpenEnd(end)) return 'all keys'
  const isOneKey = end.length === 0 || end.equals(keyAfter(key))
  const { keys, flag } = toNotation({ key, range_end: isOneKey ? Buffer.alloc(0) : end })
  const noun = isOneKey ? 'key' : flag === '--prefix' ? 'prefix' : 'keys from'
  return `the ${noun} ${keys.map(quoteForLocalShell).join(' to ')}`
}

export interface SuggestedGrant {
  readonly type: string
  /** Without a range, the user names a prefix in a shell variable. */
  readonly range?: KeyRange | undefined
}

/** Returns the arguments of the `role grant-permission` command for a grant. */
export function grantArgs(role: string, { type, range }: SuggestedGrant): readonly SuggestedArg[] {
  const command = ['role', 'grant-permission']
  if (range === undefined) return [...command, role, type, '--prefix', { variable: 'PREFIX' }]
  return rangeArgs(command, [role, type], range)
}
