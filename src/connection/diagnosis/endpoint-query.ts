// This module queries the status of one endpoint, on connections of its own. It tries without a
// user first, because a login needs a leader and a write to the log.

import type { Clock } from '../../platform/clock.js'
import { OperatingError } from '../../platform/operating-error.js'
import type { Member, StatusResponse } from '../../protocol/etcd/gen/rpc.js'
import { etcdErrorCode, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Connection, ConnectOptions } from '../connection.js'
import { ConnectionError, isTimeout, serverMessageOf } from '../errors.js'
import { abortOnClosedPort, type OpenConnection } from '../reach-member.js'
import { waitAtMost } from '../retry.js'
import { checkRead, type ReadCheck } from './read-check.js'

export interface StatusQueryDeps {
  readonly open: OpenConnection
  readonly clock: Clock
  /** The timeout of each request and of the login. It may grow when a round trip is measured. */
  readonly timeoutMs: number
  /**
   * Called when a query on `connection` has timed out. If no server has responded yet, the cluster
   * may be merely distant, so it waits for a while longer for the first response.
   */
  readonly waitForRoundTrip?: (connection: Connection) => Promise<void>
  /** The timeout of a second login, if the first timed out although there is a leader. */
  readonly slowLoginTimeoutMs?: number
  /** If set, a voter that names a leader also gets a linearizable read. */
  readonly readCheck?: ReadCheck
}

/** The member responds, but a login there has timed out. */
export class LoginTimeoutError extends OperatingError {
  readonly code = 'loginTimeout'
  /** A login needs a leader, so without one it is not merely slow. */
  readonly hasLeader: boolean

  constructor({ hasLeader }: { hasLeader: boolean }, cause: unknown) {
    super(hasLeader ? 'the login timed out' : 'cannot log in without a leader', { cause })
    this.hasLeader = hasLeader
  }
}

/** Opening a connection waits for nothing but the login, so only that can time out. */
export const isLoginTimeout = (error: unknown): boolean =>
  error instanceof ConnectionError && error.code === 'notConnected' && isTimeout(error.cause)

export interface StatusResult {
  readonly status: StatusResponse
  /** The round-trip time of the request, excluding the time to connect. */
  readonly roundTripMs: number
  /** The endpoint that responded. It may be a balancer, so use `reachMember` to return there. */
  readonly endpoint: string
  /** Whether a linearizable read was served in time. It is undefined if that is not known. */
  readonly isServing?: boolean | undefined
}

/** The result of querying one endpoint. */
export interface EndpointView {
  readonly endpoint: string
  /** Undefined if the endpoint did not respond or rejected the request; see `error`. */
  readonly result: StatusResult | undefined
  readonly error: unknown
  /** The member list as this endpoint knows it. */
  readonly members: readonly Member[]
  /** The time that it took to log in, if the status needs a user. */
  readonly loginMs?: number
}

export async function queryEndpoint(
  endpoint: string,
  deps: StatusQueryDeps,
): Promise<EndpointView> {
  const anonymousView = await fetchStatusAnonymously(endpoint, deps)
  // With authentication enabled, Status requires a user. Log in only in that case, because a login
  // needs a leader.
  const needsUser = isEtcdError(anonymousView.error, 'userEmpty')
  if (!needsUser) return anonymousView
  let view = await fetchStatusAsUser(endpoint, deps, deps.timeoutMs)
  if (!isLoginTimeout(view.error)) return view
  const hasLeader = await reportsLeader(endpoint, deps)
  if (hasLeader && deps.slowLoginTimeoutMs !== undefined) {
    view = await fetchStatusAsUser(endpoint, deps, deps.slowLoginTimeoutMs)
    if (!isLoginTimeout(view.error)) return view
  }
  return { ...view, error: new LoginTimeoutError({ hasLeader }, view.error) }
}

/** A timeout that grows by less than this factor was long enough for the distance already. */
const timeoutGrowthMin = 1.5

/** Repeats a query that has timed out, if the distance has turned out to need a longer timeout. */
async function fetchStatusAnonymously(endpoint: string, deps: StatusQueryDeps) {
  const firstTimeoutMs = deps.timeoutMs
  const view = await fetchEndpointStatus(endpoint, deps, anonymous)
  const wasTooShort = isTimeout(view.error) && deps.timeoutMs > timeoutGrowthMin * firstTimeoutMs
  return wasTooShort ? fetchEndpointStatus(endpoint, deps, anonymous) : view
}

