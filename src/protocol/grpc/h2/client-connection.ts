// client-connection.ts: the client's end of an HTTP/2 connection: streams are opened as the server
// has room for them, until it says GOAWAY or we want no more.
//
// An answer is headers with :status, perhaps after some that only inform (1xx), then data, then
// trailers; or headers alone, which are trailers, too. A stream that is neither in the table nor
// still to come is closed: what the server sends for it was on its way, and is passed over.

import { answerFault } from './field-section.js'
import {
  type ConnectionFault,
  errorCode,
  flood,
  largest31,
  protocolFault,
  sizeFault,
} from './frames.js'
import type { HeaderBlock } from './header-blocks.js'
import { Link, type LinkEnd, type Transport } from './link.js'
import type { Outflow } from './outflow.js'
import { type PeerSettings, unlimited } from './settings.js'
import type { Fields, Stream } from './stream.js'
import { type StreamRules, StreamTable } from './stream-table.js'

/** As HTTP/2 counts: 32 bytes a field beside the text. node:http2 has the same limit. */
const headerListBytesMax = 64 * 1024

/**
 * What may wait for a server that goes on to ask (pings, settings) and reads none of it. Requests
 * by themselves stop at a quarter of a megabyte.
 */
const unreadBytesMax = 4 * 1024 * 1024

export interface ClientConnectionOptions {
  readonly streamWindowBytes: number
  readonly connectionWindowBytes: number
  /** Our last: by default that of 31 bits. Ids are never used twice: a connection wears out. */
  readonly lastIdMax?: number
  /** The server's first SETTINGS: it speaks HTTP/2 for sure. */
  onReady(): void
  /** Another stream may be opened, after none could. */
  onRoom(): void
  /** No stream is opened any more; those that are open go on. */
  onDraining(): void
  /** The server ends all calls with this. */
  onGoaway(code: number, debug: Buffer): void
  onFault(fault: ConnectionFault): void
}

export class ClientConnection implements LinkEnd, StreamRules {
  readonly holdsPaused = false
  readonly #options: ClientConnectionOptions
  readonly #transport: Transport
  readonly #outflow: Outflow
  readonly #link: Link
  readonly #streams: StreamTable
  /** What the server takes. Until it has said so nothing is held back. */
  #streamsMax = unlimited
  #nextId = 1
  #phase: 'open' | 'draining' | 'over' = 'open'
  #isReady = false
  #wasFull = false

  constructor(transport: Transport, options: ClientConnectionOptions) {
    this.#transport = transport
    this.#options = options
    this.#streams = new StreamTable(transport, this, options)
    this.#outflow = this.#streams.outflow
    const own = { streamsMax: unlimited, headerListBytesMax }
    this.#link = new Link(this.#streams, this, { ...options, ...own, side: 'client' })
  }

  get isOver(): boolean {
    return this.#phase === 'over'
  }

  get streamCount(): number {
    return this.#streams.size
  }

  /** False once the server or we want no more streams, for good. */
  get takesStreams(): boolean {
    return this.#phase === 'open'
  }

  /** Another stream may be opened now; if not, onRoom() will tell. */
  get hasRoom(): boolean {
    const isFull = this.streamCount >= this.#streamsMax || this.#outflow.isFull
    const hasRoom = this.takesStreams && !isFull
    if (!hasRoom) this.#wasFull = true
    return hasRoom
  }

