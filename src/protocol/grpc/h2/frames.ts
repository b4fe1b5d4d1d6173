// This module defines the frame types, flags and error codes of HTTP/2 (RFC 9113 §6, §7), and the
// connection errors (§5.4.1) that several frame types share. Every frame has a nine-byte header:
//
//     offset   0        3      4       5              9
//     field    | length | type | flags | R, stream id | payload ...
//
// The length is that of the payload. The reserved bit R is ignored.

import { OperatingError } from '../../../platform/operating-error.js'

export const frameHeaderBytes = 9

/**
 * The default SETTINGS_MAX_FRAME_SIZE, which every endpoint accepts. We never advertise a larger
 * one.
 */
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
  ack: 1, // For SETTINGS and PING.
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

/** The maximum of both a flow-control window and a stream ID. */
export const maxUint31 = 2 ** 31 - 1

/** The initial flow-control window of a stream and of a connection. */
export const defaultWindowBytes = 65_535

/**
 * A connection error (RFC 9113 §5.4.1): a protocol violation by the peer that closes the whole
 * connection.
 */
export class Http2ConnectionError extends OperatingError {
  readonly code: ErrorCode

  constructor(code: ErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export const protocolError = (message: string) =>
  new Http2ConnectionError(errorCode.protocol, message)

export const frameSizeError = (what: string, bytes: number) =>
  new Http2ConnectionError(errorCode.frameSize, `invalid size of ${what}: ${bytes} bytes`)

export const flowControlError = (subject: string) =>
  new Http2ConnectionError(errorCode.flowControl, `flow-control window exceeded for ${subject}`)

/**
 * Returns the ENHANCE_YOUR_CALM error for a peer that sends too many frames or fields of one kind,
 * which `what` names.
 */
export const floodError = (what: string) =>
  new Http2ConnectionError(errorCode.enhanceYourCalm, `too many ${what}`)

/** Returns the range of a DATA or HEADERS payload without its padding (RFC 9113 §6.1). */
export function withoutPadding(flags: number, bytes: Buffer, from: number, end: number) {
  if ((flags & flag.padded) === 0) return { from, end }
  if (from === end) throw frameSizeError('a padded frame', 0)
  const contentEnd = end - (bytes[from] as number)
  if (contentEnd <= from) throw protocolError('padding exceeds the frame payload')
  return { from: from + 1, end: contentEnd }
}
