// This module parses --consistency, which `get` and `member list` share.
import { UsageError } from '../command.js'

export function isSerializable(consistency: string): boolean {
  if (consistency === 's') return true
  if (consistency === 'l') return false
  const hint = '--consistency is l (linearizable) or s (serializable)'
  throw new UsageError(`unknown consistency flag "${consistency}"`, 'unsupportedValue', hint)
}
