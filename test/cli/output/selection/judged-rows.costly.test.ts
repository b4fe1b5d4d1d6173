// Tests each way in which a condition can fail a command, beside the nearest line that is correct.
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { run } from '../../../support/cli/run.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { createContextCli } from '../../commands/find/context-cli.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))

/** Stores each value under /j/1, /j/2 and so on. Only strings and bytes are not stored as JSON. */
async function store(values: readonly unknown[], prefix = '/j/'): Promise<void> {
  await etcd.deletePrefix({ from: '' })
  const textOf = (value: unknown) =>
    typeof value === 'string' || Buffer.isBuffer(value) ? value : JSON.stringify(value)
  await Promise.all(values.map((value, index) => etcd.put(prefix + (index + 1), textOf(value))))
}

/**
 * Returns the exit code, the printed names and standard error, without the empty ones. In `line`,
 * `_` stands for a space within an argument.
 */
async function select(line: string): Promise<string> {
  const args = line.split(' ').map((it) => it.replaceAll('_', ' '))
  const result = await run([...args, '--endpoints', server.endpoint], { connection: 'real' })
  const names = `${result.stdout}`.replaceAll('/j/', '').trim().replaceAll('\n', ' ')
  return [result.code, names, result.stderr.trim()].filter((it) => it !== '').join(' | ')
}

const matching = (expected: string | RegExp) =>
  typeof expected === 'string' ? expected : expect.stringMatching(expected)

/** Runs each line on a fresh copy of the values. A line of `del` may name the keys that stay. */
function check(values: readonly unknown[], lines: readonly [string, string | RegExp, string?][]) {
  for (const [line, expected, kept] of lines) {
    test(line, async () => {
      await store(values)
      expect(await select(line)).toEqual(matching(expected))
      if (kept !== undefined) expect(await select('find /j')).toBe(`0 | ${kept}`)
    })
  }
}

const withField = (fields: readonly unknown[]) => fields.map((x) => ({ x }))
const get = 'get /j/ --prefix --columns key'
const del = 'del /j/ --prefix'
const wait = 'wait /j/ --prefix --timeout 1ms'

describe('JSON inside a string', () => {
  const none = `${get} --expect-count 0 --where`
  check(withField(['{"host":"a"}', '{broken', 'text']), [
    [`${none} value.x.host=a`, /^4 .*does not enter a string/],
    [`${del} --where value.x.host=a`, /^4 .*does not enter a string/, '1 2 3'],
    [`${get} --where value.x.host=a`, /^0 .*does not enter a string/],
    [`${none} value.x.port=1`, /^0 .*no value has the field/],
    [`${none} value.x.host=a --literal`, '0'],
  ])
  check([JSON.stringify('{"x":1}')], [[`${none} value.x=1`, /^4 .*is JSON inside a string/]])
  check([{ x: 2 }, '"{name} is text"'], [[`${none} value.x=1`, '0']])
})

describe('a star in the text of `find`', () => {
  check(
    ['a db host', '*bold*', 'bold.com'],
    [
      ...['--value *db*', '--text *db_host*'].map((flag) => [
        `find /j ${flag} --expect-count 0`,
        /^4 .*has no wildcards, and \/j\/1 matches/,
      ]),
      ['find /j --value *db*', /^0 .*has no wildcards/],
      ['find /j --value *db* --expect-count 0 --literal', '0'],
      ['find /j --value *cache* --expect-count 0', '0'],
      ...['*.com', 'a*', '*_*', '*_*_*'].map((it) => [
        `find /j --value ${it} --expect-count 0`,
        '0',
      ]),
      ['find /j --value *bold* --exit-code', '0 | 2'],
    ],
  )
})

