// server-unary.ts: serves one request with one answer. The handler starts as soon as its message
// is whole, without waiting for the client's half-close.
import { FrameReader, wholeMessage } from '../frame.js'
import type { StreamReader } from '../h2/stream.js'
import { RpcError, Status } from '../status.js'
import type { IncomingCall, ServerCall } from './server-call.js'

export type UnaryHandler = (request: Buffer, call: ServerCall) => Promise<Uint8Array> | Uint8Array

export function serveUnary(call: IncomingCall, handle: UnaryHandler, maxBytes: number): void {
  call.stream.reader = new Request(call, handle, maxBytes)
}

/** Made for each call, so it has one object and no functions of its own. */
class Request implements StreamReader {
  private readonly call: IncomingCall
  private readonly handle: UnaryHandler
  private readonly maxBytes: number
  /** For a request that comes in pieces, or compressed. */
  private frames: FrameReader | undefined
  private isHere = false

  constructor(call: IncomingCall, handle: UnaryHandler, maxBytes: number) {
    this.call = call
    this.handle = handle
    this.maxBytes = maxBytes
  }

  onData(piece: Buffer): void {
    const { call } = this
    if (this.isHere || call.isOver) return
    const message = this.frames === undefined ? wholeMessage(piece, this.maxBytes) : undefined
    if (message !== undefined) {
      this.take(message, false)
      return
    }
    this.frames ??= this.newFrames()
    const error = this.frames.push(piece)
    if (error !== undefined) call.end(error)
  }

  onEnd(): void {
    if (this.isHere) return
    // grpc-go's words for a request that ends before its message does, or without one.
    const isWithout = this.frames === undefined || this.frames.isBetween
    this.call.end(new RpcError(Status.unknown, isWithout ? 'EOF' : 'unexpected EOF'))
  }

  onDrain(): void {}

  private newFrames(): FrameReader {
    const { encoding, packing } = this.call
    const takesPacked = packing !== undefined
    const settings = { maxBytes: this.maxBytes, encoding, side: 'server', takesPacked } as const
    return new FrameReader(settings, (request, isPacked) => this.take(request, isPacked))
  }

  private take(request: Buffer, isPacked: boolean): void {
    if (this.isHere) return
    this.isHere = true
    const { call, handle, maxBytes } = this
    if (call.isOver || call.isRefused()) return
    const { packing } = call
    if (packing === undefined || !isPacked) run(call, handle, request)
    else run(call, (packed) => handle(packing.unpacked(packed, maxBytes), call), request)
  }
}

function run(call: IncomingCall, handle: UnaryHandler, request: Buffer): void {
  try {
    const answer = handle(request, call)
    if (answer instanceof Uint8Array) {
      call.reply(answer)
      return
    }
    answer.then(
      (message) => call.reply(message),
      (error: unknown) => call.fail(error),
    )
  } catch (error) {
    call.fail(error)
  }
}
