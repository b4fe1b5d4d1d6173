// This module holds the rule by which every table and screen is fitted to a limited width:
//
//  1. Minor columns are dropped, the least important first. One that fits into the width that is
//     left over in the end is shown after all.
//  2. Columns of text are narrowed, the widest first. A key then keeps the parts that tell it from
//     the other rows. If later rows are unknown, any part may matter, so the key is wrapped.
//  3. Other columns are dropped from the right, except those that are required.
//
// Commands load it lazily through `loadTerminal()`.
import { startsLikeJson } from '../../../data/values/json-syntax.js'
import { graphemes, textWidth, truncateText, wrapText } from '../text/text-width.js'

/** What a column needs. All widths are in terminal columns. */
export interface ColumnDemand {
  readonly name: string
  /** The width at which no cell is cut. */
  readonly width: number
  /** How far the column can be narrowed. By default it cannot, as a number must not be cut. */
  readonly minWidth?: number | undefined
  /** Whether the column is dropped only if it is minor, as one that identifies the row. */
  readonly isRequired?: boolean
}

export interface TableSpace {
  readonly width: number
  /** The width between two columns. */
  readonly gap: number
  /** The names of the minor columns, in the order in which they are dropped. */
  readonly minorNames: readonly string[]
  /** No minor column is dropped to make text wider than this. */
  readonly sufficientTextWidth?: number | undefined
}

/** The usual `sufficientTextWidth`, with which one long key does not empty a table. */
export const readableTextWidth = 40

/**
 * Returns the columns that are shown, each with the width that it gets, and the dropped ones.
 * `isTooNarrow` means that even those that are shown need more than the available width.
 */
export function fitColumns<Demand extends ColumnDemand>(
  columns: readonly Demand[],
  { width, gap, minorNames, sufficientTextWidth = readableTextWidth }: TableSpace,
): { shown: Demand[]; dropped: Demand[]; isTooNarrow: boolean } {
  let kept = columns
  const fits = (widthOf: (column: Demand) => number, list = kept): boolean =>
    list.reduce((sum, column) => sum + widthOf(column) + gap, -gap) <= width
  const narrowest = (column: Demand): number => Math.min(column.width, column.minWidth ?? Infinity)
  const sufficient = (column: Demand): number =>
    Math.max(narrowest(column), Math.min(column.width, sufficientTextWidth))
  for (const name of minorNames) {
    if (!fits(sufficient)) kept = kept.filter((column) => column.name !== name)
  }
  while (kept.length > 1 && !fits(narrowest)) {
    const last = kept.findLast(({ isRequired }) => isRequired !== true)
    if (last === undefined) break
    kept = kept.filter((column) => column !== last)
  }
  for (const name of minorNames.toReversed()) {
    const withMinor = columns.filter((column) => column.name === name || kept.includes(column))
    if (fits((column) => column.width, withMinor)) kept = withMinor
  }
  let limit = Math.min(width, Math.max(0, ...kept.map((column) => column.width)))
  const limited = (column: Demand): number =>
    Math.max(narrowest(column), Math.min(column.width, limit))
  while (limit > 0 && !fits(limited)) limit--
  return {
    shown: kept.map((column) => ({
      ...column,
      width: Math.max(1, Math.min(width, limited(column))),
    })),
    dropped: columns.filter((column) => !kept.includes(column)),
    isTooNarrow: !fits(narrowest),
  }
}

/**
 * Shortens the keys of a list to `width` columns. Each keeps the path segments in which it departs
 * from the other keys, and then as much of its end as fits:
 *
 *     /app/checkout/db/host             …ckout/db/host
 *     /app/checkout/db/port             …ckout/db/port
 *
 *     /nodes/alpha/status/heartbeat     …/alpha/…tbeat
 *     /nodes/gamma/status/heartbeat     …/gamma/…tbeat
 *
 * The keys must already be escaped for display.
 */
export const shortenKeys = (keys: readonly string[], width: number): string[] =>
  elideAll(keys, { width, keepsEnd: true })

interface ElisionOptions {
  readonly width: number
  /** Whether the width that is left goes to the end, or to the text after the last difference. */
  readonly keepsEnd: boolean
}

function elideAll(keys: readonly string[], options: ElisionOptions): string[] {
  const isShort = keys.map((key) => textWidth(key) <= options.width)
  if (!isShort.includes(false)) return [...keys]
  const spelled = keys.map(charactersOf)
  const branches = branchPositions(spelled)
  return spelled.map((key, index) =>
    isShort[index] ? (keys[index] ?? '') : elide(key, branches[index] ?? [], options),
  )
}

/**
 * Shortens the values of a list to `width` columns. A value keeps its start, unless a different
 * value shares so much of it that it would fill half of the width. Such values keep their
 * differences as keys do, and then the text that follows. JSON always keeps its start,
 * because a field cannot be read without its name.
 */
