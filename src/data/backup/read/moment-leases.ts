// This module reads the TTLs of the leases at a moment of a backup. They come from the snapshot and
// from the frames that the agent wrote some time after each lease's first change. A lease ID that
// was granted again has several TTLs, and only then are the changes read to choose among them.

import type { Segment } from '../chain/runs.js'
import {
  type Frame,
  type FrameChunk,
  readFrameChunks,
  readFrameChunksUntilInvalid,
} from '../format/frames.js'
import { LeaseTracker } from '../format/lease-tracker.js'
import { decodeLeases } from '../format/leases.js'
import { ChangeBlock, changeAt } from '../format/records.js'
import { isUnreadableError, type Store } from '../store/store.js'

/** The fields of a `Moment` on which its TTLs depend. */
interface LeaseQuery {
  readonly revision: number
  readonly snapshot: { readonly revision: number }
  readonly segments: readonly Segment[]
  readonly laterSegments?: readonly Segment[]
}

type Ttls = ReadonlyMap<bigint, number>

/** Returns the granted TTLs in seconds. `snapshotTtls` are those of the moment's snapshot. */
export async function readMomentTtls(
  store: Store,
  moment: LeaseQuery,
  snapshotTtls: Ttls,
): Promise<Ttls> {
  const ttls = new Map(snapshotTtls)
  let isAmbiguous = false
  for await (const { bytes, frames } of readChunks(store, moment)) {
    for (const [lease, ttl] of frames.flatMap((frame) => decodeLeases(bytes, frame))) {
      if (!ttls.has(lease)) ttls.set(lease, ttl)
      else if (ttls.get(lease) !== ttl) isAmbiguous = true
    }
  }
  return isAmbiguous ? new Map([...ttls, ...(await replayTtls(store, moment))]) : ttls
}

/**
 * Returns for each lease the TTL that was written last before the moment. If the lease may have
 * been granted again since then, it is the next TTL instead.
 */
async function replayTtls(store: Store, moment: LeaseQuery): Promise<Ttls> {
  const ttls = new Map<bigint, number>()
  const tracker = new LeaseTracker()
  /** The leases that were new up to the moment, and whose TTL has not followed yet. */
  const awaited = new Set<bigint>()
  let revision = 0
  for await (const chunk of readChunks(store, moment)) {
    for (const frame of chunk.frames) {
      for (const change of changesIn(chunk, frame, { after: moment.snapshot.revision })) {
        revision = change.revision
        const lease = tracker.add(change)
        if (lease === undefined) continue
        if (revision <= moment.revision) awaited.add(lease)
        else awaited.delete(lease)
      }
      const isBeforeMoment = revision > 0 && revision <= moment.revision
      for (const [lease, ttl] of decodeLeases(chunk.bytes, frame)) {
        if (awaited.delete(lease) || isBeforeMoment) ttls.set(lease, ttl)
      }
    }
  }
  return ttls
}

function changesIn(chunk: FrameChunk, frame: Frame, { after }: { after: number }) {
  const block = new ChangeBlock({ ...chunk, frames: [frame] }, { after, baseOffset: 0, file: '' })
  return Array.from({ length: block.count }, (_, index) => changeAt(block, index))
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
  for (const { name, validSize: end } of segments) {
    await using handle = await store.open(name)
    yield* readFrameChunks(handle, { file: `${store.name}/${name}`, end })
  }
  // Without changes, all keys and the TTLs of their leases come from the snapshot.
  let bytesLeft = segments.length > 0 ? maxLaterBytes : 0
  try {
    for (const { name, validSize } of laterSegments) {
      if (bytesLeft <= 0) break
      await using handle = await store.open(name)
      const end = Math.min(validSize, bytesLeft)
      yield* readFrameChunksUntilInvalid(handle, { end })
      bytesLeft -= end
    }
  } catch (error) {
    if (!isUnreadableError(error)) throw error
  }
}