describe('a text that a row has in another form', () => {
  const none = '--expect-count 0 --where'
  check(
    ['{"x":1.0}', { x: 'Zu\u0308rich' }, { x: 'failed ' }, { x: 7 }],
    [
      ...['1', 'Z\u00fcrich', 'failed', '7.0'].map((text) => [
        `${get} ${none} value.x=${text}`,
        /^4 .*only by its spelling/,
      ]),
      [`${get} ${none} value.x=Zurich`, /^4 .*but one has/],
      ...['10', 'fail', '7.1'].map((text) => [`${get} ${none} value.x=${text}`, '0']),
    ],
  )
  check(withField([{ phase: 'Failed' }, null]), [
    [`${get} ${none} value.x=Done`, /^4 .*holds only objects/],
    [`${get} --where key=/j/1 --require value.x!=Done`, /^4 .*holds only objects/],
    [`${get} --where key=/j/1 --require value.x!= --require value.x!=null`, '0'],
  ])
  check(withField(['done', 'new']), [
    ...[
      '~don',
      '~^done',
      'done"',
      'done+value.n<3',
      'doneかつvalue.n=3',
      'in(done)',
      '^done$',
      '%done%',

      '「done」',
      'ｄｏｎｅ',
      '$KEEP',
      '/k/$KEEP',
      'in["done"]',
      'done+size<3',
      'done/key!=x',
    ].map((text) => [`${del} --where value.x!=${text}`, /^4 .*nothing deleted/, '1 2']),
    ...['not-done', 'release/done', 'done+7', '/api/*', '$5', 'done?n=3', 'in(gone)'].map(
      (text) => [`${del} --where value.x!=${text}`, '0 | 2'],
    ),
    [`${get} ${none} value.x=~on`, /^4 .*no patterns/],
    [`${get} ${none} value.x=~/on`, '0'],
    ['find /j --count-by count:value.x', /^4 .*two columns are named "count"/],
  ])
  check(withField([null]), [[`${get} --where value.x=a --where value.x=b`, '0']])
  check(withField([{ phase: 'Failed' }, 'Running']), [[`${get} ${none} value.x=Done`, '0']])
  check(['[{"x":1},{"x', '[{{ .x }}]'], [[`${get} ${none} value.0.x=2`, /^4 .*1 row cannot be/]])
  check(withField([['a'], [], {}, '0.5']), [
    [`${get} --require value.x!=`, '7 | 2 3 | Error: 2 of 4 rows do not meet --require'],
    [`${get} --where key=/j/2 --require value.x!=a`, '0'],
    [`${get} --where key=/j/4 --require value.x<1`, /^7 .*; \/j\/4 has text that is not an int/],
  ])
})

describe('another word for a boolean', () => {
  const refused = /^4 .*--literal/
  check(withField([true, false]), [
    ...['yes', 'Y', 'on', '1', 'no', '0'].map((it) => [
      `${del} --where value.x!=${it}`,
      refused,
      '1 2',
    ]),
    [`${get} --where value.x=yes --expect-count 0`, refused],
    [`${get} --require value.x!=off`, refused],
    [`${get} --where value.x=yes`, /^0 .*only by its spelling; write true/],
    [`${get} --where value.x=unknown --expect-count 0`, '0'],
    [`${del} --where value.x!=true`, '0 | 1', '1'],
    [`${del} --where value.x!=yes --literal`, '0 | 2'],
  ])
  check(withField([true, 'yes', false]), [
    [`${del} --where value.x!=yes`, refused, '1 2 3'],
    [`${del} --where value.x!=true`, refused, '1 2 3'],
    [`${del} --where value.x!=true --where value.x!=yes`, '0 | 1', '1 2'],
  ])
  check(['true', 'false'], [[`${del} --where value!=yes`, refused, '1 2']])
  check(withField(['on', 'off']), [[`${del} --where value.x!=yes`, refused, '1 2']])
  check(withField(['off', 1]), [[`${get} --where value.x=yes --expect-count 0`, '0']])
})

describe('del with != and a star', () => {
  check(withField(['done', 'new']), [
    ...['*', '**', '.*', '*ne', 'd*e'].map((it) => [
      `${del} --where value.x!=${it}`,
      /^4 .*nothing deleted.*--literal/,
      '1 2',
    ]),
    [`${del} --where value.x!=*.example.com`, '0 | 2'],
    [`${del} --where value.x!=* --literal`, '0 | 2'],
  ])
  check(withField(['done', '*']), [[`${del} --where value.x!=*`, '0 | 1', '2']])
})

describe('a part of a key', () => {
  test.each([
    ...['/j/main/', '/j/main', 'main', 'j/main/1', '1'].map((it) => [it, /^4 .*whole keys/]),
    ...['/j/mai', '/main/1', '/j/other/', '/j/main/2'].map((it) => [it, /^0 \| 1$/]),
  ])('del with key!=%s beside /j/main/1 gives %s', async (text, expected) => {
    await store(['a'], '/j/main/')
    expect(await select(`${del} --where key!=${text}`)).toMatch(expected)
  })
})

