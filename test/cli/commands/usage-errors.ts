// This module has what the tests of the key-value commands' arguments share.

import { UsageError } from '../../../src/cli/command.js'
import { exitCodeOf } from '../../../src/cli/errors.js'

export function usageErrorOf(act: () => unknown): [string, number] {
  try {
    act()
  } catch (error) {
    if (error instanceof UsageError) return [error.message, exitCodeOf(error)]
    throw error
  }
  throw new Error('nothing was refused')
}

export const conflictMessage = (one: string, other: string): string =>
  `\`${one}\` and \`${other}\` cannot be set at the same time, choose one`
export const tooMany =
  'too many arguments, only accept one argument when `--prefix` or `--from-key` is set'
