// These property tests check that no format shows two different values as equal.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  changeColumns,
  createChangeWriter,
} from '../../../../src/cli/output/changes/change-rows.js'
import { createValueComparer } from '../../../../src/cli/output/changes/value-comparer.js'
import { decodeValue } from '../../../../src/cli/output/text/decode.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { jsonTexts } from '../../../support/values/json-texts.js'
import { formatRowList } from '../planned.js'

/** Many of these look like another one, or like the escape of another one. */
const fragments = fc.constantFrom(
  ...[
    '',
    'a',
    'b',
    ' ',
    '  ',
    '\n',
    '\r\n',
    '\t',
    '\\t',
    '\\n',
    '\\',
    '"',
    '|',
    '`',
    '…',
    '=',
    "'",
  ],
  ...['\u00a0', '\u3000', '\u200b', '\u200d', '\ufe0f', 'é', 'e\u0301', '界', '😀', '\0', '\x1b['],
  '(missing)',
)
const bytes = fc.oneof(
  { weight: 9, arbitrary: fragments.map((text) => Buffer.from(text)) },
  { weight: 1, arbitrary: fc.constantFrom(0x80, 0xff, 0xe7).map((byte) => Buffer.of(byte)) },
)
const filler = fc
  .tuple(fc.constantFrom('x', '界', 'line\n', '\\'), fc.constantFrom(0, 1, 19, 59, 70, 10_001))
  .map(([text, count]) => Buffer.from(text.repeat(count).replace(/line/g, (_, at) => `${at}`)))
const around = fc.constantFrom(['', ''], ['{"a":"', '"}'], ['[1,', '2]'])

const similarValues = fc
  .tuple(
    around,
    filler,
    bytes,
    bytes,
    filler.map((end) => Buffer.from(`${end}`.replace(/\d+/g, '$&.'))),
  )
  .map(([[open, close], start, before, after, end]) =>
    [before, after].map((middle) =>
      Buffer.concat([Buffer.from(open), start, middle, end, Buffer.from(close)]),
    ),
  )
const jsonValues = fc.tuple(jsonTexts, jsonTexts).map((texts) => texts.map((t) => Buffer.from(t)))
const changes = fc
  .oneof({ weight: 4, arbitrary: similarValues }, { weight: 1, arbitrary: jsonValues })
  .filter(([before, after]) => !before.equals(after))
  .map(([before, after]) => ({ key: Buffer.from('k'), before, after }))

const names = { '+': 'added', '-': 'removed', '~': 'changed' }

async function print(change, { format, decode, column, width }): Promise<string> {
  const comparer = createValueComparer(decode)
  const columns = changeColumns({ names, comparer, decode })
    .filter(({ name }) => name === column)
    .map((selected) => ({ ...selected, name: 'cell' }))
  const list = { columns, batches: [[change]], writeSimpleRow: createChangeWriter(comparer) }
  const settings = { hex: false, tableStyle: 'ascii', color: false, width } as const
  let text = ''
  for (const chunk of await formatRowList(list, format, settings)) text += chunk
  return text
}

/** Returns what a reader can tell apart. */
const appearanceOf = (text: string): string =>
  text
    .replace(/[\u200b-\u200d]|\ufe0f/g, '')
    .normalize()
    .replace(/[^\S\n]/g, ' ')
    .replace(/ +\|?$/gm, '')

const options = { numRuns: repetitions({ always: 60, all: 3000 }) }

test.each([
  { format: 'table' },
  { format: 'table', width: 24 },
  { format: 'table', width: 24, decode: decodeValue },
  { format: 'markdown' },
  { format: 'markdown', decode: decodeValue },
  { format: 'csv' },
  { format: 'yaml' },
  { format: 'jsonl' },
  { format: 'json' },
])('two different values have different cells in %o', async (setting) => {
  const isForPeople = ['table', 'markdown'].includes(setting.format)
  const property = fc.asyncProperty(changes, async (change) => {
    const before = await print(change, { ...setting, column: 'before' })
    const after = await print(change, { ...setting, column: 'after' })
    if (isForPeople) expect(appearanceOf(before)).not.toBe(appearanceOf(after))
    else expect(before === after).toBe(false)
  })
  await fc.assert(property, options)
})

test.each([undefined, decodeValue])('a diff of two different values shows a change', (decode) => {
  const comparer = createValueComparer(decode)
  const property = fc.property(changes, (change) => {
    const lines = comparer.lines(change)
    const [removed, added] = ['-', '+'].map((mark) =>
      lines.filter((line) => line[0] === mark).map((line) => appearanceOf(line.slice(1))),
    )
    const field = lines.map((line) => /^~ .*?: (.*) -> (.*)$/s.exec(line)).find(Boolean)
    if (field) expect(appearanceOf(field[1])).not.toBe(appearanceOf(field[2]))
    else if (!lines.includes('\\ No newline at end of file')) expect(removed).not.toEqual(added)
  })
  fc.assert(property, options)
})
