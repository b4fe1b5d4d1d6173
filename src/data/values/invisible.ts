// This module defines the characters of stored text that are escaped for display, because they
// cannot be seen or would change what is seen. It uses no Node APIs, because the web UI also runs
// it in the browser.

/** Control characters, except tab and line feed. */
const control = '[\\0-\\x08\\x0b-\\x1f\\x7f-\\x9f]'

/** Soft hyphens, zero-width characters, line separators and bidirectional controls. */
const formatting = '[\\xad\\u061c\\u200b\\u200e\\u200f\\u2028-\\u202e\\u2060-\\u2069\\ufeff]'

/** A joiner or non-joiner shapes an emoji or a word of Persian, but is invisible after ASCII. */
const strayJoiner = '(?<![^\\0-\\x7f])[\\u200c\\u200d]'

/** The source of a regular expression that matches one such character. */
export const invisibleCharacter = `${control}|${formatting}|${strayJoiner}`
