// Tests which special spaces are reported in YAML and `.properties`. In the texts, an underscore
// stands for a no-break space.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { WrittenWarning } from '../../../src/data/documents/document.js'
import { parseYaml } from '../../../src/data/documents/yaml.js'
import { hasOnlyDataSpaces } from '../../../src/data/documents/yaml-data-spaces.js'
import { findSpecialSpaces } from '../../../src/data/documents/yaml-spaces.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { readSettings } from './read-settings.js'

const pasted = (text: string): string => text.replaceAll('_', '\u00a0')

test.each([
  ['a:\n  b: 1\n_ c: 2', 'indentation', 3],
  ['a:\r\n  b: 1\r\n  _c: 2', 'indentation', 3],
  ['\ufeff_a: 1', 'indentation', 1],
  ['a:\n- _b: 1', 'indentation', 2],
  ['a:\n-_b: 1', 'indentation', 2],
  ['a:\n _- b\n  - c', 'indentation', 2],
  ['a: {b: 1,_c: 2}', 'indentation', 1],
  ['a: |\n  _text\n_b: 1', 'indentation', 3],
  ['a: |\n_b: 1', 'indentation', 2],
  ['a:\n  b:_1', 'separator', 2],
  ['a:\n- b:_1', 'separator', 2],
  ['a:\n  -_b', 'separator', 2],
  ['a_: 1', 'separator', 1],
  ['a: &x_1', 'separator', 1],
  ['a: _1', 'text', 1],
  ['a: 1_', 'text', 1],
  ['a: 1_# note', 'text', 1],
  ['a: 1_ # note', 'text', 1],
  ['a: [b,_c]', 'text', 1],
  ['a_b: 1', 'text', 1],
  ['a\u3000b: 1', 'text', 1],
])('%j has a space of the kind %s in line %i', (text, kind, line) => {
  expect(findSpecialSpaces(pasted(text))).toMatchObject([{ kind, line }])
})

test.each([
  'a: Prix_:_10_€\u202f!',
  'a: Note:_texte',
  'a:\n- Attention_:_texte\n- 注意:\u3000本文',
  'a: un long\n  _texte',
  '山田\u3000太郎: 本文\u3000です',
  'a: |\n  \u3000段落\n  _b:_1_# c_\nb: >-\n  _x',
  '"_a_": \'_b\n  _c_\'',
  'a: 1 #_note_\n# _b:_1',
])('%j has only data', async (text) => {
  expect(findSpecialSpaces(pasted(text))).toEqual([])
  expect((await readSettings(pasted(text), 'a.yaml')).problems).toEqual([])
})

test.each([
  ['a.yaml', 'a:\n  b: 1\n_ c: 2', 3, 'a:\n  b: 1\n"_ c": 2'],
  ['a.yaml', 'a:\n _- b\n  - c', 2, 'a:\n  - b\n  - c'],
  ['a.yaml', 'a:_1', 1, 'a: 1'],
  ['a.properties', 'a=1\nb_=2', 2, 'a=1\nb\\u00a0=2'],
  ['a.properties', '_ a=1', 1, '\\u00a0a=1'],
])('%s with %j is reported, unlike the nearest correct text', async (file, text, line, correct) => {
  expect(await readSettings(pasted(text), file)).toMatchObject({
    problems: [expect.stringMatching(`line ${line}: .*no-break`)],
  })
  expect((await readSettings(pasted(correct), file)).problems).toEqual([])
})

test.each([
  ['a.yaml', 'a: _1\nb: 2_\nc: 3_'],
  ['a.properties', 'a=_1\nb=2_\nc=3_'],
])('%s keeps the spaces of its values, with one warning', async (file, text) => {
  expect(await readSettings(pasted(text), file)).toEqual({
    values: { a: pasted('_1'), b: pasted('2_'), c: pasted('3_') },
    problems: [expect.stringMatching(/line 1: a value starts .*2 more lines/)],
  })
})

test.each([
  ['menu:\n  b: y\n  \u3000はじめに: x', false],
  ['menu:\n  \u3000はじめに: x\n  目次: y', false],
  ['a: 1\n-_Choisir_-: x', false],
  ['a: 1\n_: x', false],
  ['menu:\n\u3000はじめに: x', true],
  ['menu:\n  b: y\n\u3000はじめに: x', true],
  ['menu:\n  b: y\n  \u3000c: x', true],
  ['a:\n-_b: x', true],
])('the space in %j may be indentation: %s', (text, isRefused) => {
  const refusals: boolean[] = []
  parseYaml(pasted(text), (problem) => refusals.push(!(problem instanceof WrittenWarning)))
  expect(refusals).toEqual([isRefused])
})

test.each([
  ['a:\n\u2028b: 1', 'line 2: a name starts with a control character'],
  ['a:\n\vb: 1', 'line 2: a name starts with a control character'],
  ['msg: Attention_: danger', 'the value contains a colon and a space; quote it'],
  ['a: "x"_', 'follows a closing quote or bracket; remove it'],
  ['a: {x: 1,_y: 2}', 'space; type an ordinary one, or quote the name'],
])('%j has the message %j', async (text, message) => {
  const { problems } = await readSettings(pasted(text), 'a.yaml')
  expect(problems).toEqual([expect.stringContaining(message)])
})

const skipsTokens = (text: string): boolean => {
  const { contents, errors } = parseDocument(text, { schema: 'failsafe', uniqueKeys: false })
  return errors.length === 0 && hasOnlyDataSpaces(contents, text)
}

test('the tokens of French text are not read a second time', () => {
  const text = '# Note_:\na: Prix_:_10_€_!\nb:\n  - «_oui_»\n  - "_x"\nc: |\n  _x\n'
  expect(skipsTokens(pasted(text))).toBe(true)
})

test('the tokens are skipped only if they have no space to report', () => {
  const layouts = ['k: @', '@: v', 'k:\n  @', 'k:\n- @', 'k: [@]', 'k: {@}', 'k: &x@', '? @', '@']
  const parts = [...'aa__\u3000 \t:#-?,"\'|', '---', ': ', ' #', '\n  ', '\r\n  ', 'a_b', '!t']
  const field = fc
    .tuple(fc.constantFrom(...layouts), fc.array(fc.constantFrom(...parts), { maxLength: 5 }))
    .map(([layout, text]) => pasted(layout.replace('@', text.join(''))))
  const property = fc.property(fc.array(field, { minLength: 1, maxLength: 2 }), (fields) => {
    const text = fields.join('\n')
    if (skipsTokens(text)) expect(findSpecialSpaces(text), text).toEqual([])
  })
  fc.assert(property, { numRuns: repetitions({ always: 1000, all: 50_000 }) })
})
