// Tests durations, sizes and relative times in --where and --sort-by, and the rows that a report
// cannot judge.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { writtenTimeMs, writtenTimes } from '../../../support/values/written-times.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))

/** Stores each value under /j/a, /j/b and so on. A value that is no string is stored as JSON. */
async function store(values: readonly unknown[]): Promise<void> {
  await etcd.deletePrefix({ from: '' })
  for (const [index, value] of values.entries()) {
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    await etcd.put(`/j/${String.fromCharCode(97 + index)}`, text)
  }
}

const storeFields = (fields: readonly unknown[]) => store(fields.map((x) => ({ x })))

/** In `line`, `_` stands for a space within an argument. */
async function select(line: string, options: RunOptions = {}) {
  const args = line.split(' ').map((it) => it.replaceAll('_', ' '))
  const result = await run([...args, '--endpoints', server.endpoint], {
    connection: 'real',
    ...options,
  })
  const names = `${result.stdout}`.replaceAll('/j/', '').trim().replaceAll('\n', ' ')
  return { code: result.code, names, stderr: result.stderr }
}

const get = 'get /j/ --prefix --columns name --strict=all'
const silently = (names: string) => ({ code: 0, names, stderr: '' })

test.each([
  [['96s', '290s', '1h30m', '1.5ms', '2d'], '>=96s', 'a b c e'],
  [['66m', '1.1h', '67m'], '<=1.1h', 'a b'],
  [['500µs', '-5s', '2ms'], '<1ms', 'a b'],
  [['768Mi', '4GiB', '10 MB', '1T', '5M'], '>10MB', 'a b d'],
])('the fields %j and whole values with %s select %s', async (texts, comparison, names) => {
  await storeFields(texts)
  expect(await select(`${get} --where value.x${comparison}`)).toEqual(silently(names))
  await store(texts.map((text, index) => [text, `${text}\n`, `"${text}"`][index % 3]))
  expect(await select(`${get} --where value${comparison}`)).toEqual(silently(names))
})

test('keys and other columns are read as before', async () => {
  await etcd.deletePrefix({ from: '' })
  for (const name of ['96s', '290s']) await etcd.put(`/j/${name}`, 'x'.repeat(100))
  expect(await select(`${get} --sort-by name`)).toEqual(silently('290s 96s'))
  expect(await select(`${get} --where size<1m`)).toEqual(silently('290s 96s'))
  expect((await select(`${get} --where name>1s`)).code).toBe(4)
})

const hourMs = 3_600_000

test.each([
  ['<now', 'a b'],
  ['<now-24h', 'a'],
  ['>=now-2h', 'b c'],
  ['>now+7d', ''],
])('value.x%s selects "%s" by the clock of this machine', async (comparison, names) => {
  const hours = [-25, -2, 3]
  await storeFields(hours.map((it) => new Date(writtenTimeMs + 7 + it * hourMs)))
  const clock = Object.create(systemClock, { wall: { value: () => writtenTimeMs + 7 } })
  const where = `--where value.x${comparison}`
  expect(await select(`${get} ${where}`, { clock })).toEqual(silently(names))
  expect(await select(`del /j/ --prefix --dry-run ${where}`, { clock })).toEqual(silently(names))
})

test.each([
  ['watch /j/ --where value.x>now-1h', 'no fixed "now"'],
  ['wait /j/ --where value.x<now', 'no fixed "now"'],
  ['get /j/ --where value.x>24h_ago', '<now-24h for "older than'],
  ['get /j/ --where value.x>now-24', '<now-24h'],
  ['get /j/ --where value.x>2026-01-31T12:00:00', /time zone is missing.*now-24h/],
  ['get /j/ --where ttl<now+5m', 'seconds or a duration'],
  ['find /j/ --where modRevision>now-1h', 'holds no time'],
  ['du /j/ --where keys>now-1h', 'holds no time'],
])('`%s` is refused', async (line, advice) => {
  const { code, stderr } = await select(line, { connection: () => expect.unreachable() })
  expect(code).toBe(4)
  expect(stderr).toMatch(advice)
})

