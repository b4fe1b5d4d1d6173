// This module derives a key range from the positional arguments, --prefix and --from-key, as `get`
// and `del` accept them.

import { fromKeyRange, type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import { UsageError } from '../../errors.js'
import { argToBytes } from '../arguments/argument.js'
import type { ArgsDeclaration } from '../arguments/declaration.js'
import { parseBool, withKind } from '../arguments/flag-values.js'

export interface RangeFlags {
  readonly prefix?: boolean | undefined
  readonly fromKey: boolean
}

/** The keys that a command line selects, as they were typed. */
export interface KeyArgs {
  readonly key: string
  /** The second argument, if there is one. */
  readonly end?: string | undefined
  /** Whether --prefix or --from-key is set. */
  readonly hasRangeFlag: boolean
  /** Whether --prefix=false says that a key such as `/app/` is no prefix. */
  readonly isOneKeyMeant: boolean
}

export const toKeyArgs = (
  { prefix, fromKey }: Readonly<Partial<Record<keyof RangeFlags, unknown>>>,
  [key = '', end]: readonly (string | undefined)[],
): KeyArgs => ({
  key,
  end,
  hasRangeFlag: prefix === true || fromKey === true,
  isOneKeyMeant: prefix === false,
})

/** The --prefix that makes the command's key a prefix. */
export const prefixFlag = (help: string) =>
  ['--prefix', help, withKind('keyIsPrefix', parseBool)] as const

/**
 * Declares the key and range end arguments, --prefix and --from-key. `end` is the name of the range
 * end argument in help.
 */
export const declareRangeArgs = <Flags>(command: ArgsDeclaration<Flags>, end = '[range_end]') =>
  command
    .argument('<key>', 'key')
    .argument(end, 'rangeEnd')
    .option(...prefixFlag('select all keys with the given prefix'))
    .option('--from-key', 'select all keys greater than or equal to the given key', false)

/** Throws etcdctl's error if both --prefix and --from-key are set. */
export function checkRangeFlags({ prefix, fromKey }: RangeFlags): void {
  if (prefix && fromKey) {
    throw new UsageError('`--prefix` and `--from-key` cannot be set at the same time, choose one')
  }
}

/**
 * Returns the range that the arguments select. Without `end` or a range flag, it is the single key.
 */
export function keyRangeFromArgs(
  { prefix, fromKey }: RangeFlags,
  key: string,
  end: string | undefined,
): KeyRange {
  if (end !== undefined && (prefix || fromKey)) {
    const message = 'too many arguments, only accept one argument when `--prefix` or `--from-key`'
    throw new UsageError(`${message} is set`)
  }
  if (prefix) return prefixRange(argToBytes(key))
  if (fromKey) return fromKeyRange(argToBytes(key))
  return { key: argToBytes(key), range_end: argToBytes(end ?? '') }
}

/** The hint for --prefix without a key. Commands that delete or grant must not give it. */
export const allKeysHint =
  'to select all keys, pass an empty key: "" --prefix; `ls` lists the names'
