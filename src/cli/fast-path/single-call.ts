// This module makes one unary gRPC call on its own connection, with a minimal HTTP/2 client that
// loads much faster than the full CLI. To abandon a call means to close the connection and let the
// full CLI run the command from the start.
//
// A read is sent as soon as the socket is connected, and is abandoned after any transport problem,
// because the full CLI can repeat it. A write is sent only after the server's SETTINGS have shown
// that it speaks HTTP/2. After that, the write is abandoned only if the server guarantees that it
// has not processed it (GOAWAY or REFUSED_STREAM). Otherwise it ends with a response or an error.
//
// If there are other endpoints, a write also waits for the response to a probe, as in the full CLI
// (see `server-probe.ts`). That response arrives in the same round trip as the SETTINGS.

import type { Clock, Timer } from '../../platform/clock.js'
import { errorMessage } from '../../platform/error-message.js'
import { probePath } from '../../protocol/etcd/probe-path.js'
import { apiVersion } from '../../protocol/etcd/version.js'
import { formatAddress } from '../../protocol/grpc/address.js'
import type { ClientSocket, SecureSocket } from '../../protocol/grpc/client/client-socket.js'
import { dial } from '../../protocol/grpc/client/dial.js'
import {
  connectionPreface,
  type FrameHeader,
  FrameSplitter,
  readUint32,
} from '../../protocol/grpc/h2/frame-splitter.js'
import { FrameWriter } from '../../protocol/grpc/h2/frame-writer.js'
import {
  defaultWindowBytes,
  errorCode,
  flag,
  frameType,
  withoutPadding,
} from '../../protocol/grpc/h2/frames.js'
import { defaultTableBytes, encodeFirstHeaders } from '../../protocol/grpc/h2/literals.js'
import {
  callFields,
  connectionFields,
  defaultUserAgent,
  encodeTimeout,
} from '../../protocol/grpc/header-fields.js'
import type { FastPathResult } from '../framework/fast-path-result.js'
import type { CallFailure, CompletedStream } from './call-status.js'
import type { Target } from './target.js'

export interface SingleRequest extends Target {
  readonly path: string
  /** The encoded request message. It must fit into one HTTP/2 frame. */
  readonly message: Buffer
  /** Whether the request only reads, so that it may reach the server twice without harm. */
  readonly isRead: boolean
}

/**
 * If one round trip takes longer, a read or an unsent write is left to the full CLI, which can try
 * other endpoints. A limit for the whole call would run every command twice on a slow network.
 */
const fallbackAfterMs = 300

/** The server's timer for the deadline of a call may fire this much earlier than ours. */
const deadlineToleranceMs = 500

/** The IDs of the first two streams that a client opens. */
const firstStreamId = 1
const secondStreamId = 3

/**
 * Turns off the server's dynamic HPACK table, so that the headers of the second response can be
 * read without those of the first.
 */
const noHeaderTableSetting = Buffer.of(0, 1, 0, 0, 0, 0)

const noFlags = 0

/** A gRPC message begins with a compression flag and a length of four bytes. */
const messagePrefixBytes = 5

/**
 * Sends the request at most once and resolves to its result. Resolves to undefined if the call was
 * abandoned, in which case nothing was changed and the full CLI may run the command from the start.
 */
export async function callOnce(
  request: SingleRequest,
  clock: Clock,
): Promise<FastPathResult | undefined> {
  const { address, tls, path, isRead } = request
  let secure: SecureSocket | undefined
  try {
    if (tls !== undefined)
      secure = await (await import('./dial-tls.js')).dialTls(address, tls, clock)
  } catch {
    return undefined // The full CLI reports what is wrong with the certificate files.
  }
  const end = await new Promise<CallEnd>(
    (onEnd) => new SingleCall(request, { secureSocket: secure, clock, onEnd }),
  )
  if (end.kind === 'abandoned') return undefined
  const response = end.kind === 'complete' ? extractSingleMessage(end.body) : undefined
  const isOk = end.kind === 'complete' && hasOkTrailers(end.headerBlocks)
  if (isOk && response !== undefined) return { path, response }
  const { callError, malformedResponse } = await import('./call-status.js')
  const error = callError(end)
  if (error !== undefined) return { path, error }
  if (response !== undefined) return { path, response }
  return isRead ? undefined : { path, error: malformedResponse }
}

