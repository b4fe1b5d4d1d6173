// This module generates the files that the `yaml` and `js-yaml` libraries write for mappings of
// strings. The strings consist of words that look like YAML's syntax, or like typing errors in it.
import { isDeepStrictEqual } from 'node:util'
import fc from 'fast-check'
import { dump, load } from 'js-yaml'
import { parse, stringify } from 'yaml'
import { hasSpecialSpace } from '../../../src/data/documents/special-spaces.js'
import { anyCharacter, joined } from '../../support/values/generated-text.js'

interface Mapping {
  [name: string]: string | Mapping
}

const words = [
  ...['a', 'text', 'port:5432', 'host=db1', 'a = b', 'b:\u00a02', '-Xmx2g', '- item', '--flag'],
  ...['1.10', 'null', 'yes', '#x', '&x', '*x', '!x', '//', '<<', '<html>', '<!--', '```', '---'],
  ...['<<<<<<< a', '=======', '[db]', '\u00a0', '\ufeff', '\u2028', '\r', '\t', 'é', '😀'],
  ...['1\u00a02', '\u3000見出し'],
  ...'|>!#&*?:-,[]{}"\'\\%@=~\n',
]
const word = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(...words.slice(0, 9)) },
  { weight: 3, arbitrary: fc.constantFrom(...words) },
  { weight: 1, arbitrary: fc.string({ unit: anyCharacter, maxLength: 3 }) },
)
const spacedWord = fc.tuple(word, fc.constantFrom(' ', ' ', ' ', '')).map((it) => it.join(''))
const text = (wordsMax: number): fc.Arbitrary<string> =>
  fc.tuple(joined(spacedWord, wordsMax), word).map((parts) => parts.join(''))

/**
 * A key needs a name, `/` separates names, and `<<` is YAML's merge key. A file that starts with a
 * byte-order mark loses it, and one that starts like a web page is refused.
 */
const name = text(2).filter((it) => !/^(<<)?$|^(\ufeff|<html>|<!--)|\//.test(it))
const value = fc.oneof(text(1), text(20))
const mappingOf = <Value>(values: fc.Arbitrary<Value>): fc.Arbitrary<Record<string, Value>> =>
  fc.dictionary(name, values, { minKeys: 1, maxKeys: 4, noNullPrototype: true })
const mappings = mappingOf(fc.oneof(value, value, mappingOf(value)))

const style = fc.record({
  library: fc.constantFrom('yaml', 'js-yaml'),
  lineWidth: fc.noBias(fc.oneof(fc.integer({ min: 0, max: 120 }), fc.integer({ min: 1, max: 24 }))),
  indent: fc.constantFrom(2, 2, 4),
  isFlow: fc.constantFrom(false, false, false, true),
})

const flatten = (mapping: Mapping, prefix = ''): [string, string][] =>
  Object.entries(mapping).flatMap(([name, value]) =>
    typeof value === 'string' ? [[prefix + name, value]] : flatten(value, `${prefix}${name}/`),
  )

interface LibraryFile {
  readonly text: string
  /** The values by key. */
  readonly values: Record<string, string>
  /** Whether a special space is in a name, or in a value but not between two words. */
  readonly mayBeRefused: boolean
}

const hasDoubtfulSpace = ([key, value]: [string, string]): boolean =>
  hasSpecialSpace(key + value.replaceAll('1\u00a02', ''))

export const libraryFiles: fc.Arbitrary<LibraryFile> = fc
  .tuple(mappings, style)
  .map(([mapping, { library, isFlow, ...layout }]) => ({
    mapping,
    library,
    text:
      library === 'yaml'
        ? stringify(mapping, { ...layout, collectionStyle: isFlow ? 'flow' : 'any' })
        : dump(mapping, { ...layout, flowLevel: isFlow ? 0 : -1 }),
  }))
  .filter(({ mapping, library, text }) => {
    // The two versions of YAML read such text differently, so it is reported.
    if (/[\u0085\u2028\u2029]( {2}|\r?\n)/.test(text)) return false
    // For a few strings, a library writes a file that it cannot read back itself.
    try {
      return isDeepStrictEqual(library === 'yaml' ? parse(text) : load(text), mapping)
    } catch {
      return false
    }
  })
  .map(({ mapping, text }) => ({
    text,
    values: Object.fromEntries(flatten(mapping)),
    mayBeRefused: flatten(mapping).some(hasDoubtfulSpace),
  }))
