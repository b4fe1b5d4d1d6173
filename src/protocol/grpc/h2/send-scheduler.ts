// outflow.ts: what a connection sends, in which order, and when. All of one turn of the event loop
// goes in one write. Data waits for three things: the window of its stream, the window of the
// connection, and the socket, which is given no more than it can soon be rid of. Streams that wait
// for the latter two stand in a ring and send a frame each in turn, so that a large answer does not
// hold up the others.

import { FrameWriter } from './frame-writer.js'
import { defaultWindowBytes, flag, frameType, maxFramePayloadBytes, maxUint31 } from './frames.js'
import { HpackEncoder } from './hpack-encoder.js'
import { grpcResponseHeaders, type HeaderFields, okTrailers, type Stream } from './stream.js'
import { afterTurn } from './turn.js'

/** Where frames go. */
export interface FrameSink {
  /** Handed over and not yet sent. */
  readonly pendingBytes: number
  /** When much was written, the connection is told (drained()) that all of it has left. */
  write(chunks: readonly Buffer[]): void
}

/** Enough to keep a fast client busy; beyond this, answers wait where they can be withdrawn. */
const maxPendingBytes = 256 * 1024

const emptyPayload = Buffer.alloc(0)

interface SendSchedulerOptions {
  readonly sink: FrameSink
  /** The stream's own side is done: END_STREAM went. */
  onEnded(stream: Stream): void
}

export class SendScheduler {
  readonly #sink: FrameSink
  readonly #onEnded: (stream: Stream) => void
  readonly #writer = new FrameWriter()
  readonly #encoder = new HpackEncoder()
  /** With data, and held up by the connection's window or the socket. */
  readonly #blockedStreams = new Set<Stream>()
  #sendWindow = defaultWindowBytes
  #isFlushScheduled = false
  #isClosed = false

  constructor({ sink, onEnded }: SendSchedulerOptions) {
    this.#sink = sink
    this.#onEnded = onEnded
  }

  /** Bytes that the peer has not taken from us. */
  get pendingBytes(): number {
    return this.#sink.pendingBytes + this.#writer.size
  }

  /** So much waits for the socket that nothing more should be begun before it has proceeded. */
  get isFull(): boolean {
    return this.pendingBytes > maxPendingBytes
  }

  /** What stands before all frames. */
  sendPreface(preface: Uint8Array): void {
    this.#writer.writeBytes(preface)
    this.#scheduleFlush()
  }

  /** A frame of the connection's own, at once. */
  sendControlFrame(
    type: number,
    flags: number,
    streamId: number,
    payload: Uint8Array = emptyPayload,
  ): void {
    this.#writer.writeFrame(type, flags, streamId, payload)
    this.#scheduleFlush()
  }

  /** A frame whose payload is one number. */
  sendUint32Frame(type: number, streamId: number, value: number): void {
    this.#writer.writeHeader(type, 0, streamId, 4)
    this.#writer.writeUint32(value)
    this.#scheduleFlush()
  }

  /** The peer's table of header fields takes this from now on. */
  setMaxHeaderTableSize(bytes: number): void {
    this.#encoder.setMaxTableSize(bytes)
  }

  sendHeaders(stream: Stream, headers: HeaderFields): void {
    stream.hasSentHeaders = true
    this.#writeHeaderBlock(stream, headers, stream.isEnding)
    if (stream.isEnding) this.#markEnded(stream)
    this.#scheduleFlush()
  }

