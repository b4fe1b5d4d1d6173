// This module makes one unary gRPC call on its own connection, with a minimal HTTP/2 client that
// loads much faster than the full CLI. To abandon a call means to close the connection and let the
// full CLI run the command from the start.
//
// A read is sent as soon as the socket is connected, and is abandoned after any transport problem,
// because the full CLI can repeat it in the time that is left. A slow read is waited for, unless
// another member does better while it is silent (see `member-race.ts`). A response that has begun
// may be almost complete, so it stays open while the read is repeated at that other member.
//
// A write is sent only after the server's SETTINGS have shown that it speaks HTTP/2. After that,
// the write is abandoned only if the server guarantees that it has not processed it (GOAWAY or
// REFUSED_STREAM). Otherwise it ends with a response or an error.
//
// If there are other endpoints, a write also waits for the response to a probe, as in the full CLI
// (see `server-probe.ts`). That response arrives in the same round trip as the SETTINGS.

import { errorMessage } from '../../platform/error-message.js'
import type { Clock, Timer } from '../../platform/time/clock.js'
import { probePath } from '../../protocol/etcd/probe-path.js'
import { apiVersion } from '../../protocol/etcd/version.js'
import { type Address, formatAddress } from '../../protocol/grpc/address.js'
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
import type { FastPathResult } from '../runtime/streams/fast-path-result.js'
import type { CallFailure, CompletedStream } from './call-status.js'
import type { Target } from './target.js'

export interface SingleRequest extends Target {
  readonly path: string
  /** The encoded request message. It must fit into one HTTP/2 frame. */
  readonly message: Buffer
  /** Whether the request only reads, so that it may reach the server twice without harm. */
  readonly isRead: boolean
  /** Set for a probe or a repeat, which runs beside another call. That call ends it. */
  readonly signal?: AbortSignal
  readonly isProbe?: boolean
}

/**
 * If one round trip takes longer, a request that has not been sent is left to the full CLI, which
 * can try other endpoints. A limit for the whole call would run every command twice on a slow
 * network.
 */
export const fallbackAfterMs = 300

/** A read that receives nothing starts a member race after this time, or three round trips. */
const raceAfterMs = 200

/** Each race multiplies that time by this, so a slow read or a narrow link causes few probes. */
const raceBackoffFactor = 4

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

/**
 * The SETTINGS and the WINDOW_UPDATE of a read raise both flow control windows to about 2 GiB, so
 * that a response of any size arrives without further updates.
 */
const largeWindowSetting = Buffer.of(0, 4, 0x7f, 0, 0, 0)
const largeWindowIncrement = largeWindowSetting.subarray(2)

const noFlags = 0

/** A gRPC message begins with a compression flag and a length of four bytes. */
const messagePrefixBytes = 5

/**
 * Sends the request and resolves to its result. A call that was abandoned has neither a response
 * nor an error: nothing was changed, and the full CLI may run the command from the start.
 */
export async function callOnce(request: SingleRequest, clock: Clock): Promise<FastPathResult> {
  const { address, tls, path, isRead, timeoutMs } = request
  let secure: SecureSocket | undefined
  try {
    if (tls !== undefined) {
      const { dialTls } = await import('./dial-tls.js')
      secure = await dialTls(address, tls, clock)
    }
  } catch {
    return { path, spentMs: 0 } // The full CLI reports what is wrong with the certificate files.
  }
  const [end, spentMs] = await new Promise<Parameters<SingleCallDeps['onEnd']>>((resolve) => {
    new SingleCall(request, { secureSocket: secure, clock, onEnd: (...args) => resolve(args) })
  })
  if (end.kind === 'repeated') return end.result
  if (end.kind === 'abandoned' || (end.kind === 'lostRace' && spentMs >= timeoutMs))
    return { path, spentMs }
  if (end.kind === 'lostRace') {
    const result = await callOnce(redirect(request, end.winner, spentMs), clock)
    return 'response' in result ? result : { ...result, spentMs: spentMs + result.spentMs }
  }
  const response = end.kind === 'complete' ? extractSingleMessage(end.body) : undefined
  const isOk = end.kind === 'complete' && hasOkTrailers(end.headerBlocks)
  if (isOk && response !== undefined) return { path, response }
  const { callError, malformedResponse } = await import('./call-status.js')
  const error = callError(end)
  if (error !== undefined) return { path, error, spentMs }
  if (response !== undefined) return { path, response }
  return isRead ? { path, spentMs } : { path, error: malformedResponse, spentMs }
}

