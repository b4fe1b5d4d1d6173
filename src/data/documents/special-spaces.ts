// This module describes the special spaces of hand-written files: no-break, narrow, ideographic and
// similar ones. Web pages and chats put them in the place of ordinary spaces, but file formats read
// them as text. The module loads no parser, so testing a file for them is cheap.

/** A character class of Unicode's space separators, without the ordinary space. */
export const specialSpace = String.raw`[\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000]`

const specialSpacePattern = new RegExp(specialSpace)

export const hasSpecialSpace = (text: string): boolean => specialSpacePattern.test(text)

/** `remedy` says how the format writes a special space that is meant. */
export const describeSpecialSpace = (remedy: string): string =>
  `a no-break or other special space would be read as text; type an ordinary space, or ${remedy}`
