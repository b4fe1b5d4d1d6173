// Tables on a terminal: no line is longer than it is, and nothing of the answer is missing. Into a
// pipe, and for etcdctl, they are as wide as they get.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { noPaint } from '../../../src/cli/output/colors.js'
import { newStreamingTable } from '../../../src/cli/output/streaming-table.js'
import { textWidth, truncateText, wrapText } from '../../../src/cli/output/text-width.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { run } from '../framework/run.js'

let server: Embedded
const long = 'a long value with 漢字 in it '.repeat(9).trim()
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await tsctl(['put', '/app/name', long])
  await tsctl(['put', '/app/port', '8080'])
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = (words: string[], around: Partial<Parameters<typeof run>[1]> = {}) =>
  run(words, { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real', ...around })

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

test.each(commands)('%s %s fits', async (...words) => {
  const piped = `${(await tsctl([...words, '-w', 'table'])).stdout}`
  for (const columns of [60, 80, 120, 200]) {
    const got = await tsctl([...words, '-w', 'table'], { terminal: { columns } })
    const lines = plain(`${got.stdout}`).split('\n')
    expect(lines.filter((line) => textWidth(line) > columns)).toEqual([])
    const isWide = piped.split('\n').some((line) => textWidth(line) > columns)
    expect(lines[0]?.startsWith('+')).toBe(!isWide)
  }
  const terminal = { columns: 60 }
  const etcdctl = await tsctl([...words, '-w', 'table'], { terminal, program: 'etcdctl' })
  if (etcdctl.code === 0) expect(plain(`${etcdctl.stdout}`).split('\n')[0]).toMatch(/^\+|^$/)
})

// biome-ignore lint/suspicious/noControlCharactersInRegex: colours are what is sought.
const plain = (text: string): string => text.replace(/\x1b\[\d+m/g, '')

test('history uses the width that is there', async () => {
  const lineOf = async (columns?: number) => {
    const around = columns === undefined ? {} : { terminal: { columns } }
    return `${(await tsctl(['history', '/app/name'], around)).stdout}`.trimEnd()
  }
  expect(textWidth(await lineOf(60))).toBeGreaterThan(56)
  expect(textWidth(await lineOf(60))).toBeLessThanOrEqual(60)
  expect(textWidth(await lineOf(200))).toBeGreaterThan(196)
  // As it always was in a pipe: 60 bytes of the value.
  expect(await lineOf()).toMatch(/ {2}a long value with 漢字 in it .*…$/)
  expect((await lineOf()).length).toBeLessThan(90)
})

test('a value that has no room goes on below itself, whole', async () => {
  const { stdout } = await tsctl(['get', '/app/name', '-w', 'table'], { terminal: { columns: 60 } })
  const value = /VALUE {2,}([\s\S]*?)\n[A-Z]/.exec(plain(`${stdout}`))?.[1] ?? ''
  expect(value.replace(/\n {2,}/g, '').replaceAll(' ', '')).toBe(long.replaceAll(' ', ''))
})

test('status on a narrow terminal says what is left out', async () => {
  const { stdout, stderr } = await tsctl(['status'], { terminal: { columns: 60 } })
  const lines = plain(`${stdout}`).split('\n')
  expect(lines.filter((line) => textWidth(line) > 60)).toEqual([])
  expect(stderr).toMatch(/^columns hidden: ROUND TRIP.*; use -w table$/m)
})

test('a table that grows keeps its widths', () => {
  const columns = [
    { name: 'key', isLeftAligned: true, value: ({ key }: { key: string }) => key },
    { name: 'revision', value: ({ revision }: { revision: number }) => revision },
  ]
  // The rows are made for these columns.
  const table = newStreamingTable(columns as never, {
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

test('texts are folded and cut by the columns that they take', () => {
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
])('watch on a terminal draws its table in %s', async (style, start) => {
  const args = ['watch', '/app/port', '--rev=1', '--count=1', '-w', 'table', '--table-style', style]
  const { stdout } = await tsctl(args, { terminal: { columns: 120 } })
  expect(plain(`${stdout}`).replace(/PUT +/, 'PUT ')).toMatch(start)
})
