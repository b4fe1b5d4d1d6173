// This module implements the columns `value.PATH`, each of which is a field of JSON, of YAML or of
// a Kubernetes object, and `value.*`, which stands for all fields that the values have.

import { isEncrypted } from '../../../data/kubernetes/encryption-header.js'
import { JsonText } from '../../../data/values/json-text.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column, StoredValue } from '../columns/column.js'
import type { FieldUse, Finding } from '../columns/query-types.js'
import { formatJson, type Value } from '../columns/value.js'
import { displayText } from '../text/display-text.js'
import { escapeName, splitFieldName } from './field-names.js'
import {
  childrenOf,
  type FieldPath,
  fieldAt,
  parseFieldPath,
  withoutIndexBrackets,
} from './field-path.js'
import { describeAmbiguousPath, describeMissingFields, MissingField } from './missing-field.js'
import { isPathOf } from './select-rows.js'
import { SelectionError } from './selection-error.js'
import {
  type DocumentParsers,
  type DocumentReading,
  noDocument,
  problemAt,
  readDocument,
} from './value-document.js'

/** Unless a result depends on it, only the first values are searched for a misspelled field. */
const searchedDocumentsMax = 1000

/** Values with more names than this are maps, whose table would have mostly empty cells. */
const expandedColumnsMax = 1000

type FieldSource<Row> = (row: Row) => StoredValue | undefined

/** Reads the fields of values for one run of a command. It decodes each row's value once. */
export class FieldReader {
  readonly #parsers: DocumentParsers
  readonly #searchedMax: number
  /** The requested fields that no value has had yet, by column name. */
  readonly #unseenFields = new Map<string, MissingField>()
  readonly #requestedPaths = new Map<string, FieldPath>()
  /** The findings for short paths such as `.key`, which count if no value has the field. */
  readonly #ambiguities = new Map<string, Finding>()
  #valueCount = 0
  #documentCount = 0
  #firstUnreadable: string | undefined
  #lastRow: unknown
  #lastReading = noDocument

  constructor(parsers: DocumentParsers, { searchesAllValues = false } = {}) {
    this.#searchedMax = searchesAllValues ? Infinity : searchedDocumentsMax
    this.#parsers = parsers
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
      throw new SelectionError(`${quoteGoString(name)} has an empty name; ${rule}`)
    }
    const column = this.#createColumn(name, path, source)
    const isStar = use.expandsStar === true && path.at(-1) === '*' && name.endsWith('.*')
    const needed = isStar ? path.slice(0, -1) : path
    const neededName = isStar ? name.slice(0, -2) : name
    if (!this.#requestedPaths.has(name))
      this.#unseenFields.set(name, new MissingField(neededName, needed, use))
    this.#requestedPaths.set(name, path)
    const ambiguity = describeAmbiguousPath(typedName, { name, offered })
    if (ambiguity) this.#ambiguities.set(neededName, ambiguity)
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

  /** Whether one of the values has been an object or a list. */
  get hasDocuments(): boolean {
    return this.#documentCount > 0
  }

  describeUnseenFields(): Finding[] {
    const fields = this.#valueCount === 0 ? [] : [...this.#unseenFields.values()]
    const ambiguous = fields.flatMap(({ name }) => this.#ambiguities.get(name) ?? [])
    if (ambiguous.length > 0) return ambiguous
    if (fields.length === 0 || this.hasDocuments) return describeMissingFields(fields)
    if (this.#firstUnreadable !== undefined) return []
    const text = 'no value is an object or an array in JSON or YAML, so none has fields'
    return [{ text, severity: 'warning' }]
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
    const value = (row: Row): Value => toCellValue(fieldAt(this.#read(row, source).document, path))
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
      describeUnreadable: (row) => problemAt(this.#read(row, source), path),
    }
  }

  #listNames<Row>(rows: readonly Row[], path: FieldPath, source: FieldSource<Row>): string[] {
    const names = new Set<string>()
    for (const row of rows) {
      for (const name of childrenOf(fieldAt(this.#read(row, source).document, path)).keys())
        names.add(name)
      if (names.size > expandedColumnsMax) {
        const problem = `the values have more than ${expandedColumnsMax} different fields`
        throw new SelectionError(`${problem}; name those that you need in --columns`)
      }
    }
    return [...names]
  }

  #read<Row>(row: Row, source: FieldSource<Row>): DocumentReading {
    if (row !== this.#lastRow) this.#lastReading = this.#readValue(source(row))
    this.#lastRow = row
    return this.#lastReading
  }

  /** Returns undefined if the problem concerns none of the requested paths. */
  #describeProblem({ key }: StoredValue, reading: DocumentReading): string | undefined {
    const isRequested = [...this.#requestedPaths.values()].some((path) => problemAt(reading, path))
    return isRequested ? `${displayText(key)} ${reading.problem}` : undefined
  }

  #readValue(stored: StoredValue | undefined): DocumentReading {
    if (stored === undefined) return noDocument
    this.#valueCount++
    const reading = readDocument(stored, this.#parsers)
    const { document, problem } = reading
    if (document === undefined) {
      if (problem !== undefined) this.#firstUnreadable ??= this.#describeProblem(stored, reading)
      return reading
    }
    this.#documentCount++
    if (this.#unseenFields.size === 0) return reading
    for (const [name, field] of this.#unseenFields) {
      if (fieldAt(document, field.path) !== undefined) this.#unseenFields.delete(name)
      else if (this.#documentCount <= this.#searchedMax) field.search(document)
    }
    return reading
  }
}

/** Returns an object or an array as `JsonText`, because a list would be joined with commas. */
function toCellValue(field: Value): Value {
  if (field instanceof JsonText) return field.toPrimitive()
  return typeof field === 'object' && field !== null ? new JsonText(formatJson(field)) : field
}
