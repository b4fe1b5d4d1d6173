// This module formats the message that follows a write.
import { formatCount } from '../../../../platform/plural.js'
import type { WriteResult } from '../protocol.js'

export function formatWriteResult({
  writtenCount,
  deletedCount,
  skippedKeys,
}: WriteResult): string {
  const changedCount = writtenCount + deletedCount
  const skippedNote =
    skippedKeys.length === 0
      ? ''
      : `; ${formatCount(skippedKeys.length, 'key')} skipped (changed concurrently or not writable)`
  const verb = writtenCount === 0 ? 'deleted' : 'written'
  if (changedCount === 0) return `Nothing was written${skippedNote}`
  return `${formatCount(changedCount, 'key')} ${verb}${skippedNote}. Press u to undo`
}
