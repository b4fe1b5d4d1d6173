// `ServerConnection` is the server endpoint of an HTTP/2 connection. It accepts or refuses the
// client's streams, performs graceful shutdown, and protects the server from clients that do not
// read or that flood it with frames.
//
// A stream is idle until its ID is used, then open (in the `StreamTable`), and then closed
// permanently. IDs only increase, so the last accepted ID separates idle streams from closed ones.
// Nothing is kept of closed streams except the IDs of those that the server reset recently, because
// the client may not have received the reset yet.
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { validateRequestHeaders } from './field-section.js'
import { FrameDispatcher, type Http2Endpoint, type Transport } from './frame-dispatcher.js'
import {
  type ErrorCode,
  errorCode,
  floodError,
  frameType,
  Http2ConnectionError,
  maxUint31,
  protocolError,
} from './frames.js'
import type { HeaderBlock } from './header-blocks.js'
import type { SendScheduler } from './send-scheduler.js'
import type { LocalSettings } from './settings.js'
import type { Stream } from './stream.js'
import { type StreamPolicy, StreamTable } from './stream-table.js'

// It is captured at load time, so that the fake timers of a test affect only the test's own code.
const { nextTick } = process

/** The amount of unsent output above which the server stops reading from the client. */
const maxPendingBytes = 1024 * 1024

/**
 * A graceful shutdown sends two GOAWAY frames with a ping between them (see `drain()`). This is how
 * long to wait for the ping's acknowledgment before sending the second GOAWAY anyway.
 */
const goawayPingTimeoutMs = 5_000

/**
 * How long a client may take to close the connection after GOAWAY, once all its responses have been
 * sent.
 */
const lingerMs = 1_000

/**
 * While responses are still being sent after GOAWAY, the wait of `lingerMs` is repeated, up to this
 * many times in total.
 */
const maxLingerPeriods = 60

/**
 * The number of streams reset by the server whose IDs are remembered. The client may already have
 * sent trailers on such a stream, and they must not be treated as a protocol error (RFC 9113 §5.1).
 */
const maxRememberedResets = 100

export interface ServerConnectionOptions extends LocalSettings {
  readonly connectionWindowBytes: number
  readonly clock: Pick<Clock, 'now' | 'after'>
  onStream(stream: Stream): void
  /** Called when the client sends SETTINGS. The first such frame completes its preface. */
  onSettings?(): void
  /** Called when the client sends a PING. */
  onPing(): void
  onConnectionError(error: Http2ConnectionError): void
}

type Phase =
  | 'open'
  /** The first GOAWAY has been sent. Streams that are already in flight are still accepted. */
  | 'warned'
  /** The final GOAWAY has been sent. Streams above its last stream ID are refused. */
  | 'draining'
  | 'over'

export class ServerConnection implements Http2Endpoint, StreamPolicy {
  readonly buffersWhilePaused = true
  /** A tick follows the pending promise callbacks, so responses and events share a write. */
  readonly deferFlush = nextTick
  readonly #options: ServerConnectionOptions
  readonly #transport: Transport
  readonly #scheduler: SendScheduler
  readonly #dispatcher: FrameDispatcher
  readonly #streams: StreamTable
  readonly #settingsLimiter: TokenBucket
  /** Limits the rate of empty DATA frames. */
  readonly #emptyFrameLimiter: TokenBucket
  /** Limits the rate of stream errors that the client causes. */
  readonly #streamErrorLimiter: TokenBucket
  /** The highest stream ID that was accepted. */
  #lastStreamId = 0
  /** The IDs of the streams that the server reset most recently, oldest first. */
  readonly #recentResetIds = new Set<number>()
  #phase: Phase = 'open'
  #isPaused = false
  #timer: Timer | undefined

  constructor(transport: Transport, options: ServerConnectionOptions) {
    this.#transport = transport
    this.#options = options
    const { clock } = options
    this.#settingsLimiter = new TokenBucket(clock)
    this.#emptyFrameLimiter = new TokenBucket(clock)
    this.#streamErrorLimiter = new TokenBucket(clock)
    this.#streams = new StreamTable(transport, this, options)
    this.#scheduler = this.#streams.scheduler
    this.#dispatcher = new FrameDispatcher(this.#streams, this, { ...options, side: 'server' })
  }

  get isClosed(): boolean {
    return this.#phase === 'over'
  }

  /** Processes bytes received from the client. */
  receive(chunk: Buffer): void {
    if (this.isClosed) return
    this.#dispatcher.receive(chunk)
    if (this.#scheduler.pendingBytes > maxPendingBytes && !this.#isPaused && !this.isClosed) {
      this.#isPaused = true
      this.#transport.pause()
    }
  }

