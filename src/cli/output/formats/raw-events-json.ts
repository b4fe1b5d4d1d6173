// This module writes the JSON for the events of a watch directly from their encoded bytes, as
// `raw-range-json.ts` does for the key-values of a range.

import type { EncodedEvent, EventView } from '../../../protocol/etcd/key-value-view.js'
import type { Envelope, KeyValueJsonWriter } from './key-value-json.js'

/** An upper bound for the type of an event, the names of its fields and their punctuation. */
const maxEventOverheadBytes = 64

/**
 * Yields the events between the two parts of their envelope, in chunks. Each chunk is valid only
 * until the next is requested.
 */
export function* formatEventChunks(
  writer: KeyValueJsonWriter,
  events: readonly EncodedEvent[],
  { before, after }: Envelope,
): Generator<Buffer> {
  // Every event leaves space for the end, so that a small response takes a single write.
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  const overheadBytes = maxEventOverheadBytes + after.length * 3
  let separator = ''
  writer.writeText(before)
  for (const event of events) {
    const view = event.view()
    const requiredBytes =
      writer.maxBytesOf(view.kv) + writer.maxBytesOf(view.prev_kv) + overheadBytes
    if (!writer.hasCapacity(requiredBytes)) {
      yield writer.take()
      writer.ensureCapacity(requiredBytes)
    }
    writer.writeAscii(separator)
    writeEvent(writer, view)
    separator = ','
  }
  writer.writeText(after)
  yield writer.take()
}

function writeEvent(writer: KeyValueJsonWriter, { type, kv, prev_kv: previous }: EventView): void {
  writer.writeAscii(type === 0 ? '{' : `{"type":${type}`)
  if (kv) {
    writer.writeAscii(type === 0 ? '"kv":' : ',"kv":')
    writer.writeKeyValue(kv.bytes, kv)
  }
  if (previous) {
    writer.writeAscii(type === 0 && !kv ? '"prev_kv":' : ',"prev_kv":')
    writer.writeKeyValue(previous.bytes, previous)
  }
  writer.writeAscii('}')
}
