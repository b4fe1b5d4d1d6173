// link.ts: what both ends of an HTTP/2 connection (RFC 9113) do alike: bytes in, frames to whom
// they concern, and the connection's own frames answered. server-connection.ts and
// client-connection.ts say what else their ends do. None knows a socket, so that a test can hold
// one in its hand; socket.ts puts an end on one.
//
// What no connection survives is thrown as a ConnectionFault anywhere below receive(), and told to
// the end, which says GOAWAY. What a stream does not survive is a matter of stream-table.ts.

import { connectionPreface, type FrameHeader, FrameSplitter } from './frame-splitter.js'
import {
  defaultWindowBytes,
  type ErrorCode,
  flag,
  flowControlError,
  frameSizeError,
  frameType,
  Http2ConnectionError,
  protocolError,
} from './frames.js'
import { type HeaderBlock, HeaderBlockReader } from './header-blocks.js'
import type { FrameSink, SendScheduler } from './send-scheduler.js'
import {
  applySettings,
  defaultPeerSettings,
  encodeSettings,
  type LocalSettings,
  type PeerSettings,
} from './settings.js'
import type { StreamTable } from './stream-table.js'

export interface Transport extends FrameSink {
  /** Nothing is read from now on, or again. */
  pause(): void
  resume(): void
  /** No more is written; what the peer still says is dropped. */
  end(): void
  destroy(): void
}

/** What an end makes of frames in its own way. */
export interface Http2Endpoint {
  /** Nothing that comes is looked at any more. */
  readonly isClosed: boolean
  onHeaderBlock(block: HeaderBlock): void
  onPriority(streamId: number, bytes: Buffer, start: number, end: number): void
  /** They count from now on, and the peer is told so. */
  onSettings(settings: PeerSettings): void
  /** The peer asked whether we are here, and is told. */
  onPing(): void
  /** The peer answered a ping. */
  onPingAck(payload: Buffer): void
  onGoaway(lastStreamId: number, code: number, debugData: Buffer): void
  /** The peer broke a rule that no connection survives. */
  onConnectionError(error: Http2ConnectionError): void
}

interface FrameDispatcherOptions extends LocalSettings {
  readonly side: 'client' | 'server'
  readonly connectionWindowBytes: number
}

export class FrameDispatcher {
  readonly #endpoint: Http2Endpoint
  readonly #streams: StreamTable
  readonly #scheduler: SendScheduler
  readonly #splitter: FrameSplitter
  readonly #headerBlocks: HeaderBlockReader
  readonly #isClient: boolean
  #hasSettings = false
  #peerSettings = defaultPeerSettings

