// This module checks the syntax of a JSON object or array and locates its children, in one pass and
// without building values. A report reads a few fields of each of 300,000 values, for which
// `JSON.parse()` and a second pass for the text of numbers take about twice as long.

/** The offsets of a child in the text. The name includes its quotes, and is empty in an array. */
export interface ChildSpan {
  readonly nameStart: number
  readonly nameEnd: number
  readonly start: number
  readonly end: number
}

/**
 * Returns the children of an object or an array. Returns undefined if `text` is anything else, or
 * is nested more than `depthMax` levels deep.
 */
export function locateChildren(text: string, depthMax: number): readonly ChildSpan[] | undefined {
  const children: ChildSpan[] = []
  const end = containerEnd(text, skipSpace(text, 0), depthMax, children)
  return end !== invalid && skipSpace(text, end) === text.length ? children : undefined
}

/** Returns the children of the value at `start` in valid JSON. A scalar has none. */
export function locateChildrenAt(text: string, start: number): readonly ChildSpan[] {
  const children: ChildSpan[] = []
  containerEnd(text, skipSpace(text, start), unlimitedDepth, children)
  return children
}

/**
 * Returns whether a value starts like a JSON object or array, even if it has been quoted or
 * truncated for display. `[INFO] started` and `[2001:db8::1]:80` do not.
 */
export const startsLikeJson = (text: string): boolean =>
  /^"?(?:\{|\[(?:\s|\\[nrt])*(?:[[\]{]|\\?"|(?:-?[\d.]+|true|false|null)[,\]]))/.test(text)

/** Each function below returns the offset after what it has read, or this. */
const invalid = -1

/** Unlike Infinity, a small integer keeps the scanner's arithmetic fast. */
const unlimitedDepth = 2 ** 29

const space = 0x20
const quote = 0x22
const comma = 0x2c
const colon = 0x3a
const openBracket = 0x5b
const backslash = 0x5c
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d

function containerEnd(text: string, at: number, depthMax: number, children?: ChildSpan[]): number {
  const open = text.charCodeAt(at)
  if ((open !== openBrace && open !== openBracket) || depthMax === 0) return invalid
  const close = open === openBrace ? closeBrace : closeBracket
  let offset = skipSpace(text, at + 1)
  if (text.charCodeAt(offset) === close) return offset + 1
  for (;;) {
    const nameEnd = open === openBrace ? stringEnd(text, offset) : offset
    const start = open === openBrace ? afterSeparator(text, nameEnd, colon) : offset
    const end = start === invalid ? invalid : valueEnd(text, start, depthMax - 1)
    if (end === invalid) return invalid
    children?.push({ nameStart: offset, nameEnd, start, end })
    offset = afterSeparator(text, end, comma)
    if (offset !== invalid) continue
    const last = skipSpace(text, end)
    return text.charCodeAt(last) === close ? last + 1 : invalid
  }
}

/** Most JSON has no white space here, so each side is tested before `skipSpace()` is called. */
function afterSeparator(text: string, at: number, separator: number): number {
  if (at === invalid) return invalid
  let offset = at
  if (text.charCodeAt(offset) !== separator) {
    offset = skipSpace(text, offset)
    if (text.charCodeAt(offset) !== separator) return invalid
  }
  return text.charCodeAt(offset + 1) > space ? offset + 1 : skipSpace(text, offset + 1)
}

const literalPattern = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y
const escapePattern = /\\(?:["\\/bfnrt]|u[\dA-Fa-f]{4})/y

function valueEnd(text: string, start: number, depthMax: number): number {
  const first = text.charCodeAt(start)
  if (first === quote) return stringEnd(text, start)
  if (first === openBrace || first === openBracket) return containerEnd(text, start, depthMax)
  return matchEnd(literalPattern, text, start)
}

export function stringEnd(text: string, start: number): number {
  if (text.charCodeAt(start) !== quote) return invalid
  for (let offset = start + 1; offset !== invalid; ) {
    let code = text.charCodeAt(offset)
    // Most characters come after the quote, and the end of the text gives NaN.
    while (code > quote && code !== backslash) code = text.charCodeAt(++offset)
    if (code === quote) return offset + 1
    if (!(code >= space)) return invalid
    offset = code === backslash ? matchEnd(escapePattern, text, offset) : offset + 1
  }
  return invalid
}

function matchEnd(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start
  return pattern.test(text) ? pattern.lastIndex : invalid
}

export function skipSpace(text: string, start: number): number {
  let offset = start
  while (isSpace(text.charCodeAt(offset))) offset++
  return offset
}

const isSpace = (code: number): boolean =>
  code <= space && (code === space || code === 0x0a || code === 0x0d || code === 0x09)