/** Returns the request that repeats a read at `address`, in the time that is left. */
function redirect(request: SingleRequest, address: Address, spentMs: number): SingleRequest {
  const otherAddresses = request.otherAddresses.filter((it) => it !== address)
  return { ...request, address, otherAddresses, timeoutMs: request.timeoutMs - spentMs }
}

type CallEnd =
  | { readonly kind: 'abandoned' }
  | { readonly kind: 'lostRace'; readonly winner: Address }
  | { readonly kind: 'repeated'; readonly result: FastPathResult }
  | CompletedStream
  | CallFailure

interface SingleCallDeps {
  /** The TLS connection, if the target has one. */
  readonly secureSocket: SecureSocket | undefined
  readonly clock: Clock
  /** Receives the outcome of the call, and how long a read was waited for. It is called once. */
  onEnd(end: CallEnd, spentMs: number): void
}

class SingleCall {
  readonly #request: SingleRequest
  readonly #deps: SingleCallDeps
  readonly #socket: ClientSocket
  readonly #splitter: FrameSplitter
  /** The ID of the request's stream. If it is the second one, the first is a probe. */
  readonly #streamId: number
  #timer: Timer | undefined
  /** Cancels the member race, the timer that starts it, or the repeat that follows it. */
  #stopRace: (() => void) | undefined
  /** How long the read may receive nothing, or undefined if the call never starts a race. */
  #raceDelayMs: number | undefined
  #state: 'connecting' | 'connected' | 'probing' | 'sent' | 'ended' = 'connecting'
  /**
   * The data that arrived before the TLS certificate was verified, such as the server's SETTINGS.
   * It is processed after the verification.
   */
  readonly #unverifiedChunks: Buffer[] = []
  readonly #headerBlocks: Buffer[] = []
  readonly #bodyChunks: Buffer[] = []
  #probeBytes = 0
  #hasServerFrame = false
  #hasEndStream = false
  #hasProbeMessage = false
  #sentAtMs = 0
  /** The start of the last round trip of connecting, which is the TCP or the TLS handshake. */
  #handshakeAtMs: number

