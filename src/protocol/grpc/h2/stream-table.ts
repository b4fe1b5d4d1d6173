// stream-table.ts: the open streams of a connection, and what comes for each but headers. An error
// of a stream resets it and leaves the rest alone; what no connection survives is thrown as a
// ConnectionFault. What the two ends do differently are rules: server-connection.ts has those of
// the end that takes streams, client-connection.ts those of the end that opens them.

import { SortedIdMap } from '../sorted-id-map.js'
import { validateTrailers } from './field-section.js'
import type { FrameHeader } from './frame-splitter.js'
import {
  defaultWindowBytes,
  type ErrorCode,
  errorCode,
  flag,
  flowControlError,
  frameSizeError,
  frameType,
  maxUint31,
  protocolError,
  withoutPadding,
} from './frames.js'
import type { HeaderBlock } from './header-blocks.js'
import { type FrameSink, SendScheduler } from './send-scheduler.js'
import { type HeaderFields, ReceiveWindow, Stream, type StreamHost } from './stream.js'

export interface StreamPolicy {
  /**
   * What comes for a paused stream is held here, and counts against the connection's window: it
   * bounds all requests of a client together. Answers do not: whoever leaves one unread is not to
   * hold up the others.
   */
  readonly buffersWhilePaused: boolean
  /** Whether a stream that is not open may be named: it was open, or the peer may think so. */
  wasOpen(id: number): boolean
  onEmptyData(): void
  /** Data for a stream that was open. */
  onDataAfterClose(id: number): void
  /** Content was handed on, and more may come. */
  onDataDelivered(stream: Stream): void
  onLocalReset(id: number): void
  /** The peer reset one, or broke a rule so that we did. */
  onPeerReset(): void
  /** One is no longer open. */
  onStreamClosed(): void
}

interface StreamTableOptions {
  readonly streamWindowBytes: number
  readonly connectionWindowBytes: number
}

export class StreamTable implements StreamHost {
  readonly scheduler: SendScheduler
  readonly #policy: StreamPolicy
  readonly #streams = new SortedIdMap<Stream>()
  /** Of all streams together. */
  readonly #receiveWindow: ReceiveWindow
  readonly #streamWindowBytes: number
  /** What the peer takes of a new stream. */
  #initialSendWindowBytes = defaultWindowBytes

  constructor(sink: FrameSink, policy: StreamPolicy, options: StreamTableOptions) {
    this.#policy = policy
    this.#streamWindowBytes = options.streamWindowBytes
    this.scheduler = new SendScheduler({
      sink,
      onEnded: (stream) => this.#closeIfBothEnded(stream),
    })
    this.#receiveWindow = new ReceiveWindow(options.connectionWindowBytes)
  }

  get size(): number {
    return this.#streams.size
  }

  get(id: number): Stream | undefined {
    return this.#streams.get(id)
  }

  open(id: number): Stream {
    const stream = new Stream(this, id, {
      sendWindowBytes: this.#initialSendWindowBytes,
      receiveWindowBytes: this.#streamWindowBytes,
      buffersWhilePaused: this.#policy.buffersWhilePaused,
    })
    this.#streams.add(id, stream)
    return stream
  }

  /** Nothing of it was sent. */
  drop(stream: Stream): void {
    this.#streams.remove(stream.id)
  }

  /** The peer's SETTINGS, for streams that are open as well. */
  resizeSendWindows(bytes: number): void {
    // It may well make their windows negative (RFC 9113 §6.9.2).
    const delta = bytes - this.#initialSendWindowBytes
    this.#initialSendWindowBytes = bytes
    if (delta === 0) return
    for (const stream of this.#streams.values()) {
      stream.sendWindow += delta
      if (stream.sendWindow > maxUint31) throw flowControlError('a stream')
      if (delta > 0) this.scheduler.send(stream)
    }
  }

  /** The connection is over. */
  closeAll(): void {
    this.scheduler.close()
    const streams = this.#streams.values()
    this.#streams.clear()
    for (const stream of streams) stream.close()
  }

  /** The peer never looked at streams behind `lastId`, and has told us so. */
  refuseAbove(lastStreamId: number): void {
    for (const stream of this.#streams.values()) {
      if (stream.id > lastStreamId) this.#close(stream, errorCode.refusedStream)
    }
  }

  trySendUnaryResponse(stream: Stream, message: Uint8Array): boolean {
    return this.scheduler.trySendUnaryResponse(stream, message)
  }

  sendHeaders(stream: Stream, headers: HeaderFields): void {
    this.scheduler.sendHeaders(stream, headers)
  }

  send(stream: Stream): void {
    this.scheduler.send(stream)
  }

  onConsumed(stream: Stream, bytes: number): void {
    this.#releaseBuffered(bytes)
    if (stream.isRemoteDone || stream.isClosed) return
    const increment = stream.receiveWindow.release(bytes)
    if (increment > 0) this.scheduler.sendUint32Frame(frameType.windowUpdate, stream.id, increment)
  }

  reset(stream: Stream, code: ErrorCode): void {
    this.sendReset(stream.id, code)
    this.#close(stream, code)
  }