describe('a word that is inside JSON', () => {
  const refused = /^4 .*only inside JSON.*--literal/
  check(withField(['running', 'done']), [
    [`${del} --where value!=running`, refused, '1 2'],
    [`${get} --require value!=running`, refused],
    [`${get} --where value=running --expect-count 0`, refused],
    [`${get} --require value!=deleted`, '0'],
    [`${get} --where value.x=$PLACEHOLDER --expect-count 0`, '0'],
  ])
  check([{ x: 1 }, 'running'], [[`${del} --where value!=running`, '0 | 1', '2']])
  check(['"running"', 'running'], [[`${del} --where value!=running`, /^4 /, '1 2']])
  check(withField([[{ name: 'Failed' }], { cert: 'a' }, 'ok']), [
    [`${get} --require value.x!=Failed`, refused],
    [`${get} --require value.x!=disabled`, '0'],
  ])
})

test.each(['--name', '--regex', '--value', '--text'])('find refuses a second %s', async (flag) => {
  expect(await select(`find /j ${flag} 1 ${flag} 2 --expect-count 0`)).toMatch(
    /only one pattern.*combine/,
  )
})

describe('a value that is not UTF-8', () => {
  const none = `${get} --where value.x=a --expect-count 0`
  const messagePack = Buffer.from('81a178a161', 'hex')
  check([gzipSync('{"x":"a"}'), messagePack], [[none, /^4 .*2 rows .*binary or not UTF-8/]])
  check(['Z\u00fcrich', '', { x: 'b' }], [[none, '0']])
})

describe('a comparison that meets another kind', () => {
  const error =
    'Error: 3 rows cannot be judged: the first, /j/3, has text that is not an integer in ' +
    'value.x, but the condition has a number; exclude such rows with another --where, or add ' +
    '--allow-unjudged'
  const exclusion = '--where value.x!=150% --where value.x!=n/a --where key!=/j/5'
  check(withField([5, 95, '150%', 'n/a', [1], 99]), [
    [`${get} --where value.x>90`, `4 | 2 6 | ${error}`],
    [`${get} --where value.x>100 --expect-count 0`, `4 | ${error}`],
    [`${get} --where value.x>100 --exit-code`, `4 | ${error}`],
    [`${get} --where value.x>90 --allow-unjudged --strict`, /^0 \| 2 6 \| 3 rows cannot [^\n]*$/],
    [`${get} --where value.x>90 ${exclusion}`, '0 | 2 6'],
    [`${get} --where value.x>90 --limit 1`, '0 | 2'],
    [`${get} --where value.x>90 --limit 2`, `4 | 2 6 | ${error}`],
    [`${del} --where value.x>90`, `4 | 2 | ${error}`, '1 3 4 5'],
    [`${del} --where value.x>90 --allow-unjudged`, /^0 \| 2 \| 3 rows cannot/, '1 3 4 5'],
    ['watch /j/ --prefix --initial --count 2 --columns key --where value.x>90', /^0 \| 2 6 \| 3 r/],
  ])
  check(withField([20260101]), [[`${get} --where value.x<now-7d`, /^4 .*has a number/]])
  check(
    [...withField([undefined, null, '', 0, '5s']), 'plain text', '{{ template }}'],
    [
      [`${get} --where value.x<1m --expect-count 2`, '0 | 4 5'],
      [`${get} --where value.x>0`, '0 | 5'],
      ['get /j/4 --columns key --where value.x<1Gi', '0 | 4'],
    ],
  )
})

describe.each([
  ['{"x":"a"', 'is not valid JSON'],
  ['k8s:enc:aescbc:v1:key1:0123456789abcdef0123456789abcdef', '.*encrypted'],
])('the value %s', (value, reason) => {
  const error = `1 row cannot be judged: /j/2 ${reason}`
  check(
    [{ x: 'a' }, value, { x: 'b' }],
    [
      [`${get} --where value.x=a`, new RegExp(`^4 \\| 1 \\| Error: ${error}`)],
      [`${get} --where value.x!=a`, new RegExp(`^4 \\| 3 \\| Error: ${error}`)],
      ['find /j --count-by value.x', new RegExp(`^4 \\| a\t1 b\t1 \\| Error: ${error}`)],
      [`${del} --where value.x!=a`, new RegExp(`^4 \\| 1 \\| Error: ${error}`), '1 2'],
      [`${get} --where value.x=a --where key!=/j/2`, '0 | 1'],
      [`${get} --require value.x!=c`, /^7 \| 2 \| (.*\n)?Error: 1 of 3 rows does not meet/],
      [`${get} --where size>0`, '0 | 1 2 3'],
    ],
  )
})

