// This module refuses suspicious input: text that is valid, but almost certainly does not mean what
// its author intended.
import { InputError } from './file-text.js'

export type MistakeReporter = (message: string) => void

/** Returns a function that throws an `InputError`, or only calls `warn` under --force. */
export const createMistakeReporter =
  ({ force }: { force?: boolean | undefined }, warn: (message: string) => void): MistakeReporter =>
  (message) => {
    if (!force) throw new InputError(`${message} (--force continues anyway)`)
    warn(`Warning: ${message}`)
  }
