// This module has the `doctor` checks that concern the whole cluster: quorum, leader, login,
// permissions, alarms, history, and read and write latency. Each runs once, over the same
// connection that any other command would use.

import { isAuthEnabled } from '../../../connection/auth-status.js'
import type { Connection } from '../../../connection/connect.js'
import {
  assessQuorum,
  diagnoseNoSpaceAlarm,
  diagnoseUnformedCluster,
} from '../../../connection/diagnosis/cluster-health.js'
import {
  indexEndpointViews,
  type MemberView,
  queryEndpoints,
  queryKnownMembers,
  type StatusQueryDeps,
} from '../../../connection/diagnosis/cluster-view.js'
import { diagnoseError } from '../../../connection/diagnosis/diagnose-failure.js'
import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { serverMessageOf } from '../../../connection/errors.js'
import { GuardError } from '../../../connection/guard.js'
import type { StatusResponse } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../framework/command.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, okFinding, problemFinding } from './finding.js'
import { type MetricsOptions, type MetricsResult, startMetricsCheck } from './metrics.js'

/** Runs the cluster-wide checks. `reports` are those of the endpoints that were reached. */
export async function checkCluster(
  ctx: CommandContext,
  reports: readonly EndpointReport[],
  { probeDeps, metrics }: { probeDeps: StatusQueryDeps; metrics: MetricsOptions },
): Promise<{ findings: readonly Finding[]; quotas?: MetricsResult['quotas'] }> {
  const [rejection] = reports.flatMap(({ rejections }) => rejections)
  if (rejection !== undefined) return { findings: [problemFinding(rejection)] }
  const views = reports.map(({ view }) => view)
  const members = await queryKnownMembers(indexEndpointViews(views), probeDeps)
  const { voterCount, respondingCount, toleratedFailureCount, leaderName, ...quorum } =
    assessQuorum(members)
  const symptoms = members.length === 0 ? diagnoseUnformedCluster(views) : quorum.observations
  const findings: Finding[] = []
  if (members.length > 0 && voterCount === 0 && symptoms.length === 0) {
    findings.push(okFinding('quorum', 'this server does not list its members'))
  } else if (respondingCount === voterCount && voterCount > 0) {
    const toleratedText = toleratedFailureCount === 0 ? 'none' : String(toleratedFailureCount)
    findings.push(
      okFinding('quorum', `all ${voterCount} members answer, and ${toleratedText} may fail`),
    )
  }
  if (leaderName !== undefined) findings.push(okFinding('leader', leaderName))
  const user = ctx.globals.user.replace(/:.*/s, '')
  const facts = { where: reports.map(({ endpoint }) => endpoint).join(', '), user }
  findings.push(...symptoms.map((symptom) => problemFinding(withDefaultFacts(symptom, facts))))
  // Without a quorum or a leader, the remaining checks cannot succeed.
  if (findings.some(({ result }) => result === 'failure')) return { findings }
  try {
    const connection = await ctx.connect()
    const deps = { ctx, connection, facts, members }
    const metricsDeps = {
      connection,
      // A member that is down is a finding already, and would only cost another timeout.
      members: members.filter(({ isResponding }) => isResponding).map(({ member }) => member),
      sendTestWrite: () => probeRequests.write(connection, { deadlineMs: requestTimeoutMs }),
    }
    const finishMetricsCheck = await startMetricsCheck(ctx, metricsDeps, metrics)
    const findingGroups = await Promise.all([
      checkLogin(deps),
      checkAlarms(deps),
      checkHistory(
        connection,
        views.find(({ result: response }) => response)?.result?.status,
        probeDeps.timeoutMs,
      ),
    ])
    // Run the timed requests alone and on the established connection, so that their latency is
    // accurate.
    const latencyFindings = [
      ...(await checkLatency(deps, 'read')),
      ...(await checkLatency(deps, 'write')),
    ]
    const { findings: metricFindings, quotas } = await finishMetricsCheck()
    const all = [...findings, ...findingGroups.flat(), ...latencyFindings, ...metricFindings]
    return { findings: await recheckAfterTimeout(all, reports, probeDeps), quotas }
  } catch (error) {
    const all = mergeErrorFindings(findings, findingsForError(error, facts))
    return { findings: await recheckAfterTimeout(all, reports, probeDeps) }
  }
}