  /** The whole of a small answer. False: not all of it can go now, and nothing went. */
  trySendUnaryResponse(stream: Stream, message: Uint8Array): boolean {
    const size = 5 + message.length
    if (stream.hasSentHeaders || size > maxFramePayloadBytes) return false
    if (size > stream.sendWindow || size > this.#sendWindow || this.#blockedStreams.size > 0)
      return false
    if (this.isFull) return false
    stream.hasSentHeaders = true
    stream.isEnding = true
    this.#sendWindow -= size
    this.#writeHeaderBlock(stream, grpcResponseHeaders, false)
    const writer = this.#writer
    writer.writeHeader(frameType.data, 0, stream.id, size)
    writer.writeMessagePrefix(message.length)
    writer.writeBytes(message)
    this.#writeHeaderBlock(stream, okTrailers, true)
    this.#markEnded(stream)
    this.#scheduleFlush()
    return true
  }

  send(stream: Stream): void {
    if (stream.isLocalDone) return // its window may still grow
    if (stream.queuedBytes > 0 && (this.#blockedStreams.size > 0 || this.#isBlocked)) {
      this.#blockedStreams.add(stream)
      return
    }
    while (this.#sendFrame(stream)) {
      if (!this.#isBlocked || stream.queuedBytes === 0) continue
      this.#blockedStreams.add(stream)
      return
    }
  }

  /** False: the window is larger than windows may be. */
  growWindow(bytes: number): boolean {
    this.#sendWindow += bytes
    if (this.#sendWindow > maxUint31) return false
    this.resume()
    return true
  }

  /** The socket or the window has room again. */
  resume(): void {
    // Streams that are put back come again at the end: a Set goes through its additions, too.
    for (const stream of this.#blockedStreams) {
      if (this.#isBlocked) return
      this.#blockedStreams.delete(stream)
      if (this.#sendFrame(stream)) this.#blockedStreams.add(stream)
    }
  }

  remove(stream: Stream): void {
    this.#blockedStreams.delete(stream)
  }

  flush(): void {
    if (this.#writer.size > 0 && !this.#isClosed) this.#sink.write(this.#writer.take())
  }

  close(): void {
    this.#isClosed = true
    this.#blockedStreams.clear()
  }

  get #isBlocked(): boolean {
    return this.#sendWindow <= 0 || this.isFull
  }

  /** One frame of data, or the end. True: there is more that the stream's window lets through. */
  #sendFrame(stream: Stream): boolean {
    if (stream.queuedBytes > 0) {
      const allowedBytes = Math.min(maxFramePayloadBytes, stream.sendWindow, this.#sendWindow)
      if (allowedBytes <= 0) return false
      const isLast =
        stream.queuedBytes <= allowedBytes && stream.isEnding && stream.trailers === undefined
      this.#sendData(
        stream,
        Math.min(allowedBytes, stream.queuedBytes),
        isLast ? flag.endStream : 0,
      )
      if (stream.queuedBytes > 0) return stream.sendWindow > 0
      this.#notifyDrain(stream)
      if (isLast) {
        this.#markEnded(stream)
        return false
      }
    }
    if (stream.isEnding) this.#sendEnd(stream)
    return false
  }

  /** Who waited for room is told, even if nothing more is to come. */
  #notifyDrain(stream: Stream): void {
    if (!stream.needsDrain) return
    stream.needsDrain = false
    stream.reader?.onDrain()
  }

  #sendData(stream: Stream, size: number, flags: number): void {
    const { queue = [] } = stream
    this.#writer.writeHeader(frameType.data, flags, stream.id, size)
    stream.queuedBytes -= size
    stream.sendWindow -= size
    this.#sendWindow -= size
    let remainingBytes = size
    let index = 0
    for (; remainingBytes > 0; index++) {
      const chunk = queue[index] as Buffer
      if (chunk.length > remainingBytes) {
        this.#writer.writeBytes(chunk.subarray(0, remainingBytes))
        queue[index] = chunk.subarray(remainingBytes)
        break
      }
      this.#writer.writeBytes(chunk)
      remainingBytes -= chunk.length
    }
    queue.splice(0, index)
    this.#scheduleFlush()
  }

  #sendEnd(stream: Stream): void {
    const { trailers } = stream
    if (trailers !== undefined) this.#writeHeaderBlock(stream, trailers, true)
    else this.#writer.writeFrame(frameType.data, flag.endStream, stream.id, emptyPayload)
    this.#markEnded(stream)
    this.#scheduleFlush()
  }

  #markEnded(stream: Stream): void {
    stream.isLocalDone = true
    stream.owner?.onSent()
    this.#onEnded(stream)
  }

  /** A block that is too long for one frame goes on in others (RFC 9113 §6.10). */
  #writeHeaderBlock(stream: Stream, fields: HeaderFields, endsStream: boolean): void {
    const block = this.#encoder.encode(fields)
    const endStreamFlag = endsStream ? flag.endStream : 0
    if (block.length <= maxFramePayloadBytes) {
      this.#writer.writeFrame(frameType.headers, flag.endHeaders | endStreamFlag, stream.id, block)
      return
    }
    for (let offset = 0; offset < block.length; offset += maxFramePayloadBytes) {
      const fragment = block.subarray(offset, offset + maxFramePayloadBytes)
      const endHeadersFlag = offset + maxFramePayloadBytes >= block.length ? flag.endHeaders : 0
      if (offset === 0)
        this.#writer.writeFrame(
          frameType.headers,
          endStreamFlag | endHeadersFlag,
          stream.id,
          fragment,
        )
      else this.#writer.writeFrame(frameType.continuation, endHeadersFlag, stream.id, fragment)
    }
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    afterTurn(this.#flushNow)
  }

  readonly #flushNow = (): void => {
    this.#isFlushScheduled = false
    this.flush()
  }
}
