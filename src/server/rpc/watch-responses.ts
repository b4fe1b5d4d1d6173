// watch-answers.ts: the answers of a Watch call as bytes, one behind the other, with the heads that
// gRPC puts before its messages. A write may be told to a thousand watchers, so an answer makes no
// objects: what all of them share (the pairs, the header) is copied from where it was encoded
// once, and what only one has (its id) is put between.
//
//     | head | 0a header | 10 watch_id | 38 fragment | 5a event | 5a event | ...

import { fieldSize, writeField, writeMessageField } from '../../protocol/etcd/field-writer.js'
import { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import type { FramedMessages } from '../../protocol/grpc/message-framing.js'
import { messagePrefixBytes, writeMessagePrefix } from '../../protocol/grpc/message-framing.js'
import type { WatchBatch, WatchEvent } from '../../storage/mvcc/watch-event.js'
import type { ResponseHeaders } from './header.js'

/** Answers that go out together: what is there by then, as far as it fits into so many bytes. */
const writeBatchBytes = 64 * 1024

const headerTag = 0x0a
const idTag = 0x10
const fragmentTag = 0x38
const eventTag = 0x5a

/** What a pass over a stream's batches says of them. */
export interface EncodedWatchResponses extends FramedMessages {
  readonly eventCount: number
}

export class WatchResponseEncoder {
  readonly #headers: ResponseHeaders
  /** Of an answer that a client takes in pieces. */
  readonly #fragmentBytesMax: number
  #bytes = Buffer.allocUnsafeSlow(writeBatchBytes)
  #usedBytes = 0
  #messageCount = 0

  constructor(headers: ResponseHeaders, bytesMax: number) {
    this.#headers = headers
    this.#fragmentBytesMax = bytesMax
  }

  /** Undefined: `take` gave nothing. The bytes are valid until the next call. */
  encodePending(take: () => WatchBatch | undefined): EncodedWatchResponses | undefined {
    this.#usedBytes = 0
    this.#messageCount = 0
    let eventCount = 0
    if (this.#bytes.length > 2 * writeBatchBytes)
      this.#bytes = Buffer.allocUnsafeSlow(writeBatchBytes)
    while (this.#usedBytes < writeBatchBytes) {
      const batch = take()
      if (batch === undefined) break
      eventCount += batch.events.length
      this.#add(batch)
    }
    if (this.#messageCount === 0) return undefined
    return {
      bytes: this.#bytes.subarray(0, this.#usedBytes),
      count: this.#messageCount,
      eventCount,
    }
  }

  #add(batch: WatchBatch): void {
    const { events, watcher } = batch
    if (events.length === 0) this.#addMessage(this.#encodeNotice(batch))
    else if (watcher?.fragment !== true) this.#addEvents(batch, events, false)
    else {
      const eventFragments = splitIntoFragments(events, this.#fragmentBytesMax)
      for (const [index, fragment] of eventFragments.entries()) {
        this.#addEvents(batch, fragment, index < eventFragments.length - 1)
      }
    }
  }

  /** An answer about the watcher itself: created, canceled or progress. */
  #encodeNotice({ watchId, revision, notice }: WatchBatch): Uint8Array {
    return WatchResponse.encode({
      header: this.#headers.message(revision),
      watch_id: watchId.toString(),
      created: notice?.created ?? false,
      canceled: notice?.canceled ?? false,
      compact_revision: String(notice?.compactRevision ?? 0),
      cancel_reason: notice?.cancelReason ?? '',
      fragment: false,
      events: [],
    }).finish()
  }

  #addMessage(message: Uint8Array): void {
    const offset = this.#reserveMessage(message.length)
    this.#bytes.set(message, offset)
  }

  #addEvents(
    { watcher, revision }: WatchBatch,
    events: readonly WatchEvent[],
    isFragment: boolean,
  ): void {
    const header = this.#headers.encoded(revision)
    const id = watcher === undefined || watcher.id === 0n ? emptyBytes : watcher.idVarint
    let size = fieldSize(header.length) + (isFragment ? 2 : 0)
    if (id.length > 0) size += 1 + id.length
    for (const event of events) size += fieldSize(event.size)
    let offset = this.#reserveMessage(size)
    const bytes = this.#bytes
    offset = writeField(bytes, offset, headerTag, header)
    if (id.length > 0) {
      bytes[offset++] = idTag
      for (let i = 0; i < id.length; i++) bytes[offset++] = id[i] as number // i < length
    }
    if (isFragment) {
      bytes[offset++] = fragmentTag
      bytes[offset++] = 1
    }
    for (const event of events) offset = writeMessageField(bytes, offset, eventTag, event)
  }

  /** Writes the head of a message of that size, and returns where the message is to stand. */
  #reserveMessage(size: number): number {
    const start = this.#usedBytes + messagePrefixBytes
    const end = start + size
    if (end > this.#bytes.length) {
      const largerBuffer = Buffer.allocUnsafeSlow(Math.max(end, 2 * this.#bytes.length))
      this.#bytes.copy(largerBuffer, 0, 0, this.#usedBytes)
      this.#bytes = largerBuffer
    }
    writeMessagePrefix(this.#bytes, this.#usedBytes, size)
    this.#usedBytes = end
    this.#messageCount++
    return start
  }
}

const emptyBytes = new Uint8Array(0)

/** Splits between events so that each piece stays below the limit, or holds a single event. */
function splitIntoFragments(events: readonly WatchEvent[], bytesMax: number): WatchEvent[][] {
  const eventFragments: WatchEvent[][] = []
  let fragment: WatchEvent[] = []
  let bytes = 0
  for (const event of events) {
    const size = fieldSize(event.size)
    if (fragment.length > 0 && bytes + size >= bytesMax) {
      eventFragments.push(fragment)
      fragment = []
      bytes = 0
    }
    fragment.push(event)
    bytes += size
  }
  eventFragments.push(fragment)
  return eventFragments
}
