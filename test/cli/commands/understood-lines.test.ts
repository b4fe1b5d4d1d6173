// Tests the spellings that users bring from etcdctl and SQL, which have only one meaning.
import { beforeAll, describe, expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { freePorts } from '../../support/network/free-ports.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
const tsctl = createTsctl({ server })

beforeAll(async () => {
  const pairs = [
    '/b/x {"n":1}',
    '/b/x {"n":2}',
    '/b/y {"n":3}',
    '/b-old/y 2',
    '/a/z 3',
    '/b/gone 4',
  ]
  for (const pair of pairs) await tsctl(`put ${pair}`)
  await tsctl('del /b/gone')
})

describe('--prefix', () => {
  test.each([
    ...['ls', 'ls /b/', 'du /b/', 'find /b/', 'find /b/ --count-only', 'history /b/', 'export /b/'],
    ...['find /b/ --name none --expect-count 0', 'ls /b- --separator -', 'diff /b/ /a/'],
    ...['copy /b/ /a --dry-run', 'rollback /b/ --deleted --dry-run'],
  ])('changes nothing in `%s`', async (line) => {
    const expected = await tsctl.summary(line)
    expect(expected).toMatch(/^0/)
    expect(await tsctl.summary(`${line} --prefix`)).toBe(expected)
  })

  test.each([
    ...['ls /b', 'ls /b/*', 'du /b', 'export /b', 'diff /a/ /b', 'diff /b /a/', 'copy /b /c'],
    ...['rollback /b --deleted --yes', 'env /b true'],
  ])('is refused in `%s`, which would leave out keys', async (line) => {
    expect(await tsctl.summary(`--prefix ${line}`.replace(/^(\S+) (\S+)/, '$2 $1'))).toMatch(
      /^128 \| Error: --prefix would also select .*; write \/b\/$/,
    )
  })

  test('makes find and history select as get does', async () => {
    expect(await tsctl.summary('find /b --prefix --columns key,name')).toBe(
      '0 | /b-old/y\ty\n/b/x\tx\n/b/y\ty',
    )
    expect(await tsctl.summary('find /b')).toBe('0 | /b/x\n/b/y')
    expect(await tsctl.summary('find /b/g --prefix --deleted --columns key')).toBe('0 | /b/gone')
    expect(await tsctl.summary('history /b- --prefix --columns key')).toBe('0 | /b-old/y')
    expect(await tsctl.summary('history /b- --columns key')).toBe('0')
  })

  test.each(['ls /b/*', 'find /b/* --prefix'])(
    '`%s` is still refused as a wildcard',
    async (line) => {
      expect(await tsctl.summary(line)).toMatch(/^128 .*not a wildcard/)
    },
  )
})

test.each(['get /b/ --prefix', 'get /b/ --prefix --sort-by .n', 'find /b --sort-by .n', 'ls /b'])(
  '`%s` takes --order asc and desc',
  async (line) => {
    const namesIn = (order: string) => tsctl.summary(`${line} --columns name --order ${order}`)
    expect([await namesIn('asc'), await namesIn('DESC')]).toEqual(['0 | x\ny', '0 | y\nx'])
    expect(await namesIn('de')).toMatch(/^[14] /)
  },
)

test('under the name etcdctl, --order desc fails as in etcdctl', async () => {
  expect((await run(['get', 'k', '--order', 'desc'], { program: 'etcdctl' })).code).toBe(4)
})

describe('-w json', () => {
  test.each([
    ...['get /b/ --prefix --columns name,n:.n', 'get /b/ --prefix --count-by .n'],
    ...['get /b/ --prefix --columns key --where .n=3', 'get /none --columns key'],
    ...['find /b --where .n=3', 'ls /b --sort-by name --order desc', 'member list --columns name'],
    ...[
      'role list --columns role',
      'copy /b /c --dry-run --columns key',
      'auth export --columns name',
    ],
  ])('of `%s` is the array of the objects of jsonl', async (line) => {
    const [, objects = ''] = (await tsctl.summary(`${line} -w jsonl`)).split(' | ')
    expect(await tsctl.summary(`${line} -w json`)).toBe(`0 | [${objects.replaceAll('\n', ',')}]`)
  })

  test.each([
    ...[
      'get /b/ --prefix --where .n=3',
      'member list --where name=a',
      'auth export --where name=a',
    ],
    ...['top --where kind=member', 'watch /b/x --columns key', 'put /k 1 --columns revision'],
  ])('is refused in `%s`, whose JSON has another shape', async (line) => {
    expect(await tsctl.summary(`${line} -w json`)).toMatch(
      /^4 .* does not work with the format json/,
    )
  })

  test('is not changed by a variable', async () => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_COLUMNS: 'key' }
    const jsonOf = async (line: string) =>
      JSON.parse((await tsctl(line, '-w', 'json', { env })).stdout)
    expect(await jsonOf('get /a/z')).toMatchObject({ kvs: [{ value: 'Mw==' }] })
    expect(await jsonOf('find /a --where size=1')).toMatchObject([{ key: '/a/z', version: 1 }])
  })

  test('is complete if the command then fails', async () => {
    const [port] = await freePorts(1)
    const line = `endpoint health --endpoints=127.0.0.1:${port} --command-timeout=50ms`
    expect(await tsctl.summary(`${line} --columns health -w json`)).toMatch(
      '1 | [{"health":false}] | ',
    )
    expect(await tsctl.summary('get /b/ --prefix --columns name --require .n=3 -w json')).toMatch(
      '7 | [{"name":"x"}] | ',
    )
  })
})

test.each([
  ['--columns at:time', /^0 \| \{"at":"\d{4}-.*Z"\}$/],
  ['--columns previous', /^0 \| \{"previous":\{.*"value":"\{\\"n\\":1\}"/],
  ['--columns key', /^0 \| \{"key":"\/b\/x"\}$/],
  ['--only put', /^0 \| \{"event":"PUT"(?!.*previous)/],
])('`watch %s` needs no second flag', async (flags, expected) => {
  expect(await tsctl.summary(`watch /b/x --rev 3 --count 1 -w jsonl ${flags}`)).toMatch(expected)
})