describe('wait and a row that cannot be judged', () => {
  check(withField([1, 'n/a']), [
    [`${wait} --where value.x>5`, /^4 \| Error: 1 row cannot be judged: \/j\/2 /],
    [`${wait} --where value.x>5 --deleted`, /^4 \| Error: 1 row cannot be judged: \/j\/2 /],
    [`${wait} --where value.x>5 --deleted --allow-unjudged`, /^0 \| 1 row cannot be judged/],
    [`${wait} --where value.x>5 --allow-unjudged`, /^7 /],
    [`${wait} --where value.x<5`, /^0/],
  ])
})

describe.each([
  ...['done,new', 'new;done', 'new&done', 'new|done', 'done_and_new', 'new_or_done'],
  ...['"done"', "'done'", 'do*', 'done_&&_value.n<3'],
])('the text %s', (text) => {
  const refused = /^4 .*Error: (nothing deleted: )?no row has the text .*--literal/s
  check(withField(['done', 'running']), [
    [`${get} --where value.x=${text}`, refused],
    [`${get} --where value.x==${text} --expect-count 0`, refused],
    [`${get} --where value.x!=${text}`, refused],
    [`${get} --require value.x!=${text}`, refused],
    [`${del} --where value.x=${text}`, refused, '1 2'],
    [`${del} --where value.x!=${text}`, /^4 \| Error: nothing deleted/, '1 2'],
    [`${get} --where value.x=${text} --literal --expect-count 0`, '0'],
  ])
  test('is accepted if a row has it', async () => {
    await store(withField(['done', text.replaceAll('_', ' ')]))
    expect(await select(`${get} --where value.x=${text} --exit-code`)).toBe('0 | 2')
  })
})

describe('a text that no other reading finds', () => {
  check(withField(['done']), [
    [`${get} --where value.x=* --expect-count 0`, '0'],
    [`${get} --where value.x=new,failed --expect-count 0`, '0'],
    [`${get} --where value.x=fail* --expect-count 0`, '0'],
  ])
})

describe('del with != and a space', () => {
  check(withField(['done', 'in progress']), [
    [`${del} --where value.x!=in_progress`, '0 | 1', '2'],
    [`${del} --where value.x!=done_or_failed`, /^4 .*nothing deleted.*--literal/, '1 2'],
    [`${del} --where value.x!=on_hold --literal --dry-run`, '0 | 1 2', '1 2'],
    [`${del} --where value.x=in_progress`, '0 | 1', '1'],
  ])
})

describe('an operator or a direction in another syntax', () => {
  test.each([
    `${get} --where value.x=>3`,
    `${get} --where value.x===a`,
    `${get} --where value.x=<now`,
    `${get} --where value.a>b=c`,
    `${get} --sort-by value.x:desc`,
  ])('`%s` is refused before any request', async (line) => {
    const args = line.split(' ').map((it) => it.replaceAll('_', ' '))
    const { code, dialled } = await run([...args, '--endpoints', server.endpoint])
    expect([code, dialled]).toEqual([4, []])
  })
  check(
    [{ x: '>3', 'a>b': 'c' }, { x: '<none>' }, { x: 'a<3' }],
    [
      [`${get} --where value.x=>3 --literal`, '0 | 1'],
      [`${get} --where value.x=<none>`, '0 | 2'],
      [`${get} --where value.x==a<3`, '0 | 3'],
      [`${get} --where value.x===a --literal --expect-count 0`, '0'],
      [`${get} --where value.x=a<3`, '0 | 3'],
      [`${get} --where value.a>b=c --literal`, '0 | 1'],
      [`${get} --sort-by value.x --order descend`, '0 | 3 1 2'],
    ],
  )
})

