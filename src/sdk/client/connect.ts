// This module exposes the low-level connection to library users: etcd's services as typed messages,
// using the system clock and network. `Etcd` is built on it, and programs can use it directly for
// anything that `Etcd` does not offer.

import { connect as connectWith } from '../../connection/connect.js'
import type { Connection, ConnectOptions } from '../../connection/connection.js'
import { type Channel, createObservedChannel } from '../../connection/observed-channel.js'
import { createTlsReloader } from '../../connection/tls.js'
import { systemClock } from '../../platform/clock.js'
import { systemEnvironment } from '../../platform/environment.js'
import { systemRandom } from '../../platform/random.js'
import { CallReport } from './call-report.js'

/** Options for `connect()`. Only `endpoints` is required. */
export type ClientOptions = Pick<ConnectOptions, 'endpoints'> &
  Partial<ConnectOptions> & {
    /** Cancels every call and stream of the connection when aborted. */
    signal?: AbortSignal
    /** Called after every attempt of every call, for tracing and metrics. */
    onCall?: ((call: CallReport) => void) | undefined
  }

/**
 * Creates a connection to a cluster. It does not dial until the first call, unless `user` is set
 * and has to be authenticated.
 */
export async function connect({ signal, onCall, ...options }: ClientOptions): Promise<Connection> {
  const defaults: Omit<ConnectOptions, 'endpoints'> = {
    isSpread: true,
    dialTimeoutMs: 2000,
    keepaliveTimeMs: 10_000,
    keepaliveTimeoutMs: 6000,
    maxSendBytes: 0,
    maxReceiveBytes: 0,
    tls: { insecureSkipVerify: false, insecureTransport: true },
  }
  const wrapChannel = onCall && ((channel: Channel) => withCallReports(channel, onCall))
  const system = { clock: systemClock, random: systemRandom, env: systemEnvironment }
  const deps = { ...system, signal, wrapChannel, createTlsReloader }
  return connectWith({ ...defaults, ...options }, deps)
}

const withCallReports = (channel: Channel, onCall: (call: CallReport) => void): Channel =>
  createObservedChannel(channel, {
    clock: systemClock,
    onAttempt(attempt) {
      try {
        onCall(new CallReport(attempt))
      } catch (error) {
        // An error in the callback must not change the outcome of the call.
        process.emitWarning(error instanceof Error ? error : String(error))
      }
    },
  })