/**
 * Appends `errorFindings`, which describe a failed request, to `findings`. If both lists report a
 * full disk, nothing is appended. Instead, the earlier finding, which names the member, is raised
 * to a failure.
 */
function mergeErrorFindings(
  findings: readonly Finding[],
  errorFindings: readonly Finding[],
): Finding[] {
  const isDiskFull = ({ problem }: Finding): boolean => problem === 'diskFull'
  if (!findings.some(isDiskFull) || !errorFindings.some(isDiskFull))
    return [...findings, ...errorFindings]
  return findings.map((finding) =>
    isDiskFull(finding) ? { ...finding, result: 'failure' } : finding,
  )
}

const withDefaultFacts = (symptom: Observation, facts: Observation['facts']): Observation => ({
  ...symptom,
  facts: { ...facts, ...symptom.facts },
})

/**
 * Checks the quorum again if a request timed out. Members keep reporting a leader for a while after
 * losing it, so the first check may have missed the real cause of the timeout. If the second check
 * finds a problem, its findings replace those about the timeout and the leader.
 */
async function recheckAfterTimeout(
  findings: readonly Finding[],
  reports: readonly EndpointReport[],
  probeDeps: StatusQueryDeps,
): Promise<readonly Finding[]> {
  if (!findings.some(({ problem }) => problem === 'tooSlow')) return findings
  const endpoints = reports.map(({ endpoint }) => endpoint)
  const { observations: symptoms } = assessQuorum(
    await queryKnownMembers(queryEndpoints(endpoints, probeDeps), probeDeps),
  )
  const facts = { where: endpoints.join(', ') }
  const reasons = symptoms
    .filter(({ isTolerated }) => !isTolerated)
    .map((symptom) => problemFinding(withDefaultFacts(symptom, facts)))
  if (reasons.length === 0) return findings
  const others = findings.filter(({ problem, step }) => problem !== 'tooSlow' && step !== 'leader')
  return [...others, ...reasons]
}

interface ClusterCheckDeps {
  readonly ctx: CommandContext
  readonly connection: Connection
  readonly facts: Observation['facts']
  readonly members: readonly MemberView[]
}

/**
 * Converts an error to findings. The connection works, so an unrecognized error without a server
 * message is treated as a timeout.
 */
function findingsForError(error: unknown, facts: Observation['facts']): Finding[] {
  const symptoms = diagnoseError(error, facts)
  if (symptoms.length > 0) return symptoms.map((symptom) => problemFinding(symptom))
  const detail = serverMessageOf(error)
  if (detail === undefined) return [problemFinding({ symptom: 'tooSlow', facts })]
  return [problemFinding({ symptom: 'other', facts: { ...facts, detail } })]
}

/**
 * Returns whether `error` means that the server does not implement the request. Kine, which
 * emulates etcd for Kubernetes, returns such errors for requests that Kubernetes does not use.
 */
const isUnsupported = (error: unknown): boolean =>
  /not supported|unsupported|not implemented/.test(serverMessageOf(error) ?? '')

async function checkLogin({ connection, facts }: ClusterCheckDeps): Promise<Finding[]> {
  const callOptions = { deadlineMs: requestTimeoutMs }
  const { auth } = connection
  const { user: name = '' } = facts
  const isEnabled = await isAuthEnabled(auth, callOptions)
  if (isEnabled === undefined) return [okFinding('login', 'this version does not say')]
  if (!isEnabled) {
    return name === ''
      ? [okFinding('login', 'not needed')]
      : [problemFinding({ symptom: 'authOff', facts })]
  }
  const login = okFinding('login', name === '' ? 'accepted' : `accepted as ${name}`)
  if (name === '') return [login]
  try {
    const { roles } = await auth.userGet({ name }, callOptions)
    if (roles.includes('root')) return [login, okFinding('permissions', 'all, by the role root')]
    const responses = await Promise.all(roles.map((role) => auth.roleGet({ role }, callOptions)))
    const count = responses.reduce((sum, { perm }) => sum + perm.length, 0)
    if (count === 0) return [login, problemFinding({ symptom: 'permissionDenied', facts })]
    return [login, okFinding('permissions', `${count}, by the roles ${roles.join(', ')}`)]
  } catch (error) {
    return [login, ...findingsForError(error, facts)]
  }
}

