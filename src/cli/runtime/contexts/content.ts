// This module declares the parsed YAML of the contexts file, and the error that points into it.

import { UsageError } from '../../errors.js'

export interface ContextsContent {
  /** The content as plain strings, arrays and objects, with aliases and merge keys resolved. */
  readonly content: unknown
  /**
   * Returns the one-based line of the key at the path `keys`, or of its deepest existing ancestor.
   */
  lineOf(keys: readonly string[]): number
  /** The error of each context that has a misplaced special space in one of its values. */
  readonly spaceErrors?: ReadonlyMap<string, UsageError>
}

/** Normalizes a field name by removing `-` and `_` and converting it to lower case. */
export const normalizeFieldName = (name: string): string =>
  name.replaceAll(/[-_]/g, '').toLowerCase()

/** Creates an error that points to a line of the contexts file. */
export const createConfigError = (file: string, line: number, message: string): UsageError =>
  new UsageError(`${file}:${line}: ${message}`, 'failure')
