// compared-lines.ts: the lines of a comparison, each beside the one that took its place, with what
// the two do not share. Pure, and free of Node: the page in the browser uses it, too.
import type { ValueComparison } from './protocol.js'

type Lines = ValueComparison['lines']

/** Part of a line that its partner does not have: from, up to but without. */
export type CharRange = readonly [from: number, to: number]

export interface DiffLine {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
  /** Undefined: it has no partner, or shares nothing with it. */
  readonly changedRange: CharRange | undefined
  /** Its number on each side that has it. */
  readonly before: number | undefined
  readonly after: number | undefined
  /** Its partner. */
  pairedLine: DiffLine | undefined
}

/** Around each change so many lines stay that are the same. */
const contextLines = 3

/** Undefined stands for lines that are the same, and left out. Where all are, nothing is. */
export function toDiffLines(lines: Lines): (DiffLine | undefined)[] {
  const partners = pairReplacedLines(lines)
  let [before, after] = [0, 0]
  const diffLines = lines.map(({ mark, text }, index): DiffLine => {
    if (mark !== '+') before++
    if (mark !== '-') after++
    const partner = partners.get(index)
    const other = partner === undefined ? undefined : lines[partner]?.text
    return {
      mark,
      text,
      pairedLine: undefined,
      changedRange: other === undefined ? undefined : findChangedRange(text, other),
      before: mark === '+' ? undefined : before,
      after: mark === '-' ? undefined : after,
    }
  })
  for (const [index, partner] of partners)
    Object.assign(diffLines[index] ?? {}, { beside: diffLines[partner] })
  if (lines.every(({ mark }) => mark === ' ')) return diffLines
  const isNearChange = diffLines.map((_, index) =>
    lines
      .slice(Math.max(0, index - contextLines), index + contextLines + 1)
      .some((line) => line.mark !== ' '),
  )
  // A line in the place of one line would spare nothing.
  const isShown = (index: number): boolean =>
    isNearChange[index] === true ||
    (isNearChange[index - 1] !== false && isNearChange[index + 1] !== false)
  return diffLines.flatMap((line, index) =>
    isShown(index) ? [line] : isShown(index - 1) || index === 0 ? [undefined] : [],
  )
}

/** Of as many deleted lines as there are added ones behind them, those in the same place. */
function pairReplacedLines(lines: Lines): Map<number, number> {
  const partners = new Map<number, number>()
  for (let start = 0; start < lines.length; ) {
    const deletedEnd = endOfRun(lines, start, '-')
    const addedEnd = endOfRun(lines, deletedEnd, '+')
    // Else it is anybody's guess which belong together.
    for (
      let index = start;
      deletedEnd - start === addedEnd - deletedEnd && index < deletedEnd;
      index++
    ) {
      partners.set(index, index + deletedEnd - start)
      partners.set(index + deletedEnd - start, index)
    }
    start = Math.max(addedEnd, start + 1)
  }
  return partners
}

function endOfRun(lines: Lines, from: number, mark: '+' | '-'): number {
  let end = from
  while (lines[end]?.mark === mark) end++
  return end
}

/** Whole words and numbers are read, not their ends. Undefined: nearly everything differs. */
function findChangedRange(text: string, other: string): CharRange | undefined {
  let from = 0
  while (from < text.length && text[from] === other[from]) from++
  let suffixLength = 0
  const maxSuffixLength = Math.min(text.length, other.length) - from
  while (
    suffixLength < maxSuffixLength &&
    text.at(-1 - suffixLength) === other.at(-1 - suffixLength)
  )
    suffixLength++
  const isWordCharacter = (character: string | undefined): boolean =>
    /[\w.%-]/.test(character ?? ' ')
  while (from > 0 && isWordCharacter(text[from - 1]) && isWordCharacter(text[from] ?? other[from]))
    from--
  let to = text.length - suffixLength
  while (
    to < text.length &&
    isWordCharacter(text[to]) &&
    (isWordCharacter(text[to - 1]) || to === from)
  )
    to++
  return to - from > text.length * 0.8 ? undefined : [from, Math.max(from, to)]
}

type SideBySideRow = readonly [before: DiffLine | undefined, after: DiffLine | undefined]

/** The same as rows of two columns. */
export function toSideBySide(
  lines: readonly (DiffLine | undefined)[],
): (SideBySideRow | undefined)[] {
  return lines.flatMap((line): (SideBySideRow | undefined)[] => {
    if (line === undefined) return [undefined]
    if (line.mark === ' ') return [[line, line]]
    if (line.mark === '-') return [[line, line.pairedLine]]
    return line.pairedLine === undefined ? [[undefined, line]] : []
  })
}
