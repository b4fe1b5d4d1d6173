// This module loads an output format by its --write-out name.
//
// `loadFormat()` is async because formats are loaded lazily; `print()` is synchronous in every
// format. A format is selected before the request is sent, but may reject the result afterward.
// etcdctl also stores the key of `put k v -w table` and then fails, and scripts may rely on that.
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
      return (await import('./simple.js')).newSimple(settings)
    case 'json':
      return (await import('./json.js')).newJson(settings)
    case 'fields':
      return (await import('./fields.js')).newFields(settings)
    case 'protobuf':
      return (await import('./protobuf.js')).newProtobuf()
    case 'table':
      return (await import('./table.js')).newTable(settings)
    default:
      if (!isRowFormat(name)) throw UnsupportedFormatError.unknownName(name)
      return (await import('./result-rows.js')).newRowBasedFormat(name, settings)
  }
}
