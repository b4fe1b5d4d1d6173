// This module refuses a --write-out format that a command cannot print, before the command runs.
import {
  type FormatName,
  formatNames,
  rowFormatNames,
  UnsupportedFormatError,
} from '../../output/result.js'

/**
 * The --write-out formats that a command prints:
 *
 * - 'etcdctl': those of `ctx.print()`. As in etcdctl, a format fails only when it prints.
 * - 'rows': those of `ctx.printRows()`.
 * - 'any': the command prints no data, or only a summary, so it accepts and ignores every format.
 * - a list: exactly these.
 */
export type SupportedFormats = 'etcdctl' | 'rows' | 'any' | readonly FormatName[]

/** The formats of `ctx.printRows()`. `fields` and `protobuf` exist only for etcd's responses. */
const rowListFormats: readonly FormatName[] = ['simple', 'json', 'table', ...rowFormatNames]

/** Throws `UnsupportedFormatError` unless a command with the `supported` formats accepts `name`. */
export function requireFormat(
  name: string,
  supported: SupportedFormats,
  { dependsOnFlags = false } = {},
): void {
  if (supported === 'any' || supported === 'etcdctl') return
  const names = supported === 'rows' ? rowListFormats : supported
  if (names.some((candidate) => candidate === name)) return
  if (!formatNames.some((known) => known === name)) throw UnsupportedFormatError.unknownName(name)
  const { message } = UnsupportedFormatError.unsupportedResult(name)
  const subject = dependsOnFlags ? 'with these arguments, the command' : 'this command'
  const hint = `${subject} supports -w ${names.toSorted().join(', ')}`
  throw new UnsupportedFormatError(message, { hint })
}
