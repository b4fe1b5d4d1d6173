// connect.ts: the connection layer for programs: the services of etcd as typed messages, on the
// clock and the network of this machine. Etcd stands on it, and so can whoever needs more than Etcd
// has.

import { connect as connectWith } from '../../connection/connect.js'
import type { Connection, ConnectOptions } from '../../connection/connection.js'
import { type Channel, observedChannel } from '../../connection/observed-channel.js'
import { createTlsReloader } from '../../connection/tls.js'
import { systemClock } from '../../platform/clock.js'
import { systemEnvironment } from '../../platform/environment.js'
import { systemRandom } from '../../platform/random.js'
import { CallReport } from './call-report.js'

/** Options of connect(): the endpoints, and what differs from etcdctl's own defaults. */
export type ClientOptions = Pick<ConnectOptions, 'endpoints'> &
  Partial<ConnectOptions> & {
    /** Ends every call and stream of the connection. */
    signal?: AbortSignal
    /** Called after every attempt of every call, for traces and metrics. */
    onCall?: ((call: CallReport) => void) | undefined
  }

/** Connects to a cluster. Nothing is dialled before the first call, unless there is a user. */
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
  observedChannel(channel, {
    clock: systemClock,
    onAttempt(attempt) {
      try {
        onCall(new CallReport(attempt))
      } catch (error) {
        // The call went as it went, whatever becomes of the report.
        process.emitWarning(error instanceof Error ? error : String(error))
      }
    },
  })