/** A learner refuses a login, but accepts the token that a voter has issued. */
async function fetchStatusAsUser(
  endpoint: string,
  deps: StatusQueryDeps,
  dialTimeoutMs: number,
): Promise<EndpointView> {
  const view = await fetchEndpointStatus(endpoint, deps, { dialTimeoutMs })
  if (!isRefusedByLearner(view.error)) return view
  let cluster: Connection | undefined
  try {
    cluster = await deps.open({ dialTimeoutMs })
    await cluster.login({ deadlineMs: dialTimeoutMs })
    return await fetchEndpointStatus(endpoint, deps, { user: undefined, token: cluster.token })
  } catch (error) {
    return { ...view, error }
  } finally {
    await cluster?.close()
  }
}

const isRefusedByLearner = (error: unknown): boolean =>
  isEtcdError(error instanceof ConnectionError ? error.cause : error, 'notSupportedForLearner')

const anonymous = { user: undefined, token: undefined }

/**
 * Returns false if the member says that it has no leader. It rejects a call that requires one
 * before it checks the user, so this needs no login.
 */
async function reportsLeader(endpoint: string, { open, timeoutMs }: StatusQueryDeps) {
  const connection = await open({ endpoints: [endpoint], ...anonymous })
  try {
    await connection.maintenance.status({ deadlineMs: timeoutMs, metadata: { hasleader: 'true' } })
    return true
  } catch (error) {
    return !isNoLeader(error)
  } finally {
    await connection.close()
  }
}

/** A call that was retried until its deadline has the last rejection among its causes. */
const isNoLeader = (error: unknown): boolean =>
  error instanceof Error &&
  (etcdErrorCode(serverMessageOf(error) ?? error.message) === 'noLeader' || isNoLeader(error.cause))

async function fetchEndpointStatus(
  endpoint: string,
  { open, clock, timeoutMs, waitForRoundTrip, readCheck: check }: StatusQueryDeps,
  overrides: Partial<ConnectOptions>,
): Promise<EndpointView> {
  let connection: Connection | undefined
  const { signal, timer: portCheckTimer } = abortOnClosedPort(clock, () => connection)
  const callOptions = { deadlineMs: timeoutMs, signal }
  let membersPromise: Promise<readonly Member[]> | undefined
  try {
    const openedAtMs = clock.now()
    connection = await open({ endpoints: [endpoint], dialTimeoutMs: timeoutMs, ...overrides })
    const login = connection.userName === undefined ? {} : { loginMs: clock.now() - openedAtMs }
    const { maintenance, cluster } = connection
    membersPromise = cluster.memberList({ linearizable: false }, callOptions).then(
      ({ members }) => members,
      () => [],
    )
    // The list goes first, so that the time of the status excludes connecting. A member of a new
    // cluster withholds its list, so the status does not wait for long.
    const headStartMs = timeoutMs / 2
    const isListed = await waitAtMost(membersPromise, { clock, ms: headStartMs })
    const untimed = isListed
      ? undefined
      : await maintenance.status({ deadlineMs: timeoutMs - headStartMs, signal })
    const start = clock.now()
    const status = await maintenance
      .status(callOptions)
      .catch((error: unknown) => untimed ?? Promise.reject(error))
    const roundTripMs = Math.round((clock.now() - start) * 1000) / 1000
    // The read shares the connection, so that a load balancer sends it to the same member.
    const canRead = check !== undefined && status.leader !== '0' && !status.isLearner
    const isServing = canRead
      ? await checkRead(connection, { check, timeoutMs, signal })
      : undefined
    const result = { status, roundTripMs, endpoint, isServing }
    return { endpoint, result, error: undefined, members: await membersPromise, ...login }
  } catch (thrown) {
    // A token in `overrides` was just issued, so a learner that ignores it is merely behind.
    const explain = () =>
      overrides.token ? thrown : withTokenCause(thrown, { connection, timeoutMs })
    const error = signal.aborted ? connection?.lastConnectError : await explain()
    if (connection !== undefined && isTimeout(error)) await waitForRoundTrip?.(connection)
    // An etcd proxy serves its member list even if the cluster behind it is down.
    return { endpoint, result: undefined, error, members: (await membersPromise) ?? [] }
  } finally {
    portCheckTimer.cancel()
    await connection?.close()
  }
}

/** Replaces a timeout with the error for an invalid token, if the token is its cause. */
async function withTokenCause(
  error: unknown,
  { connection, timeoutMs }: { connection: Connection | undefined; timeoutMs: number },
): Promise<unknown> {
  if (!isTimeout(error) || connection?.token === undefined) return error
  return connection.checkToken({ timeoutMs }).then(
    () => error,
    (tokenError: unknown) => tokenError,
  )
}

/** Returns whether the member has no ID, which means that it is not a Raft member. */
export const hasNoId = ({ ID }: Member): boolean => ID === '0'
