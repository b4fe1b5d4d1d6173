// This module handles characters that cannot be seen in the name of a setting, such as the
// zero-width spaces that web pages insert to allow a line break.
import { specialSpace } from './special-spaces.js'

const zeroWidthPattern = /\p{Default_Ignorable_Code_Point}/gu

const invisiblePattern = new RegExp(
  String.raw`${zeroWidthPattern.source}|\p{Cc}|${specialSpace}`,
  'gu',
)

export const hasZeroWidth = (name: string): boolean => name.search(zeroWidthPattern) >= 0

const blank = String.raw`(?:${zeroWidthPattern.source}|[ \t])`
/** The lookbehind keeps the search linear in a name with a long run of spaces. */
const blankEdgePattern = new RegExp(`^${blank}+|(?<!${blank})${blank}+$`, 'gu')

const specialSpacePattern = new RegExp(specialSpace, 'g')

/** Returns `name` as it looks: with ordinary spaces, and without invisible ones at its edges. */
export const toVisibleName = (name: string): string =>
  name.replace(specialSpacePattern, ' ').replace(blankEdgePattern, '')

/** Writes each invisible character and each special space as an escape, such as `\u200b`. */
export const escapeInvisible = (name: string): string =>
  name.replace(invisiblePattern, (character) => {
    const hex = (character.codePointAt(0) ?? 0).toString(16)
    return hex.length > 4 ? `\\u{${hex}}` : `\\u${hex.padStart(4, '0')}`
  })

export const describeInvisible = (name: string): string =>
  `the name ${escapeInvisible(name)} has an invisible character; remove it`
