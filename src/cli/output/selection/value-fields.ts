// This module implements the columns `value.PATH`, each of which is a field of a JSON value or of a
// Kubernetes object, and `value.*`, which stands for all fields that the values have.

import { isEncrypted } from '../../../data/kubernetes/encryption-header.js'
import { JsonText } from '../../../data/values/json-text.js'
import { textOf } from '../../../data/values/value-kind.js'
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column, StoredValue } from '../columns/column.js'
import type { FieldUse, Finding } from '../columns/query-types.js'
import { type Decode, formatJson, type Value } from '../columns/value.js'
import { UnsupportedFormatError } from '../result.js'
import { displayText } from '../text/display-text.js'
import { escapeName, splitFieldName } from './field-names.js'
import {
  childrenOf,
  type FieldPath,
  fieldAt,
  parseFieldPath,
  withoutIndexBrackets,
} from './field-path.js'
import { describeMissingFields, MissingField } from './missing-field.js'
import { isPathOf } from './select-rows.js'

/** Unless a result depends on it, only the first values are searched for a misspelled field. */
const searchedDocumentsMax = 1000

/** Values with more names than this are maps, whose table would have mostly empty cells. */
const expandedColumnsMax = 1000

/** A template begins with `{{`. A byte order mark and UTF-16 do not make JSON plain text. */
const objectStartPattern = /^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)?[ \t\r\n\0[]*\{(?!\0?\{)/
/** This is the start of an object, or of a list of objects, that was encoded twice. */
const quotedObjectPattern = /^"(?:[ []|\\[nrt])*\{(?: |\\[nrt])*\\"/
const objectStartBytesMax = 256

const noKey = new Uint8Array()

type FieldSource<Row> = (row: Row) => StoredValue | undefined

/** Reads the fields of values for one run of a command. It decodes each row's value once. */
export class FieldReader {
  readonly #decode: Decode
  readonly #searchedMax: number
  /** The requested fields that no value has had yet, by column name. */
  readonly #unseenFields = new Map<string, MissingField>()
  readonly #requestedNames = new Set<string>()
  #valueCount = 0
  #documentCount = 0
  #firstUnreadable: string | undefined
  #lastRow: unknown
  #lastDocument: Value
  #lastProblem: string | undefined

  constructor(decode: Decode, { searchesAllValues = false } = {}) {
    this.#searchedMax = searchesAllValues ? Infinity : searchedDocumentsMax
    this.#decode = decode
  }

  /** Returns the column for a name such as `value.host`, or undefined for any other name. */
  findColumn<Row>(offered: readonly Column<Row>[], typedName: string, use: FieldUse = {}) {
    const parent = offered.find((column) => isPathOf(column, typedName))
    const source = parent?.fieldSource
    if (parent === undefined || source === undefined) return undefined
    const pathText = withoutIndexBrackets(splitFieldName(typedName)?.pathText ?? '')
    const name = `${parent.name}.${pathText}`
    const path = parseFieldPath(pathText)
    if (path.includes('')) {
      const rule = 'dots separate names, as in value.db.host, and \\. is a dot in a name'
      throw new UnsupportedFormatError(`${quoteGoString(name)} has an empty name; ${rule}`)
    }
    const column = this.#createColumn(name, path, source)
    const isStar = use.expandsStar === true && path.at(-1) === '*' && name.endsWith('.*')
    const needed = isStar ? path.slice(0, -1) : path
    if (!this.#requestedNames.has(name))
      this.#unseenFields.set(name, new MissingField(isStar ? name.slice(0, -2) : name, needed, use))
    this.#requestedNames.add(name)
    if (!isStar) return column
    const expand = (rows: readonly Row[]): readonly Column<Row>[] => {
      const names = this.#listNames(rows, needed, source)
      const nameOf = (it: string): string =>
        name.slice(0, -1) + (it === '*' ? '\\*' : escapeName(it))
      const columns = names.map((it) => this.#createColumn(nameOf(it), [...needed, it], source))
      return columns.length > 0 ? columns : [column]
    }
    return { ...column, expand }
  }

  /** Returns a column of whole values that says which of them are encrypted. */
  observeEncryption<Row>(column: Column<Row>): Column<Row> {
    const { fieldSource, value } = column
    if (fieldSource === undefined) return column
    function describeUnreadable(row: Row): string | undefined {
      const stored = fieldSource?.(row)
      if (stored === undefined || !isEncrypted(stored.value)) return undefined
      const shown = value(row)
      const isDecrypted = typeof shown === 'object' && !(shown instanceof Uint8Array)
      return isDecrypted ? undefined : 'has an encrypted value'
    }
    return { ...column, describeUnreadable }
  }

  /** Forgets the last row, because its producer may have reused the object for the next one. */
  startRow(): void {
    this.#lastRow = undefined
  }

  describeUnseenFields(): Finding[] {
    const fields = this.#valueCount === 0 ? [] : [...this.#unseenFields.values()]
    if (fields.length === 0 || this.#documentCount > 0) return describeMissingFields(fields)
    if (this.#firstUnreadable !== undefined) return []
    return [{ text: 'no value is a JSON object or array, so none has fields', severity: 'warning' }]
  }

  /** Returns the message for a missing field, if it names a field or a path to use instead. */
  describeSuggestion(): string | undefined {
    const fields = [...this.#unseenFields.values()].filter((it) => it.spelling || it.isMalformed)
    return describeMissingFields(fields)[0]?.text
  }

  /** Returns the warning for the first value that has fields which cannot be read. */
  describeUnreadable(): string | undefined {
    return this.#firstUnreadable && `${this.#firstUnreadable}; the fields of such values are empty`
  }

  #createColumn<Row>(name: string, path: FieldPath, source: FieldSource<Row>): Column<Row> {
    const value = (row: Row): Value => toCellValue(fieldAt(this.#documentOf(row, source), path))
    return {
      name,
      // Names match exactly, so the title keeps their case.
      title: displayText(Buffer.from(name)),
      isLeftAligned: true,
      isStoredValue: true,
      fit: { narrowing: 'end' },
      value,
      cell(row) {
        const field = value(row)
        return typeof field === 'string' ? Buffer.from(field) : field
      },
      describeUnreadable: (row) =>
        this.#documentOf(row, source) === undefined ? this.#lastProblem : undefined,
    }
  }

  #listNames<Row>(rows: readonly Row[], path: FieldPath, source: FieldSource<Row>): string[] {
    const names = new Set<string>()
    for (const row of rows) {
      for (const name of childrenOf(fieldAt(this.#documentOf(row, source), path)).keys())
        names.add(name)
      if (names.size > expandedColumnsMax) {
        const problem = `the values have more than ${expandedColumnsMax} different fields`
        throw new UnsupportedFormatError(`${problem}; name those that you need in --columns`)
      }
    }
    return [...names]
  }

  #documentOf<Row>(row: Row, source: FieldSource<Row>): Value {
    if (row !== this.#lastRow) this.#lastDocument = this.#readDocument(source(row))
    this.#lastRow = row
    return this.#lastDocument
  }

  #readDocument(stored: StoredValue | undefined): Value {
    this.#lastProblem = undefined
    if (stored === undefined) return undefined
    this.#valueCount++
    // Each read of a view's key or value creates a buffer, and only decryption needs the key.
    const { value } = stored
    const document = this.#decode(value, isEncrypted(value) ? stored.key : noKey)
    if (typeof document !== 'object') {
      this.#lastProblem = document ? `is unreadable (${document})` : describeUndecoded(value)
      if (this.#lastProblem)
        this.#firstUnreadable ??= `${displayText(stored.key)} ${this.#lastProblem}`
      return undefined
    }
    this.#documentCount++
    if (this.#unseenFields.size === 0) return document
    for (const [name, field] of this.#unseenFields) {
      if (fieldAt(document, field.path) !== undefined) this.#unseenFields.delete(name)
      else if (this.#documentCount <= this.#searchedMax) field.search(document)
    }
    return document
  }
}

/** Plain text has no fields, but a compressed value or a record of another format may have them. */
function describeUndecoded(value: Uint8Array): string | undefined {
  const start = bufferView(value).toString('latin1', 0, objectStartBytesMax)
  if (objectStartPattern.test(start)) return 'is not valid JSON'
  if (quotedObjectPattern.test(start)) return 'is JSON inside a string'
  return textOf(value) === undefined ? 'has a value that is binary or not UTF-8' : undefined
}

/** Returns an object or an array as `JsonText`, because a list would be joined with commas. */
function toCellValue(field: Value): Value {
  if (field instanceof JsonText) return field.toPrimitive()
  return typeof field === 'object' && field !== null ? new JsonText(formatJson(field)) : field
}
