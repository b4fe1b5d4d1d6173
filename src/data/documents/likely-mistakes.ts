// This module refuses suspicious input: text that is valid, but almost certainly does not mean what
// its author intended.
import { InputError } from './file-text.js'

/** `hidesForce` is for a mistake whose reader would lose keys by trying --force. */
export type MistakeReporter = (
  message: string,
  options?: { hidesForce?: boolean | undefined },
) => void

/** Returns a function that throws an `InputError`, or only calls `warn` under --force. */
export const createMistakeReporter =
  ({ force }: { force?: boolean | undefined }, warn: (message: string) => void): MistakeReporter =>
  (message, { hidesForce } = {}) => {
    if (!force) throw new InputError(hidesForce ? message : `${message} (--force continues anyway)`)
    warn(`Warning: ${message}`)
  }
