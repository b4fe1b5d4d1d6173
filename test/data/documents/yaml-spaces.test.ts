// Tests which special spaces are reported in YAML and `.properties`. In the texts, an underscore
// stands for a no-break space.
import { expect, test } from 'vitest'
import { readSettings } from './read-settings.js'

const pasted = (text: string): string => text.replaceAll('_', '\u00a0')

test.each([
  ['a:\n  b: 1\n_ c: 2', 3],
  ['a:\r\n  b: 1\r\n  _c: 2', 3],
  ['a:\n- _b: 1', 2],
  ['a:\n-_b: 1', 2],
  ['a:\n _- b\n  - c', 2],
  ['a: {b: 1,_c: 2}', 1],
  ['a: |\n  _text\n_b: 1', 3],
  ['a: |\n_b: 1', 2],
  ['a:\n  b:_1', 2],
  ['a:\n- b:_1', 2],
  ['a:\n  -_b', 2],
  ['a:\n- b\n  _- c', 3],
  ['a:\n- Attention_:_texte', 2],
  ['a: "x"_', 1],
  ['a_: 1', 1],
  ['a: &x_1', 1],
  ['a: _1', 1],
  ['a: 1_', 1],
  ['a: 1\r\nb: 2_\r\n', 2],
  ['a: 1_# note', 1],
  ['a: 1_ # note', 1],
  ['a: [b,_c]', 1],
  ['a: 1\n  b:_2', 2],
  ['a: 1\n  _b:_2', 2],
])('%j is refused for line %i', async (text, line) => {
  const { problems } = await readSettings(pasted(text), 'a.yaml')
  expect(problems[0]).toMatch(RegExp(`line ${line}: .*no-break`))
})

test.each([
  'a: Prix_:_10_€\u202f!',
  'a: Note:_texte',
  'a: &x Note:_texte',
  'a_b:\n- «_oui_»\n- 10_EUR',
  'a: un long\n  _texte',
  '山田\u3000太郎: 本文\u3000です',
  'a: |\n  \u3000段落\n  _b:_1_# c_\nb: >-\n  _x',
  '"_a_": \'_b\n  _c_\'',
  'a: 1 #_note_\n# _b:_1',
])('%j has only data', async (text) => {
  expect((await readSettings(pasted(text), 'a.yaml')).problems).toEqual([])
})

test.each([
  ['a.yaml', 'a:\n  b: 1\n_ c: 2', 3, 'a:\n  b: 1\n"_ c": 2'],
  ['a.yaml', 'a:\n _- b\n  - c', 2, 'a:\n  - b\n  - c'],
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
])('%s keeps the spaces of its values, if the one report is overridden', async (file, text) => {
  expect(await readSettings(pasted(text), file)).toEqual({
    values: { a: pasted('_1'), b: pasted('2_'), c: pasted('3_') },
    problems: [expect.stringMatching(/line 1: .*no-break/)],
  })
})

test.each([
  ['a:\n\u2028b: 1', 'line 2: a name starts with a control character'],
  ['a:\n\vb: 1', 'line 2: a name starts with a control character'],
])('%j has the message %j', async (text, message) => {
  const { problems } = await readSettings(pasted(text), 'a.yaml')
  expect(problems).toEqual([expect.stringContaining(message)])
})
