// frames.ts: the numbers of HTTP/2 (RFC 9113 §6, §7). Every frame has a head of nine bytes:
//
//     0          3      4       5              9
//     | length   | type | flags | R, stream id | payload ...
//
// The length is that of the payload; the bit R is ignored. Below are the faults that no connection
// survives (§5.4.1), as several kinds of frames share them.

export const frameHeaderBytes = 9

/** Payloads that each end takes without having said so. We never say that we take more. */
export const maxFramePayloadBytes = 16_384

export const frameType = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goaway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const

export const flag = {
  ack: 1, // of SETTINGS and PING
  endStream: 1,
  endHeaders: 4,
  padded: 8,
  priority: 32,
} as const

export const errorCode = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
} as const

export type ErrorCode = (typeof errorCode)[keyof typeof errorCode]

/** A window may grow to this, and an id of a stream as well. */
export const maxUint31 = 2 ** 31 - 1

/** The window of a stream and of a connection before anybody said otherwise. */
export const defaultWindowBytes = 65_535

/** The peer broke a rule in a way that ends the connection. */
export class Http2ConnectionError extends Error {
  readonly code: ErrorCode

  constructor(code: ErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export const protocolError = (message: string) =>
  new Http2ConnectionError(errorCode.protocol, message)

export const frameSizeError = (what: string, bytes: number) =>
  new Http2ConnectionError(errorCode.frameSize, `${what} of ${bytes} bytes`)

export const flowControlError = (whose: string) =>
  new Http2ConnectionError(errorCode.flowControl, `the window of ${whose}`)

export const floodError = (what: string) =>
  new Http2ConnectionError(errorCode.enhanceYourCalm, `a flood of ${what}`)

/** Where the content of a frame is that may be padded: DATA or HEADERS (§6.1). */
export function withoutPadding(flags: number, bytes: Buffer, from: number, end: number) {
  if ((flags & flag.padded) === 0) return { from, end }
  if (from === end) throw frameSizeError('a padded frame', 0)
  const contentEnd = end - (bytes[from] as number)
  if (contentEnd <= from) throw protocolError('more padding than frame')
  return { from: from + 1, end: contentEnd }
}