type CallEnd = { readonly kind: 'abandoned' } | CompletedStream | CallFailure

interface SingleCallDeps {
  /** The TLS connection, if the target has one. */
  readonly secureSocket: SecureSocket | undefined
  readonly clock: Clock
  /** Receives the outcome of the call. It is called exactly once. */
  onEnd(end: CallEnd): void
}

class SingleCall {
  readonly #request: SingleRequest
  readonly #deps: SingleCallDeps
  readonly #socket: ClientSocket
  readonly #splitter: FrameSplitter
  /** The ID of the request's stream. If it is the second one, the first is a probe. */
  readonly #streamId: number
  #timer: Timer | undefined
  #state: 'connecting' | 'connected' | 'probing' | 'sent' | 'ended' = 'connecting'
  /**
   * The data that arrived before the TLS certificate was verified, such as the server's SETTINGS.
   * It is processed after the verification.
   */
  readonly #unverifiedChunks: Buffer[] = []
  readonly #headerBlocks: Buffer[] = []
  readonly #bodyChunks: Buffer[] = []
  #bodyBytes = 0
  #hasEndStream = false
  #hasProbeMessage = false
  #sentAtMs = 0

  constructor(request: SingleRequest, deps: SingleCallDeps) {
    this.#request = request
    this.#deps = deps
    this.#streamId = request.hasOtherEndpoints && !request.isRead ? secondStreamId : firstStreamId
    this.#splitter = new FrameSplitter({
      expectsPreface: false,
      onFrame: (head, bytes, from, end) => {
        this.#onFrame(head, bytes.subarray(from, end))
        return this.#state !== 'ended'
      },
    })
    const { secureSocket, clock } = deps
    this.#restartTimer(fallbackAfterMs)
    const socket = secureSocket?.socket ?? dial(request.address)
    this.#socket = socket
    socket.setNoDelay(true)
    if (secureSocket !== undefined) socket.once('connect', () => this.#onTcpConnect())
    socket.once(secureSocket === undefined ? 'connect' : 'secureConnect', () => {
      if (secureSocket?.verifyServer(clock.wall()) === undefined) this.#onConnect()
      else this.#end({ kind: 'abandoned' })
    })
    socket.on('data', (chunk) => this.#onData(chunk))
    socket.on('error', (error) => this.#onLost(error.message))
    socket.once('end', () => this.#onLost('closed by the server'))
    socket.once('close', () => this.#onLost('closed by the server'))
  }

  #restartTimer(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#deps.clock.after(delayMs, () => this.#fail({ kind: 'timeout' }))
  }

  #onTcpConnect(): void {
    if (this.#state === 'connecting') this.#restartTimer(fallbackAfterMs)
  }

  #onConnect(): void {
    if (this.#state !== 'connecting') return
    this.#state = 'connected'
    this.#restartTimer(fallbackAfterMs)
    const frames = new FrameWriter()
    frames.writeBytes(connectionPreface)
    if (this.#streamId === secondStreamId) {
      frames.writeFrame(frameType.settings, noFlags, 0, noHeaderTableSetting)
      this.#writeCall(frames, firstStreamId, { path: probePath, message: Buffer.alloc(0) })
    } else frames.writeHeader(frameType.settings, noFlags, 0, 0)
    if (this.#request.isRead) this.#sendRequest(frames)
    else this.#write(frames)
    for (const chunk of this.#unverifiedChunks) this.#onData(chunk)
  }

  #writeCall(
    frames: FrameWriter,
    streamId: number,
    { path, message }: Pick<SingleRequest, 'path' | 'message'>,
  ): void {
    const { address, tls, isRead, timeoutMs } = this.#request
    // With `hasleader`, a member that has no leader rejects a write before it proposes it.
    const isWrite = !isRead && streamId === this.#streamId
    const metadata = { 'client-api-version': apiVersion, ...(isWrite && { hasleader: 'true' }) }
    const headers = encodeFirstHeaders([
      ...connectionFields(address, tls ? 'https' : 'http'),
      ...callFields({ path, timeout: encodeTimeout(timeoutMs), metadata }, defaultUserAgent),
    ])
    frames.writeFrame(frameType.headers, flag.endHeaders, streamId, headers)
    frames.writeHeader(
      frameType.data,
      flag.endStream,
      streamId,
      messagePrefixBytes + message.length,
    )
    frames.writeMessagePrefix(message.length)
    frames.writeBytes(message)
  }

  #sendRequest(frames: FrameWriter): void {
    const { isRead, timeoutMs } = this.#request
    this.#writeCall(frames, this.#streamId, this.#request)
    this.#state = 'sent'
    this.#sentAtMs = this.#deps.clock.now()
    if (!isRead) this.#restartTimer(timeoutMs)
    this.#write(frames)
  }

  #write(frames: FrameWriter): void {
    for (const chunk of frames.take()) this.#socket.write(chunk)
  }

  #onData(chunk: Buffer): void {
    try {
      if (this.#state === 'connecting') this.#unverifiedChunks.push(chunk)
      else if (this.#state !== 'ended') this.#splitter.push(chunk)
    } catch (error) {
      this.#onLost(errorMessage(error))
    }
  }

  #onFrame({ type, flags, streamId: stream }: FrameHeader, payload: Buffer): void {
    if (this.#state === 'connected') this.#onFirstFrame(type, payload)
    else if (stream === this.#streamId) this.#onStreamFrame({ type, flags }, payload)
    else if (stream === firstStreamId) this.#onProbeFrame({ type, flags }, payload)
    else if (type === frameType.goaway && (readUint32(payload, 0) & 0x7fff_ffff) < this.#streamId) {
      // The server guarantees that it has not processed our stream (RFC 9113, section 6.8).
      this.#end({ kind: 'abandoned' })
    }
  }

  #onFirstFrame(type: number, payload: Buffer): void {
    if (type !== frameType.settings || !allowsRequest(payload)) {
      this.#end({ kind: 'abandoned' })
      return
    }
    const frames = new FrameWriter()
    frames.writeHeader(frameType.settings, flag.ack, 0, 0)
    if (this.#streamId === firstStreamId) this.#sendRequest(frames)
    else {
      this.#state = 'probing'
      this.#write(frames)
    }
  }

  /** Sends the write once the probe has ended with a message. The full CLI handles other ends. */
  #onProbeFrame({ type, flags }: Pick<FrameHeader, 'type' | 'flags'>, payload: Buffer): void {
    if (this.#state !== 'probing') return
    if (type === frameType.data) {
      // The error page of a proxy is text, so it does not begin with the prefix of a message.
      this.#hasProbeMessage ||= this.#bodyBytes === 0 && payload[0] === 0
      this.#bodyBytes += payload.length
    }
    if (type !== frameType.reset && (flags & flag.endStream) === 0) return
    if (type === frameType.headers && this.#hasProbeMessage) this.#sendRequest(new FrameWriter())
    else this.#end({ kind: 'abandoned' })
  }

  #onStreamFrame({ type, flags }: Pick<FrameHeader, 'type' | 'flags'>, payload: Buffer): void {
    if (type === frameType.reset) {
      const code = readUint32(payload, 0)
      const isUnprocessed = code === errorCode.refusedStream && this.#headerBlocks.length === 0
      if (isUnprocessed) this.#end({ kind: 'abandoned' })
      else this.#fail({ kind: 'reset', code, isDeadlineNear: this.#isDeadlineNear() })
      return
    }
    if (type === frameType.continuation) {
      this.#headerBlocks.push(Buffer.concat([...this.#headerBlocks.splice(-1), payload]))
    } else if (type === frameType.headers || type === frameType.data) {
      const { from, end } = withoutPadding(flags, payload, 0, payload.length)
      this.#hasEndStream = (flags & flag.endStream) !== 0
      if (type === frameType.data) {
        this.#bodyChunks.push(payload.subarray(from, end))
        this.#bodyBytes += payload.length
      } else {
        const priorityBytes = (flags & flag.priority) === 0 ? 0 : 5
        this.#headerBlocks.push(payload.subarray(from + priorityBytes, end))
      }
    } else return
    if (this.#hasEndStream && (type === frameType.data || (flags & flag.endHeaders) !== 0)) {
      const body = Buffer.concat(this.#bodyChunks)
      this.#end({ kind: 'complete', headerBlocks: this.#headerBlocks, body })
    } else if (this.#bodyBytes >= defaultWindowBytes) {
      // The server has used up its flow control window, and this class sends no WINDOW_UPDATE, so
      // give up. Only the response to a read can be this large. A read is safe to abandon, because
      // the full CLI repeats it.
      this.#onLost('the response is too large')
    }
  }

  #isDeadlineNear(): boolean {
    const elapsedMs = this.#deps.clock.now() - this.#sentAtMs
    return elapsedMs >= this.#request.timeoutMs - deadlineToleranceMs
  }

  #onLost(reason: string): void {
    this.#fail({ kind: 'lost', peer: formatAddress(this.#request.address), reason })
  }

  /** Reports `failure` if a write may have been processed, and abandons the call otherwise. */
  #fail(failure: CallFailure): void {
    const mayHaveWritten = this.#state === 'sent' && !this.#request.isRead
    this.#end(mayHaveWritten ? failure : { kind: 'abandoned' })
  }

  #end(end: CallEnd): void {
    if (this.#state === 'ended') return
    this.#state = 'ended'
    this.#timer?.cancel()
    this.#socket.destroy()
    this.#deps.onEnd(end)
  }
}

const settingId = { headerTableSize: 1, maxConcurrentStreams: 3, initialWindowSize: 4 } as const

/**
 * Returns false if the server's SETTINGS change a default that the request relies on. Each setting
 * is a 2-byte ID followed by a 4-byte value.
 */
function allowsRequest(settings: Buffer): boolean {
  for (let offset = 0; offset < settings.length; offset += 6) {
    const id = readUint32(settings, offset) >>> 16
    const value = readUint32(settings, offset + 2)
    if (id === settingId.headerTableSize && value !== defaultTableBytes) return false
    if (id === settingId.maxConcurrentStreams && value === 0) return false
    if (id === settingId.initialWindowSize && value < defaultWindowBytes) return false
  }
  return true
}

/**
 * Returns whether the HPACK-encoded trailers begin with `grpc-status: 0`, so that a successful call
 * does not have to load the HPACK decoder. It recognizes the encodings of Go's servers and of the
 * bundled server, with and without Huffman coding and a dynamic table.
 */
function hasOkTrailers(headerBlocks: readonly Buffer[]): boolean {
  const trailers = headerBlocks[1]
  // The first byte is that of a literal field, which is 0x40 if the field is added to the table.
  const field = trailers?.[0] === 0x40 || trailers?.[0] === 0 ? trailers.toString('latin1', 1) : ''
  return (
    field.startsWith('\x88\x9a\xca\xc8\xb2\x124\xda\x8f\x010') ||
    field.startsWith('\x0bgrpc-status\x010')
  )
}

/** Returns the message in `body` if the body consists of exactly one uncompressed message. */
function extractSingleMessage(body: Buffer): Buffer | undefined {
  const isWhole = body[0] === 0 && readUint32(body, 1) === body.length - messagePrefixBytes
  return isWhole ? body.subarray(messagePrefixBytes) : undefined
}
