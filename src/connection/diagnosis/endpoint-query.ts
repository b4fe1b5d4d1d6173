// This module queries the status of one endpoint, on connections of its own. It tries without a
// user first, because a login needs a leader and a write to the log.

import { setMaxListeners } from 'node:events'
import { ContextError, isTimeout } from '../../platform/abort/context-error.js'
import { OperatingError } from '../../platform/operating-error.js'
import type { Clock } from '../../platform/time/clock.js'
import { waitAtMost } from '../../platform/time/pause.js'
import type { Member, StatusResponse } from '../../protocol/etcd/gen/rpc.js'
import { etcdErrorCode, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { isAccessRefused } from '../auth/login.js'
import type { EndpointCluster } from '../channel/single-cluster-channel.js'
import type { Connection, ConnectOptions } from '../connection.js'
import { ConnectionError, serverMessageOf } from '../errors.js'
import { abortOnClosedPort, type OpenConnection } from '../reach-member.js'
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
  /**
   * A longer timeout for a member that has responded, and so is slow rather than dead. Its login
   * waits for the disks of a quorum, and since etcd 3.6 its status waits for its own disk.
   */
  readonly slowTimeoutMs?: number
  /** The timeout of the login, if it is longer than `slowTimeoutMs`. */
  readonly slowLoginTimeoutMs?: number
  /** If set, a voter that names a leader also gets a linearizable read. */
  readonly readCheck?: ReadCheck
  /** See `ReachDeps.needsTls`. */
  readonly needsTls?: boolean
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
  return needsUser ? queryWithLogin(endpoint, deps) : anonymousView
}

export interface EndpointIdentity extends EndpointCluster {
  /** It is undefined if it needs a user. A `clusterId` is then that of a voter with a leader. */
  readonly status: StatusResponse | undefined
}

/** Finds the cluster of an endpoint without a login. */
export async function identifyEndpoint(
  endpoint: string,
  deps: StatusQueryDeps,
): Promise<EndpointIdentity> {
  const { result, error } = await fetchStatusAnonymously(endpoint, deps)
  const status = result?.status
  const header = isAccessRefused(error) ? await readHeader(endpoint, deps) : status?.header
  return { endpoint, clusterId: header?.cluster_id, status }
}

/** An empty transaction needs no permission. A learner or a member without a leader rejects it. */
async function readHeader(endpoint: string, deps: StatusQueryDeps) {
  const connection = await deps.open({ endpoints: [endpoint], ...anonymous })
  const send = (signal: AbortSignal) =>
    connection.kv.txn({}, { deadlineMs: slowTimeoutOf(deps), signal }).catch(() => undefined)
  return (await runWhileLeaderExists(send, endpoint, deps).finally(() => connection.close()))
    ?.header
}

export const slowTimeoutOf = ({ timeoutMs, slowTimeoutMs = 0 }: StatusQueryDeps): number =>
  Math.max(timeoutMs, slowTimeoutMs)

async function queryWithLogin(endpoint: string, deps: StatusQueryDeps): Promise<EndpointView> {
  const dialTimeoutMs = Math.max(slowTimeoutOf(deps), deps.slowLoginTimeoutMs ?? 0)
  const query = async (loginSignal: AbortSignal): Promise<EndpointView> => {
    const view = await fetchStatusAsUser(endpoint, deps, { dialTimeoutMs, loginSignal })
    const isAborted = loginSignal.aborted && view.error instanceof ConnectionError
    if (!isAborted && !isLoginTimeout(view.error)) return view
    const hasLeader = !isAborted && (await reportsLeader(endpoint, deps))
    const cause = new ContextError('deadlineExceeded')
    const timeout = isAborted ? new ConnectionError(cause.message, { cause }) : view.error
    return { ...view, error: new LoginTimeoutError({ hasLeader }, timeout) }
  }
  return runWhileLeaderExists(query, endpoint, deps)
}

