// This module has the `doctor` checks that send requests of their own: login, permissions, read and
// write latency, alarms and history. A check throws if its request fails unexpectedly.

import { isAuthEnabled } from '../../../connection/auth/auth-status.js'
import { isAccessRefused } from '../../../connection/auth/login.js'
import type { Connection } from '../../../connection/connect.js'
import { GuardError } from '../../../connection/contracts/guard.js'
import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { probeKey } from '../../../connection/diagnosis/read-check.js'
import { chooseRecovery } from '../../../connection/failure-rules.js'
import { isUnsupported } from '../../../connection/unnamed-errors.js'
import { assessCluster, type ClusterReports } from '../../../health/cluster-health.js'
import { listAlarms } from '../../../health/list-alarms.js'
import { formatCount, formatNumber } from '../../../platform/plural.js'
import {
  Compare_CompareResult as Result,
  type StatusResponse,
  Compare_CompareTarget as Target,
} from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { hasCode, timeoutCodes } from '../../advice/explain-error.js'
import { grantThroughOwnRole } from '../../advice/grant-commands.js'
import type { CommandContext } from '../../command.js'
import { humanSize } from '../../output/text/numbers.js'
import { readCertificateUser } from '../../runtime/cluster/caller.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'
import { type Finding, okFinding, problemFinding, runCheck, unmeasuredFinding } from './finding.js'

export interface ClusterCheckDeps {
  readonly ctx: CommandContext
  readonly connection: Connection
  readonly facts: Observation['facts']
}

/** A password check takes about a tenth of this at etcd's default --bcrypt-cost. */
const slowLoginMs = 1000

/** A login on a new connection takes this many round trips: TCP, TLS, SETTINGS and the call. */
const loginRoundTrips = 4

/** `loginMs` is the time that the login of `doctor` took. */
export async function checkLogin(deps: ClusterCheckDeps, loginMs: number): Promise<Finding[]> {
  const { ctx, connection, facts } = deps
  const { user: name = '' } = facts
  const isEnabled = await isAuthEnabled(connection.auth, { deadlineMs: requestTimeoutMs })
  const slowness = assessLoginTime(deps, loginMs)
  if (isEnabled === undefined) {
    return [
      slowness ??
        unmeasuredFinding('login', 'the server does not report whether authentication is enabled'),
    ]
  }
  if (!isEnabled) {
    return ctx.globals.user.isEmpty
      ? [okFinding('login', 'not needed')]
      : [problemFinding({ symptom: 'authOff', facts })]
  }
  if (name === '' || ctx.isPasswordMissing()) return checkCertificateUser(deps)
  const permissions = await runCheck('permissions', facts, () => checkPermissions(deps, name))
  return [slowness ?? okFinding('login', `accepted as ${name}`), ...permissions]
}

/**
 * etcd accepts a certificate whose name is no user, and then denies every request. Behind a proxy
 * the name may be unused, so it is looked up only if a read is denied.
 */
async function checkCertificateUser(deps: ClusterCheckDeps): Promise<Finding[]> {
  const { ctx, connection } = deps
  // `facts.user` is set only if --user has no password, and is then the name in the certificate.
  const isUserIgnored = deps.facts.user && ctx.globals.authJwtToken.isEmpty
  const accepted = okFinding(
    'login',
    isUserIgnored
      ? `accepted with the client certificate of ${deps.facts.user}, because the password is empty`
      : 'accepted',
  )
  const readError = await probeRequests.read(connection).catch((error: unknown) => error)
  if (!isEtcdError(readError, 'permissionDenied')) {
    if (isAccessRefused(readError)) throw readError
    return [accepted]
  }
  if (!ctx.globals.authJwtToken.isEmpty || !ctx.globals.cert) return [accepted]
  const user = await readCertificateUser(ctx)
  if (!user) return [problemFinding({ symptom: 'certificateWithoutUser', facts: deps.facts })]
  const facts = { ...deps.facts, user }
  try {
    const permissions = await checkPermissions({ ...deps, facts }, user)
    return [accepted, ...permissions.filter(({ result }) => result !== 'ok')]
  } catch (error) {
    if (!isEtcdError(error, 'userNotFound')) return [accepted]
    const grant = grantThroughOwnRole(ctx, { user, isMissing: true }, { type: 'readwrite' })
    return [problemFinding({ symptom: 'noSuchUser', facts: { ...facts, ...grant } })]
  }
}

