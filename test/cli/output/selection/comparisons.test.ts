// Tests the operators <, <=, > and >= of --where in the commands that read, wait and delete.
import fc from 'fast-check'
import { beforeAll, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const tsctl = createTsctl({ server })
const where = (conditions: readonly string[]) => conditions.flatMap((it) => ['--where', it])
const select = (line: string, ...conditions: string[]) => tsctl.summary(line, ...where(conditions))

const jobs = {
  '/j/1': '{"state":"done","n":1,"v":"1.10","at":"2026-01-31T00:00:00Z"}',
  '/j/2': '{"state":"new","n":"3","on":true,"at":"2026-01-31T00:30:00+01:00","nil":null}',
  '/j/10': '{"state":"new","n":10.5,"id":9007199254740993,"list":[5],"empty":"","mem":"128Mi"}',
}

beforeAll(async () => {
  const others = { '/n/a': '9', '/n/b': '10\n', '/n/c': 'text', '/n/d': 'x'.repeat(1100) }
  for (const [key, value] of Object.entries({ ...jobs, ...others })) await etcd.put(key, value)
  await select('put /l/short 1 --ttl 1h')
  await select('put /l/long 1 --ttl 2d')
  await select('put /l/none 1')
})

const getJobs = 'get /j/ --prefix --columns name'
const getWhole = 'get /n/ --prefix --columns name'
const getNumbers = 'get /n/a /n/c --columns name'
const getLeased = 'get /l/ --prefix --columns name'

test.each([
  [getJobs, 'value.n<3', '1'],
  [getJobs, 'value.n<=3', '1 2'],
  [getJobs, 'value.n>3', '10'],
  [getJobs, 'value.n>=3', '10 2'],
  [getJobs, 'value.n>-1.5e0', '1 10 2'],
  [getJobs, 'value.id>9007199254740992', '10'],
  [getJobs, 'value.id>9007199254740993', ''],
  [getJobs, 'value.list.0>4', '10'],
  [getJobs, 'value.empty<1', ''],
  [getJobs, 'value.nil<1', ''],
  [getJobs, 'name>2', '10'],
  [getJobs, 'value.at>=2026-01-31', '1'],
  [getJobs, 'value.at<2026-01-31', '2'],
  [getJobs, 'value.at<2026-01-31T01:00:00.000000001+01:00', '1 2'],
  [getJobs, 'MOD_REVISION>3', '10'],
  [getNumbers, 'value>9', 'b'],
  [`${getNumbers} --decode`, 'value<=9', 'a'],
  [getWhole, 'size>=1.1k', 'd'],
  [getWhole, 'size>1.1kB', ''],
  [getWhole, 'size>1Ki', 'd'],
  [getLeased, 'ttl<1h30m', 'short'],
  [getLeased, 'ttl>1d', 'long'],
  [getLeased, 'ttl>60', 'long short'],
  ['find /n --columns name', 'size>1k', 'd'],
  ['du /n --columns name', 'bytes>1k', 'd'],
  ['lease list --columns grantedTtl', 'grantedTtl<=1h', '3600'],
  ['lease list --columns grantedTtl', 'ttl<1d', '3600'],
  ['endpoint status --count-only', 'dbSize<1G', '1'],
  ['status --timeout 1m --count-only', 'dbSizeInUse<1G', '1'],
  ['history /j/10 --columns key', 'value.n>3', '/j/10'],
  ['watch /j/ --prefix --rev 1 --count 1 --columns name', 'value.n>3', '10'],
  ['wait /j/ --prefix --count 2', 'value.n>=3', ''],
  ['wait /j/ --prefix --deleted', 'value.n>11', ''],
  ['del /l/ --prefix --dry-run', 'ttl<2h', '/l/short'],
])('`%s --where %s` prints "%s"', async (line, condition, names) => {
  expect(await select(line, condition)).toBe(names ? `0 | ${names.replaceAll(' ', '\n')}` : '0')
})

test('two comparisons select a range', async () => {
  expect(await select(getJobs, 'value.n>1', 'value.n<10')).toBe('0 | 2')
})

test('wait times out on a value that does not meet the comparison', async () => {
  expect(await select('wait /j/1 --timeout 1ms', 'value.n>1')).toMatch(/^7 .*value\.n=1/)
})

test.each([
  ['value.state>done', 'text has no order'],
  ['value.v>1.2.3', 'text has no order'],
  ['key>1k', 'a number without a unit'],
  ['version>5m', 'give a plain number'],
  ['value.at>2026-02-30', 'a date such as'],
  ['value.at>2026-01-31T12:00:00', 'the time zone is missing'],
  ['size>1h', 'with a size'],
  ['ttl<1k', 'a duration'],
  ['value.n<', 'is a shell variable unset?'],
  ['value.n>"3"', 'without spaces or quotes'],
  ['value.n> 3', 'without spaces'],
  ['value.n>1 && value.n<5', 'each condition needs its own flag'],
  ['value.n>=1,value.state=done', 'each condition needs its own flag'],
  ['size>1 and key=a', 'each condition needs its own flag'],
  ['value.n=>3', 'write >= to compare'],
  ['value.at=<now-24h', 'write <= to compare'],
  ['value.a>b=c', '--literal allows < and > in a field'],
  ['n>1', 'unknown column "n"'],
  ['value.n', 'quote a condition that has < or >'],
])('%s is refused before a request', async (condition, advice) => {
  // `watch` and `wait` have no field `ttl`.
  for (const command of ['get', 'del', ...(condition.startsWith('ttl') ? [] : ['watch', 'wait'])]) {
    const connection = () => expect.unreachable(`${command} has connected`)
    const args = [command, '/j/', '--prefix', '--where', condition, '--endpoints', server.endpoint]
    const { code, stderr } = await run(args, { connection })
    expect([command, code, stderr]).toEqual([command, 4, expect.stringContaining(advice)])
  }
})

test.each([
  ['value.v>1.9', 'number', 'text that is not an integer'],
  ['value.mem>1', 'number', 'a size'],
  ['value.on>0', 'number', 'a boolean'],
  ['value.list>0', 'number', 'a list'],
  ['value.at>0', 'number', 'a time'],
  ['value.n<2026-01-01', 'time', 'a number'],
  ['value.state<2026-01-01', 'time', 'text that is not in the form of RFC 3339'],
  ['lease>0', 'number', 'an ID'],
])('%s cannot be judged, and selects nothing', async (condition, kind, found) => {
  const [field] = condition.split(/[<>]/)
  const reason = `has ${found} in ${field}, but the condition has a ${kind}`
  const prefix = field === 'lease' ? '/l/' : '/j/'
  for (const line of ['get --columns key', 'del --dry-run', 'wait --deleted --timeout 1ms']) {
    expect(await select(`${line} ${prefix} --prefix`, condition), line).toMatch(
      new RegExp(`^4 \\| Error: .* ${reason};`),
    )
  }
})

test('a field that no row has gets only the warning of a missing field', async () => {
  expect(await select(getJobs, 'value.color>1')).toMatch(/^0 \| no value has the field value.color/)
  expect(await select(getJobs, 'ttl>1')).toBe('0')
})

/** A field as JSON, and its position among the numbers or the times if it has one. */
type Sample = readonly [json: string, kind?: 'number' | 'time', rank?: number]

const samples: readonly Sample[] = [
  ['-2.5', 'number', 0],
  ['0', 'number', 1],
  ['3', 'number', 2],
  ['"3"', 'number', 2],
  ['3.0', 'number', 2],
  ['1e1', 'number', 3],
  ['90071992547409920', 'number', 4],
  ['"90071992547409921"', 'number', 5],
  ['"2026-01-31T00:30:00+01:00"', 'time', 0],
  ['"2026-01-31"', 'time', 1],
  ['"2026-01-31T00:00:00Z"', 'time', 1],
  ['"2026-01-31T00:00:00.000000001Z"', 'time', 2],
  ...['null', 'true', 'false', '""', '"1.10"', '"128Mi"', '"text"', '[1]', '[]', '{"n":1}'].map(
    (json): Sample => [json],
  ),
]

const operators = {
  '<': (a: number, b: number) => a < b,
  '<=': (a: number, b: number) => a <= b,
  '>': (a: number, b: number) => a > b,
  '>=': (a: number, b: number) => a >= b,
}

/** As a whole value, `null` is text. */
const emptyJson = { value: [], 'value.f': ['null', '""'] }

test('del deletes what its dry run lists, and no key that cannot be compared', async () => {
  const sample = fc.constantFrom(...samples)
  // A key has its sample as the whole value, in the field `f`, or in another field.
  const keys = fc.array(fc.tuple(fc.constantFrom('value', 'value.f', 'value.g'), sample), {
    minLength: 12,
    maxLength: 20,
  })
  const comparison = fc.tuple(
    fc.constantFrom(...Object.keys(operators)),
    sample.filter(([, kind]) => kind !== undefined),
  )
  const comparisons = fc.array(comparison, { minLength: 1, maxLength: 2 })
  const field = fc.constantFrom('value', 'value.f')
  const lines = async (line: string, conditions: readonly string[] = [], expectedCode = 0) => {
    const args = [...line.split(' '), ...where(conditions), '--endpoints', server.endpoint]
    const { code, stdout } = await run(args, { connection: 'real' })
    expect(code).toBe(expectedCode)
    return `${stdout}`.split('\n').filter(Boolean)
  }
  let deletedCount = 0
  const property = fc.asyncProperty(keys, field, comparisons, async (keys, field, comparisons) => {
    await etcd.deletePrefix('/p/')
    const rows = keys.map(([location, [json, kind, rank]], index) => ({
      key: `/p/${index + 10}`,
      value: location === 'value' ? json : `{"${location.at(-1)}":${json}}`,
      ...(location === field && { kind, rank }),
      isEmpty: location === field ? emptyJson[field].includes(json) : field !== 'value',
    }))
    await Promise.all(rows.map(({ key, value }) => etcd.put(key, value)))
    const isSelected = (row: (typeof rows)[number]) =>
      comparisons.every(
        ([op, [, kind, rank]]) => row.kind === kind && operators[op](row.rank, rank),
      )
    const selected = rows.filter(isSelected).map(({ key }) => key)
    const conditions = comparisons.map(([op, [json]]) => field + op + json.replaceAll('"', ''))
    const isExcluded = (row: (typeof rows)[number]) =>
      row.isEmpty ||
      comparisons.some(
        ([op, [, kind, rank]]) => row.kind === kind && !operators[op](row.rank, rank),
      )
    const code = rows.every((row) => isSelected(row) || isExcluded(row)) ? 0 : 4

    expect(await lines('del /p/ --prefix --dry-run', conditions, code)).toEqual(selected)
    expect(await lines('del /p/ --prefix', conditions, code)).toEqual([`${selected.length}`])
    const kept = rows.filter((row) => !isSelected(row)).map(({ key }) => key)
    expect(await lines('get /p/ --prefix --columns key')).toEqual(kept)
    deletedCount += selected.length
  })
  await fc.assert(property, { seed: 1, numRuns: repetitions({ always: 50, all: 2000 }) })
  expect(deletedCount).toBeGreaterThan(10)
})
