// This module gives the width that the tests expect of any text.
import stringWidth from 'string-width'

/** string-width gives the Thai and Lao vowel AM no column, whereas a terminal gives it one. */
export const referenceWidth = (text: string): number => stringWidth(text.replace(/[ำຳ]/g, 'x'))
