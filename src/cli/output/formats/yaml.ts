// This module implements the yaml format: one sequence in which each row is a mapping, laid out as
// kubectl does.
//
//     - key: /app/config
//       value: |
//         debug: true
//       modRevision: 12
//
// The module does not use the YAML library, for two reasons. The library takes a hundred times as
// long per row. It also leaves strings such as `=` and `0o7` unquoted, and YAML 1.1 parsers then do
// not read them as strings.
import { isUtf8 } from 'node:buffer'
import { JsonText } from '../../../data/values/json-text.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import { encodeField, formatJson, isList, isPlainInJson, type Value } from '../columns/value.js'
import type { OutputBuffer } from '../output-buffer.js'
import type { RowFormat } from '../result.js'
import { TextScanner } from '../text/text-scanner.js'

/** Formats one value as a YAML document. */
export const formatYaml = (value: Value): string => formatItem(value, '')

export const createYamlFormat = (): RowFormat => (columns) => {
  // Each name is encoded once, with one character for each byte, which is what `ascii()` copies.
  const fields = columns.map((column) => {
    const name = column.customTitle ?? column.name
    return { column, name, label: Buffer.from(`${formatString(name)}: `).toString('latin1') }
  })
  let isEmpty = true
  return {
    writeRow(out, row) {
      isEmpty = false
      let start = '- '
      for (const { column, name, label } of fields) {
        const value = column.value(row)
        if (value === undefined) continue
        out.ascii(start)
        start = indentStep
        if (value instanceof Uint8Array && scanner.isPlain(value)) {
          writeLine(out.ascii(label), value).ascii('\n')
          continue
        }
        const field =
          value instanceof Uint8Array && isUtf8(value) ? bufferView(value).toString() : value
        if (Number.isSafeInteger(field)) out.ascii(label).ascii(String(field)).ascii('\n')
        else if (isScalar(field))
          out.ascii(label).text(formatScalar(field, blockIndent)).ascii('\n')
        else out.text(formatField(name, field, indentStep))
      }
      if (start !== indentStep) out.ascii('- {}\n')
    },
    end: (out) => isEmpty && out.ascii('[]\n'),
  }
}

/** A string in double quotes is written as in JSON. */
const scanner = new TextScanner({ isPlain: isPlainInJson })

/** Like `formatString()`, for plain text. Text with a byte outside ASCII always needs quotes. */
const writeLine = (out: OutputBuffer, bytes: Uint8Array): OutputBuffer =>
  needsQuotes(bufferView(bytes).toString('latin1')) ? out.jsonString(bytes) : out.bytes(bytes)

const indentStep = '  '

/** The indentation of the lines of a block scalar that is a field of a row. */
const blockIndent = indentStep.repeat(2)

/**
 * Formats `name: value`, with continuation lines indented by at least `indent`. Returns an empty
 * string if the value is undefined.
 */
function formatField(name: string, value: Value, indent: string): string {
  if (value === undefined) return ''
  const [encodedName, encoded] = encodeField(name, value)
  return `${formatString(encodedName)}:${formatFieldValue(encoded, indent)}`
}

/** Formats what follows the colon of a field, up to and including the last line feed. */
export function formatFieldValue(value: Value, indent: string): string {
  if (isScalar(value)) return ` ${formatScalar(value, indent + indentStep)}\n`
  const items = itemsOf(value)
  if (items) return items.length === 0 ? ' []\n' : `\n${indent}${formatItem(items, indent)}`
  const text = formatItem(value, indent + indentStep)
  return text === '{}\n' ? ` ${text}` : `\n${indent}${indentStep}${text}`
}

/**
 * Formats a value as it appears after `- `, where a mapping starts with its first field on the same
 * line.
 */
function formatItem(value: Value, indent: string): string {
  if (isScalar(value)) return `${formatScalar(value, indent)}\n`
  if (value instanceof Uint8Array) return formatItem(encodeField('', value)[1], indent)
  const items = itemsOf(value)?.map((item) => `- ${formatItem(item, indent + indentStep)}`)
  if (items) return items.length === 0 ? '[]\n' : items.join(indent)
  const entries = value instanceof JsonText ? [...value.children()] : Object.entries(value ?? {})
  const fields = entries.map(([name, item]) => formatField(name, item, indent))
  return fields.filter((text) => text !== '').join(indent) || '{}\n'
}

const isScalar = (value: Value): boolean =>
  value instanceof JsonText ? value.type === 'scalar' : typeof value !== 'object' || value === null

/** Returns undefined if the value is not a list. */
function itemsOf(value: Value): readonly Value[] | undefined {
  if (isList(value)) return value
  const isArray = value instanceof JsonText && value.type === 'array'
  return isArray ? [...value.children().values()] : undefined
}

/** Formats a scalar. A block scalar's lines are indented by `indent`. */
export function formatScalar(value: Value, indent: string): string {
  if (typeof value === 'string')
    return canUseBlockScalar(value) ? formatBlockScalar(value, indent) : formatString(value)
  if (value instanceof JsonText && value.text.startsWith('"'))
    return formatScalar(String(JSON.parse(value.text)), indent)
  // YAML 1.1 reads 1e21 as a string. It requires a decimal point, and a sign in the exponent.
  return formatJson(value).replace(
    /^(-?\d+)(\.\d+)?(e)([+-])?/i,
    (_match, digits, fraction = '.0', e, sign = '+') => digits + fraction + e + sign,
  )
}

/**
 * Matches a string that is safe without quotes: it starts with a letter, underscore or slash, and
 * does not end with a colon or space.
 */
const plainScalarPattern = /^[A-Za-z_/](?:[\w./@%+=~,-]|[: ](?=[\w/]))*$/

const reservedWordPattern = /^(?:y|n|yes|no|on|off|true|false|null)$/i

/** Formats text on one line, with quotes unless every YAML parser reads it as a string. */
export const formatString = (text: string): string => (needsQuotes(text) ? formatJson(text) : text)

const needsQuotes = (text: string): boolean =>
  !plainScalarPattern.test(text) || reservedWordPattern.test(text)

/** Returns whether the text has several lines and can be written as a literal block scalar. */
const canUseBlockScalar = (text: string): boolean =>
  text.includes('\n') && !/^\s|\n[ \t]+$/.test(text) && !blockUnsafePattern.test(text)

const blockUnsafePattern =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: this must match control characters.
  /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/

/**
 * Formats a literal block scalar. Its chomping indicator specifies whether one trailing newline is
 * kept, none (-) or all (+).
 */
function formatBlockScalar(text: string, indent: string): string {
  const chompingIndicator = text.endsWith('\n\n') ? '+' : text.endsWith('\n') ? '' : '-'
  const lines = text.replace(/\n$/, '').split('\n')
  const indentedLines = lines.map((line) => (line === '' ? '' : indent + line))
  return `|${chompingIndicator}\n${indentedLines.join('\n')}`
}
