// This module loads the code of the format that an `OutputPlan` has chosen.
//
// Formats are loaded lazily, but `print()` is synchronous in each. A format is loaded before the
// request is sent, but may reject the result afterward, so `member add … -w fields` adds the member
// and then fails. etcdctl does the same, and scripts may rely on that.
import { jsonArrayFormat } from './format-traits.js'
import type { OutputPlan } from './plan.js'
import {
  type Format,
  type FormatSettings,
  type RowFormat,
  UnsupportedFormatError,
} from './result.js'
import { loadPickRows } from './stages.js'

type Loaders<T> = Partial<Record<string, (settings: FormatSettings) => Promise<T>>>

/** These formats print a response as a whole. */
const responseFormats: Loaders<Format> = {
  simple: async (it) => (await import('./formats/simple.js')).createSimpleFormat(it),
  json: async (it) => (await import('./formats/json.js')).createJsonFormat(it),
  fields: async (it) => (await import('./formats/fields.js')).createFieldsFormat(it),
  protobuf: async () => (await import('./formats/protobuf.js')).createProtobufFormat(),
}

const loadJsonArray = async () => (await import('./formats/json-rows.js')).createJsonArrayFormat()

const rowFormats: Loaders<RowFormat> = {
  json: loadJsonArray,
  'json-array': loadJsonArray,
  jsonl: async () => (await import('./formats/json-rows.js')).createJsonLinesFormat(),
  yaml: async () => (await import('./formats/yaml.js')).createYamlFormat(),
  csv: async (it) => (await import('./formats/csv.js')).createCsvFormat(it),
  markdown: async (it) => (await import('./formats/markdown.js')).createMarkdownFormat(it),
  table: async (it) => (await import('./formats/table.js')).createTableRowFormat(it),
  'tab-separated': async (it) =>
    (await import('./formats/tab-separated.js')).createTabSeparatedFormat(it),
}

/** Throws `UnsupportedFormatError` if the format cannot print rows. */
export async function loadRowFormat({ format }: OutputPlan, settings: FormatSettings) {
  const load = rowFormats[format.name]
  if (format.isKnown && load !== undefined) return load(settings)
  throw UnsupportedFormatError.unsupportedResult(format.name)
}

/** Returns the format for responses. Unless the plan `isRaw`, `onCount` gets the count of each. */
export async function loadFormat(
  plan: OutputPlan,
  settings: FormatSettings,
  onCount: (rowCount: number) => void = () => undefined,
): Promise<Format> {
  const { name, isKnown, isFitted } = plan.format
  if (!isKnown) throw UnsupportedFormatError.unknownName(name)
  const responseFormat = await responseFormats[name]?.(settings)
  if (responseFormat && plan.isRaw) return responseFormat
  const { withStages, asCount, asResponse, asOneList, asWholeList } = await import(
    './result-rows.js'
  )
  const stages = { plan, settings, onCount, pickRows: await loadPickRows(plan) }
  if (plan.isCountOnly) return withStages(asCount, stages)
  if (responseFormat) return withStages(asResponse(responseFormat, plan), stages)
  if (!isFitted) {
    const asList = plan.format === jsonArrayFormat ? asWholeList : asOneList
    return withStages(asList(await loadRowFormat(plan, settings)), stages)
  }
  const { createTableFormat } = await import('./formats/table.js')
  return withStages(await createTableFormat(settings), stages)
}