test.each([
  [['2026-01-31T12:00Z', 'soon'], '24h', '<now-24h'],
  [[90, '4Gi'], '90s', 'has a number'],
  [[1024], '1Ki', 'has a number'],
])('the fields %j cannot be compared with %s', async (fields, bound, advice) => {
  await storeFields(fields)
  const lines = [get, `${get} --expect-count 0`, 'find /j', 'del /j/ --prefix']
  for (const line of [...lines, 'wait /j/ --prefix --deleted --timeout 1ms']) {
    const { code, stderr } = await select(`${line} --where value.x>${bound}`)
    expect([line, code, stderr.split('\n').length]).toEqual([line, 4, 2])
    expect(stderr).toContain(line.startsWith('wait') ? 'cannot be judged' : advice)
  }
})

test('a watch warns while it waits for further rows', async () => {
  await storeFields(['2026-01-31'])
  const args = 'watch /j/ --prefix --initial --count 1 --where value.x>24h'.split(' ')
  const live = liveRun(args, { ETCDCTL_ENDPOINTS: server.endpoint })
  await live.waitForOutput(/has a time/)
  await etcd.put('/j/a', '{"x":"25h"}')
  expect(await live.code).toBe(0)
  expect(live.stderr().split('\n')).toHaveLength(2)
})

test('a watch only warns of a wrong unit', async () => {
  await store([{ x: 5 }])
  const { revision } = server.server.service.store
  for (let count = 0; count < 9; count++) await etcd.put('/j/a', '{"x":5}')
  for (const x of ['9s', '1.5', '9s']) await etcd.put('/j/b', JSON.stringify({ x }))
  const line = `watch /j/ --prefix --rev ${revision} --count 2 --columns name`
  const { code, names, stderr } = await select(`${line} --where value.x>1s --strict=all`)
  expect([code, names]).toEqual([0, 'b b'])
  expect(stderr).toMatch(/^\d+ rows cannot be judged.*\n$/)
})

test('a watch counts each event that it cannot compare once', async () => {
  await storeFields([...Array.from({ length: 24 }, (_, index) => (index % 2 ? '5s' : 1)), 9])
  const line = 'watch /j/ --prefix --initial --count 1 --columns name --where value.x>3'
  expect((await select(line)).stderr).toMatch(/^12 rows cannot be judged.*\n$/)
})

test('with --count, five events show a mistyped field before a command runs', async () => {
  await storeFields([1, 2, 3, 4, 5])
  const line = 'watch /j/ --prefix --initial --count 9 --where value.X!=1 --strict'
  expect(await select(line)).toMatchObject({ code: 1, names: '' })
})

test.each([
  [[1, '5s', '4Gi', '1.5', '1.2.3', 'n/a', null], '<10', 5, 'a duration'],
  [['2026-01-01', '2026-01-01T12:00:00', 20260101, 'never'], '<2026-02-01', 3, 'a time without'],
  [['1s', 7, '1.5', '4Gi', '2026-01-01', -1, 'n/a', ''], '<5s', 6, 'a number'],
])('of %j, %s cannot judge %i rows', async (fields, comparison, count, reason) => {
  await storeFields(fields)
  for (const line of [`${get} --expect-count 1`, 'del /j/ --prefix --dry-run --strict=all']) {
    const where = `--where value.x${comparison}`
    const { code, names, stderr } = await select(`${line} ${where} --allow-unjudged`)
    expect([code, names]).toEqual([0, 'a'])
    expect(stderr).toMatch(new RegExp(`^${count} rows cannot .*/j/b, has ${reason}.*\n$`))
    expect(stderr).not.toContain(`${fields[1]} `)
  }
})

