// same-command.ts: the command line that shows what is on the screen. People copy it into a
// terminal, a script or a message to a colleague, and learn the tool on the way. Pure, and free of
// Node: the page in the browser uses it, too.
import { shellQuote } from '../../framework/shell-quote.js'

/** What somebody looks at. */
export interface ViewLocation {
  readonly view: 'keys' | 'space' | 'cluster' | 'access'
  /** The level: a prefix that ends with the separator; empty: all keys. */
  readonly in: string
  readonly key?: string | undefined
  /** A moment of the past. */
  readonly at?: string | undefined
  /** What there was at the moment is shown, and not what has become of it. */
  readonly isPointInTime?: boolean | undefined
  /** Two moments that are compared; without `to` the second one is now. */
  readonly from?: string | undefined
  readonly to?: string | undefined
  readonly find?: string | undefined
  readonly isOnlyChanged?: boolean | undefined
  readonly who?: string | undefined
  readonly may?: 'read' | 'write' | undefined
}

export interface CommandBase {
  /** `tsctl --context prod`. */
  readonly command: string
  /** The file that is looked at; undefined: the cluster. */
  readonly from: string | undefined
}

export function equivalentCommand(location: ViewLocation, { command, from }: CommandBase): string {
  const { at, key, find, isPointInTime = false } = location
  const sourceFor = (moment: string | undefined): string | undefined =>
    moment === undefined ? from : formatSourceAt(moment, from)
  const flag = (name: string, value: string | undefined): readonly string[] =>
    value === undefined ? [] : [name, value]
  const formatCommand = (...argGroups: readonly (readonly string[])[]): string =>
    [command, ...argGroups.flat().map((arg) => shellQuote(arg))].join(' ')
  const directoryArgs = location.in === '' ? [] : [location.in.replace(/(.)\/$/, '$1')]
  const fromFlag = flag('--from', sourceFor(at))
  const isComparison = from === undefined && at !== undefined && !isPointInTime
  switch (location.view) {
    case 'space':
      return formatCommand(commandArgs(['du'], directoryArgs, fromFlag))
    case 'cluster':
      return formatCommand(['status'])
    case 'access':
      return location.who === undefined || location.who === ''
        ? formatCommand(['user', 'list'])
        : formatCommand(commandArgs(['auth', 'who-can', location.may ?? 'read'], [location.who]))
    case 'keys':
  }
  if (key !== undefined && location.from !== undefined) {
    const comparisonFlags = [
      flag('--from', sourceFor(location.from)),
      flag('--to', sourceFor(location.to)),
    ]
    return formatCommand(commandArgs(['diff'], [key], comparisonFlags.flat()))
  }
  if (find !== undefined)
    return formatCommand(commandArgs(['find'], directoryArgs, ['--text', find, ...fromFlag]))
  if (isComparison)
    return formatCommand(commandArgs(['diff'], key === undefined ? directoryArgs : [key], fromFlag))
  if (key === undefined) return formatCommand(commandArgs(['ls', '-l'], directoryArgs, fromFlag))
  // Only a backup has times, and only `--snapshot` takes them.
  const isRevision = at !== undefined && /^\d+$/.test(at)
  const file = isRevision || from === undefined ? from : sourceFor(at)
  const revisionFlag = isRevision ? ['--rev', at] : []
  return formatCommand(commandArgs(['get'], [key], [...flag('--snapshot', file), ...revisionFlag]))
}

/** The value of `--from` for a moment of a file, or of the cluster. */
export const formatSourceAt = (moment: string, from = ''): string =>
  from === '' && /^\d+$/.test(moment) ? moment : `${from}@${moment}`

/** A name that begins with a dash would be read as a flag. */
export const commandArgs = (
  command: readonly string[],
  operands: readonly string[],
  flags: readonly string[] = [],
): readonly string[] =>
  operands.some((operand) => operand.startsWith('-'))
    ? [...command, ...flags, '--', ...operands]
    : [...command, ...operands, ...flags]
