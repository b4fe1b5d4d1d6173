// ranges.ts: which keys a command is about, from its positionals and from --prefix and --from-key,
// as get and del have them.
import { fromKeyRange, type KeyRange, prefixRange } from '../../connection/key-range.js'
import { argToBytes, UsageError } from './command.js'
import type { ArgsDeclaration } from './parse.js'

export interface RangeFlags {
  readonly prefix: boolean
  readonly fromKey: boolean
}

export const declareRangeArgs = <Flags>(command: ArgsDeclaration<Flags>, end = '[range_end]') =>
  command
    .argument('<key>')
    .argument(end)
    .option('--prefix', 'all keys that begin with the key', false)
    .option('--from-key', 'all keys from the key on', false)

export function checkRangeFlags({ prefix, fromKey }: RangeFlags): void {
  if (prefix && fromKey) {
    throw new UsageError('`--prefix` and `--from-key` cannot be set at the same time, choose one')
  }
}

/** Without an end it is the one key. */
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