test('only rows that no other condition excludes are counted, and each once', async () => {
  await store([
    { team: 'a', x: 1 },
    { team: 'b', x: '5s' },
  ])
  const conditions = ['--where value.team=a', '--where value.x<5']
  for (const flags of [conditions, conditions.toReversed()])
    expect(await select(`${get} ${flags.join(' ')}`)).toEqual(silently('a'))
  const { stderr } = await select(`${get} --where value.x>0 --where value.x<5`)
  expect(stderr).toMatch(/^Error: 1 row cannot be judged.*\n$/)
})

test.each([
  [['96s', '290s', '1m', '', 0], 'e c a b d'],
  [['4Gi', '768Mi', '10 MB'], 'c b a'],
  [['2026-01-01 12:00:00', '2025-01-01 12:00:00'], 'b a'],
])('%j is sorted as %s, without a warning', async (fields, names) => {
  await storeFields(fields)
  expect(await select(`${get} --sort-by value.x`)).toEqual(silently(names))
})

test.each([
  [['500m', 2], 'b a', 'a duration'],
  [['4Gi', '3d'], 'b a', 'a size'],
  [['2025-01-01 12:00:00', '2026-01-01'], 'b a', 'a time'],
])('a sort of %j warns', async (fields, names, kinds) => {
  await storeFields(fields)
  const result = await select(`${get} --sort-by value.x`)
  expect(result).toEqual({ code: 0, names, stderr: expect.stringContaining(kinds) })
})

test.each([
  ['get /j/ --prefix --sort-by value.team,value.x', 'c a b'],
  ['get /j/ --prefix --sort-by value.team,value.x --order descend --limit 2', 'b a'],
  ['get /j/ --prefix --sort-by value.x --sort-by value.team,_key', 'a c b'],
  ['get /j/ --prefix --sort-by value.a,b', 'b c a'],
  ['find /j --sort-by size,key', 'b c a'],
])('`%s` prints %s', async (line, names) => {
  await store([
    { team: 'a', x: '290s', 'a,b': 3 },
    { team: 'b', x: '8s', 'a,b': 1 },
    { team: 'a', x: '96s', 'a,b': 2 },
  ])
  expect(await select(`${line} --columns name`)).toEqual(silently(names))
})

test.each([
  ['size,nam', 'unknown column "nam"'],
  ['CREATE,key', 'unknown column "CREATE"'],
  ['value.x,-size', 'remove the minus sign'],
])('--sort-by %s is refused', async (fields, message) => {
  const result = await select(`${get} --sort-by ${fields}`)
  expect(result).toMatchObject({ code: 4, stderr: expect.stringContaining(message) })
})

test('a field that the source does not record can be printed, but not compared', async () => {
  await store(['1', '2'])
  const file = path.join(testDir(), 'keys.jsonl')
  const { stdout } = await run(['export', '/j/', '--endpoints', server.endpoint], {
    connection: 'real',
  })
  await writeFile(file, stdout)
  await etcd.delete('/j/b')
  const fromExport = (line: string) =>
    run([...line.split(' '), '--columns', 'name', '--from', file])
  for (const command of ['get /j/ --prefix', 'find /j']) {
    for (const condition of ['version<5', 'modRevision>1', 'createRevision=2', 'version!=1']) {
      const { code, stdout, stderr } = await fromExport(`${command} --where ${condition}`)
      expect([code, `${stdout}`, stderr]).toEqual([
        1,
        '',
        expect.stringMatching(/not record.*remove the condition/),
      ])
    }
    const kept = await fromExport(`${command} --sort-by modRevision`)
    expect([kept.code, `${kept.stdout}`]).toEqual([0, 'a\nb\n'])
  }
  const deleted = 'find /j/b --deleted --columns name'
  expect(await select(`${deleted} --where deleteTime>2020-01-01`)).toMatchObject({ code: 1 })
  expect(await select(`${deleted} --where deleteTime= --sort-by deleteTime`)).toEqual(silently('b'))
  // A deletion has the version 0 in every source.
  expect((await select('history /j/b --where version<1 --columns event')).names).toMatch(/DELETE$/)
})