/** A login that takes longer than --dial-timeout makes every other command fail. */
function assessLoginTime(
  { ctx, connection, facts }: ClusterCheckDeps,
  loginMs: number,
): Finding | undefined {
  const { dialTimeoutMs } = ctx.globals
  if (dialTimeoutMs > 0 && loginMs > dialTimeoutMs) {
    const finding = problemFinding({ symptom: 'loginTimeout', facts })
    const times = `login takes ${Math.round(loginMs)} ms, and --dial-timeout is ${dialTimeoutMs} ms`
    return { ...finding, seen: `${finding.seen}: ${times}` }
  }
  // The network's round trips do not count, because a distant cluster is not a slow cluster.
  const serverMs = loginMs - loginRoundTrips * (connection.roundTripMs ?? 0)
  if (serverMs <= slowLoginMs) return undefined
  return problemFinding({ symptom: 'slowLogin', facts: { ...facts, ms: serverMs.toFixed(0) } })
}

async function checkPermissions({ ctx, connection, facts }: ClusterCheckDeps, name: string) {
  const { auth } = connection
  const callOptions = { deadlineMs: requestTimeoutMs }
  const { roles } = await auth.userGet({ name }, callOptions)
  if (roles.includes('root')) return [okFinding('permissions', 'full access through the role root')]
  const responses = await Promise.all(roles.map((role) => auth.roleGet({ role }, callOptions)))
  const count = responses.reduce((sum, { perm }) => sum + perm.length, 0)
  if (count === 0) {
    const what = 'permission for any key'
    const grant = grantThroughOwnRole(ctx, { user: name }, { type: 'readwrite' })
    return [problemFinding({ symptom: 'permissionDenied', facts: { ...facts, what, ...grant } })]
  }
  const source = `${roles.length === 1 ? 'the role' : 'the roles'} ${roles.join(', ')}`
  return [okFinding('permissions', `${formatCount(count, 'permission')} through ${source}`)]
}

/** etcd itself logs a request as slow above this duration. */
const slowMs = 100

/**
 * The requests whose latency is measured. The write is a transaction whose condition is always
 * false (a version below zero). It contains a delete rather than a put, so it passes the quota
 * check and raises no alarm even if the database is full. Because it could write, it goes through
 * the Raft log.
 */
const probeRequests = {
  read: ({ kv }: Connection) => kv.range({ key: probeKey }, { deadlineMs: requestTimeoutMs }),
  write: ({ kv }: Connection, attempt: Attempt) =>
    sendThroughLog(attempt, (callOptions) =>
      kv.txn(
        {
          compare: [{ key: probeKey, target: Target.VERSION, result: Result.LESS, version: '0' }],
          success: [{ request_delete_range: { key: probeKey } }],
        },
        callOptions,
      ),
    ),
}

export interface Attempt {
  /**
   * Whether a request is sent again if an election may have lost it. A first attempt is not, so
   * that its time is that of one request.
   */
  readonly isRepeatable: boolean
}

/** Sends a request that changes nothing, and sends it again if a restart breaks the connection. */
async function sendThroughLog<T>(
  { isRepeatable }: Attempt,
  send: (callOptions: Attempt & { deadlineMs: number }) => Promise<T>,
): Promise<T> {
  try {
    return await send({ deadlineMs: requestTimeoutMs, isRepeatable })
  } catch (error) {
    const isFinal = chooseRecovery(error, { isRepeatable: true, endpointCount: 1 }) === 'giveUp'
    if (isRepeatable || isFinal || hasCode(error, timeoutCodes)) throw error
    return send({ deadlineMs: requestTimeoutMs, isRepeatable: true })
  }
}

/**
 * The timeout of the requests in this module. Waiting longer would only confirm that the
 * cluster is slow.
 */
const requestTimeoutMs = 5000

/** Has no finding of its own, and throws if the write fails for a reason that is a problem. */
export async function sendTestWrite(connection: Connection, attempt: Attempt): Promise<Finding[]> {
  await probeRequests.write(connection, attempt).catch((error) => {
    if (
      !(
        error instanceof GuardError ||
        isUnsupported(error) ||
        isEtcdError(error, 'permissionDenied')
      )
    )
      throw error
  })
  return []
}

