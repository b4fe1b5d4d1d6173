// These tests check that tables fit the width of the terminal and say what they omit. In a pipe, or
// when invoked as etcdctl, tables have their full width.
import { PassThrough } from 'node:stream'
import { beforeAll, expect, test } from 'vitest'
import { defaultColumns } from '../../../../src/cli/output/columns/column.js'
import {
  toKeyValueRow,
  watchColumns,
} from '../../../../src/cli/output/columns/key-value-columns.js'
import {
  fitColumns,
  shortenKeyAmong,
  shortenKeys,
  shortenValues,
  wrapKey,
} from '../../../../src/cli/output/tables/fitting.js'
import { createStreamingTable } from '../../../../src/cli/output/tables/streaming-table.js'
import { loadTerminal } from '../../../../src/cli/output/terminal.js'
import { noPaint } from '../../../../src/cli/output/text/colors.js'
import { textWidth, truncateText, wrapText } from '../../../../src/cli/output/text/text-width.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { frozenClock, longTimeoutClock } from '../../../support/clocks/timeout-clocks.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer({ clock: longTimeoutClock })
const longValue = 'a long value with 漢字 in it '.repeat(9).trim()
beforeAll(async () => {
  await tsctl('put /app/name', longValue)
  await tsctl('put /app/port 8080')
})

const tsctl = createTsctl({ server, clock: frozenClock })

const hint = 'Hint: table fitted to the width; `-w yaml` also shows'

const commands = [
  ['endpoint', 'status'],
  ['endpoint', 'health'],
  ['endpoint', 'hashkv'],
  ['member', 'list'],
  ['status'],
  ['get', '/app', '--prefix'],
  ['ls', '-l', '/app'],
  ['du', '/app'],
  ['history', '/app/'],
  ['diff', '/app', '--from', '2'],
  ['lease', 'list'],
  ['alarm', 'list'],
]

test.each(commands)('%s %s fits the terminal width', async (...args) => {
  const piped = (await tsctl(args, '-w', 'table')).stdout
  for (const columns of [60, 80, 120, 200]) {
    const got = await tsctl(args, '-w', 'table', { terminal: { columns } })
    const lines = stripColors(got.stdout).split('\n')
    expect(lines.filter((line) => textWidth(line) > columns)).toEqual([])
    expect(lines[0]).toMatch(/^\+-/)
    const isWide = piped.split('\n').some((line) => textWidth(line) > columns)
    expect(isWide ? ['', hint] : ['']).toContain(got.stderr.replace(/\s+[A-Z][^a-z]*$/, ''))
  }
  const terminal = { columns: 60 }
  const etcdctl = await tsctl(args, '-w', 'table', { terminal, program: 'etcdctl' })
  if (etcdctl.code === 0) expect(stripColors(etcdctl.stdout).split('\n')[0]).toMatch(/^\+|^$/)
})

