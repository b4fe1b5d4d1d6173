// This module checks whether an event that a watch has delivered is still in the cluster's history.
// It is not after a restore, even if the cluster has reached the same revision again.
import type { ReadRange } from '../contracts/watch.js'
import { isTransientFailure } from '../failure-rules.js'

export interface KnownEvent {
  readonly key: Buffer
  readonly revision: bigint
  /** Returns whether the event has put this value. It is undefined for a deletion. */
  readonly hasValue: ((value: Buffer) => boolean) | undefined
  /** Set for a deletion whose own transaction may have created the key. */
  readonly mayBeNewKey?: boolean
}

/**
 * Returns whether the cluster contradicts that `event` is the last change of its key up to
 * `untilRevision`. A compacted revision contradicts nothing. Throws if the cluster is unavailable.
 */
export async function isEventMissing(
  { key, revision, hasValue, mayBeNewKey }: KnownEvent,
  read: ReadRange,
  untilRevision = revision,
): Promise<boolean> {
  const readAt = async (at: bigint) =>
    (await unlessRejected(read({ key, revision: String(at) })))?.kvs
  const kvs = await readAt(untilRevision)
  if (kvs === undefined) return false
  if (hasValue !== undefined)
    return !kvs.some((kv) => BigInt(kv.mod_revision) === revision && hasValue(kv.value))
  return kvs.length > 0 || (!mayBeNewKey && (await readAt(revision - 1n))?.length === 0)
}

/**
 * Returns undefined if the server rejects a read, which is inconclusive: the revision may have been
 * compacted, or the user may have lost a permission.
 */
export async function unlessRejected<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read
  } catch (error) {
    if (isTransientFailure(error)) throw error
    return undefined
  }
}
