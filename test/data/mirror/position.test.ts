// Tests the format of a position against the example in the documentation.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parsePosition } from '../../../src/data/mirror/position.js'

const page = readFileSync(new URL('../../../docs/internals/storage-formats.md', import.meta.url))
const example = /## Position of a mirror.*?```json(.*?)```/s.exec(`${page}`)?.[1] ?? ''

const parse = (text: string) => parsePosition({ key: Buffer.from('k'), value: Buffer.from(text) })
const withFields = (fields: object) => JSON.stringify({ ...JSON.parse(example), ...fields })

test('the documented position is valid, also with unknown fields', () => {
  expect(parse(withFields({ future: 1 }))).toMatchObject({ state: 'following', revision: 88040 })
})

test.each([
  ['its value is not JSON', '{'],
  ['"version" is missing', 'null'],
  ['needs a newer tsctl', withFields({ version: 2 })],
  ['"revision" is missing or invalid', withFields({ revision: -1 })],
  ['"state" is missing or invalid', withFields({ state: 'paused' })],
])('a position is refused: %s', (message, text) => {
  expect(() => parse(text)).toThrow(message)
})