// biome-ignore lint/suspicious/noControlCharactersInRegex: colours are what is sought.
const stripColors = (text: string): string => text.replace(/\x1b\[\d+m/g, '')

test('history uses the available width', async () => {
  const lineOf = async (columns?: number) => {
    const options = columns === undefined ? {} : { terminal: { columns } }
    const { stdout } = await tsctl('history /app/name', options)
    // On a terminal, column titles precede the line.
    return stdout.trimEnd().split('\n').at(-1) ?? ''
  }
  expect(textWidth(await lineOf(60))).toBeGreaterThan(56)
  expect(textWidth(await lineOf(60))).toBeLessThanOrEqual(60)
  expect(textWidth(await lineOf(200))).toBeGreaterThan(196)
  // In a pipe, 60 bytes of the value are printed.
  expect(await lineOf()).toMatch(/ {2}a long value with 漢字 in it .*…$/)
  expect((await lineOf()).length).toBeLessThan(90)
})

test('selected columns that cannot fit are printed as records, in full', async () => {
  const args = ['get', '/app/name', '-w', 'table', '--columns=key,value,createRevision,modRevision']
  const { stdout, stderr } = await tsctl(args, { terminal: { columns: 60 } })
  const value = /VALUE {2,}([\s\S]*?)\n[A-Z]/.exec(stripColors(stdout))?.[1] ?? ''
  expect(value.replace(/\n {2,}/g, ' ')).toBe(longValue)
  expect(stderr).toBe('')
})

test('the hint follows the table, in one line', async () => {
  const { shown } = await tsctl('get /app --prefix -w table', { terminal: { columns: 80 } })
  expect(stripColors(shown)).toBe(
    [
      '+-----------+--------------------------------------------------+--------------+',
      '|    KEY    |                      VALUE                       | MOD REVISION |',
      '+-----------+--------------------------------------------------+--------------+',
      '| /app/name | a long value with 漢字 in it a long value with … |            2 |',
      '| /app/port | 8080                                             |            3 |',
      '+-----------+--------------------------------------------------+--------------+',
      `${hint} CREATE REVISION, VERSION\n`,
    ].join('\n'),
  )
})

test('a terminal gets no hint about columns that are empty or have their default', async () => {
  const args = ['get', '/app/port', '-w', 'table']
  const { stdout, stderr } = await tsctl(args, { terminal: { columns: 66 } })
  expect(stdout).not.toContain('LEASE')
  expect(stderr).toBe('')
})

test.each<[string, Partial<RunOptions>]>([
  ['in a pipe', {}],
  ['on a terminal without a width', { terminal: { columns: 0 } }],
  ['as etcdctl', { terminal: { columns: 66 }, program: 'etcdctl' }],
  [
    'with only its table on a terminal',
    { stdout: Object.assign(new PassThrough(), { isTTY: true, columns: 66 }) },
  ],
])('%s, the hint of --width names the columns', async (_, options) => {
  const { stderr } = await tsctl('get /app/port -w table --width=66', options)
  expect(stderr).toContain('empty or default columns hidden: LEASE; use `--columns` or `-w yaml`\n')
})

test('status reports that it omits columns on a narrow terminal', async () => {
  const { stdout, stderr } = await tsctl('status', { terminal: { columns: 60 } })
  const lines = stripColors(stdout).split('\n')
  expect(lines.filter((line) => textWidth(line) > 60)).toEqual([])
  expect(stderr).toContain(hint)
})

test.each([
  [80, 'key 30, value 30, size 6, lease 8'],
  [79, 'key 30, value 30, size 6'],
  [69, 'key 30, value 30'],
  [42, 'key 20, value 20'],
  [21, 'key 21'],
  [4, 'key 4'],
])('in %i columns, minor columns are dropped before text is narrowed', (width, expected) => {
  const demands = [
    { name: 'key', width: 30, minWidth: 10, isRequired: true },
    { name: 'value', width: 30, minWidth: 10 },
    { name: 'size', width: 6 },
    { name: 'lease', width: 8 },
  ]
  const space = { width, gap: 2, minorNames: ['lease', 'size'] }
  const { shown, dropped } = fitColumns(demands, space)
  expect(shown.map((column) => `${column.name} ${column.width}`).join(', ')).toBe(expected)
  expect(shown.length + dropped.length).toBe(demands.length)
})

test.each([
  [
    ['/app/checkout/db/host', '/app/checkout/db/port'],
    ['…ckout/db/host', '…ckout/db/port'],
  ],
  [
    ['/nodes/alpha/status/heartbeat', '/nodes/gamma/status/heartbeat'],
    ['…/alpha/…tbeat', '…/gamma/…tbeat'],
  ],
  [
    ['/設定/東京/データベース/ホスト', '/設定/大阪/データベース/ホスト'],
    ['…/東京/…ホスト', '…/大阪/…ホスト'],
  ],
  [
    ['/short', '/a/key/that/is/too/long'],
    ['/short', '/a/…s/too/long'],
  ],
])('shortened keys keep what tells them apart: %j', (keys, expected) => {
  expect(shortenKeys(keys, 14)).toEqual(expected)
})

test('only values that share their start with a different value lose it', () => {
  const images = ['cart:1.4', 'cart:1.5', 'mail:2.0'].map((it) => `registry.example.com/shop/${it}`)
  const prose = 'the same sentence in two rows'
  expect(shortenValues([...images, prose, prose, 'short'], 16)).toEqual([
    '…m/shop/cart:1.4',
    '…m/shop/cart:1.5',
    '…m/shop/mail:2.0',
    'the same senten…',
    'the same senten…',
    'short',
  ])
})

test('a value that loses its start keeps the text after its difference', () => {
  const values = ['a', 'b'].map((it) => `[INFO] path=/var/lib/data/${it} size=100 mode=read-only`)
  expect(shortenValues(values, 20)[0]).toBe('…/a size=100 mode=r…')
})

test.each([
  '{"path":',
  '[{"path":',
  '["path",',
  '[1.5,',
  '"{\\n  \\"path\\": ',
  '"[\\n  \\"path\\", ',
])('JSON that starts with %s is cut only at its end', (start) => {
  const values = ['a', 'b'].map((it) => `${start}"/var/lib/the/same/folder/${it}"`)
  expect(shortenValues(values, 20)).toEqual(values.map((it) => `${it.slice(0, 19)}…`))
})

test('a terminal gets no hint about shortened text', async () => {
  const args = ['get', '/app/name', '-w', 'table', '--columns=key,value']
  const { stdout, stderr } = await tsctl(args, { terminal: { columns: 60 } })
  expect([stdout.includes('…'), stderr]).toEqual([true, ''])
})

test('every table on a terminal shows a TTL as a duration, and a pipe gets seconds', async () => {
  const terminal = { columns: 120 }
  const grant = (await tsctl('lease grant 9000 -w table', { terminal })).stdout
  expect(grant).toContain(' 2h30m |')
  const id = /[\da-f]{16}/.exec(grant)?.[0] ?? ''
  await tsctl('put /leased 1 --lease', id)
  for (const args of [
    ['get', '/leased', '--columns=ttl'],
    ['find', '/leased', '--columns=ttl'],
    ['lease', 'timetolive', id],
    ['lease', 'keep-alive', '--once', id],
    ['lease', 'list', '--columns=ttl'],
  ]) {
    const line = [...args, '-w', 'table']
    expect((await tsctl(line, { terminal })).stdout).toMatch(/ 2h\d\dm \|/)
    expect((await tsctl(line)).stdout).toMatch(/ [89]\d{3} \|/)
  }
})

test('keys that differ in several distant places stay distinct and never exceed the width', () => {
  const filler = '/共通の部分/e\u0301-the-same-in-every-key/'
  const keys = ['a', 'b'].flatMap((first) =>
    ['1', '2'].flatMap((second) =>
      ['x', '界'].map((third) => [first, second, third, ''].join(filler)),
    ),
  )
  for (let width = 0; width <= 50; width++) {
    const shortened = shortenKeys(keys, width)
    expect(shortened.filter((key) => textWidth(key) > width)).toEqual([])
    if (width >= 8) expect(new Set(shortened).size).toBe(keys.length)
  }
})

test('a key is wrapped after a slash, and inside a segment only if that is too wide', () => {
  expect(wrapKey('/app/checkout/db/host', 12)).toEqual(['/app/', 'checkout/db/', 'host'])
  expect(wrapKey('/a/漢字漢字漢字', 8)).toEqual(['/a/漢字', '漢字漢字'])
})

test('a streaming table keeps its widths, wraps later keys and reports truncation once', async () => {
  const columns = ['key', 'value'].map((name) => ({
    name,
    isLeftAligned: true,
    fit: name === 'value' ? { narrowing: 'end' as const } : {},
    value: (row: unknown) => (row as Record<string, string>)[name],
  }))
  const terminal = await loadTerminal(51)
  if (terminal === undefined) throw new Error('a terminal has a width')
  const appearance = { tableStyle: 'ascii', paint: noPaint } as const
  const notices: string[] = []
  const table = createStreamingTable(columns, {
    hex: false,
    hasNamedColumns: false,
    appearance,
    terminal,
    onNotice: ({ text }) => notices.push(text),
  })
  table.add([{ key: 'a', value: '1' }])
  expect(notices).toEqual([])
  const row = { key: '/nodes/alpha/status/heartbeat', value: 'v'.repeat(30) }
  expect(table.add([row])).toBe(
    '| /nodes/alpha/status/     | vvvvvvvvvvvvvvvvvvv… |\n| heartbeat                |                      |\n',
  )
  table.add([row])
  expect(notices).toEqual(['text shortened: VALUE; use `-w jsonl`'])
})

test.each([
  [100, [], 'TIME EVENT KEY VALUE MOD REVISION VERSION', 'CREATE REVISION, LEASE'],
  [60, ['--columns=key,lease,version'], 'KEY LEASE VERSION', undefined],
  [30, ['--columns=version,lease,key'], 'VERSION 1', undefined],
])(
  'watch with --width %i and %j names the columns that it hides',
  async (columns, flags, firstLine, hidden) => {
    const args = ['watch', '/app/port', '--rev=1', '--count=1', '--time', '-w', 'table', ...flags]
    const { stdout, stderr } = await tsctl(args, `--width=${columns}`)
    const lines = stdout.split('\n')
    expect(lines.filter((line) => textWidth(line) > columns)).toEqual([])
    expect(
      lines
        .find((line) => /\w/.test(line))
        ?.replace(/[| ]+/g, ' ')
        .trim(),
    ).toBe(firstLine)
    expect(lines.join()).toContain('/app/port')
    expect(/^columns hidden: (.*); use `-w jsonl`$/m.exec(stderr)?.[1]).toBe(hidden)
  },
)

test.each([
  [80, 40],
  [160, 80],
  // Only LEASE is hidden here, which a later event may have.
  [180, 80],
])(
  'in %i columns, watch gives a later value %i, and no hint between rows',
  async (columns, min) => {
    const terminal = await loadTerminal(columns, { isOnScreen: true })
    if (terminal === undefined) throw new Error('a terminal has a width')
    const notices: string[] = []
    const table = createStreamingTable(defaultColumns(watchColumns({ withPrevious: false })), {
      hex: false,
      hasNamedColumns: false,
      appearance: { tableStyle: 'ascii', paint: noPaint },
      terminal,
      onNotice: ({ text }) => notices.push(text),
    })
    const kvOf = (value: string) =>
      toKeyValueRow(KeyValue.fromPartial({ key: Buffer.from('/k'), value: Buffer.from(value) }))
    expect(table.add([{ event: 'DELETE', kv: kvOf('') }])).not.toContain('LEASE')
    expect(notices.splice(0)).toEqual([expect.stringMatching(/`-w jsonl` also shows .*LEASE/)])
    expect(table.add([{ event: 'PUT', kv: kvOf('v'.repeat(200)) }])).toContain(
      `${'v'.repeat(min - 1)}…`,
    )
    expect(notices).toEqual([])
  },
)

test('wraps and truncates text by display width', () => {
  expect(textWidth('漢字e\u0301')).toBe(5)
  expect(wrapText('漢字漢字', 5)).toEqual(['漢字', '漢字'])
  expect(truncateText('漢字漢字', 5)).toBe('漢字…')
  expect(truncateText('plain', 5)).toBe('plain')
})

test('an emoji sequence takes two columns and is never split', () => {
  const family = '👨\u200d👩\u200d👧'
  expect(textWidth(family)).toBe(2)
  expect(truncateText(family.repeat(3), 5)).toBe(`${family.repeat(2)}…`)
  for (const start of ['', 'a', 'ab', 'abc', 'abcd']) {
    expect(wrapText(start + family.repeat(200), 1)).toEqual([...start, ...Array(200).fill(family)])
  }
})

test.each([
  ['ascii', /^\+-+\+.*\n\| .*\n\+-.*\n\| +PUT \|/],
  ['unicode', /^┌─+┬.*\n│ .*\n├─.*\n│ +PUT │/],
])('watch on a terminal draws its table in the %s style', async (style, start) => {
  const args = ['watch', '/app/port', '--rev=1', '--count=1', '-w', 'table', '--table-style', style]
  const { stdout } = await tsctl(args, { terminal: { columns: 120 } })
  expect(stripColors(stdout).replace(/PUT +/, 'PUT ')).toMatch(start)
})

test('a key with its own width is shortened as it would be in a list', () => {
  const keys = ['worker-eu-deployment-7d9f8b6c5', 'worker-us-deployment-7d9f8b6c5', 'short']
  expect(keys.map((key) => shortenKeyAmong(key, keys, 12))).toEqual(shortenKeys(keys, 12))
})
