// This module has generators of text for the tests that compare a parser with another one.
import fc from 'fast-check'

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

/** The number of generated files. `CASES=100000 npx vitest run FILE` tries more. */
export const caseCount = (usual: number): number => Number(process.env.CASES ?? usual)
