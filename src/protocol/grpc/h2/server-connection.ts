// server-connection.ts: the server's end of an HTTP/2 connection: which streams a client may open,
// how the two part, and what is done about a client that reads nothing or keeps us busy for
// nothing.
//
// A stream is idle before its id was named, then in the table, then closed for ever; ids rise. So
// the last id that was taken tells idle ones from closed ones, of which nothing is kept but the
// latest numbers of those that we reset: their clients may not have heard of it yet.
import type { Clock, Timer } from '../../../platform/clock.js'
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

/** What lies around unread by a client that goes on to ask: it is not listened to meanwhile. */
const maxPendingBytes = 1024 * 1024

/** A client that does not answer the ping behind a first GOAWAY gets the second without it. */
const goawayPingTimeoutMs = 5_000

/** How long a client that was told to go may take to hang up, when it has its answers. */
const lingerMs = 1_000

/** How often it may be given as long again while the last answers of its calls still leave. */
const maxLingerPeriods = 60

/** Reset by us, and still remembered: trailers on their way break no rule (RFC 9113 §5.1). */
const maxRememberedResets = 100

export interface ServerConnectionOptions extends LocalSettings {
  readonly connectionWindowBytes: number
  readonly clock: Pick<Clock, 'now' | 'after'>
  onStream(stream: Stream): void
  /** The client asked whether we are here. */
  onPing(): void
  onConnectionError(error: Http2ConnectionError): void
}

type Phase =
  | 'open'
  /** GOAWAY went, with the promise that calls on their way are still taken. */
  | 'warned'
  /** GOAWAY went, and streams behind the last are refused. */
  | 'draining'
  | 'over'

