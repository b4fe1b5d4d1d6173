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
import { writtenTimeMs, writtenTimes } from '../../../support/values/written-times.js'

/** A field as JSON, and what it is to the model. `rank` is in tenths, milliseconds or bytes. */
interface Field {
  readonly json: string | undefined
  readonly kind: 'number' | 'time' | 'duration' | 'size' | 'decimal' | 'text' | 'missing'
  readonly text?: string
  readonly rank?: bigint
}

const integer = fc.oneof(fc.bigInt(-12n, 12n), fc.bigInt(2n ** 53n - 2n, 2n ** 53n + 2n))
const numberText = fc.oneof(
  integer.map((n) => ({ text: `${n}`, rank: n * 10n })),
  fc.integer({ min: -30, max: 30 }).map((n) => ({ text: (n / 10).toFixed(1), rank: BigInt(n) })),
)

/** A spelling of the table, moved to another day. */
const spelledTime = (readings: readonly string[]) =>
  fc
    .tuple(fc.constantFrom(...writtenTimes.filter((it) => readings.includes(it[2]))), fc.nat(3))
    .map(([[, text], days]) => ({
      text: text.replace('-01-31', `-01-${31 - days}`),
      rank: BigInt(writtenTimeMs - days * 86_400_000),
    }))
const dateText = fc
  .constantFrom('2026-01-29', '2026-01-31')
  .map((text) => ({ text, rank: BigInt(Date.parse(text)) }))
const timeBound = fc.oneof(spelledTime(['rfc3339', 'variant']), dateText)
const timeText = fc.oneof(timeBound, timeBound, spelledTime(['remark']))

const withUnit = (factors: Readonly<Record<string, number>>) =>
  fc
    .tuple(fc.constantFrom(1, 1.5, 9, 60, 96, 290, 1024), fc.constantFrom(...Object.keys(factors)))
    .map(([count, unit]) => ({ text: `${count}${unit}`, rank: BigInt(count * factors[unit]) }))
const durationText = withUnit({ s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 })
const sizeText = withUnit({ k: 1e3, Ki: 1024, ' MB': 1e6, Mi: 2 ** 20, GiB: 2 ** 30, T: 1e12 })

const quoted = (kind: Field['kind'], texts: fc.Arbitrary<{ text: string; rank?: bigint }>) =>
  texts.map(({ text, rank }): Field => ({ json: `"${text}"`, kind, text, rank }))

/** These texts are in ascending order. */
const sortedTexts = [
  ...['-', '1.9.3', '1.10.0', '1.25x', '1.5x', '9%', '10%', '2026-01-31 12:00:00', 'B', '[1]'],
  ...['a', 'b', 'id-0190a0000000', 'id-019900000000', 'true', '{}', 'é', '\uff21', '😀'],
]
const textOf = (...texts: string[]) =>
  fc.constantFrom(...texts).map((text): Field => {
    const json = ['true', '[1]', '{}'].includes(text) ? text : `"${text}"`
    return { json, kind: 'text', text, rank: BigInt(sortedTexts.indexOf(text)) }
  })

const common = fc.oneof(
  numberText.map(({ text, rank }): Field => ({ json: text, kind: 'number', rank })),
  integer.map((n): Field => ({ json: `"${n}"`, kind: 'number', rank: n * 10n })),
  quoted('time', timeText),
  textOf(...sortedTexts),
  fc.constantFrom(undefined, 'null', '""').map((json): Field => ({ json, kind: 'missing' })),
)
const duration = quoted('duration', durationText)
const size = quoted('size', sizeText)
const decimal = quoted(
  'decimal',
  fc.constantFrom({ text: '1.10', rank: 11n }, { text: '1.9', rank: 19n }),
)

const fieldsByName = {
  mixed: fc.oneof(common, common, duration, size, decimal, textOf(...sortedTexts)),
  took: fc.oneof(common, duration, duration),
  memory: fc.oneof(common, size, size),
  team: textOf('a', 'b'),
}
const names = Object.keys(fieldsByName)
const keyCount = 80

