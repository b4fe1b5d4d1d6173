// Compares the rows and the exit code of a report with a plain model of its flags, on values of
// mixed and missing types in JSON and YAML, in every format with rows and from every source.
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import fc from 'fast-check'
import { beforeAll, expect, test } from 'vitest'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { writtenTimeMs, writtenTimes } from '../../../support/values/written-times.js'

/** A field as JSON, and what it is to the model. `rank` is in tenths, milliseconds or bytes. */
interface Field {
  readonly json: string | undefined
  readonly kind: 'number' | 'time' | 'duration' | 'size' | 'decimal' | 'text' | 'missing' | 'broken'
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

const number = fc.oneof(
  numberText.map(({ text, rank }): Field => ({ json: text, kind: 'number', rank })),
  integer.map((n): Field => ({ json: `"${n}"`, kind: 'number', rank: n * 10n })),
)
const zero = fc.constant<Field>({ json: '0', kind: 'number', rank: 0n })
const missing = fc
  .constantFrom(undefined, 'null', '""')
  .map((json): Field => ({ json, kind: 'missing' }))
const common = fc.oneof(number, quoted('time', timeText), textOf(...sortedTexts), missing)
const duration = quoted('duration', durationText)
const size = quoted('size', sizeText)
const decimal = quoted(
  'decimal',
  fc.constantFrom({ text: '1.10', rank: 11n }, { text: '1.9', rank: 19n }),
)

const team = textOf('a', 'b')
const zone = fc.oneof(textOf('9%', '10%', '[1]', 'é'), missing)
const uniform = { load: number, took: duration, memory: size, team, zone }
const sparse = {
  load: fc.oneof(number, number, missing),
  took: fc.oneof(duration, duration, zero, missing),
  memory: fc.oneof(size, size, zero, missing),
  team: fc.oneof(team, team, missing),
  zone,
}
const mixed = {
  ...sparse,
  load: fc.oneof(common, common, duration, size, decimal, textOf(...sortedTexts)),
  took: fc.oneof(common, duration, duration),
  memory: fc.oneof(common, size, size),
}
const names = Object.keys(uniform)

type Row = { readonly key: string; readonly value: string } & Record<string, Field>

const plainText = { value: 'no JSON', kind: 'missing' }
const brokenJson = { value: '{"load":1', kind: 'broken' }

/** `others` replaces the values at some indexes. */
const drawRows = (folder: string, fields: typeof uniform, count: number, others = {}): Row[] =>
  fc.sample(fc.record(fields), count).map((drawn, index) => {
    const key = `/r/${folder}/k${String(index).padStart(2, '0')}`
    const { value, kind } = others[index] ?? {}
    if (value) return { key, value, ...Object.fromEntries(names.map((it) => [it, { kind }])) }
    const members = Object.entries(drawn).flatMap(([name, { json }]) =>
      json === undefined ? [] : `"${name}":${json}`,
    )
    return { key, value: `{${members.join()}}`, ...drawn }
  })

const jsonFolders = {
  uniform: drawRows('uniform', uniform, 4),
  sparse: drawRows('sparse', sparse, 30, { 3: plainText }),
  broken: drawRows('broken', sparse, 12, { 7: brokenJson }),
  decimal: drawRows('decimal', { ...sparse, load: fc.oneof(number, decimal) }, 12),
  mixed: drawRows('mixed', mixed, 60, { 7: brokenJson, 27: plainText, 47: brokenJson }),
}

/** Returns the same data as YAML, under another key. Words lose their quotes. */
function toYamlRow(row: Row): Row {
  const key = row.key.replace(/\w+(?=\/k)/, '$&Yaml')
  if (row.value === plainText.value) return { ...row, key }
  if (row.value === brokenJson.value)
    return { ...row, key, value: names.map((name) => `${name}: [1\n`).join('') }
  const lines = names.flatMap((name) => {
    const yaml = row[name].json?.replace(/^null$/, '~').replace(/^"(\d*[a-z]+)"$/i, '$1')
    return yaml === undefined ? [] : `${name}: ${yaml}\n`
  })
  return { ...row, key, value: `# a job\nkind: job\n${lines.join('')}` }
}

const folders: Record<string, Row[]> = {
  ...jsonFolders,
  ...Object.fromEntries(
    Object.entries(jsonFolders).map(([name, rows]) => [`${name}Yaml`, rows.map(toYamlRow)]),
  ),
}

const operators = {
  '<': (a: bigint, b: bigint) => a < b,
  '<=': (a: bigint, b: bigint) => a <= b,
  '>': (a: bigint, b: bigint) => a > b,
  '>=': (a: bigint, b: bigint) => a >= b,
}
const bounds = {
  number: fc.oneof(numberText, numberText, fc.constant({ text: '0', rank: 0n })),
  time: timeBound,
  duration: durationText,
  size: sizeText,
}

/** `judge` returns undefined for a row that it cannot judge. */
interface Condition {
  readonly name: string
  readonly operator: string
  readonly text: string
  judge(row: Row): boolean | undefined
}

const isZero = ({ kind, rank }: Pick<Field, 'kind' | 'rank'>) => kind === 'number' && rank === 0n
const hasUnit = ({ kind }: Pick<Field, 'kind'>) => kind === 'duration' || kind === 'size'

const comparisonOf = (name: string, kind: keyof typeof bounds) =>
  fc.tuple(fc.constantFrom('<', '<=', '>', '>='), bounds[kind]).map(
    ([operator, { text, rank }]): Condition => ({
      ...{ name: `value.${name}`, operator, text },
      judge({ [name]: field }) {
        if (field.kind === 'missing') return false
        // The large integers have 16 digits, which makes them times in microseconds.
        if (kind === 'time' && field.kind === 'number' && field.rank > 10n ** 16n)
          return operators[operator](field.rank / 10_000n, rank)
        const pair = [field, { kind, rank }]
        const isComparable = field.kind === kind || (pair.some(isZero) && pair.some(hasUnit))
        return isComparable ? operators[operator](field.rank, rank) : undefined
      },
    }),
  )
const comparison = fc.oneof(
  { weight: 2, arbitrary: comparisonOf('load', 'number') },
  { weight: 2, arbitrary: comparisonOf('took', 'duration') },
  { weight: 2, arbitrary: comparisonOf('memory', 'size') },
  fc
    .tuple(fc.constantFrom('load', 'took', 'memory'), fc.constantFrom(...Object.keys(bounds)))
    .chain(([name, kind]) => comparisonOf(name, kind)),
)
const equality = fc.tuple(fc.constantFrom('=', '!='), fc.constantFrom('a', 'c', '')).map(
  ([operator, text]): Condition => ({
    ...{ name: 'value.team', operator, text },
    judge: ({ team }) =>
      team.kind === 'broken' ? undefined : ((team.text ?? '') === text) === (operator === '='),
  }),
)
/** The fields that have a text, and the texts that a condition may look for. */
const texts = {
  'value.team': { items: ['a', 'b', 'c'], read: ({ team }: Row) => team },
  'value.zone': { items: ['9%', 'é', 'x, y'], read: ({ zone }: Row) => zone },
  'key.3': { items: ['k00', 'k03', 'k07'], read: ({ key }: Row) => ({ text: key.slice(-3) }) },
  'key.-2': {
    items: ['sparse', 'mixedYaml'],
    read: ({ key }: Row) => ({ text: key.split('/')[2] }),
  },
}
const textField = fc.constantFrom(...Object.keys(texts))

/** The text of `[1]` is that of its item. */
const textCondition = (name: string, operator: string, text: string, holds): Condition => ({
  ...{ name, operator: ` ${operator} `, text },
  judge(row) {
    const { kind, text = '' } = texts[name].read(row)
    return kind === 'broken' ? undefined : holds(text.replace('[1]', '1')) !== /not/.test(operator)
  },
})
const listOf = (items: readonly string[]): string =>
  `(${items.map((it) => (it.includes(' ') ? `"${it}"` : it)).join(', ')})`
const itemsOfField = textField.chain((name) =>
  fc.tuple(fc.constant(name), fc.subarray(texts[name].items, { minLength: 1 })),
)
const membership = fc
  .tuple(itemsOfField, fc.constantFrom('in', 'notin', 'not in'))
  .map(([[name, items], it]) =>
    textCondition(name, it, listOf(items), (text) => items.includes(text)),
  )
const match = fc
  .tuple(
    textField,
    fc.constantFrom('matches', 'not matches'),
    fc.constantFrom('a', '^1', '[0-4]$', '^.$', 'b|%'),
  )
  .map(([name, it, regex]) =>
    textCondition(name, it, regex, (text) => new RegExp(regex).test(text)),
  )
const notBroken = fc.constant<Condition>({
  ...{ name: 'key', operator: '!=', text: '/r/broken/k07' },
  judge: ({ key }) => key !== '/r/broken/k07',
})

/** Two different `=` on one field would be refused. */
const conditionList = (minLength: number) =>
  fc
    .array(fc.oneof(comparison, comparison, comparison, equality, membership, match, notBroken), {
      minLength,
      maxLength: 3,
    })
    .filter((list) => list.filter(({ operator }) => operator === '=').length < 2)

const limit = fc.constantFrom(0, 1, 2, 7, 200)

/** `surplus` is added to the right count to give that of --expect-count. */
const ending = fc.oneof(
  fc.record({ limit }),
  fc.record({ limit, needsRow: fc.constant(true) }),
  fc.record({ surplus: fc.constantFrom(0, 0, 1) }),
  fc.record({ requirements: conditionList(1).map((list) => list.slice(0, 2)) }),
)
const folderName = fc.constantFrom(
  'uniform',
  'sparse',
  'uniformYaml',
  'sparseYaml',
  ...Object.keys(folders),
)
const reportWith = (commands: readonly string[], sortable: readonly string[]) =>
  fc.record({
    command: fc.constantFrom(...commands),
    folder: folderName,
    conditions: conditionList(0),
    allowsUnjudged: fc.constantFrom(false, false, false, true),
    sortBy: fc.uniqueArray(fc.constantFrom(...sortable), { maxLength: 2 }),
    order: fc.constantFrom(undefined, 'ascend', 'DESCEND', 'descend'),
    ending,
  })
type Report = ReturnType<typeof reportWith> extends fc.Arbitrary<infer T> ? T : never

/** A quoted decimal is sorted as a number. */
const kindPositions = { number: 0, decimal: 0, time: 1, duration: 2, size: 3, text: 4 }

function compareFields(a: Field, b: Field, sign: number): number {
  if (a.rank === undefined || b.rank === undefined)
    return Number(a.rank === undefined) - Number(b.rank === undefined)
  return sign * (kindPositions[a.kind] - kindPositions[b.kind] || Number(a.rank - b.rank))
}

const signOf = ({ order }: Report): number => (order?.toLowerCase() === 'descend' ? -1 : 1)

function sortRows<T>(rows: readonly T[], sortBy: readonly string[], sign: number): T[] {
  const sorted = [...rows]
  // The sort is stable, so the first field decides if it is sorted last.
  for (const name of sortBy.toReversed())
    sorted.sort((a, b) => compareFields(a[name], b[name], sign))
  return sorted
}

function hasMixedKinds(fields: readonly Field[]): boolean {
  const decimals = fields.filter(({ kind }) => kind === 'decimal')
  const fitsKind = (kind: string) => (it: Field) =>
    ['missing', kind].includes(it.kind.replace('decimal', 'number')) ||
    (isZero(it) && hasUnit({ kind }))
  const hasOneKind = Object.keys(kindPositions).some((kind) => fields.every(fitsKind(kind)))
  return !hasOneKind || new Set(decimals.map(({ text }) => text.length)).size > 1
}

function judge(conditions: readonly Condition[], row: Row): boolean | undefined {
  const verdicts = conditions.map((it) => it.judge(row))
  if (verdicts.includes(false)) return false
  return verdicts.includes(undefined) ? undefined : true
}

/** A missing field fails --require, unless `=` asks for it. */
const meets = (row: Row, { name, operator, judge }: Condition): boolean =>
  judge(row) === true && (operator === '=' || row[name.replace('value.', '')]?.kind !== 'missing')

/** Applies --where and --require to the rows that a command reads. */
function select(read: readonly Row[], { conditions, ending: { requirements } }: Report) {
  const selected = read.filter((row) => judge(conditions, row))
  const rows = selected.filter((row) => !requirements?.every((it) => meets(row, it)))
  return {
    rows,
    isUnmet: requirements !== undefined && (selected.length === 0 || rows.length > 0),
    hasUnjudged: read.some((row) => judge(conditions, row) === undefined),
  }
}

function conclude<T>(rows: T[], { isUnmet, hasUnjudged }, { allowsUnjudged, ending }: Report) {
  const printed = rows.slice(0, ending.limit || undefined)
  const fails = isUnmet || ending.surplus > 0 || (ending.needsRow && printed.length === 0)
  return { printed, code: hasUnjudged && !allowsUnjudged ? 4 : fails ? 7 : 0 }
}

function predictRows(request: Report) {
  const { command, folder, conditions, sortBy, order, ending } = request
  const { limit = 0 } = ending
  const sign = signOf(request)
  const all = sortBy.length === 0 && sign < 0 ? folders[folder].toReversed() : folders[folder]
  // The server gives `get` the order of the keys, but `find` has to sort them.
  const isSorted = sortBy.length > 0 || (command.startsWith('find') && order !== undefined)
  const last = isSorted ? undefined : all.filter((row) => judge(conditions, row))[limit - 1]
  const selection = select(last ? all.slice(0, all.indexOf(last) + 1) : all, request)
  const { rows } = selection
  const isMixed = sortBy.some((name) => hasMixedKinds(rows.map((row) => row[name])))
  selection.hasUnjudged ||= isMixed && limit > 0 && rows.length > limit
  const keys = sortRows(rows, sortBy, sign).map(({ key }) => key)
  return conclude(keys, selection, request)
}

function predictGroups(request: Report) {
  const selection = select(folders[request.folder], request)
  const readable = selection.rows.filter(({ team }) => team.kind !== 'broken')
  selection.hasUnjudged ||= readable.length < selection.rows.length
  const groups = new Map()
  for (const { team, zone } of sortRows(readable, ['team', 'zone'], 1)) {
    const id = `${team.text} ${zone.text}`
    const rank = (groups.get(id)?.count.rank ?? 0n) + 1n
    groups.set(id, { team, zone, count: { kind: 'number', rank } })
  }
  const sortBy = request.sortBy.length === 0 && request.order ? ['count'] : request.sortBy
  const sorted = sortRows(sortRows([...groups.values()], ['count'], -1), sortBy, signOf(request))
  const lines = sorted.map(({ team, zone, count }) => [team.text, zone.text, count.rank].join('\t'))
  return conclude(lines, selection, request)
}

const flagOf = (flag: string, { name, operator, text }: Condition): string =>
  `--${flag}=${name}${operator}${text}`

function argsOf(request: Report, rowCount: number): string[] {
  const { command, folder, conditions, allowsUnjudged, sortBy, order } = request
  const { limit, needsRow, surplus, requirements = [] } = request.ending
  const fields = sortBy.map((name) => (name === 'count' ? name : `value.${name}`))
  return [
    ...command.split(' '),
    `/r/${folder}/`,
    ...conditions.map((it) => flagOf('where', it)),
    ...requirements.map((it) => flagOf('require', it)),
    allowsUnjudged && '--allow-unjudged',
    sortBy.length > 0 && `--sort-by=${fields}`,
    order && `--order=${order}`,
    limit !== undefined && `--limit=${limit}`,
    needsRow && '--exit-code',
    surplus !== undefined && `--expect-count=${rowCount + surplus}`,
  ].filter(Boolean)
}

const server = suiteServer()
const dir = suiteDir()
const sources = {
  cluster: [],
  snapshot: ['--from', path.join(dir, 'now.db')],
  backup: ['--from', path.join(dir, 'backup')],
}

const tsctl = createTsctl({ server })

beforeAll(async () => {
  mkdirSync(path.join(dir, 'backup'))
  // The backup has half of the keys in its snapshot, and the others in its change log.
  const rows = Object.values(folders).flat()
  async function putHalf(parity: number): Promise<void> {
    for (const { key, value } of rows.filter((_, index) => index % 2 === parity))
      await tsctl.ok('put', key, value)
  }
  await putHalf(0)
  const backup = await startSyntheticBackup(path.join(dir, 'backup'), server.endpoint)
  await putHalf(1)
  await backup.follow((revision) => Date.now() - 600_000 + revision * 1000)
  await tsctl.ok('snapshot save', path.join(dir, 'now.db'))
})

const formats = ['simple', 'table', 'markdown', 'csv', 'jsonl', 'yaml']
const layouts = fc.constantFrom([], ['--columns=key'], ['--columns=NAME:key,B:value.load'])

/** Fails if the model's reports hardly test one of the exit codes. */
function expectEachCode(codes: readonly number[]): void {
  for (const code of [0, 4, 7])
    expect(codes.filter((it) => it === code).length, `${code}`).toBeGreaterThan(codes.length / 20)
}

const keysIn = (output: Buffer | string): string[] => `${output}`.match(/\/r\/\w+\/k\d\d/g) ?? []

test.each(Object.entries(sources))(
  'a %s gives the rows and the code of the model',
  async (_, from) => {
    const report = reportWith(['get --prefix', 'get --prefix --keys-only', 'find'], names)
    const format = fc.constantFrom(...formats)
    const codes: number[] = []
    const property = fc.asyncProperty(report, layouts, format, async (request, layout, format) => {
      const expected = predictRows(request)
      const args = [...argsOf(request, expected.printed.length), ...layout, ...from, '-w', format]
      const { code, stdout, stderr } = await tsctl(args)
      expect({ code, printed: keysIn(stdout) }, `${args.join(' ')}\n${stderr}`).toEqual(expected)
      codes.push(code)
    })
    await fc.assert(property, { numRuns: 400 })
    expectEachCode(codes)
  },
)

test.each(Object.entries(sources))('a %s gives the groups of the model', async (source, from) => {
  // The history of the backup lacks the keys of its snapshot.
  const commands = ['get --prefix', 'find', ...(source === 'backup' ? [] : ['history'])]
  const codes: number[] = []
  const property = fc.asyncProperty(reportWith(commands, ['count', 'team', 'zone']), async (it) => {
    const expected = predictGroups(it)
    const args = [...argsOf(it, expected.printed.length), '--count-by=T:value.team,value.zone']
    const { code, stdout, stderr } = await tsctl(args, ...from)
    const printed = stdout.split('\n').slice(0, -1)
    expect({ code, printed }, `${args.join(' ')}\n${stderr}`).toEqual(expected)
    codes.push(code)
  })
  await fc.assert(property, { numRuns: 150 })
  expectEachCode(codes)
})

test('`in` selects the union of its equalities, and `notin` the rest', async () => {
  const property = fc.asyncProperty(folderName, itemsOfField, async (folder, [name, items]) => {
    const list = async (...conditions: string[]) => {
      const flags = conditions.map((it) => `--where=${name}${it}`)
      return keysIn(await tsctl.ok('find', `/r/${folder}/`, '--allow-unjudged', ...flags))
    }
    const union = new Set((await Promise.all(items.map((it) => list(`=${it}`)))).flat())
    expect(await list(` in ${listOf(items)}`)).toEqual([...union].sort())
    expect(await list(` notin ${listOf(items)}`)).toEqual(
      await list(...items.map((it) => `!=${it}`)),
    )
  })
  await fc.assert(property, { numRuns: 60 })
})

test('a report on YAML equals the report on the same data as JSON', async () => {
  const report = reportWith(['get --prefix', 'find'], names).filter(({ conditions, ending }) =>
    // These conditions tell the two folders apart.
    [...conditions, ...(ending.requirements ?? [])].every(({ name }) => !/^key(\.-2)?$/.test(name)),
  )
  const folder = fc.constantFrom(...Object.keys(jsonFolders))
  const columns = `--columns=key.-1,${names.map((it) => `.${it}`)}`
  const property = fc.asyncProperty(
    report,
    folder,
    fc.constantFrom(...formats),
    async (request, folder, format) => {
      const resultIn = async (folder: string) => {
        const { code, stdout } = await tsctl(
          argsOf({ ...request, folder }, 1),
          columns,
          '-w',
          format,
        )
        return { code, stdout }
      }
      expect(await resultIn(`${folder}Yaml`)).toEqual(await resultIn(folder))
    },
  )
  await fc.assert(property, { numRuns: 150 })
})

// This property does not use the model's verdicts. A row is judged if it meets the comparison or
// its opposite, or if it lacks the field.
test('a check that exits with 0 has judged every row', async () => {
  const opposites = { '<': '>=', '<=': '>', '>': '<=', '>=': '<' }
  const command = fc.constantFrom(['get', '--prefix'], ['find'], ['history'])
  const passedChecks = new Set<string>()
  const property = fc.asyncProperty(
    command,
    folderName,
    comparison,
    async (command, folder, it) => {
      const line = [...command, `/r/${folder}/`, '--columns=key']
      const list = async (change: Partial<Condition>) =>
        keysIn(await tsctl.ok(line, '--allow-unjudged', flagOf('where', { ...it, ...change })))
      const matching = await list({})
      const others = await list({ operator: opposites[it.operator] })
      const judged = [...matching, ...others, ...(await list({ operator: '=', text: '' }))]
      const all = folders[folder].map(({ key }) => key)
      const where = flagOf('where', it)
      const checks = {
        'expect-count': [where, `--expect-count=${matching.length}`],
        'exit-code': [where, '--exit-code'],
        require: [flagOf('require', it)],
      }
      for (const [name, flags] of Object.entries(checks)) {
        if ((await tsctl(line, ...flags)).code !== 0) continue
        expect((name === 'require' ? matching : judged).toSorted(), `${flags}`).toEqual(all)
        passedChecks.add(name)
      }
    },
  )
  await fc.assert(property, { numRuns: 100 })
  expect(passedChecks.size).toBe(3)
})