export class ServerConnection implements Http2Endpoint, StreamPolicy {
  readonly buffersWhilePaused = true
  readonly #options: ServerConnectionOptions
  readonly #transport: Transport
  readonly #scheduler: SendScheduler
  readonly #dispatcher: FrameDispatcher
  readonly #streams: StreamTable
  readonly #settingsLimiter: TokenBucket
  /** Frames of DATA without data. */
  readonly #emptyFrameLimiter: TokenBucket
  /** Calls that the client takes back, or has us give up by breaking their rules. */
  readonly #resetLimiter: TokenBucket
  /** Of the streams that were taken. */
  #lastStreamId = 0
  /** The latest, oldest first. */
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
    this.#resetLimiter = new TokenBucket(clock)
    this.#streams = new StreamTable(transport, this, options)
    this.#scheduler = this.#streams.scheduler
    this.#dispatcher = new FrameDispatcher(this.#streams, this, { ...options, side: 'server' })
  }

  get isClosed(): boolean {
    return this.#phase === 'over'
  }

  /** What the client sent. */
  receive(chunk: Buffer): void {
    if (this.isClosed) return
    this.#dispatcher.receive(chunk)
    if (this.#scheduler.pendingBytes > maxPendingBytes && !this.#isPaused && !this.isClosed) {
      this.#isPaused = true
      this.#transport.pause()
    }
  }

  /** All that was handed to the transport has left. */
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
   * No new calls, and the end when those under way are over. In two steps, so that calls that are
   * on their way are served: the first GOAWAY names no last stream, and the ping that goes with it
   * comes back when the client has read it.
   */
  drain(): void {
    if (this.#phase !== 'open') return
    if (this.#streams.size === 0) {
      this.#sendFinalGoaway(errorCode.none)
      return
    }
    this.#phase = 'warned'
    this.#dispatcher.goaway(maxUint31, errorCode.none)
    this.#dispatcher.ping(goawayPingPayload)
    this.#timer = this.#options.clock.after(goawayPingTimeoutMs, () =>
      this.#sendFinalGoaway(errorCode.none),
    )
  }

  /** The client broke the rules: all its calls end now. */
  fail(code: ErrorCode, debugData = ''): void {
    if (this.isClosed) return
    this.#dispatcher.goaway(this.#lastStreamId, code, debugData)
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
      // No trailers are so, whatever the client knew.
      if (!endsStream)
        this.#streams.scheduler.sendUint32Frame(frameType.reset, id, errorCode.protocol)
      return
    }
    if (id <= this.#lastStreamId)
      throw new Http2ConnectionError(errorCode.streamClosed, 'HEADERS again')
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

  /** Why a request is not served. */
  #rejectionCode({ section, isSelfDependent }: HeaderBlock): ErrorCode | undefined {
    if (this.#isRefusing) return errorCode.refusedStream
    if (this.#streams.size >= this.#options.maxConcurrentStreams) return errorCode.refusedStream
    if (section.isTooLarge) return errorCode.enhanceYourCalm
    const isMalformed = isSelfDependent || validateRequestHeaders(section) !== undefined
    return isMalformed ? errorCode.protocol : undefined
  }

  /** It is still looked at, though nobody has to keep to it (RFC 9113 §5.3.2). */
  onPriority(id: number, bytes: Buffer, start: number, end: number): void {
    if (id === 0) throw protocolError('PRIORITY on no stream')
    const isSelfDependent = end - start === 5 && (bytes.readUInt32BE(start) & 0x7fff_ffff) === id
    if (end - start === 5 && !isSelfDependent) return
    const code = isSelfDependent ? errorCode.protocol : errorCode.frameSize
    const stream = this.#streams.get(id)
    if (stream !== undefined) this.#streams.resetForError(stream, code)
    else if (id <= this.#lastStreamId)
      this.#streams.scheduler.sendUint32Frame(frameType.reset, id, code)
    // A reset must not name a stream that nobody opened.
    else throw new Http2ConnectionError(code, 'PRIORITY')
  }

  onSettings(): void {
    if (!this.#settingsLimiter.tryConsume()) throw floodError('SETTINGS')
  }

  onPing(): void {
    this.#options.onPing()
  }

  onPingAck(payload: Buffer): void {
    if (this.#phase === 'warned' && goawayPingPayload.equals(payload))
      this.#sendFinalGoaway(errorCode.none)
  }

  /** We open no streams, and the client hangs up when it has its answers. */
  onGoaway(): void {}

  onConnectionError(error: Http2ConnectionError): void {
    this.#options.onConnectionError(error)
    this.fail(error.code)
  }

  /** While calls are refused, clients may have gone on with some before they knew. */
  wasOpen(id: number): boolean {
    return id <= this.#lastStreamId || this.#isRefusing
  }

  onEmptyData(): void {
    if (!this.#emptyFrameLimiter.tryConsume()) throw floodError('empty frames')
  }

  onDataAfterClose(id: number): void {
    this.#streams.scheduler.sendUint32Frame(frameType.reset, id, errorCode.streamClosed)
  }

  /** Our answer is complete, and the client still sends: it need not (RFC 9113 §8.1). */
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
   * Rules that a client breaks count as if it had taken the call back: otherwise handlers could be
   * started and left without end by who has us reset their streams.
   */
  onPeerReset(): void {
    // Calls under way go on; a client with a reason for so many dials again.
    if (!this.#resetLimiter.tryConsume()) this.#sendFinalGoaway(errorCode.enhanceYourCalm)
  }

  onStreamClosed(): void {
    if (this.#streams.size > 0) return
    if (this.#phase === 'warned') this.#sendFinalGoaway(errorCode.none)
    else if (this.#phase === 'draining') this.#finish()
  }

  get #isRefusing(): boolean {
    return this.#phase === 'draining' || this.isClosed
  }

  /** Refuses calls from now on, and ends with the last of those that are open. */
  #sendFinalGoaway(code: ErrorCode): void {
    if (this.#isRefusing) return
    this.#phase = 'draining'
    this.#timer?.cancel()
    this.#dispatcher.goaway(this.#lastStreamId, code)
    if (this.#streams.size === 0) this.#finish()
  }

  /** The last frame was handed over. A client that does not hang up is cut off. */
  #finish(lingerPeriods = maxLingerPeriods): void {
    if (this.isClosed) return
    this.#phase = 'over'
    this.#timer?.cancel()
    this.#scheduler.flush()
    this.#transport.end()
    this.#linger(lingerPeriods)
    this.#closeAllStreams()
    // What comes is dropped; unread, it would have the kernel take back the GOAWAY.
    if (this.#isPaused) this.#transport.resume()
  }

  /** Answers may have been handed over that a slow client takes its time for. */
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

/** Tells the answer to this ping from others. */
const goawayPingPayload = Buffer.from('goodbye!', 'latin1')

/**
 * How often a client may do what costs it nothing and the server something: streams that it resets,
 * frames of DATA without data, settings. So many times at once, and so many more for each second
 * that passes: nghttp2's numbers for resets, in use since the floods of 2023.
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

  /** False: it was once too often. */
  tryConsume(): boolean {
    // Only when all seems used up: the clock costs more than the count.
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
