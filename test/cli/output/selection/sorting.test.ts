// Tests --sort-by, --order, --limit and --expect-count where a command has rules of its own.
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { RowSorter } from '../../../../src/cli/output/selection/sort-rows.js'
import { lastLine } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const tsctl = createTsctl({ server })
const oneLine = async (line: string) => (await tsctl.summary(line)).replaceAll('\n', ' ')

// The revisions are 2 to 9. From the oldest to the newest, the keys are d, c, b/2, b/1 and a.
beforeAll(async () => {
  const lease = (await oneLine('lease grant 6000 --columns id')).slice('0 | '.length)
  await oneLine('put /s/d {"n":10,"pad":"-----------------------------"}')
  await oneLine(`put /s/c {"n":9} --lease ${lease}`)
  await oneLine('put /s/b/2 {"n":100}')
  await oneLine('put /s/b/1 {}')
  await oneLine('put /s/a {"n":-1,"x":1}')
  await oneLine('put /s/b/1 {}')
  await oneLine('put /gone/1 {"n":1}')
  await oneLine('del /gone/1')
})

const get = 'get /s/ --prefix --columns name'
const find = 'find /s --columns name'

test.each([
  [`${get} --sort-by value.n`, '0 | a c d 2 1'],
  [`${get} --sort-by value.n --order descend --limit 2 --stream`, '0 | 2 d'],
  [`${get} --sort-by value.n --limit -1`, '0 | a c d 2 1'],
  [`${get} --sort-by=-value.n`, '4 | Error: unknown column "-value.n"; remove the minus sign'],
  [`${get} --where value.n<>1`, '4 | Error: invalid condition "value.n<>1"; the operators are'],
  [`${get} --sort-by size --keys-only`, '0 | 1 c 2 a d'],
  [`${get} --sort-by ttl --limit 2`, '0 | c a'],
  [`${get} --sort-by create --limit 2`, '0 | d c'],
  [`${get} --sort-by CREATE --limit 2 --stream`, '0 | d c'],
  [`${get} --sort-by CREATE --order DESCEND --limit 2`, '0 | a 1'],
  // The word VALUE compares bytes, on the server.
  [`${get} --sort-by value`, '0 | a d 2 c 1'],
  ['get /s/ --prefix --count-only --sort-by size --limit 1', '0 | 5'],
  [`${find} --sort-by size`, '0 | d a 2 c 1'],
  [`${find} --sort-by SIZE --order ascend`, '0 | 1 c 2 a d'],
  [`${find} --sort-by Revision --limit 2`, '0 | 1 a'],
  [`${find} --sort-by modRevision --limit 2`, '0 | d c'],
  [`${find} --order descend --limit 2`, '0 | d c'],
  ['find /gone --deleted --sort-by value.n --columns key', '0 | /gone/1'],
  ['du /s --columns name', '0 | d b/ a c'],
  ['du /s --columns name --limit 1', '0 | d'],
  ['du /s --columns name --order ascend --limit 2', '0 | c a'],
  ['du /s --columns name --sort-by KEYS', '0 | b/ d a c'],
  ['du /s --columns name --sort-by keys --order ascend', '0 | d a c b/'],
  ['du /s --columns name --sort-by name --limit 3', '0 | a b/ c'],
  ['ls /s --depth 2 --order descend', '0 | d c b/2 b/1 b/ a'],
  ['history /s/ --order descend --limit 2 --columns modRevision', '0 | 7 6'],
  ['diff /s --from 2 --sort-by key --order descend --limit 2 --columns key', '0 | /s/c /s/b/2'],
  [`${get} --sort-by value.none --limit 1`, '0 | a | no value has the field value.none'],
  [`${get} --sort-by size -w fields`, '4 | Error: --columns does not work with the format fields'],
  ['get /s/ --prefix --sort-by size -w json', '4 | Error: --sort-by does not work with the format'],
  ['member list --sort-by name -w json', '4 | Error: --sort-by does not work with the format'],
  ['member list --order descend', '4 | Error: --order needs --sort-by FIELD'],
  [`${find} --columns N:value.n --sort-by N`, '4 | Error: unknown column "N"; that is a title'],
])('%s', async (line, expected) => {
  const summary = await oneLine(line)
  expect(/Error|no value/.test(expected) ? summary.slice(0, expected.length) : summary).toBe(
    expected,
  )
})

