// This module implements the columns `value.PATH`, each of which is a field of a JSON value or of a
// Kubernetes object.

import { JsonText, parseIndex } from '../../../data/values/json-text.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column, StoredValue } from '../columns/column.js'
import { type Decode, formatJson, isList, type Value } from '../columns/value.js'
import { UnsupportedFormatError } from '../result.js'
import { decodeValue } from '../text/decode.js'
import { displayText } from '../text/display-text.js'
import { isMistyped } from './other-spelling.js'
import { isPathOf } from './select-rows.js'

type FieldPath = readonly string[]

export interface FieldReaderOptions {
  /** The default decodes JSON, and Kubernetes objects that are not encrypted. */
  readonly decode: Decode | undefined
  /** `isMistake` is set if the data shows what was meant. A missing field alone does not. */
  onWarning(text: string, options: { isMistake: boolean }): void
}

/** Only the first values are searched for other spellings, because that reads all their names. */
const searchedDocumentsMax = 1000

/** Reads the fields of values for one run of a command. It decodes each row's value once. */
export class FieldReader {
  readonly #decode: Decode | undefined
  readonly #onWarning: FieldReaderOptions['onWarning']
  /** The requested fields that no value has had yet, by column name. */
  readonly #unseenPaths = new Map<string, FieldPath>()
  readonly #requestedNames = new Set<string>()
  /** The name that a value has had in place of an unseen field, by column name. */
  readonly #spellings = new Map<string, string>()
  #documentCount = 0
  #hasReportedOtherValue = false
  #lastRow: unknown
  #lastDocument: Value

  constructor({ decode, onWarning }: FieldReaderOptions) {
    this.#decode = decode
    this.#onWarning = onWarning
  }

  /** Returns the column for a name such as `value.host`, or undefined for any other name. */
  findColumn<Row>(offered: readonly Column<Row>[], typedName: string): Column<Row> | undefined {
    const parent = offered.find((column) => isPathOf(column, typedName))
    const fieldSource = parent?.fieldSource
    if (parent === undefined || fieldSource === undefined) return undefined
    const pathText = typedName.slice(typedName.indexOf('.') + 1)
    const name = `${parent.name}.${pathText}`
    const path = parseFieldPath(pathText)
    if (path.includes('')) {
      const rule = 'dots separate names, as in value.db.host, and \\. is a dot in a name'
      throw new UnsupportedFormatError(`${quoteGoString(name)} has an empty name; ${rule}`)
    }
    if (!this.#requestedNames.has(name)) this.#unseenPaths.set(name, path)
    this.#requestedNames.add(name)
    const value = (row: Row): Value => {
      if (row !== this.#lastRow) this.#lastDocument = this.#readDocument(fieldSource(row))
      this.#lastRow = row
      return toCellValue(fieldAt(this.#lastDocument, path))
    }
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
    }
  }

  /** Forgets the last row, because its producer may have reused the object for the next one. */
  startRow(): void {
    this.#lastRow = undefined
  }

  /** Returns the other spelling that a value has of a field that no value has had. */
  spellingOf(name: string): string | undefined {
    return this.#unseenPaths.has(name) ? this.#spellings.get(name) : undefined
  }

  /** Whether `spellingOf` has a result for any field. */
  get hasOtherSpelling(): boolean {
    return [...this.#spellings.keys()].some((name) => this.#unseenPaths.has(name))
  }

  /** Warns of the fields that no value has had. */
  reportUnseenFields(): void {
    const names = this.#documentCount > 0 ? [...this.#unseenPaths.keys()] : []
    if (names.length === 0) return
    const rule = names.some((name) => /[[*]/.test(name))
      ? 'a path has no wildcards, and an index is written as in value.ports.0'
      : 'names must match exactly, and \\. is a dot in a name'
    const spelling = names.map((name) => this.spellingOf(name)).find(Boolean)
    const found = spelling === undefined ? '' : `, but one has ${quoteGoString(spelling)}`
    const problem = `no value has the field ${names.join(' or ')}`
    this.#onWarning(`${problem}${found}; ${rule}`, { isMistake: spelling !== undefined })
    this.#unseenPaths.clear()
  }

  #readDocument(stored: StoredValue | undefined): Value {
    if (stored === undefined) return undefined
    const { value } = stored
    const document = this.#decode ? this.#decode(value, stored.key) : decodeValue(value)
    if (typeof document !== 'object') {
      this.#reportOtherValue(
        stored.key,
        document === undefined ? 'not JSON' : `unreadable (${document})`,
      )
      return undefined
    }
    this.#documentCount++
    if (this.#unseenPaths.size === 0) return document
    for (const [name, path] of this.#unseenPaths) {
      if (fieldAt(document, path) !== undefined) this.#unseenPaths.delete(name)
      else if (this.#documentCount <= searchedDocumentsMax) {
        const spelling = this.#spellings.get(name) ?? findOtherSpelling(document, path)
        if (spelling !== undefined) this.#spellings.set(name, spelling)
      }
    }
    return document
  }

  #reportOtherValue(key: Uint8Array, description: string): void {
    if (this.#hasReportedOtherValue) return
    this.#hasReportedOtherValue = true
    const problem = `the value of ${displayText(key)} is ${description}`
    this.#onWarning(`${problem}; the fields of such values are empty`, { isMistake: false })
  }
}

/** Splits a path at its dots. `\.` is a dot in a name, and `\\` is a backslash. */
function parseFieldPath(text: string): FieldPath {
  const names = ['']
  for (const [token, escaped] of text.matchAll(/\\([.\\])|./gs)) {
    names.push(token === '.' ? '' : `${names.pop()}${escaped ?? token}`)
  }
  return names
}

/** Returns the name that `document` has in place of the first missing name of `path`. */
function findOtherSpelling(document: Value, path: FieldPath): string | undefined {
  const [name = '', ...rest] = path
  const field = fieldAt(document, [name])
  if (field !== undefined) return findOtherSpelling(field, rest)
  if (typeof document !== 'object' || document === null) return undefined
  const names = document instanceof JsonText ? document.children().keys() : Object.keys(document)
  // The path may also have a wildcard, an index in brackets, or a dot without its backslash.
  const stem = name.replace(/\[.*/, '')
  return [...names].find((it) => name === '*' || it === path.join('.') || isMistyped(stem, it))
}

function fieldAt(document: Value, path: FieldPath): Value {
  if (path.length === 0) return document
  if (document instanceof JsonText) return document.at(path)
  if (typeof document !== 'object' || document === null || document instanceof Uint8Array)
    return undefined
  const [name = '', ...rest] = path
  if (isList(document)) return fieldAt(document[parseIndex(name)], rest)
  return Object.hasOwn(document, name) ? fieldAt(document[name], rest) : undefined
}

/** Returns an object or an array as `JsonText`, because a list would be joined with commas. */
function toCellValue(field: Value): Value {
  if (field instanceof JsonText) return field.toPrimitive()
  return typeof field === 'object' && field !== null ? new JsonText(formatJson(field)) : field
}
