// Compares the reading of `.properties` files with recorded results of Java.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readSettings } from './read-settings.js'

const fixture = new URL('../../../fixtures/properties/java.jsonl', import.meta.url)
const recorded: { text: string; java: Record<string, string> | null }[] = `${readFileSync(fixture)}`
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line))

const stricterThanJava = /is empty|only a backslash|unpaired surrogate/

test('generated files give the values of Java, or are refused', async () => {
  for (const { text, java } of recorded) {
    const { values, problems } = await readSettings(text, 'a.properties')
    if (values !== undefined) expect(values, JSON.stringify(text)).toEqual(java)
    else if (java !== null) expect(problems[0], JSON.stringify(text)).toMatch(stricterThanJava)
  }
})

test.each([
  ['a=1\n# \\u\nb=C:\\users\\s3cret', /line 3: \\u needs four hexadecimal digits(?!.*sers)/],
  ['a=1\n<<<<<<< HEAD\nb=1\n=======\nb=2\n>>>>>>> topic', /line 2: .* merge conflict markers/],
  ['a=1\n=2', /line 2: the name is empty/],
  ['a=\\ud83d', /line 1: .* unpaired surrogate/],
  ['a=1\n\\\n# b', /line 2: the line has only a backslash/],
])('refuses %j', async (text, cause) => {
  expect(await readSettings(text, 'a.properties')).toEqual({
    problems: [expect.stringMatching(cause)],
  })
})

test('a repeated name is a likely mistake, and its last value wins', async () => {
  expect(await readSettings('a=1\na=2', 'a.properties')).toEqual({
    values: { a: '2' },
    problems: [expect.stringContaining('line 2: the name "a" appears twice')],
  })
})
