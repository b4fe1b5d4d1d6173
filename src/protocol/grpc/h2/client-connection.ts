// `ClientConnection` is the client endpoint of an HTTP/2 connection. It opens streams up to the
// server's concurrency limit, until the server sends GOAWAY or the connection is drained.
//
// A response consists of optional informational (1xx) headers, headers with :status, data and
// trailers. It may also be a single header block that serves as both headers and trailers. A stream
// that was opened and is no longer in the `StreamTable` is closed. Frames that still arrive for it
// were already in flight, and are ignored.

import { validateResponseHeaders } from './field-section.js'
import { FrameDispatcher, type Http2Endpoint, type Transport } from './frame-dispatcher.js'
import {
  errorCode,
  flag,
  floodError,
  frameSizeError,
  frameType,
  type Http2ConnectionError,
  maxUint31,
  protocolError,
} from './frames.js'
import type { HeaderBlock } from './header-blocks.js'
import type { SendScheduler } from './send-scheduler.js'
import { type PeerSettings, unlimited } from './settings.js'
import type { HeaderFields, Stream } from './stream.js'
import { type StreamPolicy, StreamTable } from './stream-table.js'

/**
 * The limit on a response's header list, counting 32 bytes of overhead per field as HTTP/2 does.
 * `node:http2` has the same limit.
 */
const maxHeaderListBytes = 64 * 1024

/**
 * The limit on unsent output, above which the connection fails. Request data cannot reach this
 * limit, because none is written once 256 KiB is unsent. Only acknowledgments can, if a server
 * keeps sending PING or SETTINGS frames and does not read.
 */
const maxPendingBytes = 4 * 1024 * 1024

export interface ClientConnectionOptions {
  readonly streamWindowBytes: number
  readonly connectionWindowBytes: number
  /**
   * The highest stream ID to use, by default 2^31 - 1. IDs are never reused, so the connection
   * drains when they run out.
   */
  readonly maxStreamId?: number
  /** Called for the server's first SETTINGS frame, which confirms that it supports HTTP/2. */
  onReady(): void
  /** Called when the server has acknowledged the client's SETTINGS, which takes one round trip. */
  onSettingsAck?(): void
  /** Called when a stream can be opened again after `hasCapacity` was false. */
  onCapacity(): void
  /** Called when no more streams can be opened. Open streams continue. */
  onDraining(): void
  /** Called for a GOAWAY frame with an error code, which ends all calls. */
  onGoaway(code: number, debugData: Buffer): void
  onConnectionError(error: Http2ConnectionError): void
}

export class ClientConnection implements Http2Endpoint, StreamPolicy {
  readonly buffersWhilePaused = false
  /** A promise is used, because Bun loads code for the first `process.nextTick()`. */
  readonly deferFlush = (flush: () => void): void => void Promise.resolve().then(flush)
  readonly #options: ClientConnectionOptions
  readonly #transport: Transport
  readonly #scheduler: SendScheduler
  readonly #dispatcher: FrameDispatcher
  readonly #streams: StreamTable
  /** The server's SETTINGS_MAX_CONCURRENT_STREAMS. There is no limit until its SETTINGS arrive. */
  #maxConcurrentStreams = unlimited
  #nextStreamId = 1
  #phase: 'open' | 'draining' | 'over' = 'open'
  #isReady = false
  #wasAtCapacity = false