describe('two different = on one field', () => {
  const both = '--where value.x=a --where value.x=b'
  check(withField(['a', 'b']), [
    [`${get} ${both}`, /^4 \| Error: value.x cannot be both a and b.*'value.x in \(A, B\)'/],
    [`${get} ${both} --literal`, /^4 /],
    [`${del} ${both}`, /^4 .*nothing deleted/, '1 2'],
    [`${get} --where value.x=a --where value.x=a`, '0 | 1'],
    [`${get} --where value.x=a --require value.x=b`, /^7 \| 1 /],
    [`${get} --where value.y=a --where value.y=b --expect-count 0`, /^0 \| no value has the field/],
  ])
  check(withField([['a', 'b'], ['a']]), [[`${get} ${both} --exit-code`, '0 | 1']])
})

describe('a missing key with keys below it', () => {
  const refused = /^4 .*1 key is below \/j\/; write `\/j\/ --prefix`/
  check(withField(['a']), [
    ['get /j --expect-count 0', refused],
    ['get /j --where value.x=b --expect-count 0', refused],
    ['wait /j --deleted', refused],
    ['del /j --where value.x=a', refused, '1'],
    ['history /j --expect-count 0', /^4 .*write \/j\/ for them/s],
    ['get /j --expect-count 0 --prefix=false', '0'],
    ['wait /j --deleted --prefix=false', '0'],
    ['del /j --where value.x=a --prefix=false', '0 | 0', '1'],
    ['get /j --exit-code', '7'],
    ['get /none --expect-count 0', '0'],
  ])
  test.each([
    ['/j/1', 'get /j/1 --expect-count 0', '0'],
    ['job:', 'get job: --expect-count 0', /^4 .*1 key is below job:/],
    ['job:', 'find job: --expect-count 0', /^4 .*1 key is below job:.*--separator/],
    ['job:', 'find job:/ --expect-count 0', '0'],
    ['job:', 'find job --expect-count 0', /^0/],
  ])('beside %s1, `%s` gives %s', async (prefix, line, expected) => {
    await store(['a'], prefix)
    expect(await select(line)).toEqual(matching(expected))
  })
  test.each([
    ['task: --expect-count 0', /^4 .*task:1.*--separator/],
    ['task: --expect-count 1 --separator :', /^0 \| task:1/],
    ['task:/ --expect-count 0', /^0/],
    ['task --expect-count 0', /^0/],
  ])('after task:1 was deleted, `find --deleted %s` gives %s', async (line, expected) => {
    await store(['a'], 'task:')
    await store([])
    expect(await select(`find --deleted ${line}`)).toMatch(expected)
  })
})

describe('a limit on values of mixed kinds', () => {
  const sorted = `${get} --sort-by value.x --order descend`
  check(withField(['90s', 'n/a', '5m', null]), [
    [`${sorted} --limit 1`, /^4 \| 2 \| Error: 1 row cannot be judged: \/j\/2 has text/],
    [`${sorted} --limit 1 --allow-unjudged`, /^0 \| 2 \| 1 row cannot be judged/],
    [`${sorted} --limit 1 --where value.x!=n/a`, '0 | 3'],
    [`${sorted} --limit 4`, /^0 \| 2 3 1 4 \| each kind of value is sorted apart/],
  ])
})

describe.each([
  ['value.stat=done', 'but one has "state"'],
  ['value.pods.image=a', 'a list needs an index'],
  ['value.state=Done', 'only by letter case'],
  ['value.log=end', 'only by a final newline'],
])('the likely mistake %s', (condition, problem) => {
  const exitsWith = (code: number) => new RegExp(`^${code} \\| .*${problem}`, 's')
  const where = `--where ${condition}`
  check(
    [{ state: 'done', pods: [{ image: 'a' }], log: 'end\n' }],
    [
      [`${get} ${where}`, exitsWith(0)],
      [`${get} ${where} --strict`, exitsWith(1)],
      [`${get} ${where} --expect-count 0`, exitsWith(4)],
      [`${get} ${where} --exit-code`, exitsWith(4)],
      [`${get} --require ${condition}`, exitsWith(4)],
      [`${wait} ${where} --deleted`, exitsWith(4)],
      [`${del} ${where}`, exitsWith(4), '1'],
      [`${get} ${where} --expect-count 0 --literal --strict`, /^0/],
    ],
  )
})

