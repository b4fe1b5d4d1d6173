// This module loads an output format by its --write-out name.
//
// `loadFormat()` is async because formats are loaded lazily; `print()` is synchronous in every
// format. A format is selected before the request is sent, but may reject the result afterward, so
// `put k v -w table` stores the key and then fails. etcdctl does the same, and scripts may rely on
// that.
import {
  type Format,
  type FormatSettings,
  hasColumns,
  isRowFormat,
  UnsupportedFormatError,
} from './result.js'

/** Loads the format with exactly this name. Throws `UnsupportedFormatError` if there is none. */
export async function loadFormat(name: string, settings: FormatSettings): Promise<Format> {
  if (settings.columns?.length && !hasColumns(name))
    throw UnsupportedFormatError.columnsUnsupported(name)
  switch (name) {
    case 'simple':
      return (await import('./simple.js')).createSimpleFormat(settings)
    case 'json':
      return (await import('./json.js')).createJsonFormat(settings)
    case 'fields':
      return (await import('./fields.js')).createFieldsFormat(settings)
    case 'protobuf':
      return (await import('./protobuf.js')).createProtobufFormat()
    case 'table':
      return (await import('./table.js')).createTableFormat(settings)
    default:
      if (!isRowFormat(name)) throw UnsupportedFormatError.unknownName(name)
      return (await import('./result-rows.js')).createRowBasedFormat(name, settings)
  }
}