  constructor(request: SingleRequest, deps: SingleCallDeps) {
    this.#request = request
    this.#deps = deps
    const hasProbe = request.otherAddresses.length > 0 && !request.isRead
    this.#streamId = hasProbe ? secondStreamId : firstStreamId
    this.#splitter = new FrameSplitter({
      expectsPreface: false,
      onFrame: (head, bytes, from, end) => {
        this.#onFrame(head, bytes.subarray(from, end))
        return this.#state !== 'ended'
      },
    })
    const { secureSocket, clock } = deps
    this.#handshakeAtMs = clock.now()
    this.#restartConnectTimer()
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
    const { signal } = request
    if (signal?.aborted) this.#end({ kind: 'abandoned' })
    signal?.addEventListener('abort', () => this.#end({ kind: 'abandoned' }))
  }

  #restartTimer(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#deps.clock.after(delayMs, () => this.#fail({ kind: 'timeout' }))
  }

  /** A probe or a repeat waits for a distant member, because the full CLI does not take over. */
  #restartConnectTimer(): void {
    const { signal, timeoutMs } = this.#request
    this.#restartTimer(signal === undefined ? fallbackAfterMs : timeoutMs)
  }

  #onTcpConnect(): void {
    if (this.#state !== 'connecting') return
    this.#handshakeAtMs = this.#deps.clock.now()
    this.#restartConnectTimer()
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
    } else if (this.#request.isRead) {
      frames.writeFrame(frameType.settings, noFlags, 0, largeWindowSetting)
      frames.writeFrame(frameType.windowUpdate, noFlags, 0, largeWindowIncrement)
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
    const { address, tls, isRead, timeoutMs, isProbe } = this.#request
    // With `hasleader`, a member that has no leader rejects a write before it proposes it.
    const isWrite = !isRead && streamId === this.#streamId
    const leader = (isWrite || isProbe === true) && { hasleader: 'true' }
    const metadata = { 'client-api-version': apiVersion, ...leader }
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
    // A port that stays silent is left early, so that the full CLI has time to find out why.
    this.#restartTimer(isRead ? timeoutMs / 2 : timeoutMs)
    this.#write(frames)
    if (!isRead || this.#request.otherAddresses.length === 0) return
    this.#raceDelayMs = Math.max(raceAfterMs, 3 * (this.#sentAtMs - this.#handshakeAtMs))
    this.#postponeRace()
  }

  /** Ends any race, because the member has shown that it is alive, and waits for new silence. */
  #postponeRace(): void {
    const delayMs = this.#raceDelayMs
    if (delayMs === undefined || this.#state === 'ended') return
    this.#stopRace?.()
    const timer = this.#deps.clock.after(delayMs, async () => {
      const memberRace = await import('./member-race.js')
      if (this.#stopRace !== stop || this.#state === 'ended') return
      this.#raceDelayMs = raceBackoffFactor * delayMs
      this.#stopRace = this.#startRace(memberRace)
    })
    const stop = (): void => timer.cancel()
    this.#stopRace = stop
  }

  #startRace({ probe, raceMembers }: typeof import('./member-race.js')): () => void {
    const { clock } = this.#deps
    const probeRequest = { ...this.#request, ...probe, otherAddresses: [], isProbe: true }
    return raceMembers(this.#request, {
      clock,
      sendProbe: (address, signal) => callOnce({ ...probeRequest, address, signal }, clock),
      onServed: () => this.#postponeRace(),
      onLost: (winner) => {
        if (this.#headerBlocks.length === 0) this.#end({ kind: 'lostRace', winner })
        else void this.#repeatAt(winner)
      },
    })
  }

  /** The repeat is canceled if this response resumes, because both may share a narrow link. */
  async #repeatAt(winner: Address): Promise<void> {
    const controller = new AbortController()
    const { signal } = controller
    this.#stopRace?.()
    this.#stopRace = () => controller.abort()
    const request = redirect(this.#request, winner, this.#elapsedMs())
    if (request.timeoutMs <= 0) return
    const result = await callOnce({ ...request, signal }, this.#deps.clock)
    if ('response' in result) this.#end({ kind: 'repeated', result })
    else if (!signal.aborted) this.#postponeRace()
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
    // A member without a quorum sends other frames too, but it does not begin a response.
    if (this.#headerBlocks.length > 0) this.#postponeRace()
  }

  #onFrame({ type, flags, streamId: stream }: FrameHeader, payload: Buffer): void {
    if (this.#request.isRead && !this.#hasServerFrame) {
      this.#hasServerFrame = true
      this.#restartTimer(this.#request.timeoutMs - this.#elapsedMs())
    }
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
      this.#hasProbeMessage ||= this.#probeBytes === 0 && payload[0] === 0
      this.#probeBytes += payload.length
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
      } else {
        const priorityBytes = (flags & flag.priority) === 0 ? 0 : 5
        this.#headerBlocks.push(payload.subarray(from + priorityBytes, end))
      }
    } else return
    if (this.#hasEndStream && (type === frameType.data || (flags & flag.endHeaders) !== 0)) {
      const body = Buffer.concat(this.#bodyChunks)
      this.#end({ kind: 'complete', headerBlocks: this.#headerBlocks, body })
    }
  }

  #elapsedMs(): number {
    return this.#deps.clock.now() - this.#sentAtMs
  }

  #isDeadlineNear(): boolean {
    return this.#elapsedMs() >= this.#request.timeoutMs - deadlineToleranceMs
  }

  #onLost(reason: string): void {
    this.#fail({ kind: 'lost', peer: formatAddress(this.#request.address), reason })
  }

  /** Reports `failure` if a write may have been processed, and abandons the call otherwise. */
  #fail(failure: CallFailure): void {
    const mayHaveWritten = this.#state === 'sent' && !this.#request.isRead
    // A call that has timed out must not leave the full CLI time to send a read again.
    const isExpired =
      failure.kind === 'reset'
        ? failure.isDeadlineNear
        : failure.kind === 'timeout' && this.#hasServerFrame
    this.#end(mayHaveWritten ? failure : { kind: 'abandoned' }, { isExpired })
  }

  #end(end: CallEnd, { isExpired = false } = {}): void {
    if (this.#state === 'ended') return
    const isSentRead = this.#state === 'sent' && this.#request.isRead
    this.#state = 'ended'
    this.#timer?.cancel()
    this.#stopRace?.()
    this.#socket.destroy()
    const spentMs = isExpired ? this.#request.timeoutMs : this.#elapsedMs()
    this.#deps.onEnd(end, isSentRead ? spentMs : 0)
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
