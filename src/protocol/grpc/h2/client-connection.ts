// client-connection.ts: the client's end of an HTTP/2 connection: streams are opened as the server
// has room for them, until it says GOAWAY or we want no more.
//
// An answer is headers with :status, perhaps after some that only inform (1xx), then data, then
// trailers; or headers alone, which are trailers, too. A stream that is neither in the table nor
// still to come is closed: what the server sends for it was on its way, and is passed over.

import { validateResponseHeaders } from './field-section.js'
import { FrameDispatcher, type Http2Endpoint, type Transport } from './frame-dispatcher.js'
import {
  errorCode,
  floodError,
  frameSizeError,
  type Http2ConnectionError,
  maxUint31,
  protocolError,
} from './frames.js'
import type { HeaderBlock } from './header-blocks.js'
import type { SendScheduler } from './send-scheduler.js'
import { type PeerSettings, unlimited } from './settings.js'
import type { HeaderFields, Stream } from './stream.js'
import { type StreamPolicy, StreamTable } from './stream-table.js'

/** As HTTP/2 counts: 32 bytes a field beside the text. node:http2 has the same limit. */
const maxHeaderListBytes = 64 * 1024

/**
 * What may wait for a server that goes on to ask (pings, settings) and reads none of it. Requests
 * by themselves stop at a quarter of a megabyte.
 */
const maxPendingBytes = 4 * 1024 * 1024

export interface ClientConnectionOptions {
  readonly streamWindowBytes: number
  readonly connectionWindowBytes: number
  /** Our last: by default that of 31 bits. Ids are never used twice: a connection wears out. */
  readonly maxStreamId?: number
  /** The server's first SETTINGS: it speaks HTTP/2 for sure. */
  onReady(): void
  /** Another stream may be opened, after none could. */
  onCapacity(): void
  /** No stream is opened any more; those that are open go on. */
  onDraining(): void
  /** The server ends all calls with this. */
  onGoaway(code: number, debugData: Buffer): void
  onConnectionError(error: Http2ConnectionError): void
}

export class ClientConnection implements Http2Endpoint, StreamPolicy {
  readonly buffersWhilePaused = false
  readonly #options: ClientConnectionOptions
  readonly #transport: Transport
  readonly #scheduler: SendScheduler
  readonly #dispatcher: FrameDispatcher
  readonly #streams: StreamTable
  /** What the server takes. Until it has said so nothing is held back. */
  #maxConcurrentStreams = unlimited
  #nextStreamId = 1
  #phase: 'open' | 'draining' | 'over' = 'open'
  #isReady = false
  #wasFull = false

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

  get streamCount(): number {
    return this.#streams.size
  }

  /** False once the server or we want no more streams, for good. */
  get acceptsStreams(): boolean {
    return this.#phase === 'open'
  }

  /** Another stream may be opened now; if not, onRoom() will tell. */
  get hasCapacity(): boolean {
    const isFull = this.streamCount >= this.#maxConcurrentStreams || this.#scheduler.isFull
    const hasCapacity = this.acceptsStreams && !isFull
    if (!hasCapacity) this.#wasFull = true
    return hasCapacity
  }

  /** Opens a stream; there has to be room. @throws TypeError for malformed headers */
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

  /** The server has a quarter of a megabyte to read before we say more. */
  get isFull(): boolean {
    return this.#scheduler.isFull
  }

  /** What the server sent. */
  receive(chunk: Buffer): void {
    if (!this.isClosed) this.#dispatcher.receive(chunk)
  }

  /** All that was handed to the transport has left. */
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

  /** Opens no more streams; hangs up when those that are open are over. */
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

  /** A server has none to tell a client. */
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

  onPing(): void {
    this.#checkPendingBytes()
  }

  onPingAck(): void {}

  /** Streams behind the last that it names were never looked at. With an error it ends them all. */
  onGoaway(lastStreamId: number, code: number, debugData: Buffer): void {
    if (code !== errorCode.none) this.#options.onGoaway(code, debugData)
    // First, so that calls which come back do not come here again.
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
    this.#dispatcher.goaway(0, error.code)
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

  onPeerReset(): void {}

  onStreamClosed(): void {
    if (this.#phase === 'draining' && this.streamCount === 0) this.#close()
    else this.#notifyCapacity()
  }

  #notifyCapacity(): void {
    if (!this.#wasFull || !this.hasCapacity) return
    this.#wasFull = false
    this.#options.onCapacity()
  }

  /** Without waiting for the server, which may never hang up or read what is left. */
  #close(): void {
    this.#phase = 'over'
    this.#scheduler.flush()
    this.#transport.destroy()
    this.#streams.closeAll()
  }
}
