// This module has generators of text for the tests that compare a parser with another one.
import fc from 'fast-check'

const surrogates = { first: 0xd800, count: 0x800 }

/**
 * Generates any code point except a surrogate. As the `unit` of `fc.string()`, it replaces
 * 'binary', for which fast-check builds a table of a million entries.
 */
export const anyCharacter: fc.Arbitrary<string> = fc.nat(0x10ffff - surrogates.count).map(
  (index) => String.fromCodePoint(index < surrogates.first ? index : index + surrogates.count),
  (text) => {
    if (typeof text !== 'string' || [...text].length !== 1) throw new Error('not one character')
    const code = text.codePointAt(0) ?? 0
    return code < surrogates.first ? code : code - surrogates.count
  },
)

/** Generates up to `maxLength` tokens in a row. */
export const joined = (token: fc.Arbitrary<string>, maxLength: number): fc.Arbitrary<string> =>
  fc.array(token, { maxLength }).map((tokens) => tokens.join(''))

/** Makes one typing error: it removes a character, inserts one of `tokens`, or does both. */
export const slightlyBroken = (
  text: fc.Arbitrary<string>,
  tokens: readonly string[],
): fc.Arbitrary<string> =>
  fc
    .tuple(text, fc.noBias(fc.nat()), fc.nat(1), fc.constantFrom('', ...tokens))
    .map(([original, position, removedCount, inserted]) => {
      const characters = [...original]
      const index = position % (characters.length + 1)
      characters.splice(index, inserted === '' ? 1 : removedCount, inserted)
      return characters.join('')
    })
