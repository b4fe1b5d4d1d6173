// This module generates JSON texts with what a parser would normalize: unusual numbers, escapes,
// numeric and repeated names, and white space.
import fc from 'fast-check'

const space = fc.constantFrom('', '', ' ', '\n', '\t', '\r\n  ')
const number = fc.constantFrom(
  ...['0', '-0', '1.10', '1.0', '1e400', '-2.5E-3', '1E+2', '18446744073709551615', '7'],
)
const character = fc.oneof(
  fc.constantFrom('\\"', '\\\\', '\\/', '\\n', '\\u0041', '\\ud800', ' ', ',', ':', '{', ']'),
  fc.constantFrom('a', '1', '.', '\x7f', '\u2028', '\u3000', 'é', '😀'),
)
const string = fc.array(character, { maxLength: 4 }).map((all) => `"${all.join('')}"`)
const name = fc.oneof(string, fc.constantFrom('"2"', '"1"', '"__proto__"', '"a"'))

const spaced = (text: fc.Arbitrary<string>) =>
  fc.tuple(space, text, space).map((parts) => parts.join(''))

const list = (item: fc.Arbitrary<string>, [open, close]: string) =>
  fc
    .tuple(fc.array(item, { maxLength: 4 }), space)
    .map(([items, inner]) => open + (items.join(',') || inner) + close)

/** Generates a JSON object or array. */
export const jsonTexts = fc.letrec<Record<'value' | 'container', string>>((tie) => ({
  value: spaced(
    fc.oneof({ maxDepth: 3 }, number, string, fc.constantFrom('null', 'true'), tie('container')),
  ),
  container: spaced(
    fc.oneof(
      list(tie('value'), '[]'),
      list(
        fc.tuple(spaced(name), tie('value')).map((member) => member.join(':')),
        '{}',
      ),
    ),
  ),
})).container

/** Removes the white space between the tokens of JSON. */
export const withoutLayout = (json: string): string =>
  json.replace(/("(?:[^"\\]|\\.)*")|\s+/gs, '$1')
