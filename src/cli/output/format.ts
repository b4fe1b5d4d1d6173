// This module loads an output format by its --write-out name.
//
// `loadFormat()` is async because formats are loaded lazily; `print()` is synchronous in every
// format. A format is selected before the request is sent, but may reject the result afterward, so
// `member add … -w fields` adds the member and then fails. etcdctl does the same, and scripts may
// rely on that.
import {
  type Format,
  type FormatSettings,
  isRowFormat,
  requireSelectableFormat,
  UnsupportedFormatError,
} from './result.js'

/** Loads the format with exactly this name. Throws `UnsupportedFormatError` if there is none. */
export async function loadFormat(name: string, settings: FormatSettings): Promise<Format> {
  requireSelectableFormat(name, settings)
  if (isRowFormat(name) || (name === 'simple' && settings.columns?.length)) {
    return (await import('./result-rows.js')).createRowBasedFormat(name, settings)
  }
  switch (name) {
    case 'simple':
      return loadSimpleFormat(settings)
    case 'json':
      return (await import('./formats/json.js')).createJsonFormat(settings)
    case 'fields':
      return (await import('./formats/fields.js')).createFieldsFormat(settings)
    case 'protobuf':
      return (await import('./formats/protobuf.js')).createProtobufFormat()
    case 'table':
      return (await import('./formats/table.js')).createTableFormat(settings)
    default:
      throw UnsupportedFormatError.unknownName(name)
  }
}

async function loadSimpleFormat(settings: FormatSettings): Promise<Format> {
  const format = (await import('./formats/simple.js')).createSimpleFormat(settings)
  if (!settings.query?.hasConditions) return format
  const { withMatchingRows } = await import('./columns/result-columns.js')
  return {
    print(result) {
      const matching = withMatchingRows(result, settings)
      return matching === undefined ? { stdout: '' } : format.print(matching)
    },
  }
}
