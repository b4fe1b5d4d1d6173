// yaml.ts: rows as YAML: one sequence, in which each row is a mapping. The layout is kubectl's.
//
//     - key: /app/config
//       value: |
//         debug: true
//       modRevision: 12
//
// Written here, because the library takes a hundred times as long for a row, and leaves texts such
// as `=` and `0o7` unquoted, which readers of YAML 1.1 do not take for texts.
import type { RowFormat } from './result.js'
import { encodeField, formatJson, isList, type Value } from './value.js'

/** One value as a document. */
export const formatYaml = (value: Value): string => formatItem(value, '')

export const newYaml = (): RowFormat => (columns) => {
  let isEmpty = true
  return {
    row(out, row) {
      isEmpty = false
      const fields = columns.map((column) =>
        formatField(column.name, column.value(row), indentStep),
      )
      out.text(`- ${fields.filter((text) => text !== '').join(indentStep) || '{}\n'}`)
    },
    end: (out) => isEmpty && out.ascii('[]\n'),
  }
}

const indentStep = '  '

/** `name: value`, whose further lines have this indent or a deeper one; nothing without a value. */
function formatField(name: string, value: Value, indent: string): string {
  if (value === undefined) return ''
  const [encodedName, encoded] = encodeField(name, value)
  return `${formatString(encodedName)}:${formatFieldValue(encoded, indent)}`
}

function formatFieldValue(value: Value, indent: string): string {
  if (typeof value !== 'object' || value === null)
    return ` ${formatScalar(value, indent + indentStep)}\n`
  if (isList(value)) return value.length === 0 ? ' []\n' : `\n${indent}${formatItem(value, indent)}`
  const text = formatItem(value, indent + indentStep)
  return text === '{}\n' ? ` ${text}` : `\n${indent}${indentStep}${text}`
}

/** What stands behind `- `, where an object begins with its first field. */
function formatItem(value: Value, indent: string): string {
  if (typeof value !== 'object' || value === null) return `${formatScalar(value, indent)}\n`
  if (value instanceof Uint8Array) return formatItem(encodeField('', value)[1], indent)
  if (isList(value)) {
    const items = value.map((item) => `- ${formatItem(item, indent + indentStep)}`)
    return items.length === 0 ? '[]\n' : items.join(indent)
  }
  const fields = Object.entries(value).map(([name, item]) => formatField(name, item, indent))
  return fields.filter((text) => text !== '').join(indent) || '{}\n'
}

function formatScalar(value: Value, indent: string): string {
  if (typeof value === 'string')
    return canUseBlockScalar(value) ? formatBlockScalar(value, indent) : formatString(value)
  // YAML 1.1 knows no exponent without a point: 1e+21 would be a text.
  return typeof value === 'number' ? String(value).replace(/^(-?\d+)e/, '$1.0e') : formatJson(value)
}

/** Cannot be taken for anything but a text: it begins with a letter, and no mark ends it. */
const plainScalarPattern = /^[A-Za-z_/](?:[\w./@%+=~,-]|[: ](?=[\w/]))*$/

const reservedWordPattern = /^(?:y|n|yes|no|on|off|true|false|null)$/i

const formatString = (text: string): string =>
  plainScalarPattern.test(text) && !reservedWordPattern.test(text) ? text : formatJson(text)

/** Several lines that a person can read as they are. */
const canUseBlockScalar = (text: string): boolean =>
  text.includes('\n') && !/^\s|\n[ \t]+$/.test(text) && !blockUnsafePattern.test(text)

const blockUnsafePattern =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is sought.
  /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/

/** The sign says what becomes of the line feeds at the end: one, none or all are kept. */
function formatBlockScalar(text: string, indent: string): string {
  const chompingIndicator = text.endsWith('\n\n') ? '+' : text.endsWith('\n') ? '' : '-'
  const lines = text.replace(/\n$/, '').split('\n')
  return `|${chompingIndicator}\n${lines.map((line) => (line === '' ? '' : indent + line)).join('\n')}`
}
