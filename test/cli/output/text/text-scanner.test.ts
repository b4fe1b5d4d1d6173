// Tests that the scan of a cell's bytes changes no output: every format prints the same as it does
// when no text counts as plain, and its rules for strings do all the work.
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { createHistoryWriter } from '../../../../src/cli/output/changes/history-lines.js'
import { createValueComparer } from '../../../../src/cli/output/changes/value-comparer.js'
import { keyValueColumns } from '../../../../src/cli/output/columns/key-value-columns.js'
import { loadRowFormat } from '../../../../src/cli/output/format.js'
import { OutputBuffer } from '../../../../src/cli/output/output-buffer.js'
import { notPlain, TextScanner } from '../../../../src/cli/output/text/text-scanner.js'
import { createKeyValue } from '../../../../src/data/keyspace/key-values.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { settings } from '../rows.js'

const ordinary = [...'aZ1/{é°я漢あ한אبक😀⚠𝒜']
const special = [
  ...' "\\`|:=-+~’“＝−🫠🫩🏽🇯ำ',
  ...'\t\n\r\0\x1b\x1f\x7f\x85\xa0\xad\u0301\u0378\u061c\u094d\u200b\u200c\u200d\u2028\u202e',
  ...'\u3000\ufe0f\ufeff\ufffd\uffff\u{e0001}\u{10ffff}',
]
const invalid = ['c3', 'a9', 'c1a1', 'e6bc', 'eda080', 'f09fab', 'f4908080', 'ff']

const unit = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom(...ordinary).map((it) => Buffer.from(it)) },
  { weight: 4, arbitrary: fc.constantFrom(...special).map((it) => Buffer.from(it)) },
  // These lengths reach the limits of a preview, of the loops and of a cell.
  { weight: 2, arbitrary: fc.nat(3).map((it) => Buffer.from('word'.repeat(14 + it).slice(it))) },
  { weight: 1, arbitrary: fc.integer({ min: 250, max: 600 }).map((it) => Buffer.alloc(it, 'x')) },
  { weight: 1, arbitrary: fc.constantFrom(...invalid).map((it) => Buffer.from(it, 'hex')) },
)
const cell = fc.array(unit, { maxLength: 5 }).map((units) => Buffer.concat(units))
const numRuns = repetitions({ always: 400, all: 4000 })
const rows = [
  ...fc.sample(fc.tuple(cell, cell), { seed: 1, numRuns }),
  ...special.flatMap((it) => [it, `${it}=`, `a${it}`, `a${it}a`, `${'x'.repeat(600)}${it}abcd`]),
  ...['yes', 'é'.repeat(5001)],
].map((it) => {
  const [key, value] = typeof it === 'string' ? [Buffer.from(it), Buffer.from(it)] : it
  return createKeyValue({ key, value, lease: 0n })
})

/** Returns the lines of the output, with one character for each byte. */
function print(writer, list, { isTerminal }): string[] {
  const out = new OutputBuffer({ hex: false, quotesUnprintable: isTerminal })
  for (const row of list) writer.writeRow(out, row)
  writer.end?.(out, {})
  const chunks = out.stream(writer.drawBuffered?.() ?? [])
  return Array.from(chunks, (it) => it.toString('latin1'))
    .join('')
    .split('\n')
}

function expectSameWithoutScan(printRows: () => string[]): void {
  using measure = vi.spyOn(TextScanner.prototype, 'measure')
  const scanned = printRows()
  expect(measure.mock.results.some(({ value }) => value > 0)).toBe(true)
  measure.mockReturnValue(notPlain)
  const unscanned = printRows()
  const index = scanned.findIndex((line, at) => line !== unscanned[at])
  expect([scanned.length, scanned[index]]).toEqual([unscanned.length, unscanned[index]])
}

test.each([
  ...['csv', 'json', 'jsonl', 'yaml', 'markdown', 'tab-separated'].flatMap((name) => [
    { name, isTerminal: false },
    { name, isTerminal: true },
  ]),
  { name: 'table', isTerminal: false },
  { name: 'table', isTerminal: false, imitatesEtcdctl: true },
])('the scan does not change %j', async ({ name, ...options }) => {
  const plan = { format: { name, isKnown: true } }
  const format = await loadRowFormat(plan, { ...settings, ...options })
  const columns = keyValueColumns().slice(0, 2)
  // A long cell would make every line of a table long.
  const list = name === 'table' ? rows.slice(0, -1) : rows
  expectSameWithoutScan(() => print(format(columns), list, options))
})

test('the scan does not change the lines of history', () => {
  const layout = { comparer: createValueComparer(), withDiff: false, withKey: true }
  const writer = { writeRow: createHistoryWriter(layout) }
  const changes = rows.map((kv) => ({ event: 'PUT', kv }))
  expectSameWithoutScan(() => print(writer, changes, { isTerminal: false }))
})

test('each character is judged once, and the widths are added', () => {
  const judged: string[] = []
  const isPlain = (character: string): boolean => judged.push(character) > 0 && character !== '\n'
  const scanner = new TextScanner({ isPlain, widthOf: (it) => (it === 'é' ? 1 : 2) })
  const widths = ['é漢😀 é漢😀', 'a\né', 'a\n', ''].map((it) => scanner.measure(Buffer.from(it)))
  expect(widths).toEqual([11, notPlain, notPlain, 0])
  expect(judged).toEqual([...'é漢😀\n'])
  scanner.measure(Buffer.from('aя漢😀'))
  expect(scanner.lastLength).toBe('aя漢😀'.length)
})
