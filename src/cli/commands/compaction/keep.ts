// This module parses the number of revisions that a compaction keeps.

import { UsageError } from '../../command.js'
import { parseInt64, ValueError } from '../../command-line/arguments/flag-values.js'

/** etcdctl has no such flag, so the error does not need Go's wording. */
export function parseKeep(text: string): bigint {
  try {
    return parseInt64(text)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new ValueError('must be a number of revisions, such as 1000')
  }
}

export function checkKeep(flag: string, keep: bigint): void {
  if (keep < 0n) throw new UsageError(`${flag} ${keep}: the value must not be negative`)
}
