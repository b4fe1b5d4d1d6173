// This module decides the size limit of the requests that a connection sends.

export { sendSizeError } from '../../protocol/grpc/message-framing.js'

const defaultMaxSendBytes = 2 * 1024 * 1024

/** Returns the limit that `ConnectOptions.maxSendBytes` stands for. */
export const resolveMaxSendBytes = (maxSendBytes: number): number =>
  maxSendBytes > 0 ? maxSendBytes : defaultMaxSendBytes
