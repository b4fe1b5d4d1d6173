// same-command.ts: the command line that shows what is on the screen. People copy it into a
// terminal, a script or a message to a colleague, and learn the tool on the way. Pure, and free of
// Node: the page in the browser uses it, too.
import { shellQuoted } from '../../framework/shell-quote.js'

/** What somebody looks at. */
export interface Looking {
  readonly view: 'keys' | 'space' | 'cluster' | 'access'
  /** The level: a prefix that ends with the separator; empty: all keys. */
  readonly in: string
  readonly key?: string | undefined
  /** A moment of the past. */
  readonly at?: string | undefined
  /** What there was at the moment is shown, and not what has become of it. */
  readonly isThen?: boolean | undefined
  /** Two moments that are compared; without `to` the second one is now. */
  readonly from?: string | undefined
  readonly to?: string | undefined
  readonly find?: string | undefined
  readonly isOnlyChanged?: boolean | undefined
  readonly who?: string | undefined
  readonly may?: 'read' | 'write' | undefined
}

export interface Beginning {
  /** `tsctl --context prod`. */
  readonly command: string
  /** The file that is looked at; undefined: the cluster. */
  readonly from: string | undefined
}

export function sameCommand(looking: Looking, { command, from }: Beginning): string {
  const { at, key, find, isThen = false } = looking
  const atMoment = (moment: string | undefined): string | undefined =>
    moment === undefined ? from : sourceAt(moment, from)
  const flag = (name: string, value: string | undefined): readonly string[] =>
    value === undefined ? [] : [name, value]
  const line = (...words: readonly (readonly string[])[]): string =>
    [command, ...words.flat().map((word) => shellQuoted(word))].join(' ')
  const level = looking.in === '' ? [] : [looking.in.replace(/(.)\/$/, '$1')]
  const fromThen = flag('--from', atMoment(at))
  const isCompared = from === undefined && at !== undefined && !isThen
  switch (looking.view) {
    case 'space':
      return line(typed(['du'], level, fromThen))
    case 'cluster':
      return line(['status'])
    case 'access':
      return looking.who === undefined || looking.who === ''
        ? line(['user', 'list'])
        : line(typed(['auth', 'who-can', looking.may ?? 'read'], [looking.who]))
    case 'keys':
  }
  if (key !== undefined && looking.from !== undefined) {
    const ends = [flag('--from', atMoment(looking.from)), flag('--to', atMoment(looking.to))]
    return line(typed(['diff'], [key], ends.flat()))
  }
  if (find !== undefined) return line(typed(['find'], level, ['--text', find, ...fromThen]))
  if (isCompared) return line(typed(['diff'], key === undefined ? level : [key], fromThen))
  if (key === undefined) return line(typed(['ls', '-l'], level, fromThen))
  // Only a backup has times, and only `--snapshot` takes them.
  const isRevision = at !== undefined && /^\d+$/.test(at)
  const file = isRevision || from === undefined ? from : atMoment(at)
  const then = isRevision ? ['--rev', at] : []
  return line(typed(['get'], [key], [...flag('--snapshot', file), ...then]))
}

/** The value of `--from` for a moment of a file, or of the cluster. */
export const sourceAt = (moment: string, from = ''): string =>
  from === '' && /^\d+$/.test(moment) ? moment : `${from}@${moment}`

/** A name that begins with a dash would be read as a flag. */
export const typed = (
  command: readonly string[],
  names: readonly string[],
  flags: readonly string[] = [],
): readonly string[] =>
  names.some((name) => name.startsWith('-'))
    ? [...command, ...flags, '--', ...names]
    : [...command, ...names, ...flags]
