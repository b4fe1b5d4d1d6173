// These tests check that tables fit the width of the terminal without losing data. In a pipe, or
// when invoked as etcdctl, tables have their full width.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { noPaint } from '../../../src/cli/output/colors.js'
import { createStreamingTable } from '../../../src/cli/output/streaming-table.js'
import { textWidth, truncateText, wrapText } from '../../../src/cli/output/text-width.js'
import { type EmbeddedServer, startEmbedded } from '../../support/embedded.js'
import { run } from '../framework/run.js'

let server: EmbeddedServer
const longValue = 'a long value with 漢字 in it '.repeat(9).trim()
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await tsctl(['put', '/app/name', longValue])
  await tsctl(['put', '/app/port', '8080'])
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = (args: string[], options: Partial<Parameters<typeof run>[1]> = {}) =>
  run(args, { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real', ...options })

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
  const piped = `${(await tsctl([...args, '-w', 'table'])).stdout}`
  for (const columns of [60, 80, 120, 200]) {
    const got = await tsctl([...args, '-w', 'table'], { terminal: { columns } })
    const lines = stripColors(`${got.stdout}`).split('\n')
    expect(lines.filter((line) => textWidth(line) > columns)).toEqual([])
    const isWide = piped.split('\n').some((line) => textWidth(line) > columns)
    expect(lines[0]?.startsWith('+')).toBe(!isWide)
  }
  const terminal = { columns: 60 }
  const etcdctl = await tsctl([...args, '-w', 'table'], { terminal, program: 'etcdctl' })
  if (etcdctl.code === 0) expect(stripColors(`${etcdctl.stdout}`).split('\n')[0]).toMatch(/^\+|^$/)
})

// biome-ignore lint/suspicious/noControlCharactersInRegex: colours are what is sought.
const stripColors = (text: string): string => text.replace(/\x1b\[\d+m/g, '')

test('history uses the available width', async () => {
  const lineOf = async (columns?: number) => {
    const options = columns === undefined ? {} : { terminal: { columns } }
    const { stdout } = await tsctl(['history', '/app/name'], options)
    // On a terminal, column titles precede the line.
    return `${stdout}`.trimEnd().split('\n').at(-1) ?? ''
  }
  expect(textWidth(await lineOf(60))).toBeGreaterThan(56)
  expect(textWidth(await lineOf(60))).toBeLessThanOrEqual(60)
  expect(textWidth(await lineOf(200))).toBeGreaterThan(196)
  // In a pipe, the released behavior remains: 60 bytes of the value are printed.
  expect(await lineOf()).toMatch(/ {2}a long value with 漢字 in it .*…$/)
  expect((await lineOf()).length).toBeLessThan(90)
})

test('wraps a value that is too wide without truncating it', async () => {
  const { stdout } = await tsctl(['get', '/app/name', '-w', 'table'], { terminal: { columns: 60 } })
  const value = /VALUE {2,}([\s\S]*?)\n[A-Z]/.exec(stripColors(`${stdout}`))?.[1] ?? ''
  expect(value.replace(/\n {2,}/g, '').replaceAll(' ', '')).toBe(longValue.replaceAll(' ', ''))
})

test('status reports the columns that it omits on a narrow terminal', async () => {
  const { stdout, stderr } = await tsctl(['status'], { terminal: { columns: 60 } })
  const lines = stripColors(`${stdout}`).split('\n')
  expect(lines.filter((line) => textWidth(line) > 60)).toEqual([])
  expect(stderr).toMatch(/^columns hidden: ROUND TRIP.*; use -w table$/m)
})

test('a streaming table keeps its initial column widths', () => {
  const columns = [
    { name: 'key', isLeftAligned: true, value: ({ key }: { key: string }) => key },
    { name: 'revision', value: ({ revision }: { revision: number }) => revision },
  ]
  // The cast is safe because the rows below match these columns.
  const table = createStreamingTable(columns as never, {
    hex: false,
    appearance: { tableStyle: 'ascii', paint: noPaint },
    terminal: { width: 40, textWidth, wrapText, truncateText },
  })
  const first = table.add([{ key: 'a', revision: 1 }])
  const later = table.add([{ key: 'b'.repeat(50), revision: 12 }])
  expect(first.split('\n')).toHaveLength(5)
  expect(later).toBe(`| ${'b'.repeat(23)}… |       12 |\n`)
  expect(table.isTruncated).toBe(true)
})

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
  expect(stripColors(`${stdout}`).replace(/PUT +/, 'PUT ')).toMatch(start)
})
