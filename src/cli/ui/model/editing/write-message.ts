// This module formats the message that follows a write.
import { formatCount } from '../../../../platform/plural.js'
import type { WriteResult } from '../protocol.js'

/** The reasons for skipping one key and several keys. */
const skipReasons = {
  changed: ['another client changed it', 'another client changed them'],
  denied: ['this user may not write it', 'this user may not write them'],
  leaseEnded: ['its lease has ended', 'their leases have ended'],
}

/** The maximum number of keys that are named for each reason, so that the message fits a line. */
const maxNamedKeys = 3

/** Returns a clause for each reason why keys were skipped. Each begins with a semicolon. */
export const formatSkippedKeys = ({ skippedKeys }: WriteResult): string =>
  Object.entries(skipReasons)
    .map(([reason, [singular, plural]]) => {
      const keys = skippedKeys.filter((it) => it.reason === reason).map(({ key }) => key)
      if (keys.length < 2) return keys.length === 0 ? '' : `; ${keys[0]} was skipped: ${singular}`
      const otherCount = keys.length - maxNamedKeys
      const others = otherCount > 0 ? ` and ${formatCount(otherCount, 'other key')}` : ''
      return `; ${keys.slice(0, maxNamedKeys).join(', ')}${others} were skipped: ${plural}`
    })
    .join('')

export function formatWriteResult(result: WriteResult): string {
  const { writtenCount, deletedCount } = result
  const skippedNote = formatSkippedKeys(result)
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
