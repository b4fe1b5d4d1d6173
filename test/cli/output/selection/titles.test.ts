// Tests `--columns TITLE:FIELD`.
import { beforeAll, describe, expect, test } from 'vitest'
import { parse as parseYaml } from 'yaml'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const tsctl = createTsctl({ server })

/** Returns the output for the key `/s/web`. */
async function print(format: string, columns: string): Promise<string> {
  const args = ['get', '/s/web', '-w', format, '--columns', columns]
  const { stdout } = await tsctl(args)
  return stdout
}

const longKey = `/long/${'segment/'.repeat(8)}end`

beforeAll(async () => {
  const lease = (await tsctl.summary('lease grant 6000 --columns id')).slice('0 | '.length)
  await tsctl('put /s/web {"n":3,"a:b":"colon"} --lease', lease)
  await tsctl(`put ${longKey} 1`)
  await tsctl('put /binary', { stdin: Buffer.from([0xff]) })
})

describe('formats', () => {
  test.each([
    ['simple', '/s/web\t3\t1\n'],
    ['jsonl', '{"Service name":"/s/web","副本":3,"version":1}\n'],
    ['yaml', '- Service name: /s/web\n  "副本": 3\n  version: 1\n'],
    ['csv', '"Service name","副本",version\n"/s/web",3,1\n'],
    [
      'markdown',
      '| `Service name` | `副本` | VERSION |\n| --- | ---: | ---: |\n| `/s/web` | 3 | 1 |\n\n',
    ],
    [
      'table',
      expect.stringContaining('| Service name | 副本 | VERSION |\n+--------------+------+-'),
    ],
  ])('%s prints the titles', async (format, expected) => {
    expect(await print(format, 'Service name:key, 副本:value.n,version')).toEqual(expected)
  })

  test.each([
    ['table', 'a\x1b[2Jb', '| "a\\x1b[2Jb" |'],
    ['table', 'a\u202eb', '| "a\\u202eb" |'],
    ['table', 'a\bb\tc', '| "a\\bb\\tc" |'],
    ['table', 'نام\u200cها', '| نام\u200cها  |'],
    ['markdown', 'a|<b>\x1b', '| `a\\|<b>\\x1b` |'],
    ['csv', '=1+1', `"'=1+1"\n`],
    ['csv', '-A1', `"'-A1"\n`],
    ['csv', 'a\x1bb', '"""a\\x1bb"""\n'],
    ['jsonl', 'a\\\u202e', '{"a\\\\\\u202e":'],
    ['jsonl', '__proto__', '{"__proto__":"/s/web"}'],
  ])('%s escapes the title %j', async (format, title, expected) => {
    expect(await print(format, `${title}:key`)).toContain(expected)
  })

  test.each(['no', '007', '# x', '- a', '<<', '__proto__'])('%s is a YAML key', async (title) => {
    const [row] = parseYaml(await print('yaml', `${title}:key`), { version: '1.1' })
    expect(Object.entries(row)).toEqual([[title, '/s/web']])
  })

  test.each([
    ['jsonl', '0 | {"DataBase64":"/w=="}'],
    ['yaml', '0 | - DataBase64: /w=='],
  ])('%s adds the suffix Base64 to a title', async (format, expected) => {
    expect(await tsctl.summary('get /binary --columns Data:value -w', format)).toBe(expected)
  })

  test('a fitted table narrows a titled key as a key', async () => {
    const table = await tsctl.summary(`get ${longKey} --columns Path:key -w table --width 30`)
    expect(table).toMatch(/\| ….*segment\/end \|.*text shortened: Path/s)
  })

  test('records have the titles', async () => {
    const line = 'get /s/web --columns Path:key,Data:value,Holder:lease -w table --width 32'
    expect(await tsctl.summary(line)).toMatch(/^0 \| Path +\/s\/web\nData +\{/)
  })

  test.each(['', ' --width 60'])('the table of watch%s has the titles', async (width) => {
    const line = `watch /s/web --rev 1 --count 1 -w table --columns A:key,B:key,N:value.n${width}`
    expect(await tsctl.summary(line)).toMatch(
      /\| +A +\| +B +\| +N +\|.*\| \/s\/web +\| \/s\/web +\| 3 /s,
    )
  })

  test.each(['', ' --width 60', ' --width 12'])('colors%s follow the field', async (width) => {
    const line = `watch /s/web --rev 1 --count 1 -w table --color always${width} --columns`
    const { stdout } = await tsctl(`${line} What:event,ERROR:key,constructor:version`)
    expect(stdout).toContain('\x1b[32mPUT')
    expect(stdout).not.toContain('\x1b[31m')
  })
})

describe('commands read the field of a titled column', () => {
  test.each([
    ['get /s/web --columns T:ttl', /^0 \| \{"T":\d+\}$/],
    ['get /s/web --keys-only --columns S:size,N:value.n', /^0 \| \{"S":21,"N":3\}$/],
    ['find /s --columns V:value', /^0 \| \{"V":"\{/],
    ['history /s/web --columns E:event', /^0 \| \{"E":"PUT"\}$/],
    ['lease list --columns K:keys', /^0 \| \{"K":\["\/s\/web"\]\}$/],
    ['member list --columns Learner:isLearner', /^0 \| \{"Learner":false\}$/],
    ['get /s/ --prefix --count-only --columns N:count', /^0 \| \{"N":1\}$/],
  ])('%s', async (line, expected) => {
    expect(await tsctl.summary(`${line} -w jsonl`)).toMatch(expected)
  })

  test.each(['--print-value-only', '--raw'])('%s accepts a titled field', async (flag) => {
    expect(await tsctl.summary(`get /s/web ${flag} --columns N:value.n`)).toBe('0 | 3')
    expect(await tsctl.summary(`get /s/web ${flag} --columns value.a:b`)).toBe('0 | colon')
    expect(await tsctl.summary(`get /s/web ${flag} --columns value:key`)).toMatch(/^128 /)
  })

  test('ETCDCTL_COLUMNS may have titles', async () => {
    const env = { ETCDCTL_COLUMNS: 'K:key,N:value.n' }
    expect((await tsctl('get /s/web -w csv', { env })).stdout).toBe('K,N\n"/s/web",3\n')
  })

  test('a write prints all columns under their names, but refuses wrong titles', async () => {
    const grant = (columns: string) => tsctl.summary('lease grant 1000 -w csv --columns', columns)
    expect(await grant('Seconds:ttl')).toMatch('0 | id,ttl\n')
    for (const columns of ['A:id,A:ttl', ':ttl,A:']) expect(await grant(columns)).toMatch(/^4 /)
  })
})

describe('rules', () => {
  test.each([
    ['value.a:b', '{"value.a:b":"colon"}'],
    ['T:value.a:b', '{"T":"colon"}'],
    ['v1.2:value.n', '{"v1.2":3}'],
    ['A:version,B:version,version,VERSION', '{"A":1,"B":1,"version":1}'],
    ['a:version,A:value.n', '{"a":1,"A":3}'],
    ['version:value.n', '{"version":3}'],
    ['version:value.n,value:version', '{"version":3,"value":1}'],
  ])('--columns %s is accepted', async (columns, expected) => {
    expect(await tsctl.summary('get /s/web -w jsonl --strict --columns', columns)).toBe(
      `0 | ${expected}`,
    )
  })

  test.each([
    [':key', 'the title of key is empty; write TITLE:key, or only key'],
    [' :key', 'the title of key is empty'],
    ['A:', '"A:" has no field; write TITLE:FIELD'],
    ['A:kye', 'unknown column "kye"; use one of: key,'],
    ['A:key,A:value', 'two columns are named "A"; give each its own title'],
    ['A:key,A:key', 'two columns are named "A"'],
    ['version:value.n,version', 'two columns are named "version"'],
    ['version,VERSION:value.n', 'two columns are named "VERSION"'],
  ])('--columns %s is refused', async (columns, message) => {
    expect(await tsctl.summary('get /s/web --columns', columns)).toMatch(`4 | Error: ${message}`)
  })

  test('--where takes the field, and not the title', async () => {
    expect(await tsctl.summary('get /s/web --columns N:value.n --where N=3')).toBe(
      '4 | Error: unknown column "N"; that is a title, and other flags take the field, which is value.n',
    )
    expect(await tsctl.summary('get /s/web --columns N:value.n --where value.n=3')).toBe('0 | 3')
    expect(await tsctl.summary('get /s/web --columns version:value.n --where version=1')).toBe(
      '0 | 3',
    )
  })

  test.each([
    ['K:key, N:value.n', 'N'],
    ['key , N:value.n', 'N'],
    ['K:key ,副本:version', '副本'],
    ['k:key, n:value.n', 'n'],
    ['K:key, version', 'version'],
  ])('a space in --columns %s is refused', async (columns, name) => {
    expect(await tsctl.summary(`get /s/web --columns ${columns}`)).toMatch(
      `Error: a space ends the list of --columns before ${name}; remove it`,
    )
  })

  test.each([
    'key, user:name',
    'key, App:name',
    'key, /s:key',
    'key, A:b',
    'K:key A:key',
    'key, A B:key',
  ])('the arguments after --columns %s are keys', async (rest) => {
    expect(await tsctl.summary(`get --columns ${rest}`)).toBe('0')
  })
})