  /** Called when the transport has sent everything that was written to it. */
  onTransportDrain(): void {
    this.#scheduler.resume()
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#transport.resume()
  }

  onTransportClose(): void {
    this.#timer?.cancel()
    this.#closeAllStreams()
  }

  ping(): void {
    this.#dispatcher.ping()
  }

  /**
   * Starts a graceful shutdown: the connection closes when the calls in progress have finished. The
   * shutdown takes two steps, so that requests that are already on their way are still served. The
   * first GOAWAY has the maximum stream ID and is followed by a ping. The ping's acknowledgment
   * shows that the client has read that GOAWAY, and triggers the final GOAWAY.
   */
  drain(): void {
    if (this.#phase !== 'open') return
    if (this.#streams.size === 0) {
      this.#sendFinalGoaway(errorCode.none)
      return
    }
    this.#phase = 'warned'
    this.#dispatcher.sendGoaway(maxUint31, errorCode.none)
    this.#dispatcher.ping(goawayPingPayload)
    this.#timer = this.#options.clock.after(goawayPingTimeoutMs, () =>
      this.#sendFinalGoaway(errorCode.none),
    )
  }

  /**
   * Closes the connection because of a violation by the client, which ends all its calls
   * immediately.
   */
  fail(code: ErrorCode, debugData = ''): void {
    if (this.isClosed) return
    this.#dispatcher.sendGoaway(this.#lastStreamId, code, debugData)
    this.#finish(1)
  }

