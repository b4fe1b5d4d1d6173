// format.ts: the choice of a format by its name.
//
// formatFor is async because a format is only loaded when it is asked for; print itself is
// synchronous in every format. A format is chosen before the request and may refuse a result after
// it: etcdctl stores the key of `put k v -w table` and then fails, and scripts may count on that.
import {
  type Format,
  type FormatSettings,
  hasColumns,
  isRowFormat,
  UnsupportedFormatError,
} from './result.js'

/** Finds the format by its exact name. Throws UnsupportedFormatError for any other. */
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
