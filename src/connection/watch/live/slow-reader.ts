// This module records that a watch ended in a compaction because its reader was slow. A response
// has no field for that, and its other fields must remain those that etcd sends.

import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'

const responses = new WeakSet<WatchResponse>()

export function markCausedBySlowReader(response: WatchResponse): void {
  responses.add(response)
}

export const isCausedBySlowReader = (response: WatchResponse): boolean => responses.has(response)

export const slowReaderMessage = 'the watch events were read too slowly'