export async function checkLatency(
  { ctx, connection, facts }: ClusterCheckDeps,
  operation: 'read' | 'write',
  attempt: Attempt,
) {
  const startMs = ctx.clock.now()
  try {
    await probeRequests[operation](connection, attempt)
  } catch (error) {
    if (error instanceof GuardError)
      return [unmeasuredFinding(operation, 'not tested, because the context forbids writes')]
    // An unsupported request is not a problem. A request that fails with "permission denied" is
    // timed like a successful one, because it went through consensus before it was rejected.
    if (isUnsupported(error))
      return [unmeasuredFinding(operation, 'this server does not support the test request')]
    if (!isEtcdError(error, 'permissionDenied')) throw error
  }
  const elapsedMs = ctx.clock.now() - startMs
  if (elapsedMs <= slowMs) return [okFinding(operation, `${elapsedMs.toFixed(1)} ms`)]
  // The distance from here to the cluster is not a fault of the cluster.
  const ms = Math.max(0, elapsedMs - (connection.roundTripMs ?? 0)).toFixed(1)
  if (Number(ms) <= slowMs)
    return [okFinding(operation, `${ms} ms, not counting the distance from here`)]
  const latencySymptom = operation === 'read' ? 'slowRead' : 'slowWrite'
  return [problemFinding({ symptom: latencySymptom, facts: { ...facts, ms } })]
}

/** Reports the active alarms, and a database that is full. `explainNoSpace` finds out why it is. */
export async function checkAlarms(
  { connection, facts }: ClusterCheckDeps,
  reports: ClusterReports,
  { attempt, explainNoSpace }: { attempt: Attempt; explainNoSpace: () => Promise<Observation> },
): Promise<Finding[]> {
  const listing = sendThroughLog(attempt, (callOptions) => listAlarms(connection, callOptions))
  const listedAlarms = await listing.catch((error) => {
    if (!isUnsupported(error)) throw error
    return undefined
  })
  if (listedAlarms === undefined) return [okFinding('alarms', 'not supported by this server')]
  const symptoms = assessCluster({ ...reports, listedAlarms }).violations.map((it) => it.symptom)
  const findings: Finding[] = []
  if (symptoms.some((it) => it === 'noSpace' || it === 'quotaReached' || it === 'memoryFull'))
    findings.push(problemFinding(await explainNoSpace()))
  if (symptoms.includes('corrupt')) findings.push(problemFinding({ symptom: 'corrupt', facts }))
  return findings.length > 0 ? findings : [okFinding('alarms', 'none')]
}

/**
 * The distances back from the current revision at which `checkHistory` tries a read, to estimate
 * how much history is retained.
 */
const historyDepths = [10_000, 100_000, 1_000_000, 10_000_000]

/**
 * The number of retained revisions that causes a warning. Kubernetes writes this many in a day or
 * two, and normally compacts every five minutes.
 */
const longHistoryRevisions = 1_000_000

/** Above this size, even a few revisions may matter, because their values can be large. */
const largeDatabaseBytes = 100_000_000

export async function checkHistory(
  { ctx, connection: { kv } }: ClusterCheckDeps,
  status: StatusResponse | undefined,
): Promise<Finding[]> {
  const currentRevision = Number(status?.header?.revision ?? 0)
  const isRetained = async (count: number): Promise<boolean | undefined> => {
    if (count >= currentRevision) return false
    const request = {
      key: Buffer.from('\0'),
      revision: String(currentRevision - count),
      serializable: true,
    }
    try {
      await kv.range(request, { deadlineMs: requestTimeoutMs })
      return true
    } catch (error) {
      if (isEtcdError(error, 'compacted')) return false
      if (isEtcdError(error, 'permissionDenied') || isUnsupported(error)) return undefined
      throw error
    }
  }
  const responses = await Promise.all(historyDepths.map(isRetained))
  if (responses.includes(undefined))
    return [
      unmeasuredFinding(
        'history',
        'this user may not read old revisions, or the server does not support that',
      ),
    ]
  const deepestRetained = historyDepths.findLast((_, index) => responses[index]) ?? 0
  if (deepestRetained >= longHistoryRevisions) {
    return [
      problemFinding({
        symptom: 'longHistory',
        facts: { count: formatNumber(deepestRetained) },
      }),
    ]
  }
  const upperBound = historyDepths.find((count) => count > deepestRetained) ?? deepestRetained
  const count = `fewer than ${formatNumber(upperBound)} old revisions`
  const sizeBytes = Number(status?.dbSizeInUse ?? 0)
  if (sizeBytes <= largeDatabaseBytes) return [okFinding('history', count)]
  const seen = `${count}; \`du --from SNAPSHOT\` shows their part of ${humanSize(sizeBytes)} in use`
  const save = formatSuggestedCommand(['snapshot', 'save', 'SNAPSHOT'], ctx)
  const remedy = `to measure it, choose a new file name:\n  ${save}\n  tsctl du --from SNAPSHOT`
  return [{ ...okFinding('history', seen), remedy }]
}
