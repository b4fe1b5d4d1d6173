// This module finds the previous value of a key, and how to select that key without its children.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { directoryRanges } from '../key-directory.js'
import type { Source } from '../sources/source.js'

export interface KeyHistory {
  /** The oldest change that the cluster still has. */
  first?: Change
  latest?: Change
  /** The newest put whose value the key does not have now. */
  previous?: Change
  /** The revision of the change that followed `previous`. */
  replacedAt: number
}

export async function readKeyHistory(cluster: Source, key: Buffer): Promise<KeyHistory> {
  const [current] = await cluster.get([key])
  const history: KeyHistory = { replacedAt: 0 }
  for await (const changes of cluster.changes({ key, range_end: Buffer.alloc(0) })) {
    for (const change of changes) {
      if (history.latest === history.previous) history.replacedAt = change.revision
      if (!change.isDeletion && !current?.value.equals(change.pair.value)) history.previous = change
      history.first ??= change
      history.latest = change
    }
  }
  return history
}

/** Returns a separator with which `key` has no children at any of `revisions`. */
export async function findUnusedSeparator(
  { connection: { kv }, call }: { connection: Connection; call: CallOptions },
  key: Buffer,
  revisions: readonly number[],
): Promise<string> {
  for (let separator = '/'; ; separator += '/') {
    const [ownKey, children] = directoryRanges({ prefix: key, separator: Buffer.from(separator) })
    // A key that ends with the separator would mean a directory.
    if (ownKey === undefined || children === undefined) continue
    const responses = await Promise.all(
      revisions.map((revision) =>
        kv.range({ ...children, count_only: true, revision: String(revision) }, call),
      ),
    )
    if (responses.every(({ count }) => count === '0')) return separator
  }
}
