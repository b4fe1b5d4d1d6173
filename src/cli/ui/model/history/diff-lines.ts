// This module prepares a line diff for display. It pairs each deleted line with the added line that
// replaced it, finds the part in which the two differ, and collapses unchanged lines. It is pure
// and uses no Node APIs, because the web UI also runs it in the browser.
import type { ValueComparison } from '../protocol.js'

type Lines = ValueComparison['lines']

/** The character range of a line that differs from its paired line. `to` is exclusive. */
export type CharRange = readonly [from: number, to: number]

export interface DiffLine {
  /** `+` for an added line, `-` for a deleted line, and a space for an unchanged line. */
  readonly mark: ' ' | '+' | '-'
  readonly text: string
  /**
   * The range to highlight, or undefined if the line is unpaired or has almost nothing in common
   * with its paired line.
   */
  readonly changedRange: CharRange | undefined
  /** The line number in the old text, or undefined for an added line. */
  readonly before: number | undefined
  /** The line number in the new text, or undefined for a deleted line. */
  readonly after: number | undefined
  /** The line that this one replaced or was replaced by. */
  pairedLine: DiffLine | undefined
}

/** The number of unchanged lines to show before and after each change. */
const contextLines = 3

/**
 * Returns the lines to display, in which `undefined` stands for a collapsed run of unchanged lines.
 * If no line changed, nothing is collapsed.
 */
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
  for (const [index, line] of diffLines.entries()) {
    const partner = partners.get(index)
    if (partner !== undefined) line.pairedLine = diffLines[partner]
  }
  return diffLines.some(isChanged) ? collapseUnchanged(diffLines) : diffLines
}

/** Returns a note if the values differ although the diff has no changed line. */
export const describeHiddenChange = (comparison: ValueComparison): string | undefined =>
  comparison.isChanged && !comparison.lines.some(isChanged)
    ? 'changed, but the difference is not shown'
    : undefined

const isChanged = ({ mark }: Lines[number]): boolean => mark !== ' '

/** Replaces each run of lines that are far from every change with one `undefined`. */
function collapseUnchanged(lines: readonly DiffLine[]): (DiffLine | undefined)[] {
  const isFar = lines.map((_, index) => {
    const context = lines.slice(Math.max(0, index - contextLines), index + contextLines + 1)
    return !context.some(isChanged)
  })
  return lines.flatMap((line, index) => {
    if (!isFar[index]) return [line]
    // The first line of the run has already added the placeholder.
    if (isFar[index - 1]) return []
    // A single unchanged line is not collapsed, because its placeholder would take a line too.
    return isFar[index + 1] ? [undefined] : [line]
  })
}

/**
 * Pairs lines by position wherever a run of deleted lines is followed by equally many added lines.
 * The result maps the index of each paired line to the index of its partner.
 */
function pairReplacedLines(lines: Lines): Map<number, number> {
  const partners = new Map<number, number>()
  for (let start = 0; start < lines.length; ) {
    const deletedEnd = endOfRun(lines, start, '-')
    const addedEnd = endOfRun(lines, deletedEnd, '+')
    const count = deletedEnd - start
    // Runs of different lengths stay unpaired, because there is no way to know which lines belong
    // together.
    if (addedEnd - deletedEnd === count) {
      for (let index = start; index < deletedEnd; index++) {
        partners.set(index, index + count)
        partners.set(index + count, index)
      }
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

/**
 * Returns the range of `text` that differs from `other`, widened to whole words and numbers for
 * readability. Returns undefined if that range covers more than 80% of the line.
 */
function findChangedRange(text: string, other: string): CharRange | undefined {
  let from = 0
  while (from < text.length && text[from] === other[from]) from++
  // The common suffix must not overlap the common prefix in either line.
  let to = text.length
  let otherTo = other.length
  while (to > from && otherTo > from && text[to - 1] === other[otherTo - 1]) {
    to--
    otherTo--
  }
  // If `text` ends where the difference begins, its last word may continue in `other`.
  if (isWordCharacter(text[from] ?? other[from])) while (isWordCharacter(text[from - 1])) from--
  // An empty range marks the word before which `other` has more text.
  if (to === from || isWordCharacter(text[to - 1])) while (isWordCharacter(text[to])) to++
  return to - from > text.length * 0.8 ? undefined : [from, to]
}

const isWordCharacter = (character = ''): boolean => /[\w.%-]/.test(character)

type SideBySideRow = readonly [before: DiffLine | undefined, after: DiffLine | undefined]

/**
 * Arranges diff lines in rows of two columns, with the old text on the left and the new text on the
 * right.
 */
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
