// This module reads the TTLs of the leases at a moment of a backup. They come from the snapshot and
// from the frames that the agent wrote some time after each lease's first change.

import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { Records } from '../../snapshot/keys/records.js'
import type { Segment } from '../chain/runs.js'
import { type FrameChunk, readFrameChunks, readFrameChunksUntilInvalid } from '../format/frames.js'
import { decodeLeases } from '../format/leases.js'
import {
  ChangeBlock,
  changeAt,
  isChangesFrame,
  isDeletionAt,
  revisionAt,
} from '../format/records.js'
import { isUnreadableError, type Store } from '../store/store.js'
import { LeaseGrants, type Ttls } from './lease-grants.js'

/** The fields of a `Moment` on which its TTLs depend. */
interface LeaseQuery {
  readonly revision: number
  readonly snapshot: { readonly revision: number }
  readonly segments: readonly Segment[]
  readonly laterSegments?: readonly Segment[]
}

/** Returns the granted TTLs in seconds. `snapshot` has the records of the moment's snapshot. */
export async function readMomentTtls(
  store: Store,
  moment: LeaseQuery,
  snapshot: Records,
): Promise<Ttls> {
  const snapshotTtls = await snapshot.leaseTtls()
  const ttls = await replayTtls(store, moment, new LeaseGrants(snapshotTtls, new Map()))
  // These leases got a key without a TTL after it. Their keys in the snapshot may show that they
  // have not ended in between. That is rare, so the snapshot is read only then.
  const doubtful = new Set([...snapshotTtls.keys()].filter((lease) => !ttls.has(lease)))
  if (doubtful.size === 0) return ttls
  const keys = await readLeasedKeys(snapshot, doubtful)
  return replayTtls(store, moment, new LeaseGrants(snapshotTtls, keys))
}

async function replayTtls(store: Store, moment: LeaseQuery, grants: LeaseGrants): Promise<Ttls> {
  const range = { after: moment.snapshot.revision, baseOffset: 0, file: '' }
  for await (const { bytes, position, frames } of readChunks(store, moment)) {
    const pair = new KeyValueView(bytes, 0, 0)
    for (const frame of frames) {
      for (const [lease, ttl] of decodeLeases(bytes, frame)) grants.addTtl(lease, ttl)
      if (!grants.needsChanges || !isChangesFrame(frame)) continue
      const block = new ChangeBlock({ bytes, position, frames: [frame] }, range)
      for (let index = 0; index < block.count; index++) {
        if (revisionAt(block, index) > moment.revision) grants.passRevision()
        pair.move(block.valueStart(index), block.valueEnd(index))
        grants.addChange(pair, isDeletionAt(block, index) ? 0n : pair.lease)
      }
    }
  }
  return grants.finish()
}

/** Returns the keys that have one of `leases` at the end of the snapshot, as latin1 strings. */
async function readLeasedKeys(
  snapshot: Records,
  leases: ReadonlySet<bigint>,
): Promise<Map<string, bigint>> {
  const leaseByKey = new Map<string, bigint>()
  for await (const block of snapshot.blocks()) {
    for (let index = 0; index < block.count; index++) {
      const { pair } = changeAt(block, index)
      if (leases.has(pair.lease)) leaseByKey.set(pair.key.toString('latin1'), pair.lease)
      else if (leaseByKey.size > 0) leaseByKey.delete(pair.key.toString('latin1'))
    }
  }
  return leaseByKey
}

/**
 * The agent records a TTL soon after its change, or first of all after a restart. This many bytes
 * after a moment therefore hold its remaining TTLs.
 */
const maxLaterBytes = 64 * 1024 * 1024

/**
 * Yields the frames of the moment's segments, and then the first ones of the later segments. The
 * moment is restorable without those, so only their intact parts are read.
 */
async function* readChunks(
  store: Store,
  { segments, laterSegments = [] }: LeaseQuery,
): AsyncGenerator<FrameChunk, void, undefined> {
  for (const segment of segments) yield* readFrameChunks(store, segment, { reusesBuffer: true })
  // Without changes, all keys and the TTLs of their leases come from the snapshot.
  let bytesLeft = segments.length > 0 ? maxLaterBytes : 0
  try {
    for (const { name, validSize } of laterSegments) {
      if (bytesLeft <= 0) break
      await using handle = await store.open(name)
      const end = Math.min(validSize, bytesLeft)
      yield* readFrameChunksUntilInvalid(handle, { end, reusesBuffer: true })
      bytesLeft -= end
    }
  } catch (error) {
    if (!isUnreadableError(error)) throw error
  }
}
