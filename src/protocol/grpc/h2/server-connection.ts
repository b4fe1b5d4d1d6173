// server-connection.ts: the server's end of an HTTP/2 connection: which streams a client may open,
// how the two part, and what is done about a client that reads nothing or keeps us busy for
// nothing.
//
// A stream is idle before its id was named, then in the table, then closed for ever; ids rise. So
// the last id that was taken tells idle ones from closed ones, of which nothing is kept but the
// latest numbers of those that we reset: their clients may not have heard of it yet.
import type { Clock, Timer } from '../../../platform/clock.js'
import { requestFault } from './field-section.js'
import {
  ConnectionFault,
  type ErrorCode,
  errorCode,
  flood,
  frameType,
  largest31,
  protocolFault,
} from './frames.js'
import type { HeaderBlock } from './header-blocks.js'
import { Link, type LinkEnd, type Transport } from './link.js'
import type { Outflow } from './outflow.js'
import type { OwnSettings } from './settings.js'
import type { Stream } from './stream.js'
import { type StreamRules, StreamTable } from './stream-table.js'

/** What lies around unread by a client that goes on to ask: it is not listened to meanwhile. */
const unreadBytesMax = 1024 * 1024

/** A client that does not answer the ping behind a first GOAWAY gets the second without it. */
const goawayPingMs = 5_000

/** How long a client that was told to go may take to hang up, when it has its answers. */
const lingerMs = 1_000

/** How often it may be given as long again while the last answers of its calls still leave. */
const lingersMax = 60

/** Reset by us, and still remembered: trailers on their way break no rule (RFC 9113 §5.1). */
const resetIdsMax = 100

export interface ServerConnectionOptions extends OwnSettings {
  readonly connectionWindowBytes: number
  readonly clock: Pick<Clock, 'now' | 'after'>
  onStream(stream: Stream): void
  /** The client asked whether we are here. */
  onPing(): void
  onFault(fault: ConnectionFault): void
}

type Phase =
  | 'open'
  /** GOAWAY went, with the promise that calls on their way are still taken. */
  | 'warned'
  /** GOAWAY went, and streams behind the last are refused. */
  | 'draining'
  | 'over'

export class ServerConnection implements LinkEnd, StreamRules {
  readonly holdsPaused = true
  readonly #options: ServerConnectionOptions
  readonly #transport: Transport
  readonly #outflow: Outflow
  readonly #link: Link
  readonly #streams: StreamTable
  readonly #settingsFrames: Allowance
  /** Frames of DATA without data. */
  readonly #emptyFrames: Allowance
  /** Calls that the client takes back, or has us give up by breaking their rules. */
  readonly #resets: Allowance
  /** Of the streams that were taken. */
  #lastId = 0
  /** The latest, oldest first. */
  readonly #resetIds = new Set<number>()
  #phase: Phase = 'open'
  #isPaused = false
  #timer: Timer | undefined

  constructor(transport: Transport, options: ServerConnectionOptions) {
    this.#transport = transport
    this.#options = options
    const { clock } = options
    this.#settingsFrames = new Allowance(clock)
    this.#emptyFrames = new Allowance(clock)
    this.#resets = new Allowance(clock)
    this.#streams = new StreamTable(transport, this, options)
    this.#outflow = this.#streams.outflow
    this.#link = new Link(this.#streams, this, { ...options, side: 'server' })
  }

  get isOver(): boolean {
    return this.#phase === 'over'
  }

  /** What the client sent. */
  receive(piece: Buffer): void {
    if (this.isOver) return
    this.#link.receive(piece)
    if (this.#outflow.pendingBytes > unreadBytesMax && !this.#isPaused && !this.isOver) {
      this.#isPaused = true
      this.#transport.pause()
    }
  }

  /** All that was handed to the transport has left. */
  drained(): void {
    this.#outflow.proceed()
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#transport.resume()
  }

  closed(): void {
    this.#timer?.cancel()
    this.#endAll()
  }

  ping(): void {
    this.#link.ping()
  }

