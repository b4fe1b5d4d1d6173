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

/** A write is `unconfirmed` if it has failed without a response that says what was written. */
export type WriteState = 'running' | 'unconfirmed' | undefined

/** Says what is known about a change that has not been confirmed as written. */
export function describeWriteState(state: WriteState): string {
  if (state === undefined) return 'Nothing is written yet.'
  return state === 'running'
    ? 'The write has been sent, and its outcome is unknown until the cluster responds.'
    : 'The outcome of the write is unknown.'
}