  /** Opens a stream; there has to be room. @throws TypeError for malformed headers */
  open(headers: Fields): Stream {
    const stream = this.#streams.open(this.#nextId)
    try {
      stream.respond(headers)
    } catch (error) {
      this.#streams.drop(stream)
      throw error
    }
    this.#nextId += 2
    if (this.#nextId > (this.#options.lastIdMax ?? largest31)) this.drain()
    return stream
  }

  /** The server has a quarter of a megabyte to read before we say more. */
  get isFull(): boolean {
    return this.#outflow.isFull
  }

  /** What the server sent. */
  receive(piece: Buffer): void {
    if (!this.isOver) this.#link.receive(piece)
  }

  /** All that was handed to the transport has left. */
  drained(): void {
    this.#outflow.proceed()
    this.#tellRoom()
  }

  closed(): void {
    this.#phase = 'over'
    this.#streams.closeAll()
  }

  ping(): void {
    this.#link.ping()
  }

  /** Opens no more streams; hangs up when those that are open are over. */
  drain(): void {
    if (this.#phase !== 'open') return
    this.#phase = 'draining'
    this.#options.onDraining()
    if (this.streamCount === 0) this.#hangUp()
  }

  onBlock(block: HeaderBlock): void {
    const { stream: id, section, isEnd } = block
    const stream = this.#streams.get(id)
    if (stream === undefined) {
      if (!this.wasOpen(id)) throw protocolFault(`stream ${id} is idle`)
      return
    }
    if (stream.hasHead) {
      this.#streams.onTrailers(stream, block)
      return
    }
    if (section.isTooLarge) {
      this.#streams.giveUp(stream, errorCode.enhanceYourCalm)
      return
    }
    const isInforming = section.headers[':status']?.startsWith('1') === true
    if (block.isSelfDependent || answerFault(section) !== undefined || (isInforming && isEnd)) {
      this.#streams.giveUp(stream, errorCode.protocol)
      return
    }
    if (!isInforming) this.#begin(stream, block)
  }

  /** A server has none to tell a client. */
  onPriority(_id: number, _bytes: Buffer, from: number, end: number): void {
    if (end - from !== 5) throw sizeFault('PRIORITY', end - from)
  }

  onSettings({ streamsMax }: PeerSettings): void {
    this.#checkUnread()
    this.#streamsMax = streamsMax
    if (this.#isReady) {
      this.#tellRoom()
      return
    }
    this.#isReady = true
    this.#options.onReady()
  }

  onPing(): void {
    this.#checkUnread()
  }

  onPong(): void {}

  /** Streams behind the last that it names were never looked at. With an error it ends them all. */
  onGoaway(lastId: number, code: number, debug: Buffer): void {
    if (code !== errorCode.none) this.#options.onGoaway(code, debug)
    // First, so that calls which come back do not come here again.
    const wasOpen = this.#phase === 'open'
    this.#phase = 'draining'
    if (wasOpen) this.#options.onDraining()
    this.#streams.refuseBeyond(lastId)
    if (this.isOver) return
    if (code !== errorCode.none || this.streamCount === 0) this.#hangUp()
  }

  onFault(fault: ConnectionFault): void {
    this.#options.onFault(fault)
    if (this.isOver) return
    this.#link.goaway(0, fault.code)
    this.#hangUp()
  }

  #begin(stream: Stream, { section, isEnd }: HeaderBlock): void {
    const { headers } = section
    stream.begin(headers)
    if (isEnd && !stream.expects(0, true)) {
      this.#streams.giveUp(stream, errorCode.protocol)
      return
    }
    stream.reader?.onHead?.(headers)
    if (!isEnd) return
    stream.reader?.onTrailers?.(headers)
    this.#streams.remoteEnded(stream)
  }

  #checkUnread(): void {
    if (this.#outflow.pendingBytes > unreadBytesMax) throw flood('pings and settings')
  }

  wasOpen(id: number): boolean {
    return id < this.#nextId
  }

  onEmptyData(): void {}

  onLateData(): void {}

  onContent(): void {}

  onOwnReset(): void {}

  onPeerReset(): void {}

  onClosed(): void {
    if (this.#phase === 'draining' && this.streamCount === 0) this.#hangUp()
    else this.#tellRoom()
  }

  #tellRoom(): void {
    if (!this.#wasFull || !this.hasRoom) return
    this.#wasFull = false
    this.#options.onRoom()
  }

  /** Without waiting for the server, which may never hang up or read what is left. */
  #hangUp(): void {
    this.#phase = 'over'
    this.#outflow.flush()
    this.#transport.destroy()
    this.#streams.closeAll()
  }
}