  constructor(transport: Transport, options: ClientConnectionOptions) {
    this.#transport = transport
    this.#options = options
    this.#streams = new StreamTable(transport, this, options)
    this.#scheduler = this.#streams.scheduler
    const localSettings = { maxConcurrentStreams: unlimited, maxHeaderListBytes }
    this.#dispatcher = new FrameDispatcher(this.#streams, this, {
      ...options,
      ...localSettings,
      side: 'client',
    })
  }

  get isClosed(): boolean {
    return this.#phase === 'over'
  }

  get maxConcurrentStreams(): number {
    return this.#maxConcurrentStreams
  }

  get streamCount(): number {
    return this.#streams.size
  }

  /**
   * Whether the connection is usable for new streams. It becomes false permanently once either side
   * starts to shut down.
   */
  get acceptsStreams(): boolean {
    return this.#phase === 'open'
  }

  /**
   * Whether a stream can be opened now. If this returns false, `onCapacity()` is called when that
   * changes.
   */
  get hasCapacity(): boolean {
    const isFull = this.streamCount >= this.#maxConcurrentStreams || this.#scheduler.isFull
    const hasCapacity = this.acceptsStreams && !isFull
    if (!hasCapacity) this.#wasAtCapacity = true
    return hasCapacity
  }

  /**
   * Opens a stream and sends its headers. `hasCapacity` must be true. Throws a TypeError if the
   * headers are malformed.
   */
  open(headers: HeaderFields): Stream {
    const stream = this.#streams.open(this.#nextStreamId)
    try {
      stream.sendHeaders(headers)
    } catch (error) {
      this.#streams.drop(stream)
      throw error
    }
    this.#nextStreamId += 2
    if (this.#nextStreamId > (this.#options.maxStreamId ?? maxUint31)) this.drain()
    return stream
  }

  /** Whether more than 256 KiB of output is waiting for the server to read it. */
  get isSendBufferFull(): boolean {
    return this.#scheduler.isFull
  }

  /** Processes bytes received from the server. */
  receive(chunk: Buffer): void {
    if (!this.isClosed) this.#dispatcher.receive(chunk)
  }

  /** Called when the transport has sent everything that was written to it. */
  onTransportDrain(): void {
    this.#scheduler.resume()
    this.#notifyCapacity()
  }

  onTransportClose(): void {
    this.#phase = 'over'
    this.#streams.closeAll()
  }

  ping(): void {
    this.#dispatcher.ping()
  }

  /** Stops opening streams, and closes the connection when the open streams have finished. */
  drain(): void {
    if (this.#phase !== 'open') return
    this.#phase = 'draining'
    this.#options.onDraining()
    if (this.streamCount === 0) this.#close()
  }

  onHeaderBlock(block: HeaderBlock): void {
    const { streamId: id, section, endsStream } = block
    const stream = this.#streams.get(id)
    if (stream === undefined) {
      if (!this.wasOpen(id)) throw protocolError(`stream ${id} is idle`)
      return
    }
    if (stream.hasReceivedHeaders) {
      this.#streams.onTrailers(stream, block)
      return
    }
    if (section.isTooLarge) {
      this.#streams.resetForError(stream, errorCode.enhanceYourCalm)
      return
    }
    const isInformational = section.headers[':status']?.startsWith('1') === true
    if (
      block.isSelfDependent ||
      validateResponseHeaders(section) !== undefined ||
      (isInformational && endsStream)
    ) {
      this.#streams.resetForError(stream, errorCode.protocol)
      return
    }
    if (!isInformational) this.#onResponseHeaders(stream, block)
  }

  /** Priorities are irrelevant to a client, so only the frame size is checked. */
  onPriority(_id: number, _bytes: Buffer, start: number, end: number): void {
    if (end - start !== 5) throw frameSizeError('PRIORITY', end - start)
  }

  onSettings({ maxConcurrentStreams }: PeerSettings): void {
    this.#checkPendingBytes()
    this.#maxConcurrentStreams = maxConcurrentStreams
    if (this.#isReady) {
      this.#notifyCapacity()
      return
    }
    this.#isReady = true
    this.#options.onReady()
  }

  onSettingsAck(): void {
    this.#options.onSettingsAck?.()
  }

  onPing(payload: Buffer): void {
    this.#scheduler.sendControlFrame(frameType.ping, flag.ack, 0, payload)
    this.#checkPendingBytes()
  }

  onPingAck(): void {}

  /**
   * Streams above `lastStreamId` were not processed, so they are closed as refused. An error code
   * also closes all other streams.
   */
  onGoaway(lastStreamId: number, code: number, debugData: Buffer): void {
    if (code !== errorCode.none) this.#options.onGoaway(code, debugData)
    // Start draining first, so that the refused calls are not retried on this connection.
    const wasOpen = this.#phase === 'open'
    this.#phase = 'draining'
    if (wasOpen) this.#options.onDraining()
    this.#streams.refuseAbove(lastStreamId)
    if (this.isClosed) return
    if (code !== errorCode.none || this.streamCount === 0) this.#close()
  }

  onConnectionError(error: Http2ConnectionError): void {
    this.#options.onConnectionError(error)
    if (this.isClosed) return
    this.#dispatcher.sendGoaway(0, error.code)
    this.#close()
  }

  #onResponseHeaders(stream: Stream, { section, endsStream }: HeaderBlock): void {
    const { headers } = section
    stream.receiveHeaders(headers)
    if (endsStream && !stream.checkContentLength(0, true)) {
      this.#streams.resetForError(stream, errorCode.protocol)
      return
    }
    stream.reader?.onHeaders?.(headers)
    if (!endsStream) return
    stream.reader?.onTrailers?.(headers)
    this.#streams.onRemoteEnd(stream)
  }

  #checkPendingBytes(): void {
    if (this.#scheduler.pendingBytes > maxPendingBytes) throw floodError('pings and settings')
  }

  wasOpen(id: number): boolean {
    return id < this.#nextStreamId
  }

  onEmptyData(): void {}

  onDataAfterClose(): void {}

  onDataDelivered(): void {}

  onLocalReset(): void {}

  onStreamError(): void {}

  onStreamClosed(): void {
    if (this.#phase === 'draining' && this.streamCount === 0) this.#close()
    else this.#notifyCapacity()
  }

  #notifyCapacity(): void {
    if (!this.#wasAtCapacity || !this.hasCapacity) return
    this.#wasAtCapacity = false
    this.#options.onCapacity()
  }

  /**
   * Closes the connection without waiting for the server, which might never close its side or read
   * the remaining data.
   */
  #close(): void {
    this.#phase = 'over'
    this.#scheduler.flush()
    this.#transport.destroy()
    this.#streams.closeAll()
  }
}