test.each([
  [[{ x: 'Prêt' }], 'value.x=prêt', 1, 'only by letter case'],
  [[{ x: ['a', 'OPS'] }], 'value.x=ops', 1, 'only by letter case'],
  [[{ x: 'Done' }], 'value.x!=done', 1, 'only by letter case'],
  [['готово\n'], 'value=готово', 1, 'only by a final newline'],
  [['ON\r\n'], 'value=on', 1, 'only by letter case and a final newline'],
  [[{ x: 'a' }, {}], 'value.x=null', 0, 'write value.x= to select'],
  [[{ x: 'a' }, {}], 'value.x!=null', 0, 'write value.x!= to leave out'],
  [[{ x: 'a' }], 'value.x=<nowhere>', 0, undefined],
  [[{ x: 'Done' }, { x: 'done' }], 'value.x=done', 0, undefined],
  [[{ x: 'undone' }], 'value.x=done', 0, undefined],
  [[{}, { x: null }], 'value.x=null', 0, undefined],
  [[{ x: 'a' }], 'value.x=null', 0, undefined],
])('on %j, a strict %s exits with %i and warns "%s"', async (values, condition, code, warning) => {
  await store(values)
  const stderr = warning ? expect.stringContaining(warning) : ''
  expect(await select(`${get} --where ${condition}`)).toMatchObject({ code, stderr })
})

test('del gets no advice to compare a missing field, which it never selects', async () => {
  await storeFields(['a', undefined])
  expect(await select('del /j/ --prefix --dry-run --where value.x!=null')).toEqual(silently('a'))
})

test('a number or a time deletes only the values of its own kind', async () => {
  const times = writtenTimes.map(([, text, reading]) => ({
    field: text,
    rank: reading === 'text' ? undefined : { time: writtenTimeMs },
  }))
  const numbers = [0, 5, 1.5, -2, '7'].map((field) => ({ field, rank: { number: Number(field) } }))
  // The bound 0 is also a duration and a size.
  const amounts = ['5s', '0s', '3d', '500m', '1k', '4Gi'].map((field) => ({
    field,
    rank: { zero: Number.parseInt(field, 10) },
  }))
  const others = ['1.10', '', null, true, [1], undefined]
  const stored = fc.oneof(
    fc.constantFrom(...times),
    fc.constantFrom(...numbers),
    fc.constantFrom(...amounts),
    fc.constantFrom(...others).map((field) => ({ field, rank: undefined })),
  )
  const bound = fc.oneof(
    fc.constantFrom(0, 1.5, 6, 1e12).map((at) => ({ kind: 'number', at, text: `${at}` })),
    fc.constantFrom(-1, 0, 1).map((offset) => {
      const at = writtenTimeMs + offset
      return { kind: 'time', at, text: new Date(at).toISOString() }
    }),
  )
  const signs = { '<': [-1], '<=': [-1, 0], '>': [1], '>=': [0, 1] }
  const operator = fc.constantFrom(...Object.keys(signs))
  await fc.assert(
    fc.asyncProperty(fc.array(stored), operator, bound, async (rows, operator, bound) => {
      await storeFields(rows.map(({ field }) => field))
      const where = `--where value.x${operator}${bound.text}`
      const { code } = await select(`del /j/ --prefix ${where} --allow-unjudged`)
      const rankOf = (rank) => rank?.[bound.kind] ?? (bound.at === 0 ? rank?.zero : undefined)
      const kept = rows.flatMap(({ rank }, index) =>
        signs[operator].includes(Math.sign(rankOf(rank) - bound.at))
          ? []
          : String.fromCharCode(97 + index),
      )
      expect([code, (await select(get)).names]).toEqual([0, kept.join(' ')])
    }),
    { numRuns: repetitions({ always: 25, all: 1000 }) },
  )
})
