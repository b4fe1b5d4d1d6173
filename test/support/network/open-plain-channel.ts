// This module opens a minimal gRPC channel for tests: no size limits, keepalive pings or TLS, and
// the system clock.

import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import {
  type Address,
  type ChannelOptions,
  type DialingChannel,
  openChannel,
} from '../../../src/protocol/grpc/client/channel.js'

/** A number as `target` is a port on 127.0.0.1. */
export function openPlainChannel(
  target: number | Address | readonly Address[],
  options: Partial<ChannelOptions> = {},
): DialingChannel {
  return openChannel({
    addresses: typeof target === 'number' ? [{ host: '127.0.0.1', port: target }] : [target].flat(),
    sendMaxBytes: 2 ** 31 - 1,
    receiveMaxBytes: 2 ** 31 - 1,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 0,
    clock: systemClock,
    random: systemRandom,
    ...options,
  })
}