  onHeaderBlock(block: HeaderBlock): void {
    const { streamId: id, section, endsStream } = block
    const existingStream = this.#streams.get(id)
    if (existingStream !== undefined) {
      this.#streams.onTrailers(existingStream, block)
      return
    }
    if (this.#recentResetIds.has(id)) {
      // Trailers without END_STREAM are invalid, whether or not the client had seen the reset.
      if (!endsStream)
        this.#streams.scheduler.sendUint32Frame(frameType.reset, id, errorCode.protocol)
      return
    }
    if (id <= this.#lastStreamId)
      throw new Http2ConnectionError(errorCode.streamClosed, 'HEADERS on a closed stream')
    const rejectionCode = this.#rejectionCode(block)
    if (!this.#isRefusing) this.#lastStreamId = id
    if (rejectionCode !== undefined) {
      this.#streams.sendReset(id, rejectionCode)
      return
    }
    const stream = this.#streams.open(id)
    stream.receiveHeaders(section.headers)
    if (endsStream && !stream.checkContentLength(0, true)) {
      this.#streams.resetForError(stream, errorCode.protocol)
      return
    }
    this.#options.onStream(stream)
    if (endsStream) this.#streams.onRemoteEnd(stream)
  }

  /** Returns the error code with which to reject a new request, or undefined to accept it. */
  #rejectionCode({ section, isSelfDependent }: HeaderBlock): ErrorCode | undefined {
    if (this.#isRefusing) return errorCode.refusedStream
    if (this.#streams.size >= this.#options.maxConcurrentStreams) return errorCode.refusedStream
    if (section.isTooLarge) return errorCode.enhanceYourCalm
    const isMalformed = isSelfDependent || validateRequestHeaders(section) !== undefined
    return isMalformed ? errorCode.protocol : undefined
  }

  /** Priorities are not applied, but the frame is still validated (RFC 9113 §5.3.2). */
  onPriority(id: number, bytes: Buffer, start: number, end: number): void {
    if (id === 0) throw protocolError('PRIORITY on stream 0')
    const isSelfDependent = end - start === 5 && (bytes.readUInt32BE(start) & 0x7fff_ffff) === id
    if (end - start === 5 && !isSelfDependent) return
    const code = isSelfDependent ? errorCode.protocol : errorCode.frameSize
    const stream = this.#streams.get(id)
    if (stream !== undefined) this.#streams.resetForError(stream, code)
    else if (id <= this.#lastStreamId)
      this.#streams.scheduler.sendUint32Frame(frameType.reset, id, code)
    // RST_STREAM must not be sent for an idle stream, so this is a connection error.
    else throw new Http2ConnectionError(code, 'PRIORITY')
  }

  onSettings(): void {
    if (!this.#settingsLimiter.tryConsume()) throw floodError('SETTINGS')
    this.#options.onSettings?.()
  }

  onPing(payload: Buffer): void {
    this.#scheduler.sendPingAckWithNextWrite(payload, this.#options.clock)
    this.#options.onPing()
  }

  onPingAck(payload: Buffer): void {
    if (this.#phase === 'warned' && goawayPingPayload.equals(payload))
      this.#sendFinalGoaway(errorCode.none)
  }

  /**
   * There is nothing to do: the server opens no streams, and the client closes the connection once
   * it has its responses.
   */
  onGoaway(): void {}

  onConnectionError(error: Http2ConnectionError): void {
    this.#options.onConnectionError(error)
    this.fail(error.code)
  }

  /**
   * Returns whether frames may refer to this stream. While new streams are refused, any ID is
   * allowed, because the client may have opened streams before it received GOAWAY.
   */
  wasOpen(id: number): boolean {
    return id <= this.#lastStreamId || this.#isRefusing
  }

  onEmptyData(): void {
    if (!this.#emptyFrameLimiter.tryConsume()) throw floodError('empty frames')
  }

  onDataAfterClose(id: number): void {
    this.#streams.scheduler.sendUint32Frame(frameType.reset, id, errorCode.streamClosed)
  }

  /**
   * If the response is complete and the client is still sending, resets the stream with NO_ERROR so
   * that the client stops (RFC 9113 §8.1).
   */
  onDataDelivered(stream: Stream): void {
    if (stream.isLocalDone) stream.reset(errorCode.none)
  }

  onLocalReset(id: number): void {
    this.#recentResetIds.add(id)
    for (const oldestId of this.#recentResetIds) {
      if (this.#recentResetIds.size <= maxRememberedResets) break
      this.#recentResetIds.delete(oldestId)
    }
  }

  /**
   * Rate-limits stream errors, which a correct client never causes. The client's own resets are
   * ordinary cancellations, so they are not counted: `HandlerLimiter` bounds what they cost.
   */
  onStreamError(): void {
    // Shut down gracefully, so that calls in progress can finish.
    if (!this.#streamErrorLimiter.tryConsume()) this.#sendFinalGoaway(errorCode.enhanceYourCalm)
  }

  onStreamClosed(): void {
    if (this.#streams.size > 0) return
    if (this.#phase === 'warned') this.#sendFinalGoaway(errorCode.none)
    else if (this.#phase === 'draining') this.#finish()
  }

  get #isRefusing(): boolean {
    return this.#phase === 'draining' || this.isClosed
  }

  /**
   * Sends the final GOAWAY and refuses new streams. The connection closes after the last open
   * stream.
   */
  #sendFinalGoaway(code: ErrorCode): void {
    if (this.#isRefusing) return
    this.#phase = 'draining'
    this.#timer?.cancel()
    this.#dispatcher.sendGoaway(this.#lastStreamId, code)
    if (this.#streams.size === 0) this.#finish()
  }

  /**
   * Ends the connection after its last frame has been written. The socket is destroyed if the
   * client does not close it in time.
   */
  #finish(lingerPeriods = maxLingerPeriods): void {
    if (this.isClosed) return
    this.#phase = 'over'
    this.#timer?.cancel()
    this.#scheduler.flush()
    this.#transport.end()
    this.#linger(lingerPeriods)
    this.#closeAllStreams()
    // Read and discard further input. Unread input would make the kernel reset the connection and
    // drop the GOAWAY.
    if (this.#isPaused) this.#transport.resume()
  }

  /**
   * Destroys the transport after `lingerMs`. While a slow client is still reading responses, it
   * waits up to `periods` times as long.
   */
  #linger(periods: number): void {
    this.#timer = this.#options.clock.after(lingerMs, () => {
      if (periods > 1 && this.#transport.pendingBytes > 0) this.#linger(periods - 1)
      else this.#transport.destroy()
    })
  }

  #closeAllStreams(): void {
    this.#phase = 'over'
    this.#streams.closeAll()
  }
}

/** The payload that distinguishes the shutdown ping from other pings. */
const goawayPingPayload = Buffer.from('goodbye!', 'latin1')

/**
 * `burstTokens` is the capacity of a `TokenBucket`, and `tokensPerSecond` is its refill rate. The
 * buckets limit actions that are cheap for the client but costly for the server: stream errors,
 * empty DATA frames and SETTINGS frames. Both numbers are those of nghttp2's limit on resets.
 */
const burstTokens = 1000
const tokensPerSecond = 33

class TokenBucket {
  readonly #clock: Pick<Clock, 'now'>
  #tokens = burstTokens
  #lastRefillAt: number

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
    this.#lastRefillAt = clock.now()
  }

  /** Consumes one token. Returns false if none is left. */
  tryConsume(): boolean {
    // Refill only when the bucket is empty, because reading the clock costs more than counting.
    if (this.#tokens < 1) {
      const now = this.#clock.now()
      this.#tokens = Math.min(
        burstTokens,
        this.#tokens + ((now - this.#lastRefillAt) / 1000) * tokensPerSecond,
      )
      this.#lastRefillAt = now
    }
    if (this.#tokens < 1) return false
    this.#tokens--
    return true
  }
}
