// This module opens connections for tests. They use the default values of the flags, except for a
// long dial timeout that lets a busy machine log in.
import { type ConnectDeps, type Connection, connect } from '../../../src/connection/connect.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { type ConnectOptions, withSecrets } from '../../../src/sdk/client/connect.js'
import { createManualClock, type ManualClock } from '../clocks/manual-clock.js'

export const defaults: Omit<ConnectOptions, 'endpoints'> = {
  dialTimeoutMs: 60_000,
  keepaliveTimeMs: 2000,
  keepaliveTimeoutMs: 6000,
  maxSendBytes: 0,
  maxReceiveBytes: 0,
  tls: { insecureSkipVerify: false, insecureTransport: true },
}

export type Disposable<T> = T & AsyncDisposable

/** Opens a connection that `await using` closes at the end of the block. */
export async function connected(
  endpoints: string | readonly string[],
  options: Partial<ConnectOptions> = {},
  deps: Partial<ConnectDeps> = {},
): Promise<Disposable<Connection>> {
  const connection = await connect(
    withSecrets({ ...defaults, endpoints: [endpoints].flat(), ...options }),
    { clock: systemClock, random: systemRandom, ...deps },
  )
  return Object.assign(connection, { [Symbol.asyncDispose]: () => connection.close() })
}

/** Opens a connection without keepalive pings, which the caller closes. */
export const open = (endpoint: string): Promise<Connection> =>
  connected(endpoint, { keepaliveTimeMs: 0, keepaliveTimeoutMs: 0 })

/** Opens a connection that uses a manual clock, and returns both. */
export async function onManualClock(
  endpoint: string,
  options: Partial<ConnectOptions> = {},
): Promise<{ connection: Disposable<Connection>; clock: ManualClock }> {
  const clock = createManualClock()
  const connection = await connect(
    withSecrets({ ...defaults, endpoints: [endpoint], ...options }),
    { clock, random: systemRandom },
  )
  const closing = { [Symbol.asyncDispose]: () => connection.close() }
  return { connection: Object.assign(connection, closing), clock }
}

/**
 * An upper bound for the backoff after all addresses have failed once. No other timer of a
 * connection is this short.
 */
const backoffMaxMs = 200

/** Resolves once every address has failed, so that the connect error is known. */
export async function untilUnreachable(clock: ManualClock): Promise<void> {
  const isBackingOff = () => clock.pending().some((ms) => ms < backoffMaxMs)
  while (!isBackingOff()) await new Promise(setImmediate)
}

/** Returns the error with which `work` rejects, and throws if it succeeds. */
export async function failure(work: Promise<unknown>): Promise<Error> {
  try {
    await work
  } catch (error) {
    return error as Error
  }
  throw new Error('it did not fail')
}