  sendReset(id: number, code: ErrorCode): void {
    this.scheduler.sendUint32Frame(frameType.reset, id, code)
    this.#policy.onLocalReset(id)
  }

  /** The peer broke a rule of the stream. */
  resetForError(stream: Stream, code: ErrorCode): void {
    stream.reset(code)
    this.#policy.onPeerReset()
  }

  onData(
    { streamId: id, flags }: FrameHeader,
    bytes: Buffer,
    payloadStart: number,
    payloadEnd: number,
  ): void {
    if (id === 0) throw protocolError('DATA on no stream')
    const { from, end } = withoutPadding(flags, bytes, payloadStart, payloadEnd)
    const isEnd = (flags & flag.endStream) !== 0
    if (payloadStart === payloadEnd && !isEnd) this.#policy.onEmptyData()
    // Padding counts, too (RFC 9113 §6.9.1).
    const size = payloadEnd - payloadStart
    if (!this.#receiveWindow.consume(size)) throw flowControlError('the connection')
    if (!this.#policy.buffersWhilePaused) this.#replenishWindow(size)
    const stream = this.#findOpenStream(id)
    if (stream === undefined) {
      this.#releaseBuffered(size)
      this.#policy.onDataAfterClose(id)
      return
    }
    const streamError = checkDataFrame(stream, { size, contentBytes: end - from, isEnd })
    if (streamError !== undefined) {
      this.#releaseBuffered(size)
      this.resetForError(stream, streamError)
      return
    }
    const paddingBytes = size - (end - from)
    if (paddingBytes > 0) this.onConsumed(stream, paddingBytes)
    if (end > from) stream.receive(bytes.subarray(from, end))
    if (isEnd) this.onRemoteEnd(stream)
    else if (end > from) this.#policy.onDataDelivered(stream)
  }

  onTrailers(stream: Stream, { section, endsStream }: HeaderBlock): void {
    if (stream.isRemoteDone) this.resetForError(stream, errorCode.streamClosed)
    else if (section.isTooLarge) this.resetForError(stream, errorCode.enhanceYourCalm)
    else if (
      !endsStream ||
      validateTrailers(section) !== undefined ||
      !stream.checkContentLength(0, true)
    ) {
      this.resetForError(stream, errorCode.protocol)
    } else {
      stream.reader?.onTrailers?.(section.headers)
      this.onRemoteEnd(stream)
    }
  }

  onReset(id: number, bytes: Buffer, from: number, end: number): void {
    if (end - from !== 4) throw frameSizeError('RST_STREAM', end - from)
    const stream = this.#findOpenStream(id)
    if (stream === undefined) return
    this.#close(stream, bytes.readUInt32BE(from))
    this.#policy.onPeerReset()
  }

  onWindowUpdate(id: number, increment: number): void {
    const stream = this.#findOpenStream(id)
    if (stream === undefined) return
    stream.sendWindow += increment
    if (increment === 0) this.resetForError(stream, errorCode.protocol)
    else if (stream.sendWindow > maxUint31) this.resetForError(stream, errorCode.flowControl)
    else this.scheduler.send(stream)
  }

  onRemoteEnd(stream: Stream): void {
    stream.receiveEnd()
    this.#closeIfBothEnded(stream)
  }

  /** Undefined: it is closed. That it was never open is a fault. */
  #findOpenStream(id: number): Stream | undefined {
    const stream = this.#streams.get(id)
    if (stream === undefined && (id === 0 || (id & 1) === 0 || !this.#policy.wasOpen(id))) {
      throw protocolError(`stream ${id} is idle`)
    }
    return stream
  }

  #closeIfBothEnded(stream: Stream): void {
    if (stream.isRemoteDone && stream.isLocalDone) this.#close(stream)
  }

  #close(stream: Stream, code?: number): void {
    if (stream.isClosed) return
    this.#streams.remove(stream.id)
    this.scheduler.remove(stream)
    stream.resetCode = code
    this.#releaseBuffered(stream.close())
    this.#policy.onStreamClosed()
  }

  /** Bytes that were held, or might have been. */
  #releaseBuffered(bytes: number): void {
    if (this.#policy.buffersWhilePaused) this.#replenishWindow(bytes)
  }

  /** Of the connection's window. */
  #replenishWindow(bytes: number): void {
    const increment = bytes > 0 ? this.#receiveWindow.release(bytes) : 0
    if (increment > 0) this.scheduler.sendUint32Frame(frameType.windowUpdate, 0, increment)
  }
}

/** Why data that came end their stream. */
function checkDataFrame(
  stream: Stream,
  { size, contentBytes, isEnd }: { size: number; contentBytes: number; isEnd: boolean },
): ErrorCode | undefined {
  if (stream.isRemoteDone) return errorCode.streamClosed
  if (!stream.hasReceivedHeaders) return errorCode.protocol
  if (!stream.receiveWindow.consume(size)) return errorCode.flowControl
  return stream.checkContentLength(contentBytes, isEnd) ? undefined : errorCode.protocol
}
