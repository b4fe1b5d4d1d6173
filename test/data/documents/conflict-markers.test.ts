// Tests that an unresolved merge conflict is named as such in every text format.
import { expect, test } from 'vitest'
import { readSettings } from './read-settings.js'

test.each([
  ['a.yaml', 'a: 1', 'b: 2', ''],
  ['a.yaml', 'a: |', '  text', ''],
  ['a.json', '{', '"b": 2', '}'],
  ['a.env', 'A=1', 'B=2', ''],
  ['a.env', 'A="first', 'text', 'last"'],
  ['a.properties', 'a=1', 'b=2', ''],
])('a conflict in %s after the line %j is named', async (file, first, side, last) => {
  const lines = [first, '<<<<<<< HEAD', side, '=======', side, '>>>>>>> topic', last]
  for (const lineEnd of ['\n', '\r\n']) {
    const { problems } = await readSettings(lines.join(lineEnd), file)
    expect(problems).toEqual([expect.stringContaining('line 2: the file has merge conflict')])
  }
})

test('markers inside an indented block and an underlined heading are ordinary text', async () => {
  expect((await readSettings('a: |\n  <<<<<<< HEAD\n', 'a.yaml')).problems).toEqual([])
  expect((await readSettings('A="Heading\n=======\n"', 'a.env')).problems).toEqual([])
})
