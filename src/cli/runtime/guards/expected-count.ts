// This module decides the exit code of --expect-count.
import { formatCount } from '../../../platform/plural.js'
import { CommandError } from '../../errors.js'

export function checkExpectedCount({ expected, found }: { expected: number; found: number }): void {
  if (found === expected) return
  const message = `expected ${formatCount(expected, 'row')}, but found ${found}`
  throw new CommandError(message, { code: 'conditionNotMet' })
}
