// This module formats the message that follows a write.
import { formatCount } from '../../../../platform/plural.js'
import type { WriteResult } from '../protocol.js'

export const skipReasons = {
  changed: 'another client changed it',
  denied: 'this user may not write it',
  leaseEnded: 'its lease has ended',
}

export function formatWriteResult({
  writtenCount,
  deletedCount,
  skippedKeys,
}: WriteResult): string {
  const reasons = [...new Set(skippedKeys.map(({ reason }) => skipReasons[reason]))].join(', or ')
  const skippedNote =
    skippedKeys.length === 0
      ? ''
      : `; ${formatCount(skippedKeys.length, 'key')} skipped (${reasons})`
  if (writtenCount + deletedCount === 0) return `Nothing was written${skippedNote}`
  const outcomes = [
    ...(writtenCount > 0 ? [`${formatCount(writtenCount, 'key')} written`] : []),
    ...(deletedCount > 0 ? [`${formatCount(deletedCount, 'key')} deleted`] : []),
  ]
  return `${outcomes.join(', ')}${skippedNote}. Press u to undo`
}
