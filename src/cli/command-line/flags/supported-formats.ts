// This module refuses a --write-out format that a command cannot print, before the command runs.
import { type FormatName, formatsWith, type OutputFormat } from '../../output/format-traits.js'
import { UnsupportedFormatError } from '../../output/result.js'

/**
 * The --write-out formats that a command prints:
 *
 * - 'etcdctl': those of `ctx.out.print()`. As in etcdctl, a format fails only when it prints.
 * - 'rows': those of `ctx.out.printRows()`.
 * - 'any': the command prints no data, or only a summary, so it accepts and ignores every format.
 * - a list: exactly these.
 */
export type SupportedFormats = 'etcdctl' | 'rows' | 'any' | readonly FormatName[]

/** Throws `UnsupportedFormatError` unless a command with the `supported` formats accepts it. */
export function requireFormat(
  { name, isKnown, printsLists }: OutputFormat,
  supported: SupportedFormats,
  { dependsOnFlags = false } = {},
): void {
  if (supported === 'any' || supported === 'etcdctl') return
  const names = supported === 'rows' ? formatsWith('printsLists') : supported
  if (supported === 'rows' ? printsLists : names.some((candidate) => candidate === name)) return
  if (!isKnown) throw UnsupportedFormatError.unknownName(name)
  const { message } = UnsupportedFormatError.unsupportedResult(name)
  const subject = dependsOnFlags ? 'with these arguments, the command' : 'this command'
  const hint = `${subject} supports -w ${names.toSorted().join(', ')}`
  throw new UnsupportedFormatError(message, { hint })
}
