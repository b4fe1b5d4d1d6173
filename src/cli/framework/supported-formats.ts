// This module refuses a --write-out format that a command cannot print, before the command runs.
import { type FormatName, formatNames, UnsupportedFormatError } from '../output/result.js'
import type { SupportedFormats } from './command.js'

/** The formats of `ctx.printRows()`. `fields` and `protobuf` exist only for etcd's responses. */
const rowListFormats: readonly FormatName[] = [
  'simple',
  'json',
  'table',
  'jsonl',
  'yaml',
  'csv',
  'markdown',
]

/** Throws `UnsupportedFormatError` unless a command with the `supported` formats accepts `name`. */
export function requireFormat(name: string, supported: SupportedFormats): void {
  if (supported === 'any' || supported === 'etcdctl') return
  const names = supported === 'rows' ? rowListFormats : supported
  if (names.some((candidate) => candidate === name)) return
  if (!formatNames.some((known) => known === name)) throw UnsupportedFormatError.unknownName(name)
  const { message } = UnsupportedFormatError.unsupportedResult(name)
  throw new UnsupportedFormatError(
    message,
    `this command supports -w ${names.toSorted().join(', ')}`,
  )
}