  /** Greets the peer. */
  constructor(streams: StreamTable, endpoint: Http2Endpoint, options: FrameDispatcherOptions) {
    this.#endpoint = endpoint
    this.#streams = streams
    this.#scheduler = streams.scheduler
    this.#isClient = options.side === 'client'
    this.#splitter = new FrameSplitter({
      expectsPreface: !this.#isClient,
      reusesBuffer: this.#isClient,
      onFrame: (header, bytes, start, end) => this.#onFrame(header, bytes, start, end),
    })
    this.#headerBlocks = new HeaderBlockReader(options.maxHeaderListBytes)
    if (this.#isClient) this.#scheduler.sendPreface(connectionPreface)
    this.#scheduler.sendControlFrame(
      frameType.settings,
      0,
      0,
      encodeSettings(options, options.side),
    )
    const increment = options.connectionWindowBytes - defaultWindowBytes
    if (increment > 0) this.#scheduler.sendUint32Frame(frameType.windowUpdate, 0, increment)
  }

  /** What the peer sent. */
  receive(chunk: Buffer): void {
    try {
      this.#splitter.push(chunk)
    } catch (error) {
      if (!(error instanceof Http2ConnectionError)) throw error
      this.#endpoint.onConnectionError(error)
    }
  }

  ping(payload: Buffer = emptyPingPayload): void {
    this.#scheduler.sendControlFrame(frameType.ping, 0, 0, payload)
  }

  goaway(lastStreamId: number, code: ErrorCode, debugData = ''): void {
    const payload = Buffer.alloc(minGoawayBytes + debugData.length)
    payload.writeUInt32BE(lastStreamId, 0)
    payload.writeUInt32BE(code, 4)
    payload.write(debugData, minGoawayBytes, 'latin1')
    this.#scheduler.sendControlFrame(frameType.goaway, 0, 0, payload)
  }

  #onFrame(header: FrameHeader, bytes: Buffer, start: number, end: number): boolean {
    const { type, streamId } = header
    if (!this.#hasSettings) {
      const isSettings = type === frameType.settings && (header.flags & flag.ack) === 0
      if (!isSettings) throw protocolError('the first frame is not SETTINGS')
      this.#hasSettings = true
    }
    this.#headerBlocks.checkFrameOrder(header)
    switch (type) {
      case frameType.data:
        this.#streams.onData(header, bytes, start, end)
        break
      case frameType.headers:
        this.#onHeaderBlock(this.#headerBlocks.readHeaders(header, bytes, start, end))
        break
      case frameType.continuation:
        this.#onHeaderBlock(this.#headerBlocks.readContinuation(header, bytes, start, end))
        break
      case frameType.priority:
        this.#endpoint.onPriority(streamId, bytes, start, end)
        break
      case frameType.reset:
        this.#streams.onReset(streamId, bytes, start, end)
        break
      case frameType.settings:
        this.#onSettings(header, bytes, start, end)
        break
      case frameType.ping:
        this.#onPing(header, bytes, start, end)
        break
      case frameType.goaway:
        this.#onGoaway(streamId, bytes, start, end)
        break
      case frameType.windowUpdate:
        this.#onWindowUpdate(streamId, bytes, start, end)
        break
      case frameType.pushPromise: // a client may not, and a server was told not to
        throw protocolError('nobody is to push')
      default: // of an extension: to be ignored
    }
    return !this.#endpoint.isClosed
  }

  #onHeaderBlock(block: HeaderBlock | undefined): void {
    if (block === undefined) return // it goes on
    if ((block.streamId & 1) === 0) throw protocolError('a stream of an even number')
    this.#endpoint.onHeaderBlock(block)
  }

  #onSettings({ streamId, flags }: FrameHeader, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw protocolError('SETTINGS on a stream')
    if ((flags & flag.ack) !== 0) {
      if (end > start) throw frameSizeError('an acknowledgement', end - start)
      return
    }
    const previous = this.#peerSettings
    this.#peerSettings = applySettings(previous, bytes, start, end)
    const { headerTableBytes, minHeaderTableBytes, isPushEnabled } = this.#peerSettings
    if (this.#isClient && isPushEnabled) throw protocolError('a server that has itself pushed to')
    if (minHeaderTableBytes !== previous.headerTableBytes) {
      this.#scheduler.setMaxHeaderTableSize(minHeaderTableBytes)
    }
    if (headerTableBytes !== minHeaderTableBytes)
      this.#scheduler.setMaxHeaderTableSize(headerTableBytes)
    this.#scheduler.sendControlFrame(frameType.settings, flag.ack, 0)
    this.#streams.resizeSendWindows(this.#peerSettings.streamWindowBytes)
    this.#endpoint.onSettings(this.#peerSettings)
  }

  #onPing({ streamId, flags }: FrameHeader, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw protocolError('PING on a stream')
    if (end - start !== emptyPingPayload.length) throw frameSizeError('PING', end - start)
    const payload = bytes.subarray(start, end)
    if ((flags & flag.ack) !== 0) {
      this.#endpoint.onPingAck(payload)
      return
    }
    this.#scheduler.sendControlFrame(frameType.ping, flag.ack, 0, payload)
    this.#endpoint.onPing()
  }

  #onGoaway(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw protocolError('GOAWAY on a stream')
    if (end - start < minGoawayBytes) throw frameSizeError('GOAWAY', end - start)
    const lastStreamId = bytes.readUInt32BE(start) & 0x7fff_ffff
    this.#endpoint.onGoaway(
      lastStreamId,
      bytes.readUInt32BE(start + 4),
      bytes.subarray(start + 8, end),
    )
  }

  #onWindowUpdate(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (end - start !== 4) throw frameSizeError('WINDOW_UPDATE', end - start)
    const increment = bytes.readUInt32BE(start) & 0x7fff_ffff
    if (streamId !== 0) this.#streams.onWindowUpdate(streamId, increment)
    else if (increment === 0) throw protocolError('WINDOW_UPDATE by nothing')
    else if (!this.#scheduler.growWindow(increment)) throw flowControlError('the connection')
  }
}

const emptyPingPayload = Buffer.alloc(8)

/** The last stream and the code. */
const minGoawayBytes = 8
