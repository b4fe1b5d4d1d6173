// This module implements the server side of unary calls. The handler starts as soon as the request
// message is complete, without waiting for the client to half-close the stream.

import type { StreamReader } from '../h2/stream.js'
import { MessageReader, parseSingleMessage } from '../message-framing.js'
import { RpcError, Status } from '../status.js'
import type { IncomingCall, ServerCall } from './server-call.js'

/** Handles a unary call, and returns the encoded response message. */
export type UnaryHandler = (request: Buffer, call: ServerCall) => Promise<Uint8Array> | Uint8Array

/** Runs a unary handler for `call`. `maxBytes` limits the size of the request message. */
export function serveUnary(call: IncomingCall, handle: UnaryHandler, maxBytes: number): void {
  call.stream.reader = new UnaryRequestReader(call, handle, maxBytes)
}

/**
 * Reads the request message and runs the handler. It is a class because it is created for every
 * call, and an instance needs one allocation and no closures.
 */
class UnaryRequestReader implements StreamReader {
  private readonly call: IncomingCall
  private readonly handle: UnaryHandler
  private readonly maxBytes: number
  /** Created only for a request that is compressed or split across chunks. */
  private messageReader: MessageReader | undefined
  private hasRequest = false

  constructor(call: IncomingCall, handle: UnaryHandler, maxBytes: number) {
    this.call = call
    this.handle = handle
    this.maxBytes = maxBytes
  }

  onData(chunk: Buffer): void {
    const { call } = this
    if (this.hasRequest || call.isDone) return
    const message =
      this.messageReader === undefined ? parseSingleMessage(chunk, this.maxBytes) : undefined
    if (message !== undefined) {
      this.onRequest(message, false)
      return
    }
    this.messageReader ??= this.createMessageReader()
    const error = this.messageReader.push(chunk)
    if (error !== undefined) call.end(error)
  }

  onEnd(): void {
    if (this.hasRequest) return
    // These are grpc-go's messages for a request that has no message or a truncated one.
    const hasNoMessage = this.messageReader === undefined || this.messageReader.isAtMessageBoundary
    this.call.end(new RpcError(Status.unknown, hasNoMessage ? 'EOF' : 'unexpected EOF'))
  }

  onDrain(): void {}

  private createMessageReader(): MessageReader {
    const { encoding, gzip } = this.call
    const acceptsCompressed = gzip !== undefined
    const readerOptions = {
      maxBytes: this.maxBytes,
      encoding,
      side: 'server',
      acceptsCompressed,
    } as const
    return new MessageReader(readerOptions, (request, isCompressed) =>
      this.onRequest(request, isCompressed),
    )
  }

  private onRequest(request: Buffer, isCompressed: boolean): void {
    if (this.hasRequest) return
    this.hasRequest = true
    const { call, handle, maxBytes } = this
    if (call.isDone || call.rejectIfOverBudget()) return
    const { gzip } = call
    if (gzip === undefined || !isCompressed) runHandler(call, handle, request)
    else
      runHandler(call, (compressed) => handle(gzip.decompress(compressed, maxBytes), call), request)
  }
}

function runHandler(call: IncomingCall, handle: UnaryHandler, request: Buffer): void {
  try {
    const response = handle(request, call)
    if (response instanceof Uint8Array) call.reply(response)
    else call.awaitHandler(response)
  } catch (error) {
    call.fail(error)
  }
}
