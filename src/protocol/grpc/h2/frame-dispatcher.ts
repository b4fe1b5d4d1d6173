// `FrameDispatcher` implements the part of HTTP/2 (RFC 9113) that client and server share: it
// parses incoming bytes, dispatches the frames, and acknowledges SETTINGS.
// `ClientConnection` and `ServerConnection` add the behavior of each side. All three use a
// `Transport` instead of a socket, so that tests can drive them directly; `attachToSocket()`
// connects them to a real one.
//
// A connection error is thrown as an `Http2ConnectionError` anywhere below `receive()` and reported
// to the endpoint, which sends GOAWAY. Stream errors are handled by `StreamTable`.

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

/** The byte stream under an HTTP/2 connection, normally a socket. */
export interface Transport extends FrameSink {
  /** Stops reading until `resume()` is called. */
  pause(): void
  resume(): void
  /** Ends the writing side. Any further data from the peer is discarded. */
  end(): void
  destroy(): void
}

/** The frame handling that differs between the client and the server endpoint. */
export interface Http2Endpoint {
  /** Whether the connection has ended, so that further input is ignored. */
  readonly isClosed: boolean
  onHeaderBlock(block: HeaderBlock): void
  onPriority(streamId: number, bytes: Buffer, start: number, end: number): void
  /** Called when the peer's settings have been applied and acknowledged. */
  onSettings(settings: PeerSettings): void
  /** Called when the peer acknowledges our settings. */
  onSettingsAck?(): void
  /** Called for a PING from the peer, which the endpoint must acknowledge. */
  onPing(payload: Buffer): void
  /** Called when the peer acknowledges a PING. */
  onPingAck(payload: Buffer): void
  onGoaway(lastStreamId: number, code: number, debugData: Buffer): void
  /** Called when the peer has caused a connection error. */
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

  /** Sends the connection preface, including the initial SETTINGS. */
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

  /** Processes bytes received from the peer. */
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

  sendGoaway(lastStreamId: number, code: ErrorCode, debugData = ''): void {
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
      case frameType.pushPromise: // A client cannot push, and our client disables server push.
        throw protocolError('unexpected PUSH_PROMISE')
      default: // Frames of unknown extensions are ignored.
    }
    return !this.#endpoint.isClosed
  }

  #onHeaderBlock(block: HeaderBlock | undefined): void {
    if (block === undefined) return // CONTINUATION frames follow.
    if ((block.streamId & 1) === 0) throw protocolError('HEADERS on an even-numbered stream')
    this.#endpoint.onHeaderBlock(block)
  }

  #onSettings({ streamId, flags }: FrameHeader, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw protocolError('SETTINGS on a stream')
    if ((flags & flag.ack) !== 0) {
      if (end > start) throw frameSizeError('an acknowledgement', end - start)
      this.#endpoint.onSettingsAck?.()
      return
    }
    const previous = this.#peerSettings
    this.#peerSettings = applySettings(previous, bytes, start, end)
    const { headerTableBytes, minHeaderTableBytes, isPushEnabled } = this.#peerSettings
    if (this.#isClient && isPushEnabled)
      throw protocolError('the server set SETTINGS_ENABLE_PUSH to 1')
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
    this.#endpoint.onPing(payload)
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
    else if (increment === 0) throw protocolError('WINDOW_UPDATE with an increment of 0')
    else if (!this.#scheduler.growWindow(increment)) throw flowControlError('the connection')
  }
}

const emptyPingPayload = Buffer.alloc(8)

/** The minimum size of a GOAWAY payload: the last stream ID and the error code. */
const minGoawayBytes = 8
