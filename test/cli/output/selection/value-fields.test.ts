// Compares `value.PATH` and --where with an independent reader: `JSON.parse()` for the structure,
// and a regular expression that keeps the text of numbers.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { keyValueColumns } from '../../../../src/cli/output/columns/key-value-columns.js'
import { createRowQuery } from '../../../../src/cli/output/selection/row-query.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { jsonTexts } from '../../../support/values/json-texts.js'
import { formatRowList } from '../planned.js'

async function print(values: readonly string[], format: string, columns: string[], where = '') {
  const warnings: string[] = []
  const conditions = where === '' ? [] : [Buffer.from(where)]
  const onWarning = (text: string) => warnings.push(text)
  const query = createRowQuery({ conditions, decode: undefined, onWarning })
  // As `find` does, the producer reuses one object.
  function* rows() {
    const row = { key: Buffer.alloc(0), value: Buffer.alloc(0), lease: 0n }
    for (const [index, text] of values.entries()) {
      yield Object.assign(row, { key: Buffer.from(`k${index}`), value: Buffer.from(text) })
    }
  }
  const list = { columns: keyValueColumns(), batches: [rows()], writeSimpleRow: () => {} }
  const settings = { hex: false, tableStyle: 'ascii', color: false, columns, query } as const
  let text = ''
  for (const chunk of await formatRowList(list, format, settings)) text += chunk
  query.warnOfUnjudged()
  query.warnOfMistakes()
  return { text, warnings }
}

const tokenPattern = /("(?:[^"\\]|\\.)*")|-?\d[\d.eE+-]*/gs

/** Parses JSON, with each number as a string that begins with #. */
const parseKeepingNumbers = (json: string): unknown =>
  JSON.parse(json.replace(tokenPattern, (token, string) => string ?? `"#${token}"`))

const isContainer = (value: unknown): value is object => typeof value === 'object' && value !== null

/** Follows `choices` through the value, and returns the path and the field at its end. */
function descend(root: unknown, choices: readonly number[]) {
  const path: string[] = []
  let field = root
  for (const choice of choices) {
    const entries = isContainer(field) ? Object.entries(field) : []
    const usable = entries.filter(([name]) => name !== '' && name.isWellFormed())
    // The last choice is a name that no generated object has, and that arrays inherit.
    const [name, child] = usable[choice % (usable.length + 1)] ?? ['length', undefined]
    path.push(name)
    field = child
    if (!isContainer(field)) break
  }
  return { column: `value.${path.map((name) => name.replace(/[.\\]/g, '\\$&')).join('.')}`, field }
}

const choices = fc.array(fc.nat(20), { minLength: 1, maxLength: 3 })
const numRuns = repetitions({ always: 400, all: 20_000 })

test('a field equals that of an independent reader', async () => {
  const property = fc.asyncProperty(jsonTexts, choices, async (json, path) => {
    const { column, field } = descend(parseKeepingNumbers(json), path)
    const { text } = await print([json], 'jsonl', [column])
    expect(parseKeepingNumbers(text)).toEqual(field === undefined ? {} : { [column]: field })

    const { text: line } = await print([json], 'simple', [column])
    expect(line).toMatch(/^[^\t\n\r]*\n$/)
    if (isContainer(field)) expect(parseKeepingNumbers(line)).toEqual(field)
  })
  await fc.assert(property, { numRuns })
})

