// json-text.ts: JSON that is stored on one line is laid out to be edited, and goes back to one line
// when it is written. Its parts stay as they are typed: numbers of any length, the order of names.
// Pure, and free of Node: the page in the browser uses it, too.

interface LaidOut {
  /** On several lines. */
  readonly text: string
  /** The way back, in the manner of the original. */
  stored(text: string): string
}

const part = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g

/** Undefined: it is not a JSON object, or has a layout of its own already. */
export function laidOut(original: string): LaidOut | undefined {
  if (!isObject(original)) return undefined
  const parts = original.match(part) ?? []
  const gap = ['', ' '].find((one) => onOneLine(parts, one) === original)
  if (gap === undefined) return undefined
  return {
    text: onLines(parts),
    stored: (text) => (isObject(text) ? onOneLine(text.match(part) ?? [], gap) : text),
  }
}

export function isObject(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

const onOneLine = (parts: readonly string[], gap: string): string =>
  parts.map((one) => (one === ',' || one === ':' ? one + gap : one)).join('')

const opens = (part = ''): boolean => part === '{' || part === '['
const closes = (part = ''): boolean => part === '}' || part === ']'

function onLines(parts: readonly string[]): string {
  let text = ''
  let depth = 0
  const line = (): string => `\n${'  '.repeat(depth)}`
  for (const [at, one] of parts.entries()) {
    if (closes(one)) {
      depth--
      text += opens(parts[at - 1]) ? one : line() + one
    } else if (opens(one)) {
      depth++
      text += closes(parts[at + 1]) ? one : one + line()
    } else if (one === ',') text += one + line()
    else text += one === ':' ? ': ' : one
  }
  return text
}
