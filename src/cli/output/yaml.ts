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
import { field, isList, jsonText, type Value } from './value.js'

/** One value as a document. */
export const yamlText = (value: Value): string => itemText(value, '')

export const newYaml = (): RowFormat => (columns) => {
  let isEmpty = true
  return {
    row(out, row) {
      isEmpty = false
      const fields = columns.map((column) => fieldText(column.name, column.value(row), inner))
      out.text(`- ${fields.filter((text) => text !== '').join(inner) || '{}\n'}`)
    },
    end: (out) => isEmpty && out.ascii('[]\n'),
  }
}

const inner = '  '

/** `name: value`, whose further lines have this indent or a deeper one; nothing without a value. */
function fieldText(name: string, value: Value, indent: string): string {
  if (value === undefined) return ''
  const [shownName, shown] = field(name, value)
  return `${stringText(shownName)}:${valueText(shown, indent)}`
}

function valueText(value: Value, indent: string): string {
  if (typeof value !== 'object' || value === null) return ` ${scalar(value, indent + inner)}\n`
  if (isList(value)) return value.length === 0 ? ' []\n' : `\n${indent}${itemText(value, indent)}`
  const text = itemText(value, indent + inner)
  return text === '{}\n' ? ` ${text}` : `\n${indent}${inner}${text}`
}

/** What stands behind `- `, where an object begins with its first field. */
function itemText(value: Value, indent: string): string {
  if (typeof value !== 'object' || value === null) return `${scalar(value, indent)}\n`
  if (value instanceof Uint8Array) return itemText(field('', value)[1], indent)
  if (isList(value)) {
    const items = value.map((item) => `- ${itemText(item, indent + inner)}`)
    return items.length === 0 ? '[]\n' : items.join(indent)
  }
  const fields = Object.entries(value).map(([name, one]) => fieldText(name, one, indent))
  return fields.filter((text) => text !== '').join(indent) || '{}\n'
}

function scalar(value: Value, indent: string): string {
  if (typeof value === 'string')
    return isBlock(value) ? blockText(value, indent) : stringText(value)
  // YAML 1.1 knows no exponent without a point: 1e+21 would be a text.
  return typeof value === 'number' ? String(value).replace(/^(-?\d+)e/, '$1.0e') : jsonText(value)
}

/** Cannot be taken for anything but a text: it begins with a letter, and no mark ends it. */
const plain = /^[A-Za-z_/](?:[\w./@%+=~,-]|[: ](?=[\w/]))*$/

const otherWords = /^(?:y|n|yes|no|on|off|true|false|null)$/i

const stringText = (text: string): string =>
  plain.test(text) && !otherWords.test(text) ? text : jsonText(text)

/** Several lines that a person can read as they are. */
const isBlock = (text: string): boolean =>
  text.includes('\n') && !/^\s|\n[ \t]+$/.test(text) && !notInBlocks.test(text)

const notInBlocks =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is sought.
  /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/

/** The sign says what becomes of the line feeds at the end: one, none or all are kept. */
function blockText(text: string, indent: string): string {
  const sign = text.endsWith('\n\n') ? '+' : text.endsWith('\n') ? '' : '-'
  const lines = text.replace(/\n$/, '').split('\n')
  return `|${sign}\n${lines.map((line) => (line === '' ? '' : indent + line)).join('\n')}`
}
