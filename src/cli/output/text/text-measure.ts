// This module measures text by the number of terminal columns that it occupies.
//
// string-width is the reference, but takes microseconds for each grapheme cluster, and a large
// table has millions. Text repeats its clusters, so it is divided into runs of whole clusters, and
// each distinct run is measured once.
//
// string-width and the segmenter take tens of milliseconds to start, which most text must not
// cost. `estimateWidth` therefore comes first, and the bundle evaluates the library at its first
// call; see `cli-bundle.mjs`.
import stringWidth from 'string-width'
import { estimateWidth } from './width-estimate.js'

let segmenter: Intl.Segmenter | undefined

export function segment(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter()
  return segmenter.segment(text)
}

/** A character and those after it that may belong to its cluster. */
interface Run {
  readonly text: string
  readonly width: number
  /** Whether it begins a new cluster after any run that `isClosed`, as a letter does. */
  readonly startsCluster: boolean
  /** It is false if a letter or an emoji may continue it, as after a virama or a joiner. */
  readonly isClosed: boolean
  /** The known runs that have one more character, by its code point. */
  readonly longer: Map<number, Run>
}

/** This holds the characters and syllables of several languages, in a few megabytes. */
const maxRunCount = 50_000

/** A run is measured again for each of its characters, so a long one would take quadratic time. */
const maxRunLength = 32

/** The runs of one character, by its code point. All others are reached from these. */
const firstRuns = new Map<number, Run>()
let runCount = 0

/** One of each kind of character that continues only certain clusters. */
const continuations = ['क', '😀', '가']

const areSeparate = (first: string, second: string): boolean =>
  segment(first + second).containing(first.length)?.index === first.length

/** There are too many ideographs to measure each, and they are all alike. */
const ideographPattern = /^[\u4e00-\u9fff]$/

function measureRun(text: string): Run {
  const longer = new Map<number, Run>()
  if (ideographPattern.test(text))
    return { text, longer, width: 2, startsCluster: true, isClosed: true }
  return {
    text,
    longer,
    width: stringWidth(text),
    // A mark continues any cluster, and half a flag or a Hangul jamo continues one of its own kind.
    // A leading jamo continues only a run that a syllable continues too, which is not closed.
    startsCluster: /^[\u1100-\u115f]$/.test(text) || areSeparate(text, text),
    isClosed: continuations.every((next) => areSeparate(text, next)),
  }
}

/** Returns the run that `codePoint` makes of `previous`, or the run that it begins. */
function runOf(codePoint: number, previous?: Run): Run {
  const known = previous?.longer ?? firstRuns
  let run = known.get(codePoint)
  if (run === undefined) {
    if (++runCount % maxRunCount === 0) firstRuns.clear()
    run = measureRun((previous?.text ?? '') + String.fromCodePoint(codePoint))
    known.set(codePoint, run)
  }
  return run
}

/**
 * A terminal gives the Thai and Lao vowel AM a column, as it does the vowel AA. string-width gives
 * AM none, because it continues a cluster but is no mark.
 */
const replaceVowelAm = (text: string): string => text.replace(/[\u0e33\u0eb3]/g, '\u0e32')

/** Returns the number of terminal columns that the text occupies. */
export function textWidth(text: string): number {
  const { width, isExact } = estimateWidth(text)
  return isExact ? width : measureInRuns(replaceVowelAm(text))
}

function measureInRuns(text: string): number {
  let width = 0
  let run: Run | undefined
  for (let index = 0; index < text.length; ) {
    const codePoint = text.codePointAt(index) ?? 0
    // An escape sequence has no width, although it consists of letters and digits.
    if (codePoint === 0x1b || codePoint === 0x9b) return stringWidth(text)
    const next = runOf(codePoint)
    index += next.text.length
    if (run === undefined || (run.isClosed && next.startsCluster)) {
      width += run?.width ?? 0
      run = next
    } else if (run.text.length < maxRunLength) run = runOf(codePoint, run)
    else return stringWidth(text)
  }
  return width + (run?.width ?? 0)
}
