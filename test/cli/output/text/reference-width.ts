// This module gives the width that the tests expect of any text.
import stringWidth from 'string-width'

/** string-width gives the vowel AM and a conjunct consonant no column, unlike a terminal. */
export const referenceWidth = (text: string): number =>
  stringWidth(text.replace(/[ำຳ\u0915-\u0939\u1000-\u1021\u1780-\u17a2]/g, 'x'))