const keys = fc.sample(fc.record(fieldsByName), keyCount).map((fields, index) => {
  const key = `/r/k${String(index).padStart(2, '0')}`
  const missing: Field = { json: undefined, kind: 'missing' }
  if (index % 20 === 7)
    return { key, value: 'no JSON', ...Object.fromEntries(names.map((it) => [it, missing])) }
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
const bounds = { number: numberText, time: timeBound, duration: durationText, size: sizeText }
const condition = fc.record({
  name: fc.constantFrom('mixed', 'took', 'memory'),
  operator: fc.constantFrom('<', '<=', '>', '>='),
  bound: fc.oneof(
    ...Object.entries(bounds).map(([kind, texts]) => texts.map((it) => ({ ...it, kind }))),
  ),
})
const report = fc.record({
  command: fc.constantFrom('get /r/ --prefix', 'get /r/ --prefix --keys-only', 'find /r'),
  conditions: fc.array(condition, { maxLength: 1 }),
  sortBy: fc.uniqueArray(fc.constantFrom(...names), { maxLength: 3 }),
  order: fc.constantFrom(undefined, 'ascend', 'DESCEND', 'descend'),
  limit: fc.constantFrom(0, 0, 1, 2, 7, 200),
})
type Report = typeof report extends fc.Arbitrary<infer T> ? T : never

/** A quoted decimal is sorted as a number. */
const kindPositions = { number: 0, decimal: 0, time: 1, duration: 2, size: 3, text: 4 }

function compareFields(a: Field, b: Field, sign: number): number {
  if (a.kind === 'missing' || b.kind === 'missing')
    return Number(a.kind === 'missing') - Number(b.kind === 'missing')
  return sign * (kindPositions[a.kind] - kindPositions[b.kind] || Number(a.rank - b.rank))
}

/** A bound with a unit is refused if no row has its kind. Every field has some numbers. */
const isRefused = ({ conditions }: Report): boolean =>
  conditions.some(({ name, bound }) => !keys.some((row) => row[name].kind === bound.kind))

function expectedKeys({ conditions, sortBy, order, limit }: Report): string[] {
  const rows = keys.filter((row) =>
    conditions.every(({ name, operator, bound }) => {
      const it = row[name]
      return it.kind === bound.kind && operators[operator](it.rank, bound.rank)
    }),
  )
  const sign = order?.toLowerCase() === 'descend' ? -1 : 1
  // The sort is stable, so the first field decides if it is sorted last.
  for (const name of sortBy.toReversed()) rows.sort((a, b) => compareFields(a[name], b[name], sign))
  if (sortBy.length === 0 && sign < 0) rows.reverse()
  return rows.slice(0, limit || undefined).map(({ key }) => key)
}

const argsOf = ({ command, conditions, sortBy, order, limit }: Report): string[] => [
  ...command.split(' '),
  ...conditions.map(({ name, operator, bound }) => `--where=value.${name}${operator}${bound.text}`),
  ...(sortBy.length > 0 ? [`--sort-by=${sortBy.map((it) => `value.${it}`)}`] : []),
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

const tsctl = (...args: string[]) =>
  run([...args, '--endpoints', server.endpoint], { connection: 'real' })

async function outputOf(...args: string[]): Promise<string> {
  const result = await tsctl(...args)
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
const layouts = fc.constantFrom([], ['--columns=key'], ['--columns=NAME:key,B:value.mixed'])

test.each(
  Object.entries(sources).flatMap(([source, from]) =>
    formats.map((format) => ({ source, from, format })),
  ),
)('-w $format prints the rows of the model, from a $source', async ({ from, format }) => {
  await fc.assert(
    fc.asyncProperty(report, layouts, async (request, layout) => {
      const { code, stdout } = await tsctl(...argsOf(request), ...layout, ...from, '-w', format)
      const printed = `${stdout}`.match(/\/r\/k\d\d/g) ?? []
      expect([code, printed]).toEqual([isRefused(request) ? 4 : 0, expectedKeys(request)])
    }),
    { numRuns: 50 },
  )
})
