// This module watches a key after a read, for the loops of locks, elections and registrations. They
// all read a key, wait for it to change, and read again if the watch cannot deliver every change.
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { ResponseHeader, WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import type { Connection } from '../connection.js'
import { cancellationError, needsReread } from '../errors.js'

/** The result of reading a range that has at most one key. */
export interface KeyRead {
  readonly range: { key: Buffer; range_end?: Buffer }
  readonly header: ResponseHeader | undefined
  /** Undefined if the range was empty. */
  readonly kv: Pick<KeyValue, 'key' | 'value' | 'mod_revision'> | undefined
}

/**
 * Yields the responses with the events that follow a read. It ends after a compaction or a restore,
 * so that the caller reads again, and when the signal is aborted or the connection closes. It
 * throws an EtcdError if the server rejects the watch.
 */
export async function* eventsAfter(
  { watch }: Pick<Connection, 'watch'>,
  { range, header, kv }: KeyRead,
  signal: AbortSignal,
): AsyncGenerator<WatchResponse, void, undefined> {
  const revision = BigInt(header?.revision ?? '0')
  const baseline = { revision, keyCount: kv === undefined ? 0 : 1, newestKey: kv }
  const create = { ...range, start_revision: String(revision + 1n) }
  for await (const response of watch(create, { signal, waitsForLeader: true, baseline })) {
    if (response.events.length > 0) yield response
    if (response.canceled && !needsReread(response)) throw cancellationError(response)
  }
}
