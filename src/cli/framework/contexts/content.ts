// This module declares the parsed YAML of the contexts file, and the error that points into it.

import { UsageError } from '../errors.js'

export interface ContextsContent {
  /** The content as plain strings, arrays and objects, with aliases and merge keys resolved. */
  readonly content: unknown
  /**
   * Returns the one-based line of the key at the path `keys`, or of its deepest existing ancestor.
   */
  lineOf(keys: readonly string[]): number
  /** The error for a special space in the file, which is the likely cause of any other error. */
  readonly specialSpaceError?: UsageError | undefined
}

/** Creates an error that points to a line of the contexts file. */
export const createConfigError = (file: string, line: number, message: string): UsageError =>
  new UsageError(`${file}:${line}: ${message}`, 'failure')
