// This module replaces the gRPC client in the bundle of the simulation, because the library has no
// option that replaces a channel.
import type { Channel, ChannelOptions } from '../../../src/protocol/grpc/client/channel.js'

export { DialError } from '../../../src/protocol/grpc/client/dial-error.js'

/** The channels that the consumers can open, by the host of their endpoint. */
export const channelsByHost = new Map<string, Partial<Channel>>()

export const openChannel = ({ addresses: [address] }: ChannelOptions) =>
  channelsByHost.get('host' in address ? address.host : '')
