// rows.ts: values as the one column of rows, through a format of rows.

import { loadFormat } from '../../../src/cli/output/format.js'
import type { FormatSettings } from '../../../src/cli/output/result.js'
import { formatRowList } from '../../../src/cli/output/row-list.js'
import type { Value } from '../../../src/cli/output/value.js'

export const settings: FormatSettings = { hex: false, tableStyle: 'ascii', color: false }

/** Every value in a row of its own, in the column `a`. */
export async function rowsOf(name: string, values: readonly Value[]): Promise<string> {
  await loadFormat(name, settings)
  const columns = [{ name: 'a', value: ({ value }: { value: Value }) => value }]
  const batches = [values.map((value) => ({ value }))]
  const pieces: Buffer[] = []
  const list = { columns, batches, simple: () => undefined }
  for await (const piece of formatRowList(list, name, settings)) pieces.push(Buffer.from(piece))
  return Buffer.concat(pieces).toString()
}

export const bytes = (text: string): Buffer => Buffer.from(text)