describe('a field that no row has', () => {
  const warned = /^0 \| no value has the field/
  check(
    [{ errors: 0, pods: [{ image: 'a' }] }],
    [
      [`${get} --where value.error!= --expect-count 0`, /^4 .*but one has "errors".*--literal/],
      [`${get} --where value.error!= --expect-count 0 --literal`, /^0/],
      [`${get} --where value.pods.image!= --expect-count 0`, warned],
      [`${get} --where value.color=red --expect-count 0 --strict`, warned],
    ],
  )
  check(
    ['plain text'],
    [[`${get} --where value.x=a --expect-count 0`, /^0 \| no value is an object/]],
  )

  test('a misspelling that only the 1,500th value shows fails a check and a deletion', async () => {
    await store(Array.from({ length: 1499 }, () => ({ id: 1 })))
    const where = '--where value.stat=failed'
    expect(await select(`${get} ${where} --expect-count 0`)).toMatch(warned)
    await etcd.put('/j/last', '{"state":"failed"}')
    for (const line of [`${get} --expect-count 0`, 'find /j --exit-code', `${wait} --deleted`, del])
      expect(await select(`${line} ${where}`), line).toMatch(/^4 .*but one has "state"/)
  })

  test.each([
    ['value.errors.code', { errors: [{ code: 5 }] }],
    ['value.app.ports.port', { 'app.ports': [{ port: 5 }] }],
    ['value.labels.port', { labels: { app: 'a' }, 'labels.port': 5 }],
    ['value.labels.app.io/name', { labels: { app: 'a', 'app.io/name': 5 } }],
    ['value.labels.tier.io/name', { labels: { app: 'a', 'tier.io/name': 5 } }],
  ])('a check of %s fails if only a late value shows the mistake', async (field, last) => {
    await store(
      Array.from({ length: 1100 }, () => ({ errors: [], 'app.ports': [], labels: { app: 'a' } })),
    )
    const line = `${get} --where ${field}=5 --expect-count 0`
    expect(await select(line)).toMatch(warned)
    await etcd.put('/j/last', JSON.stringify(last))
    expect(await select(line)).toMatch(/^4 .*but one has '?value/)
  })
})

describe('--require', () => {
  check(withField([3, undefined, null, '', 'n/a', 0]), [
    [`${get} --require value.x>0`, /^7 \| 2 3 4 5 6 \| Error: 5 of 6 rows do not meet --require; /],
    [`${get} --require value.x!=0 --allow-unjudged`, /^7 \| 2 3 4 6 \| /],
    [`${get} --require value.x=`, /^7 \| 1 5 6 \| /],
    [`${get} --where value.x= --require value.x=`, '0'],
    [`${get} --require value.x>=0 --require value.x<3`, /^7 \| 1 2 3 4 5 \| /],
  ])
  test.each(['--limit 1', '--exit-code', '--expect-count 1', '-w json'])(
    'is refused with %s',
    async (flag) => {
      const args = `find /j --require size>0 ${flag} --endpoints ${server.endpoint}`.split(' ')
      const { code, dialled } = await run(flag === '-w json' ? args.with(0, 'get') : args)
      expect([code, dialled]).toEqual([flag === '-w json' ? 4 : 128, []])
    },
  )
})

test('a check fails across a gap of a backup, and passes after it', async () => {
  await using cluster = await startBackedUpCluster()
  const cli = await createContextCli(cluster)
  await cluster.record(() => cluster.put('/j/1', 'early'))
  await cluster.put('/j/2', 'hidden')
  await cluster.delete('/j/2')
  await cluster.put('/other', '')
  await cluster.compact()
  await cluster.record(() => cluster.put('/j/1', 'late'))
  for (const command of ['history /j/', 'find /j/ --deleted']) {
    const report = `${command} --from ${cluster.folder} --where value=hidden`
    expect((await cli(report)).code, command).toBe(0)
    const { code, stderr } = await cli(`${report} --expect-count 0`)
    expect([code, (await cli(`${report} --exit-code`)).code], command).toEqual([4, 4])
    const [since] = /--since \d+/.exec(stderr) ?? []
    expect((await cli(`${report} --expect-count 0 ${since}`)).code, command).toBe(0)
  }
  const history = `history /j/ --from ${cluster.folder}`
  expect((await cli(`${history} --require value!=hidden`)).code).toBe(4)
  // No missing change can disprove that there is a row.
  expect((await cli(`${history} --where value=late --exit-code`)).code).toBe(0)
})