  /**
   * No new calls, and the end when those under way are over. In two steps, so that calls that are
   * on their way are served: the first GOAWAY names no last stream, and the ping that goes with it
   * comes back when the client has read it.
   */
  drain(): void {
    if (this.#phase !== 'open') return
    if (this.#streams.size === 0) {
      this.#part(errorCode.none)
      return
    }
    this.#phase = 'warned'
    this.#link.goaway(largest31, errorCode.none)
    this.#link.ping(goawayPing)
    this.#timer = this.#options.clock.after(goawayPingMs, () => this.#part(errorCode.none))
  }

  /** The client broke the rules: all its calls end now. */
  fail(code: ErrorCode, debug = ''): void {
    if (this.isOver) return
    this.#link.goaway(this.#lastId, code, debug)
    this.#finish(1)
  }

  onBlock(block: HeaderBlock): void {
    const { stream: id, section, isEnd } = block
    const known = this.#streams.get(id)
    if (known !== undefined) {
      this.#streams.onTrailers(known, block)
      return
    }
    if (this.#resetIds.has(id)) {
      // No trailers are so, whatever the client knew.
      if (!isEnd) this.#streams.outflow.number(frameType.reset, id, errorCode.protocol)
      return
    }
    if (id <= this.#lastId) throw new ConnectionFault(errorCode.streamClosed, 'HEADERS again')
    const problem = this.#problemOf(block)
    if (!this.#isRefusing) this.#lastId = id
    if (problem !== undefined) {
      this.#streams.sendReset(id, problem)
      return
    }
    const stream = this.#streams.open(id)
    stream.begin(section.headers)
    if (isEnd && !stream.expects(0, true)) {
      this.#streams.giveUp(stream, errorCode.protocol)
      return
    }
    this.#options.onStream(stream)
    if (isEnd) this.#streams.remoteEnded(stream)
  }

  /** Why a request is not served. */
  #problemOf({ section, isSelfDependent }: HeaderBlock): ErrorCode | undefined {
    if (this.#isRefusing) return errorCode.refusedStream
    if (this.#streams.size >= this.#options.streamsMax) return errorCode.refusedStream
    if (section.isTooLarge) return errorCode.enhanceYourCalm
    const isMalformed = isSelfDependent || requestFault(section) !== undefined
    return isMalformed ? errorCode.protocol : undefined
  }

  /** It is still looked at, though nobody has to keep to it (RFC 9113 §5.3.2). */
  onPriority(id: number, bytes: Buffer, from: number, end: number): void {
    if (id === 0) throw protocolFault('PRIORITY on no stream')
    const isItself = end - from === 5 && (bytes.readUInt32BE(from) & 0x7fff_ffff) === id
    if (end - from === 5 && !isItself) return
    const code = isItself ? errorCode.protocol : errorCode.frameSize
    const stream = this.#streams.get(id)
    if (stream !== undefined) this.#streams.giveUp(stream, code)
    else if (id <= this.#lastId) this.#streams.outflow.number(frameType.reset, id, code)
    // A reset must not name a stream that nobody opened.
    else throw new ConnectionFault(code, 'PRIORITY')
  }

  onSettings(): void {
    if (!this.#settingsFrames.take()) throw flood('SETTINGS')
  }

  onPing(): void {
    this.#options.onPing()
  }

  onPong(payload: Buffer): void {
    if (this.#phase === 'warned' && goawayPing.equals(payload)) this.#part(errorCode.none)
  }

  /** We open no streams, and the client hangs up when it has its answers. */
  onGoaway(): void {}

  onFault(fault: ConnectionFault): void {
    this.#options.onFault(fault)
    this.fail(fault.code)
  }

  /** While calls are refused, clients may have gone on with some before they knew. */
  wasOpen(id: number): boolean {
    return id <= this.#lastId || this.#isRefusing
  }

  onEmptyData(): void {
    if (!this.#emptyFrames.take()) throw flood('empty frames')
  }

  onLateData(id: number): void {
    this.#streams.outflow.number(frameType.reset, id, errorCode.streamClosed)
  }

  /** Our answer is complete, and the client still sends: it need not (RFC 9113 §8.1). */
  onContent(stream: Stream): void {
    if (stream.isLocalDone) stream.reset(errorCode.none)
  }

  onOwnReset(id: number): void {
    this.#resetIds.add(id)
    for (const oldest of this.#resetIds) {
      if (this.#resetIds.size <= resetIdsMax) break
      this.#resetIds.delete(oldest)
    }
  }

  /**
   * Rules that a client breaks count as if it had taken the call back: otherwise handlers could be
   * started and left without end by who has us reset their streams.
   */
  onPeerReset(): void {
    // Calls under way go on; a client with a reason for so many dials again.
    if (!this.#resets.take()) this.#part(errorCode.enhanceYourCalm)
  }

  onClosed(): void {
    if (this.#streams.size > 0) return
    if (this.#phase === 'warned') this.#part(errorCode.none)
    else if (this.#phase === 'draining') this.#finish()
  }

  get #isRefusing(): boolean {
    return this.#phase === 'draining' || this.isOver
  }

  /** Refuses calls from now on, and ends with the last of those that are open. */
  #part(code: ErrorCode): void {
    if (this.#isRefusing) return
    this.#phase = 'draining'
    this.#timer?.cancel()
    this.#link.goaway(this.#lastId, code)
    if (this.#streams.size === 0) this.#finish()
  }

  /** The last frame was handed over. A client that does not hang up is cut off. */
  #finish(lingers = lingersMax): void {
    if (this.isOver) return
    this.#phase = 'over'
    this.#timer?.cancel()
    this.#outflow.flush()
    this.#transport.end()
    this.#linger(lingers)
    this.#endAll()
    // What comes is dropped; unread, it would have the kernel take back the GOAWAY.
    if (this.#isPaused) this.#transport.resume()
  }

  /** Answers may have been handed over that a slow client takes its time for. */
  #linger(times: number): void {
    this.#timer = this.#options.clock.after(lingerMs, () => {
      if (times > 1 && this.#transport.pendingBytes > 0) this.#linger(times - 1)
      else this.#transport.destroy()
    })
  }

  #endAll(): void {
    this.#phase = 'over'
    this.#streams.closeAll()
  }
}

/** Tells the answer to this ping from others. */
const goawayPing = Buffer.from('goodbye!', 'latin1')

/**
 * How often a client may do what costs it nothing and the server something: streams that it resets,
 * frames of DATA without data, settings. So many times at once, and so many more for each second
 * that passes: nghttp2's numbers for resets, in use since the floods of 2023.
 */
const burst = 1000
const perSecond = 33

class Allowance {
  readonly #clock: Pick<Clock, 'now'>
  #left = burst
  #seenAt: number

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
    this.#seenAt = clock.now()
  }

  /** False: it was once too often. */
  take(): boolean {
    // Only when all seems used up: the clock costs more than the count.
    if (this.#left < 1) {
      const at = this.#clock.now()
      this.#left = Math.min(burst, this.#left + ((at - this.#seenAt) / 1000) * perSecond)
      this.#seenAt = at
    }
    if (this.#left < 1) return false
    this.#left--
    return true
  }
}