/** Aborts `work` if it takes longer than `deps.timeoutMs` and the member has no leader. */
async function runWhileLeaderExists<T>(
  work: (signal: AbortSignal) => Promise<T>,
  endpoint: string,
  deps: StatusQueryDeps,
): Promise<T> {
  const controller = new AbortController()
  const { signal } = controller
  // Behind a balancer, many connections log in.
  setMaxListeners(0, signal)
  const timer = deps.clock.after(deps.timeoutMs, async () => {
    if (!(await reportsLeader(endpoint, deps, signal))) controller.abort()
  })
  try {
    return await work(signal)
  } finally {
    timer.cancel()
    controller.abort()
  }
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
  login: Pick<ConnectOptions, 'dialTimeoutMs' | 'loginSignal'>,
): Promise<EndpointView> {
  const view = await fetchEndpointStatus(endpoint, deps, login)
  if (!isRefusedByLearner(view.error)) return view
  let cluster: Connection | undefined
  try {
    cluster = await deps.open(login)
    await cluster.login({ deadlineMs: login.dialTimeoutMs, signal: login.loginSignal })
    return await fetchEndpointStatus(endpoint, deps, { user: undefined, token: cluster.token })
  } catch (error) {
    return { ...view, error }
  } finally {
    await cluster?.close()
  }
}

export const isRefusedByLearner = (error: unknown): boolean =>
  isEtcdError(error instanceof ConnectionError ? error.cause : error, 'notSupportedForLearner')

const anonymous = { user: undefined, token: undefined }

/**
 * Returns false if the member says that it has no leader. It rejects a call that requires one
 * before it checks the user, so this needs no login.
 */
async function reportsLeader(
  endpoint: string,
  { open, timeoutMs }: StatusQueryDeps,
  signal?: AbortSignal,
): Promise<boolean> {
  let connection: Connection | undefined
  try {
    connection = await open({ endpoints: [endpoint], ...anonymous })
    const metadata = { hasleader: 'true' }
    await connection.maintenance.status({ deadlineMs: timeoutMs, metadata, signal })
    return true
  } catch (error) {
    return !isNoLeader(error)
  } finally {
    await connection?.close()
  }
}

/** A call that was retried until its deadline has the last rejection among its causes. */
const isNoLeader = (error: unknown): boolean =>
  error instanceof Error &&
  (etcdErrorCode(serverMessageOf(error) ?? error.message) === 'noLeader' || isNoLeader(error.cause))

async function fetchEndpointStatus(
  endpoint: string,
  deps: StatusQueryDeps,
  overrides: Partial<ConnectOptions>,
): Promise<EndpointView> {
  const { open, clock, timeoutMs, waitForRoundTrip, readCheck: check } = deps
  let connection: Connection | undefined
  const { signal, timer: portCheckTimer } = abortOnClosedPort(clock, () => connection)
  let membersPromise: Promise<readonly Member[]> | undefined
  try {
    const openedAtMs = clock.now()
    connection = await open({ endpoints: [endpoint], dialTimeoutMs: timeoutMs, ...overrides })
    const login = connection.userName === undefined ? {} : { loginMs: clock.now() - openedAtMs }
    const { maintenance, cluster } = connection
    const hasResponded = connection.userName !== undefined && connection.roundTripMs !== undefined
    const listTimeoutMs = hasResponded ? slowTimeoutOf(deps) : timeoutMs
    const listing = cluster.memberList(
      { linearizable: false },
      { deadlineMs: listTimeoutMs, signal },
    )
    membersPromise = listing.then(
      ({ members }) => members,
      () => [],
    )
    // The list goes first, so that the time of the status excludes connecting. A member of a new
    // cluster withholds its list, so the status does not wait for long.
    const listWaitMs = timeoutMs / 2
    const listed = hasResponded ? [] : await waitForList(listing, { clock, ms: listWaitMs })
    let isRunning = hasResponded || hasRaftMember(listed)
    const untimed = listed
      ? undefined
      : await maintenance
          .status({ deadlineMs: timeoutMs - listWaitMs, signal })
          .catch(async (error: unknown) => {
            isRunning = isTimeout(error) && hasRaftMember(await membersPromise)
            if (!isRunning) throw error
          })
    const start = clock.now()
    const status = await maintenance
      .status({ deadlineMs: isRunning ? slowTimeoutOf(deps) : timeoutMs, signal })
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

/** A proxy lists itself, without an ID, even if no member is running. */
const hasRaftMember = (members: readonly Member[] = []): boolean => !members.every(hasNoId)

/** Returns undefined after `limit`. Throws if the list needs a user, as the status then does. */
async function waitForList(
  listing: Promise<{ members: readonly Member[] }>,
  limit: { clock: Clock; ms: number },
): Promise<readonly Member[] | undefined> {
  try {
    return (await waitAtMost(listing, limit))?.members
  } catch (error) {
    if (isEtcdError(error, 'userEmpty')) throw error
    return []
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
