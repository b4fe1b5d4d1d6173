// This module keeps two mirrors from writing to the same keys of a destination.

import { isTransientFailure } from '../../connection/failure-rules.js'
import { rangesOverlap } from '../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { listPositions } from './lookup.js'
import { type Mirror, MirrorError, positionDirectory, Side } from './mirror.js'
import type { Position } from './position.js'
import type { KeyedPosition } from './state.js'

/** Throws if another active mirror writes to the same keys, which would stop both of them. */
export async function requireNoOverlap(mirror: Mirror): Promise<void> {
  const { destination, call, warn } = mirror
  const list = await listPositions(destination.connection, call).catch((error) => {
    const isDenied = isEtcdError(error, 'permissionDenied')
    if (!isDenied && !isTransientFailure(error)) throw error
    // The agent then still detects the other mirror, by its writes.
    const cause = isDenied
      ? `the user may not read ${positionDirectory} in the destination`
      : 'the destination is unavailable'
    warn(`continuing without checking whether another mirror writes to the same keys: ${cause}`)
  })
  const other = findOverlapping(mirror, list?.positions ?? []).find(
    ({ state }) => state !== 'promoted',
  )
  if (other === undefined) return
  throw new MirrorError(
    `nothing written: the destination prefix overlaps "${other.destinationPrefix}", ` +
      'to which another mirror writes',
  )
}

/** Returns the positions of the other mirrors whose copies share keys with this one. */
export function findOverlapping(
  { destination, positionKey }: Mirror,
  positions: readonly KeyedPosition[],
): Position[] {
  return positions
    .filter(({ key }) => !key.equals(positionKey))
    .map(({ position }) => position)
    .filter(({ destinationPrefix: prefix, separator }) =>
      new Side(destination.connection, { prefix, separator }).ranges.some((other) =>
        destination.ranges.some((range) => rangesOverlap(range, other)),
      ),
    )
}