export function shortenValues(values: readonly string[], width: number): string[] {
  if (values.every((value) => textWidth(value) <= width)) return [...values]
  const valuesByStart = new Map<string, string[]>()
  for (const value of new Set(values)) {
    if (startsLikeJson(value)) continue
    const start = truncateText(value, Math.ceil(width / 2) + 1)
    const group = valuesByStart.get(start)
    if (group === undefined) valuesByStart.set(start, [value])
    else group.push(value)
  }
  const similar = [...valuesByStart.values()].filter(({ length }) => length > 1).flat()
  const elided = elideAll(similar, { width, keepsEnd: false })
  const shortened = new Map(similar.map((value, index) => [value, elided[index]]))
  return values.map((value) => shortened.get(value) ?? truncateText(value, width))
}

/** Shortens a key that stands alone, such as a title. */
export const shortenKey = (key: string, width: number): string => shortenKeys([key], width)[0] ?? ''

/** Shortens one of `keys` as `shortenKeys` does, for layouts in which each has its own width. */
export function shortenKeyAmong(key: string, keys: readonly string[], width: number): string {
  if (textWidth(key) <= width) return key
  const [branches = []] = branchPositions([key, ...keys].map(charactersOf))
  return elide(charactersOf(key), branches, { width, keepsEnd: true })
}

/** The grapheme clusters of a key. An ASCII string is its own list of them. */
type Characters = ArrayLike<string>

const charactersOf = (key: string): Characters => (/^[ -~]*$/.test(key) ? key : [...graphemes(key)])

function commonPrefixLength(a: Characters, b: Characters): number {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return length
}

function compareKeys(a: Characters, b: Characters): number {
  const position = commonPrefixLength(a, b)
  const [first = '', second = ''] = [a[position], b[position]]
  return first === second ? 0 : first < second ? -1 : 1
}

/**
 * Returns for each key the positions at which it first differs from one of the others, the last
 * first. In sorted order, two keys share the shortest of the prefixes that the neighbors between
 * them share, so one pass in each direction replaces a comparison of all pairs.
 */
function branchPositions(keys: readonly Characters[]): number[][] {
  const entries = keys.map((key) => ({ key, positions: new Set<number>() }))
  const sorted = entries.toSorted((a, b) => compareKeys(a.key, b.key))
  for (const order of [sorted, sorted.toReversed()]) {
    let lengths: number[] = []
    order.forEach(({ key, positions }, index) => {
      const previous = order[index - 1]
      if (previous === undefined) return
      const shared = commonPrefixLength(key, previous.key)
      lengths = [...lengths.filter((length) => length < shared), shared]
      for (const length of lengths) if (length < key.length) positions.add(length)
    })
  }
  return entries.map(({ positions }) => [...positions].sort((a, b) => b - a))
}

/** The number of characters of a path segment that are kept on each side of a difference. */
const contextLength = 12

/** Keeps characters in the order of their importance, and replaces each gap by an ellipsis. */
function elide(
  key: Characters,
  branches: readonly number[],
  { width, keepsEnd }: ElisionOptions,
): string {
  const kept = new Set<number>()
  // The whole key is one gap at first.
  let usedWidth = 1
  const keep = (position: number): boolean => {
    if (kept.has(position)) return true
    const hasGapBefore = position > 0 && !kept.has(position - 1)
    const hasGapAfter = position < key.length - 1 && !kept.has(position + 1)
    const gaps = Number(hasGapBefore) + Number(hasGapAfter) - 1
    // A character without width counts as one, which limits the number that can be kept.
    const newWidth = usedWidth + Math.max(1, textWidth(key[position] ?? '')) + gaps
    if (newWidth > width) return false
    usedWidth = newWidth
    kept.add(position)
    return true
  }
  const keepSegment = (start: number, step: 1 | -1): void => {
    for (let distance = 1; distance <= contextLength; distance++) {
      const position = start + step * distance
      if (key[position] === undefined || !keep(position) || key[position] === '/') return
    }
  }
  const anchor = keepsEnd ? key.length - 1 : (branches[0] ?? key.length - 1)
  for (const position of [...branches, anchor]) keep(position)
  for (const position of branches.filter((branch) => kept.has(branch))) {
    keepSegment(position, 1)
    keepSegment(position, -1)
  }
  for (let position = anchor; position < key.length && keep(position); ) position++
  for (let position = anchor; position >= 0 && keep(position); ) position--
  let text = ''
  let next = 0
  for (const position of [...kept].sort((a, b) => a - b)) {
    text += (position > next ? '…' : '') + key[position]
    next = position + 1
  }
  return next < key.length && width > 0 ? `${text}…` : text
}

/** Wraps a key into lines of at most `width` columns, after a slash where that is possible. */
export function wrapKey(key: string, width: number): string[] {
  const lines: string[] = []
  for (const segment of key.split(/(?<=\/)/)) {
    const joined = (lines.at(-1) ?? '') + segment
    if (textWidth(segment) <= width && textWidth(joined) > width) lines.push(segment)
    else lines.splice(-1, 1, ...wrapText(joined, width))
  }
  return lines
}