test('--where keeps the rows that an independent reader keeps', async () => {
  const documents = fc.array(jsonTexts, { minLength: 1, maxLength: 4 })
  const property = fc.asyncProperty(documents, choices, async (texts, path) => {
    const { column, field } = descend(parseKeepingNumbers(texts[0] ?? ''), path)
    const textOf = (value: unknown) => String(value === undefined ? '' : value).replace(/^#/, '')
    // A condition cannot name a field that ends with a space, or hold half of a surrogate pair.
    fc.pre(!isContainer(field) && !column.endsWith(' ') && textOf(field).isWellFormed())
    const names = column.match(/(?:[^.\\]|\\.)+/gs)?.map((name) => name.replace(/\\(.)/gs, '$1'))
    const isEqual = texts.map((json) => {
      let other = parseKeepingNumbers(json)
      for (const name of names?.slice(1) ?? []) {
        other = isContainer(other) ? new Map(Object.entries(other)).get(name) : undefined
      }
      const isPlainList = Array.isArray(other) && !other.some(isContainer)
      const candidates: unknown[] = isPlainList ? other : isContainer(other) ? [] : [other]
      return [...candidates, other ?? ''].some(
        (it) => !isContainer(it) && textOf(it) === textOf(field),
      )
    })
    for (const [operator, wanted] of [
      ['==', true],
      ['!=', false],
    ] as const) {
      const { text } = await print(texts, 'simple', ['key'], column + operator + textOf(field))
      expect(text).toBe(isEqual.map((it, index) => (it === wanted ? `k${index}\n` : '')).join(''))
    }
  })
  await fc.assert(property, { numRuns })
})

test('a list equals each of its plain items, as an independent reader finds them', async () => {
  const item = fc.constantFrom(
    '"a"',
    '"\\u0061"',
    '"a,b"',
    '""',
    '"日本"',
    '1',
    '1.0',
    'null',
    '[1]',
  )
  const list = fc.array(item, { maxLength: 3 }).map((items) => ` [ ${items.join(' , ')} ]`)
  const text = fc.constantFrom('a', 'b', 'a,b', '', '日本', '1', '1.0', 'null')
  const lists = fc.array(list, { minLength: 1, maxLength: 4 })
  const property = fc.asyncProperty(lists, text, fc.boolean(), async (texts, wanted, isField) => {
    const hasItem = texts.map((json) => {
      const items = parseKeepingNumbers(json) as unknown[]
      return !items.some(isContainer) && items.some((it) => `${it}`.replace('#', '') === wanted)
    })
    const values = isField ? texts.map((json) => `{"tags":${json}}`) : texts
    for (const operator of ['=', '!=']) {
      const condition = `${isField ? 'value.tags' : 'value'}${operator}${wanted}`
      const keys = hasItem.map((it, index) => (it === (operator === '=') ? `k${index}\n` : ''))
      expect((await print(values, 'simple', ['key'], condition)).text).toBe(keys.join(''))
    }
  })
  await fc.assert(property, { numRuns })
})

test('text is escaped once, and JSON is not escaped again', async () => {
  const json = String.raw`{"s": "a\\b\tc\n\u001b\"é", "o": {"s": "a\\b\n"}, "l": ["a", 1.0]}`
  const { text } = await print([json], 'simple', [
    'value.s',
    'value.o',
    'value.l',
    'value.x',
    'key',
  ])
  expect(text.split('\t')).toEqual([
    String.raw`a\\b\tc\n\x1b"é`,
    String.raw`{"s":"a\\b\n"}`,
    '["a",1.0]',
    '',
    'k0\n',
  ])
})

test.each([
  ['csv', '"value.名,""|",value.n\n"x",-1.10\n'],
  ['markdown', '| `value.名,"\\|` | `value.n` |\n| --- | ---: |\n| `x` | -1.10 |\n\n'],
  ['yaml', '- "value.名,\\"|": x\n  value.n: -1.10\n'],
  [
    'table',
    `+-------------+---------+
| value.名,"| | value.n |
+-------------+---------+
| x           | -1.10   |
+-------------+---------+
`,
  ],
])('%s writes any name, and the text of a number', async (format, expected) => {
  const json = '{"名,\\"|": "x", "n": -1.10}'
  expect((await print([json], format, ['value.名,"|', 'value.n'])).text).toBe(expected)
})

test('other values, and the paths that no value has, each cause one warning', async () => {
  const values = ['text', '{"a": 1}', '{broken', '{"b": 2}']
  expect(await print(values, 'simple', ['value.a', 'value.B', 'value.c'])).toEqual({
    text: '\t\t\n1\t\t\n\t\t\n\t\t\n',
    warnings: [
      'k2 is not valid JSON; the fields of such values are empty',
      'no value has the field value.B or value.c, but one has "b"; ' +
        'names must match exactly, and \\. is a dot in a name',
    ],
  })
  // Only an excluded row has the field, which shows that its name is right.
  const filtered = await print(['{"a": 1}', '{"b": 2}'], 'simple', ['value.b'], 'value.a=1')
  expect(filtered).toEqual({ text: '\n', warnings: [] })
  expect((await print(values, 'simple', ['value.a'], 'key=k1')).warnings).toEqual([])
})

test.each(['key', '=a', '>5', 'value.n ~= 5', 'value.a in b', 'key~=a'])(
  'the condition %s is refused with the valid names',
  async (condition) => {
    await expect(print([], 'simple', ['key'], condition)).rejects.toThrow(
      /^invalid condition .* with one of: key, key\.N, value, value\.PATH, /,
    )
  },
)

test.each([
  ['value.s!==a', 'k1\n', []],
  ['value.s=x,y=1', 'k1\n', []],
  ['value.s="a"', '', ['a condition compares quotes too']],
  ['value.s=a,version=1', '', ['a text has no alternatives']],
  ['value.s=a*', '', ['a text has no patterns']],
])('the condition %s is understood or explained', async (condition, expected, rules) => {
  const values = ['{"s": "a"}', '{"s": "x,y=1"}']
  const { text, warnings } = await print(values, 'simple', ['key'], condition)
  expect([text, warnings.map((warning) => warning.split('; ')[1])]).toEqual([expected, rules])
})

test.each(['value.', 'value.a..b'])('the path %s is refused', async (column) => {
  await expect(print([], 'simple', [column])).rejects.toThrow('has an empty name')
})
