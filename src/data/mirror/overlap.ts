// This module keeps two mirrors from writing to the same keys of a destination.

import { isTransientFailure } from '../../connection/failure-rules.js'
import { rangesOverlap } from '../../connection/key-range.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { listPositions } from './lookup.js'
import { type Mirror, MirrorError, positionDirectory, Side } from './mirror.js'

/** Throws if another active mirror writes to the same keys, which would stop both of them. */
export async function requireNoOverlap({
  destination,
  positionKey,
  call,
  warn,
}: Mirror): Promise<void> {
  const { connection, ranges } = destination
  const list = await listPositions(connection, call).catch((error) => {
    const isDenied = isEtcdError(error, 'permissionDenied')
    if (!isDenied && !isTransientFailure(error)) throw error
    // The agent then still detects the other mirror, by its writes.
    const cause = isDenied
      ? `the user may not read ${positionDirectory} in the destination`
      : 'the destination is unavailable'
    warn(`continuing without checking whether another mirror writes to the same keys: ${cause}`)
  })
  for (const { key, position } of list?.positions ?? []) {
    const { destinationPrefix: prefix, separator, state } = position
    if (key.equals(positionKey) || state === 'promoted') continue
    const others = new Side(connection, { prefix, separator }).ranges
    if (ranges.some((range) => others.some((other) => rangesOverlap(range, other)))) {
      throw new MirrorError(
        `nothing written: the destination prefix overlaps "${prefix}", ` +
          'to which another mirror writes',
      )
    }
  }
}
