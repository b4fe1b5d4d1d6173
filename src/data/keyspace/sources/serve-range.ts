// This module serves a Range request from any `Source`, as a server with those keys would.

import type { DeepPartial, RangeRequest } from '../../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Interval } from '../../snapshot/keys/interval.js'
import { type RangeSource, serveRange } from '../../snapshot/keys/range.js'
import type { Source } from './source.js'

/** Yields the response in chunks, like `snapshotRangeChunks`. The request's revision is ignored. */
export async function* serveRangeFromSource(
  source: Source,
  request: DeepPartial<RangeRequest>,
): AsyncGenerator<Buffer, void, undefined> {
  const reader: RangeSource = {
    keyValues: (interval, { withValues }) =>
      source.keyValues(toKeyRange(interval), { detail: withValues ? 'values' : 'keys' }),
    count: async (interval) => (await source.countKeys([toKeyRange(interval)]))[0] ?? 0,
  }
  yield* serveRange(reader, request, await source.revision())
}

const toKeyRange = ({ from, end }: Interval): KeyRange => ({ key: from, range_end: end ?? openEnd })
