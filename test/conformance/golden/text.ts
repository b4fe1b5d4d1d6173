// This module converts outputs to text and applies the patterns of the golden recordings, which use
// Python's regular expression syntax.

/**
 * Decodes valid UTF-8 as such, and anything else as one character per byte, so that nothing is
 * lost.
 */
export function asText(bytes: Buffer): string {
  const text = bytes.toString()
  return Buffer.from(text).equals(bytes) ? text : bytes.toString('latin1')
}

/**
 * Replaces the capture groups of each match with #, or the whole match if the pattern has no
 * groups.
 */
export function replaceGroups(text: string, pattern: string): string {
  let result = ''
  let done = 0
  for (const match of text.matchAll(fromPythonPattern(pattern, 'gd'))) {
    const spans = match.indices?.slice(match.length > 1 ? 1 : 0) ?? []
    for (const span of spans) {
      if (span === undefined) continue // This group belongs to an alternative that did not match.
      result += `${text.slice(done, span[0])}#`
      done = span[1]
    }
  }
  return result + text.slice(done)
}

/**
 * Converts a Python pattern, in which flags are a prefix and $ also matches before a final line
 * feed.
 */
export function fromPythonPattern(pattern: string, flags = ''): RegExp {
  const [, inlineFlags = '', body = ''] = /^(?:\(\?([ms]+)\))?(.*)$/s.exec(pattern) ?? []
  const isMultiline = inlineFlags.includes('m')
  const ended = isMultiline ? body : body.replace(/(?<!\\)\$$/, '(?=\\n?$)')
  return new RegExp(ended, flags + inlineFlags)
}
