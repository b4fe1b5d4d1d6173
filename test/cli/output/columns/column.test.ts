// Tests that no format prints a named-only column by default. Scripts read fields by position.
import { expect, onTestFinished, test } from 'vitest'
import { layOutTable } from '../../../../src/cli/commands/top/text-table.js'
import {
  hashKvColumns,
  snapshotHashKvColumns,
  snapshotStatusColumns,
} from '../../../../src/cli/output/columns/cluster-columns.js'
import {
  type Column,
  formatRowLine,
  toRowObject,
} from '../../../../src/cli/output/columns/column.js'
import { memberColumns } from '../../../../src/cli/output/columns/member-columns.js'
import { healthColumns } from '../../../../src/cli/output/columns/result-columns.js'
import { type FormatName, formatNames } from '../../../../src/cli/output/format-traits.js'
import { type Result, UnsupportedFormatError } from '../../../../src/cli/output/result.js'
import { SelectionError } from '../../../../src/cli/output/selection/selection-error.js'
import { loadFormat } from '../planned.js'
import { samples } from '../samples.js'

const extra: Column<unknown> = { name: 'extra', isNamedOnly: true, value: () => 'requested' }

test('a line, an object and a table of `top` leave out a named-only column', () => {
  const columns = [{ name: 'a', value: () => 1 }, extra, { name: 'b', value: () => 2 }]
  expect(formatRowLine(columns, {})).toBe('1, 2\n')
  expect(toRowObject(columns, {})).toEqual({ a: 1, b: 2 })
  expect(layOutTable(columns, [{}], { width: 80, hex: false }).lines).toEqual(['A  B', '1  2'])
})

async function print(result: Result, name: FormatName, columns: string[] = []): Promise<string> {
  const format = await loadFormat(name, { hex: false, tableStyle: 'ascii', color: false, columns })
  try {
    return `${format.print(result).stdout}${format.end?.().stdout ?? ''}`
  } catch (error) {
    if (error instanceof UnsupportedFormatError || error instanceof SelectionError)
      return error.message
    throw error
  }
}

test.each<[keyof typeof samples, readonly Column<never>[]]>([
  ['memberList', memberColumns],
  ['endpointHealth', healthColumns],
  ['endpointHashKv', hashKvColumns],
  ['snapshotStatus', snapshotStatusColumns],
  ['snapshotHashKv', snapshotHashKvColumns],
])('a new named-only column of %s changes no format until it is named', async (kind, columns) => {
  const result = Object.values(samples[kind])[0] as Result
  const printAll = () => Promise.all(formatNames.map((name) => print(result, name)))
  const before = await printAll()
  // The test extends the real list, as a change of the source would.
  const list = columns as Column<never>[]
  list.push(extra)
  onTestFinished(() => void list.pop())
  expect(await printAll()).toEqual(before)
  expect(await print(result, 'csv', ['extra'])).toContain('extra\n"requested"\n')
})
