// This module tells a record whose revision is above 2^53 - 1 from a damaged one. `decodeRevision`
// rejects both, but etcd can open the first, so it must not be reported as damage.
import { KeyValue } from '../protocol/etcd/gen/kv.js'
import { toRevisionNumber } from '../protocol/etcd/revision-number.js'
import { revisionKeySize } from './schema.js'

/**
 * Throws an EtcdError with the code `revisionTooLarge` if the revision in `key` is too large and
 * `value` confirms it. A restore with --bump-revision writes a record with an empty value, and a
 * compaction revision, which has none.
 */
export function refuseLargeRevision(key: Buffer, value: Buffer = Buffer.alloc(0)): void {
  if (key.length !== revisionKeySize) return
  const revision = String(key.readBigInt64BE(0))
  if (value.length === 0 || modRevisionOf(value) === revision) toRevisionNumber(revision)
}

function modRevisionOf(value: Buffer): string | undefined {
  try {
    return KeyValue.decode(value).mod_revision
  } catch {
    return undefined
  }
}