/** A key that is not expected to exist. No check writes it. */
const probeKey = Buffer.from('\0tsctl doctor')

/** etcd itself logs a request as slow above this duration. */
const slowMs = 100

/**
 * The requests whose latency is measured. The write is a transaction whose condition is always
 * false (a version below zero). It contains a delete rather than a put, so it passes the quota
 * check and raises no alarm even if the database is full. Because it could write, it goes through
 * the Raft log.
 */
const probeRequests = {
  read: ({ kv }: Connection, callOptions: { deadlineMs: number }) =>
    kv.range({ key: probeKey }, callOptions),
  write: ({ kv }: Connection, callOptions: { deadlineMs: number }) =>
    kv.txn(
      {
        compare: [{ key: probeKey, target: compareVersion, result: compareLess, version: '0' }],
        success: [{ request_delete_range: { key: probeKey } }],
      },
      callOptions,
    ),
}

/** The value of Compare.CompareTarget.VERSION in etcd's protobuf API. */
const compareVersion = 0
/** The value of Compare.CompareResult.LESS in etcd's protobuf API. */
const compareLess = 2

/**
 * The timeout of the login, alarm and latency requests. Waiting longer would only confirm that the
 * cluster is slow.
 */
const requestTimeoutMs = 5000

async function checkLatency(
  { ctx, connection, facts }: ClusterCheckDeps,
  operation: 'read' | 'write',
) {
  const startMs = ctx.clock.now()
  try {
    await probeRequests[operation](connection, { deadlineMs: requestTimeoutMs })
  } catch (error) {
    if (error instanceof GuardError)
      return [okFinding(operation, 'not tried: the context forbids it')]
    const symptoms = diagnoseError(error, facts)
    // An unsupported request is not a problem. A request that fails with "permission denied" is
    // timed like a successful one, because it went through consensus before it was rejected.
    if (isUnsupported(error))
      return [okFinding(operation, `this server does not take it: ${serverMessageOf(error)}`)]
    if (!symptoms.some(({ symptom }) => symptom === 'permissionDenied'))
      return findingsForError(error, facts)
  }
  const ms = (ctx.clock.now() - startMs).toFixed(1)
  if (Number(ms) <= slowMs) return [okFinding(operation, `${ms} ms`)]
  const latencySymptom = operation === 'read' ? 'slowRead' : 'slowWrite'
  return [problemFinding({ symptom: latencySymptom, facts: { ...facts, ms } })]
}

/**
 * Reports the active alarms. In etcd's protobuf enums, alarm action 0 is GET, alarm type 1 is
 * NOSPACE, and alarm type 2 is CORRUPT.
 */
async function checkAlarms({ connection, facts, members }: ClusterCheckDeps): Promise<Finding[]> {
  const callOptions = { deadlineMs: requestTimeoutMs }
  const response = await connection.maintenance.alarm({ action: 0 }, callOptions).catch((error) => {
    if (!isUnsupported(error)) throw error
    return undefined
  })
  if (response === undefined) return [okFinding('alarms', 'this server has none')]
  const alarmTypes = new Set(response.alarms.map(({ alarm }) => alarm))
  const findings: Finding[] = []
  if (alarmTypes.has(1)) findings.push(problemFinding(diagnoseNoSpaceAlarm(members)))
  if (alarmTypes.has(2)) findings.push(problemFinding({ symptom: 'corrupt', facts }))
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

async function checkHistory(
  { kv }: Connection,
  status: StatusResponse | undefined,
  deadlineMs: number,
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
      await kv.range(request, { deadlineMs })
      return true
    } catch (error) {
      return error instanceof EtcdError && error.code === 'compacted' ? false : undefined
    }
  }
  const responses = await Promise.all(historyDepths.map(isRetained))
  if (responses.includes(undefined)) return [okFinding('history', 'this user may not see it')]
  const deepestRetained = historyDepths.findLast((_, index) => responses[index]) ?? 0
  if (deepestRetained >= longHistoryRevisions) {
    return [
      problemFinding({
        symptom: 'longHistory',
        facts: { count: deepestRetained.toLocaleString('en') },
      }),
    ]
  }
  const upperBound = historyDepths.find((count) => count > deepestRetained) ?? deepestRetained
  return [okFinding('history', `fewer than ${upperBound.toLocaleString('en')} old revisions`)]
}
