// This module decides whether JSON Lines are the items of `get -w json`, as `jq -c '.kvs[]'` prints
// them. Those are base64, unless the script has decoded them. Text such as `/app` is valid base64
// too, so one decision covers the whole file.
import { type RowFields, readJsonRows } from '../export/export-file.js'
import { startOfText, type TextInput } from '../export/text-lines.js'
import { encodedKeysMessage, isDumpItem, isPrintableText, looksEncoded } from './dump-items.js'

export interface DumpRows {
  /** Whether the fields `key` and `value` must be decoded. */
  readonly isBase64: boolean
  /** Set if they are read as text although they may be base64. */
  readonly doubt: string | undefined
  readonly hasValues: boolean
}

/**
 * Returns undefined unless the first row is an item of `get -w json`, or the rows seem to be the
 * items of `consul kv export`, which have integer flags, plain keys and base64 values, or items
 * that have lost their revisions.
 */
export async function examineDumpRows(text: TextInput): Promise<DumpRows | undefined> {
  const keys = new FieldTally()
  const values = new FieldTally()
  let isConsul = false
  for await (const { rows } of readJsonRows(text, startOfText)) {
    for (const { fields } of rows) {
      if (keys.count === 0 && !isDumpItem(fields, { position: 'lines' })) {
        isConsul = Number.isInteger(fields.flags)
        if (!isConsul) return examineBareRows(rows, text)
      }
      keys.add(fields.key)
      if (fields.value) values.add(fields.value)
    }
  }
  if (isConsul && !(values.isAllBase64 && values.count > 0)) return undefined
  const isAllBase64 = keys.isAllBase64 && values.isAllBase64
  const isBase64 = !isConsul && isAllBase64 && keys.printableCount === keys.count
  const hasValues = values.count > 0
  const hasEncodedValues = hasValues && values.printableCount === values.count
  const isInDoubt =
    isConsul || (!isBase64 && (isAllBase64 || keys.printableCount > 0 || hasEncodedValues))
  const doubt =
    `${text.name} has keys or values that may be base64, but all would be read as they are ` +
    'written; to decode them, name each such field keyBase64 or valueBase64'
  return { isBase64, hasValues, doubt: isInDoubt ? doubt : undefined }
}

/** The first rows are enough. `get -w jsonl`, which writes `modRevision`, never encodes `key`. */
function examineBareRows(
  rows: readonly { fields: RowFields }[],
  { name }: TextInput,
): DumpRows | undefined {
  const keys = rows.map(({ fields }) => ('modRevision' in fields ? '' : `${fields.key}`))
  if (!looksEncoded(keys)) return undefined
  return { isBase64: false, hasValues: true, doubt: `${name}: ${encodedKeysMessage}` }
}

/** Returns the row with the field names of `get -w jsonl`. etcd omits an empty value. */
export function renameEncodedFields(
  { key, value, ...others }: RowFields,
  { hasValues }: DumpRows,
): RowFields {
  return { ...others, keyBase64: key, ...(hasValues && { valueBase64: value ?? '' }) }
}

class FieldTally {
  count = 0
  isAllBase64 = true
  /** The number of fields that are the base64 of printable text. */
  printableCount = 0

  add(field: unknown): void {
    this.count++
    const bytes = Buffer.from(typeof field === 'string' ? field : '', 'base64')
    if (bytes.toString('base64') !== field) this.isAllBase64 = false
    else if (isPrintableText(bytes)) this.printableCount++
  }
}