test('the words of --sort-by and --limit work in json', async () => {
  expect(await oneLine('find /s --sort-by size --limit 1 -w json')).toMatch(/^0 .*"\/s\/d"[^/]*$/)
  expect(await oneLine('du /s --sort-by keys -w json')).toMatch(/^0 \| \[\s*{"name":"b\/"/)
})

test.each([
  ...['simple', 'csv', 'jsonl', 'yaml', 'markdown'].map((format) => `${get},value.x -w ${format}`),
  'get /s/ --prefix --hex',
  'get /none --prefix -w csv',
  'find /s -w json',
  'history /s/ --diff',
])('`%s` prints the same with and without a limit that cuts nothing', async (line) => {
  const sorted = `${line} --sort-by size --order descend`
  const expected = await tsctl.summary(`${sorted} --limit 100`)
  expect(expected).toMatch(/^0 \| ./)
  expect(await tsctl.summary(sorted)).toBe(expected)
})

test('an unknown field lists the fields and the words', async () => {
  expect(await oneLine('find /s --sort-by age')).toMatch(
    /^4 .*use one of: key, .*; --sort-by also takes size, revision, version$/,
  )
})

test('under the name etcdctl, get sends what etcdctl sends', async () => {
  const etcdctl = (...flags: string[]) =>
    tsctl('get /s/ --prefix --keys-only', ...flags, { program: 'etcdctl' })
  expect(lastLine(await etcdctl('--sort-by=size'))).toBe('Error: bad sort target size')
  const { stdout } = await etcdctl('--sort-by=CREATE', '--limit=2')
  expect(stdout).toBe('/s/b/2\n\n/s/b/1\n\n')
  // A line that is checked as under the name tsctl also gets the result of that name.
  for (const flag of ['--strict', '--exit-code']) {
    const checked = await etcdctl('--sort-by=CREATE', '--limit=2', flag)
    expect(checked.stdout).toBe('/s/d\n\n/s/c\n\n')
  }
})

test.each([
  [`${get} --expect-count 5`, '0 | a 1 2 c d'],
  [`${get} --expect-count 1`, '7 | a 1 2 c d | Error: expected 1 row, but found 5'],
  ['get /s/c --expect-count 1', '0 | /s/c {"n":9}'],
  ['get /s/c --raw --expect-count 0', '7 | {"n":9} | Error: expected 0 rows, but found 1'],
  ['get /none --raw --expect-count 0', '0'],
  ['get /s/ --prefix --count-only --expect-count 5', '0 | 5'],
  ['get /s/ --prefix --count-only --min-mod-rev 6 --expect-count 2', '0 | 2'],
  ['du /s --count-only --expect-count 4', '0 | 4'],
  [`${find} --where value.n=7 --expect-count 0`, '0'],
])('%s', async (line, expected) => {
  expect(await oneLine(line)).toBe(expected)
})

test.each([
  ['get /s/ --prefix -w json --expect-count 5', 0],
  ['get /s/ --prefix -w json --stream --expect-count 4', 7],
  ['get /s/ --prefix -w fields --count-only --stream --expect-count 5', 0],
  ['get /s/ --prefix -w fields --count-only --min-mod-rev 6 --expect-count 5', 128],
  ['get /s/ --prefix --limit 1 --expect-count 1', 128],
  ['find /s --limit 1 --expect-count 1', 128],
  ['find /s --where value.N=1 --expect-count 0', 4],
  ['get /s/ --prefix --where value.N=1 --expect-count 0', 4],
  ['find /s --where version=1 --where version=2 --expect-count 0', 4],
  ['status --where role!=boss --expect-count 1', 4],
  ['find /s --where value.color=red --expect-count 0', 0],
  ['status --wait 1m --expect-count 1', 0],
  ['status --wait 0s --expect-count 2', 7],
])('%s exits with %i', async (line, code) => {
  expect((await oneLine(line)).split(' ')[0]).toBe(`${code}`)
})

test('a sort holds only the rows of its limit, and refuses more than its memory', () => {
  const order = { columns: [{ name: 'n', value: (n: number) => n }], isDescending: true }
  const retention = { copy: (n: number) => n, sizeOf: () => 2 ** 20 }
  function sort(limit: number): number[] {
    const sorter = new RowSorter(order, { limit, retention })
    for (let n = 0; n < 1000; n += 2) sorter.addBatch([n, n + 1], () => true)
    return sorter.finish()
  }
  expect(sort(2)).toEqual([999, 998])
  expect(sort(200)).toHaveLength(200)
  expect(() => sort(0)).toThrow('cannot hold more than 256 rows')
})

test.each([
  ['--sort-by size --keys-only', ''],
  ['--sort-by size --columns key,size', ''],
  ['--sort-by modRevision --columns key -w csv', ''],
  ['--sort-by size --columns key,value', '{"a":1}'],
  ['--sort-by size --keys-only --columns value.a', '{"a":1}'],
  ['--sort-by size', '{"a":1}'],
])('get %s holds the value "%s"', async (flags, value) => {
  await oneLine('put /held {"a":1}')
  const finish = vi.spyOn(RowSorter.prototype, 'finish')
  onTestFinished(() => finish.mockRestore())
  expect(await oneLine(`get /held --limit 1 ${flags}`)).toMatch(/^0 /)
  expect(finish.mock.results[0].value.map((row) => `${row.value}`)).toEqual([value])
})
