// This module decides whether a name or a text in the data is what the user has meant to type. It
// must not take two different words for one, such as `host` and `port`, or `node1` and `node2`.

/** In shorter words, one other letter usually makes another word, as in `node` and `mode`. */
const substitutedLengthMin = 6
const mistypedLengthMin = 4

const normalize = (text: string): string =>
  text
    .normalize('NFKC')
    .toLowerCase()
    .replace(/\s|(?<=\D)[_-]|(?<=^-?\d+)\.0+$/g, '')

/**
 * Returns whether two texts differ at most in letter case, spacing, Unicode form or a number's
 * `.0`.
 */
export const isSameWord = (first: string, second: string): boolean =>
  normalize(first) === normalize(second)

/** Like `isSameWord`, but one letter may also be missing, swapped with the next, or wrong. */
export const isMistyped = (first: string, second: string): boolean =>
  differsByOneLetter(normalize(first), normalize(second))

/** Returns `isMistyped` for one typed text, fast enough for every row. */
export function createMistypedTest(typed: string): (stored: string | Buffer) => boolean {
  const normalized = normalize(typed)
  return (stored) => {
    const code = (typeof stored === 'string' ? stored.charCodeAt(0) : stored[0]) ?? 0
    // The first characters must be equal, and a printable one in ASCII can change only its case.
    const isOther =
      code > 0x20 && code < 0x7f && (code | 0x20) !== (normalized.charCodeAt(0) | 0x20)
    return !isOther && differsByOneLetter(normalize(`${stored}`), normalized)
  }
}

function differsByOneLetter(first: string, second: string): boolean {
  const [short, long] = first.length <= second.length ? [first, second] : [second, first]
  if (short === long) return true
  if (long.length < mistypedLengthMin || long.length > short.length + 1) return false
  if (!/^\p{LC}+$/u.test(short + long)) return false
  let at = 0
  while (short[at] === long[at]) at++
  // Few people mistype the first letter, and it separates words such as `locked` and `blocked`.
  if (at === 0) return false
  if (short.slice(at) === long.slice(at + 1)) return true
  if (short.slice(at) === `${long[at + 1]}${long[at]}${long.slice(at + 2)}`) return true
  // A last letter may number the items of a series, as in `workerA`.
  const isInside = long.length >= substitutedLengthMin && at < long.length - 1
  return isInside && short.slice(at + 1) === long.slice(at + 1)
}

/** A digit may also be a count, so it stands only for `true` or `false` itself. */
const booleanWords = ['true yes y on', 'false no n off', 'true 1', 'false 0'].map((it) =>
  it.split(' '),
)

/** Returns the other words for the boolean that a text may mean. */
export function booleanSynonyms(text: string): readonly string[] {
  const word = text.toLowerCase()
  return booleanWords
    .flatMap((words) => (words.includes(word) ? words : []))
    .filter((it) => it !== word)
}

export type NearMatch = 'letter case' | 'a final newline' | 'letter case and a final newline'

type FindNearMatch = (stored: string | Uint8Array) => NearMatch | undefined

/** Returns a test of how a stored text differs from `typed`, if a table would hardly show that. */
export function createNearMatchFinder(typed: string): FindNearMatch {
  const line = withoutNewline(typed)
  const lowercase = line.toLowerCase()
  // UTF-8 has at most three bytes for a code unit.
  const lengthMax = 3 * typed.length + 2
  return (stored) => {
    if (stored.length < line.length || stored.length > lengthMax) return undefined
    const text = typeof stored === 'string' ? stored : Buffer.from(stored).toString()
    const storedLine = withoutNewline(text)
    if (storedLine.toLowerCase() !== lowercase || text === typed) return undefined
    if (storedLine === line) return 'a final newline'
    return text.toLowerCase() === typed.toLowerCase()
      ? 'letter case'
      : 'letter case and a final newline'
  }
}

const withoutNewline = (text: string): string =>
  text.charCodeAt(text.length - 1) === 0x0a ? text.replace(/\r?\n$/, '') : text
