// This module wraps a channel, so that its calls can be observed or checked.
import type { Channel } from '../../protocol/grpc/client/channel.js'

/** Returns a channel that inherits everything but its calls, including the getters of its state. */
export const replaceCalls = (channel: Channel, calls: Pick<Channel, 'unary' | 'stream'>): Channel =>
  Object.setPrototypeOf(calls, channel)
