// Compares the rows of `get` and `find` with a plain model of --where, --sort-by, --order and
// --limit, on values of mixed and missing types, in every format with rows and from every source.
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

/** A field as JSON, and what it is to the model. `rank` is in tenths or in milliseconds. */
type Field = { json: string | undefined } & (
  | { kind: 'number' | 'time'; rank: bigint }
  | { kind: 'text'; text: string }
  | { kind: 'missing' }
)

const integer = fc.oneof(fc.bigInt(-12n, 12n), fc.bigInt(2n ** 53n - 2n, 2n ** 53n + 2n))
const numberText = fc.oneof(
  integer.map((n) => ({ text: `${n}`, rank: n * 10n })),
  fc.integer({ min: -30, max: 30 }).map((n) => ({ text: (n / 10).toFixed(1), rank: BigInt(n) })),
)
const timeText = fc
  .tuple(fc.integer({ min: 0, max: 12 }), fc.constantFrom('date', 'Z', '+05:00'))
  .map(([quarterDays, form]) => {
    const iso = new Date(Date.UTC(2026, 0, 1, 6 * quarterDays)).toISOString()
    const text = form === 'date' ? iso.slice(0, 10) : iso.replace('Z', form)
    return { text, rank: BigInt(Date.parse(text)) }
  })
const texts = ['', 'a', 'B', 'b', '1.10', '1.9', '128Mi', 'é', '\uff21', '😀', 'z']

const field: fc.Arbitrary<Field> = fc.oneof(
  numberText.map(({ text, rank }): Field => ({ json: text, kind: 'number', rank })),
  integer.map((n): Field => ({ json: `"${n}"`, kind: 'number', rank: n * 10n })),
  timeText.map(({ text, rank }): Field => ({ json: `"${text}"`, kind: 'time', rank })),
  fc.constantFrom(...texts).map((text): Field => ({ json: `"${text}"`, kind: 'text', text })),
  fc.constantFrom('true', '[1]', '{}').map((json): Field => ({ json, kind: 'text', text: json })),
  fc.constantFrom(undefined, 'null').map((json): Field => ({ json, kind: 'missing' })),
)

const missing: Field = { json: undefined, kind: 'missing' }

const keys = fc.sample(fc.record({ a: field, b: field }), 80).map((fields, index) => {
  const key = `/r/k${String(index).padStart(2, '0')}`
  if (index % 20 === 7) return { key, value: 'no JSON', a: missing, b: missing }
  const members = Object.entries(fields).flatMap(([name, { json }]) =>
    json === undefined ? [] : `"${name}":${json}`,
  )
  return { key, value: `{${members.join()}}`, ...fields }
})

const operators = {
  '<': (a: bigint, b: bigint) => a < b,
  '<=': (a: bigint, b: bigint) => a <= b,
  '>': (a: bigint, b: bigint) => a > b,
  '>=': (a: bigint, b: bigint) => a >= b,
}
const fieldName = fc.constantFrom('a', 'b')
const condition = fc.record({
  name: fieldName,
  operator: fc.constantFrom('<', '<=', '>', '>='),
  bound: fc.oneof(
    numberText.map((it) => ({ ...it, kind: 'number' })),
    timeText.map((it) => ({ ...it, kind: 'time' })),
  ),
})
const report = fc.record({
  command: fc.constantFrom('get /r/ --prefix', 'get /r/ --prefix --keys-only', 'find /r'),
  conditions: fc.array(condition, { maxLength: 1 }),
  sortBy: fc.option(fieldName, { nil: undefined }),
  order: fc.constantFrom(undefined, 'ascend', 'DESCEND', 'descend'),
  limit: fc.constantFrom(0, 0, 1, 2, 7, 200),
})
type Report = typeof report extends fc.Arbitrary<infer T> ? T : never

const kinds = ['number', 'time', 'text']

function compareFields(a: Field, b: Field, sign: number): number {
  if (a.kind === 'missing' || b.kind === 'missing')
    return Number(a.kind === 'missing') - Number(b.kind === 'missing')
  if (a.kind === 'text' && b.kind === 'text')
    return sign * Buffer.compare(Buffer.from(a.text), Buffer.from(b.text))
  if (a.kind === b.kind && a.kind !== 'text' && b.kind !== 'text')
    return sign * Number(a.rank - b.rank)
  return sign * (kinds.indexOf(a.kind) - kinds.indexOf(b.kind))
}

function expectedKeys({ conditions, sortBy, order, limit }: Report): string[] {
  const rows = keys.filter((row) =>
    conditions.every(({ name, operator, bound }) => {
      const it = row[name]
      return it.kind === bound.kind && 'rank' in it && operators[operator](it.rank, bound.rank)
    }),
  )
  const sign = order?.toLowerCase() === 'descend' ? -1 : 1
  if (sortBy) rows.sort((a, b) => compareFields(a[sortBy], b[sortBy], sign))
  else if (sign < 0) rows.reverse()
  return rows.slice(0, limit || undefined).map(({ key }) => key)
}

const argsOf = ({ command, conditions, sortBy, order, limit }: Report): string[] => [
  ...command.split(' '),
  ...conditions.map(({ name, operator, bound }) => `--where=value.${name}${operator}${bound.text}`),
  ...(sortBy ? [`--sort-by=value.${sortBy}`] : []),
  ...(order ? [`--order=${order}`] : []),
  `--limit=${limit}`,
]

let server: EmbeddedServer
const folder = suiteDir()
const sources = {
  cluster: [],
  snapshot: ['--from', path.join(folder, 'now.db')],
  backup: ['--from', path.join(folder, 'backup')],
}

async function outputOf(...args: string[]): Promise<string> {
  const result = await run([...args, '--endpoints', server.endpoint], { connection: 'real' })
  expect(result.code, result.stderr).toBe(0)
  return `${result.stdout}`
}

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  mkdirSync(path.join(folder, 'backup'))
  // The backup has half of the keys in its snapshot, and the others in its change log.
  for (const { key, value } of keys.slice(40)) await outputOf('put', key, value)
  const backup = await startSyntheticBackup(path.join(folder, 'backup'), server.endpoint)
  for (const { key, value } of keys.slice(0, 40)) await outputOf('put', key, value)
  await backup.follow((revision) => Date.now() - 600_000 + revision * 1000)
  await outputOf('snapshot', 'save', path.join(folder, 'now.db'))
})
afterAll(() => server[Symbol.asyncDispose]())

const formats = ['simple', 'table', 'markdown', 'csv', 'jsonl', 'yaml']
const layouts = fc.constantFrom([], ['--columns=key'], ['--columns=NAME:key,B:value.b'])

test.each(
  Object.entries(sources).flatMap(([source, from]) =>
    formats.map((format) => ({ source, from, format })),
  ),
)('-w $format prints the rows of the model, from a $source', async ({ from, format }) => {
  await fc.assert(
    fc.asyncProperty(report, layouts, async (request, layout) => {
      const text = await outputOf(...argsOf(request), ...layout, ...from, '-w', format)
      expect(text.match(/\/r\/k\d\d/g) ?? []).toEqual(expectedKeys(request))
    }),
    { numRuns: 50 },
  )
})
