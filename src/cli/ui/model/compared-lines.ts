// compared-lines.ts: the lines of a comparison, each beside the one that took its place, with what
// the two do not share. Pure, and free of Node: the page in the browser uses it, too.
import type { Difference } from './protocol.js'

type Lines = Difference['lines']

/** Part of a line that its partner does not have: from, up to but without. */
export type Part = readonly [from: number, to: number]

export interface Compared {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
  /** Undefined: it has no partner, or shares nothing with it. */
  readonly part: Part | undefined
  /** Its number on each side that has it. */
  readonly before: number | undefined
  readonly after: number | undefined
  /** Its partner. */
  beside: Compared | undefined
}

/** Around each change so many lines stay that are the same. */
const shownAround = 3

/** Undefined stands for lines that are the same, and left out. Where all are, nothing is. */
export function comparedLines(lines: Lines): (Compared | undefined)[] {
  const partners = partnersIn(lines)
  let [before, after] = [0, 0]
  const all = lines.map(({ mark, text }, at): Compared => {
    if (mark !== '+') before++
    if (mark !== '-') after++
    const partner = partners.get(at)
    const other = partner === undefined ? undefined : lines[partner]?.text
    return {
      ...{ mark, text, beside: undefined },
      part: other === undefined ? undefined : differing(text, other),
      before: mark === '+' ? undefined : before,
      after: mark === '-' ? undefined : after,
    }
  })
  for (const [at, partner] of partners) Object.assign(all[at] ?? {}, { beside: all[partner] })
  if (lines.every(({ mark }) => mark === ' ')) return all
  const isNear = all.map((_, at) =>
    lines
      .slice(Math.max(0, at - shownAround), at + shownAround + 1)
      .some((one) => one.mark !== ' '),
  )
  // A line in the place of one line would spare nothing.
  const isShown = (at: number): boolean =>
    isNear[at] === true || (isNear[at - 1] !== false && isNear[at + 1] !== false)
  return all.flatMap((one, at) =>
    isShown(at) ? [one] : isShown(at - 1) || at === 0 ? [undefined] : [],
  )
}

/** Of as many deleted lines as there are added ones behind them, those in the same place. */
function partnersIn(lines: Lines): Map<number, number> {
  const partners = new Map<number, number>()
  for (let start = 0; start < lines.length; ) {
    const end = endOf(lines, start, '-')
    const last = endOf(lines, end, '+')
    // Else it is anybody's guess which belong together.
    for (let at = start; end - start === last - end && at < end; at++) {
      partners.set(at, at + end - start)
      partners.set(at + end - start, at)
    }
    start = Math.max(last, start + 1)
  }
  return partners
}

function endOf(lines: Lines, from: number, mark: '+' | '-'): number {
  let end = from
  while (lines[end]?.mark === mark) end++
  return end
}

/** Whole words and numbers are read, not their ends. Undefined: nearly everything differs. */
function differing(text: string, other: string): Part | undefined {
  let from = 0
  while (from < text.length && text[from] === other[from]) from++
  let back = 0
  const most = Math.min(text.length, other.length) - from
  while (back < most && text.at(-1 - back) === other.at(-1 - back)) back++
  const isWord = (character: string | undefined): boolean => /[\w.%-]/.test(character ?? ' ')
  while (from > 0 && isWord(text[from - 1]) && isWord(text[from] ?? other[from])) from--
  let to = text.length - back
  while (to < text.length && isWord(text[to]) && (isWord(text[to - 1]) || to === from)) to++
  return to - from > text.length * 0.8 ? undefined : [from, Math.max(from, to)]
}

type Sides = readonly [before: Compared | undefined, after: Compared | undefined]

/** The same as rows of two columns. */
export function sidesOf(lines: readonly (Compared | undefined)[]): (Sides | undefined)[] {
  return lines.flatMap((one): (Sides | undefined)[] => {
    if (one === undefined) return [undefined]
    if (one.mark === ' ') return [[one, one]]
    if (one.mark === '-') return [[one, one.beside]]
    return one.beside === undefined ? [[undefined, one]] : []
  })
}
