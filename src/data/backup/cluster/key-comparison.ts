// This module compares a few keys of a cluster with a moment of a backup. That also works after the
// cluster has compacted the moment, because a key that was created before it must be in the backup.
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { KeyReader } from '../../snapshot/keys/key-reader.js'
import { type Moment, openMomentRecords } from '../read/moment.js'
import type { Store } from '../store/store.js'

/** The number of keys in a sample. Their values are transferred, so it is small. */
export const sampleSize = 16

/** Returns 'none' if every key of `sample` is newer than `moment`. */
export async function compareSample(
  store: Store,
  moment: Moment,
  sample: readonly KeyValue[],
): Promise<'same' | 'different' | 'none'> {
  const { revision } = moment
  const kvs = sample.filter(({ create_revision }) => Number(create_revision) <= revision)
  if (kvs.length === 0) return 'none'
  await using records = await openMomentRecords(store, moment)
  const reader = new KeyReader(records, revision)
  for (const kv of kvs) {
    const stored = await reader.get(kv.key)
    const isSame =
      Number(kv.mod_revision) <= revision
        ? isSameKeyValue(kv, stored)
        : Number(kv.create_revision) === stored?.createRevision
    if (!isSame) return 'different'
  }
  return 'same'
}

export const isSameKeyValue = (
  kv: KeyValue | undefined,
  stored: KeyValueView | undefined,
): boolean =>
  kv !== undefined &&
  stored !== undefined &&
  Number(kv.mod_revision) === stored.modRevision &&
  Number(kv.create_revision) === stored.createRevision &&
  BigInt(kv.lease) === stored.lease &&
  stored.value.equals(kv.value)
