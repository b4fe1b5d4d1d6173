// The text that every secret in these tests contains, and the search for it.

export const mark = 'Zq9marked7Xw'

const bytes = [...Buffer.from(mark)]
const hexBytes = bytes.map((byte) => byte.toString(16))

/** Base64 has three spellings of a text, by its offset. The ends depend on the adjacent bytes. */
const base64Forms = [0, 1, 2].map((offset) =>
  Buffer.from(`${' '.repeat(offset)}${mark}`)
    .toString('base64')
    .slice(4, -4),
)

/** Case is ignored, because a URL parser converts what it takes for a host to lower case. */
const markPattern = new RegExp(
  [
    mark,
    ...base64Forms,
    hexBytes.join(String.raw`(?:| |%|\\x)`),
    bytes.join(String.raw`[,\s]+`),
    // The tokens that the server issues cannot be marked, but they have this form.
    // A part of a random bcrypt hash may have it too.
    String.raw`\b[a-z]{16}\.\d+\b(?<!\$2a\$\d\d\$[./\w]{1,53})`,
  ].join('|'),
  'i',
)

/** Returns the lines of `text` that contain the mark in any encoding, or a token. */
export function findMarkedLines(text: string): string[] {
  if (!markPattern.test(text)) return []
  return text.split('\n').flatMap((line) => {
    const index = line.search(markPattern)
    return index < 0 ? [] : [line.slice(Math.max(0, index - 160), index + 120)]
  })
}
