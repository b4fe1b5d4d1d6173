// This module runs the `doctor` checks of a cluster whose endpoints were reached. It assesses the
// members first, and then runs the other checks so that none can end another.

import type { DiagnosisStep, Observation } from '../../../connection/diagnosis/diagnosis.js'
import {
  type EndpointView,
  queryEndpoint,
  type StatusQueryDeps,
} from '../../../connection/diagnosis/endpoint-query.js'
import {
  type ClusterHealth,
  diagnoseUnformedCluster,
  explainTimeout,
} from '../../../health/cluster-health.js'
import { isUnlisted, lacksLeader, type MemberView } from '../../../health/cluster-view.js'
import {
  diagnoseNoSpaceAlarm,
  type MemberQuotas,
  spacesOf,
} from '../../../health/database-space.js'
import { DatabaseRemedies } from '../../advice/database-remedies.js'
import type { CommandContext } from '../../command.js'
import { findDiagnosedUser } from '../../runtime/cluster/caller.js'
import { transportFromFlags } from '../../runtime/cluster/connect-options.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, problemFinding, runCheck } from './finding.js'
import { checkHealth, compareData, hasStoppedServing, healthFindings } from './health.js'
import { checkMember, checkOtherMembers, type MemberCheckDeps } from './member.js'
import { type MetricsOptions, startMetricsCheck } from './metrics.js'
import {
  type Attempt,
  type ClusterCheckDeps,
  checkAlarms,
  checkHistory,
  checkLatency,
  checkLogin,
  sendTestWrite,
} from './requests.js'

interface ClusterCheckOptions {
  readonly probeDeps: Required<StatusQueryDeps>
  readonly metrics: MetricsOptions
  readonly comparesData: boolean
}

/** Checks the cluster and its members. `reports` are those of the endpoints that were reached. */
export async function checkCluster(
  ctx: CommandContext,
  reports: readonly EndpointReport[],
  options: ClusterCheckOptions,
): Promise<readonly Finding[]> {
  const { probeDeps } = options
  const checkMembersAlone = (): Promise<Finding[]> =>
    checkGivenMembers(reports, { quotas: new Map() })
  // If another member has returned its status, the assessment explains the one without a leader.
  const hasStatus = reports.some(({ view }) => view.result !== undefined)
  const [rejection] = reports.flatMap(({ view, rejections }) =>
    hasStatus && lacksLeader(view) ? [] : rejections,
  )
  if (rejection !== undefined) return [problemFinding(rejection), ...(await checkMembersAlone())]
  const views = reports.map(({ view }) => view)
  const transport = transportFromFlags(ctx.globals)
  const healthDeps = { ...probeDeps, signal: ctx.signal, ...transport, env: ctx.env }
  let health = await checkHealth(views, healthDeps)
  const user = await findDiagnosedUser(ctx)
  const facts = { where: reports.map(({ endpoint }) => endpoint).join(', '), user }
  const unformed = health.members.length === 0 ? diagnoseUnformedCluster(views) : []
  if (unformed.length > 0)
    return [...unformed.map((it) => problemFinding(it)), ...(await checkMembersAlone())]
  // If no endpoint leads to a member that serves requests, the other checks would only time out.
  const isBlocked = views
    .filter(({ result }) => result !== undefined)
    .map((view) => explainTimeout(health, [view]).length > 0)
  if (!health.hasQuorum || (isBlocked.length > 0 && isBlocked.every(Boolean)))
    return [...healthFindings(withFailures(health, views), facts), ...(await checkMembersAlone())]
  let isConnected = false
  const requestFindings = await runCheck('login', facts, async () => {
    const startMs = ctx.clock.now()
    const connection = await ctx.connect({ dialTimeoutMs: probeDeps.slowLoginTimeoutMs })
    isConnected = true
    // With one endpoint, the connection shares the login of the status query. The logins at several
    // endpoints were concurrent, so their times include waiting for each other.
    const queryLoginMs = views.length === 1 ? (views[0]?.loginMs ?? 0) : 0
    const loginMs = Math.max(ctx.clock.now() - startMs, queryLoginMs)
    const cluster = { reports, health, loginMs }
    return checkWithRequests({ ctx, connection, facts }, cluster, options).finally(() =>
      connection.close(),
    )
  })
  const memberFindings = isConnected ? [] : await checkMembersAlone()
  let findings = [...requestFindings, ...memberFindings]
  // Members keep reporting a leader for a while after losing it, so the first assessment may have
  // missed the cause of a timeout.
  const hasTimedOut = findings.some(isTimeout)
  // The test write has reached only one of several copies of a member, so now they differ.
  const mayHaveCopies = health.members.some((it) => it.state === 'healthy' && it.successiveViews)
  const mayHaveStopped = async (): Promise<boolean> =>
    !hasSoleMemberServed(health, findings) && (await hasStoppedServing(health, probeDeps))
  if (hasTimedOut || mayHaveCopies || (await mayHaveStopped())) {
    const latest = await Promise.all(views.map((it) => queryEndpoint(it.endpoint, probeDeps)))
    const rechecked = await checkHealth(latest, healthDeps)
    if (!hasTimedOut) health = rechecked
    else if (explainTimeout(rechecked, latest).length > 0) {
      health = withFailures(rechecked, latest)
      findings = findings.filter((finding) => !isTimeout(finding))
    }
  }
  if (!hasTimedOut && options.comparesData) {
    // Hashing comes last, because it would disturb the measurements.
    const compared = await compareData(health, probeDeps)
    health = compared.health
    findings.push(...compared.findings)
  }
  return mergeFindings([...healthFindings(health, facts), ...findings])
}

const isTimeout = ({ problem }: Finding): boolean => problem === 'tooSlow'

/**
 * The test write and the list of alarms go through the log. They succeed without a member whose
 * disk hangs, unless it is the only one.
 */
const hasSoleMemberServed = ({ members }: ClusterHealth, findings: readonly Finding[]): boolean =>
  members.length === 1 &&
  !isUnlisted(members) &&
  findings.every(({ result }) => result !== 'failure')

/** A fault that the cluster tolerates is a failure if it keeps this client from being served. */
function withFailures(health: ClusterHealth, views: readonly EndpointView[]): ClusterHealth {
  const blocking = explainTimeout(health, views)
  const violations = health.violations.map((violation) => {
    const { isTolerated: _, ...failure } = violation
    return blocking.includes(violation) ? failure : violation
  })
  return { ...health, violations }
}

const checkGivenMembers = async (reports: readonly EndpointReport[], deps: MemberCheckDeps) =>
  (await Promise.all(reports.map(({ view, port }) => checkMember(view.result, port, deps)))).flat()

interface ReachedCluster {
  readonly reports: readonly EndpointReport[]
  readonly health: ClusterHealth
  readonly loginMs: number
}

/** The time for reading the keys of a full database, after which a lower bound has to do. */
const keysTimeoutMs = 20_000

/** The steps whose remedies maintain the database, which only root may do. */
const maintenanceSteps: readonly DiagnosisStep[] = ['quota', 'fragmentation', 'alarms', 'history']

async function checkWithRequests(
  deps: ClusterCheckDeps,
  { reports, health, loginMs }: ReachedCluster,
  { metrics, probeDeps }: ClusterCheckOptions,
): Promise<readonly Finding[]> {
  const { ctx, connection, facts } = deps
  const { members } = health
  const runRepeatable = createRepeatingRunner(facts)
  // The purpose of --for is to find the one write that fails.
  const isMeasured = metrics.durationMs !== undefined
  const metricsDeps = {
    connection,
    // A member that is down is a finding already, and would only cost another timeout.
    members: members.filter(({ isResponding }) => isResponding).map(({ member }) => member),
    sendTestWrite: () =>
      isMeasured
        ? runCheck('write', facts, () => sendTestWrite(connection, { isRepeatable: false }))
        : runRepeatable('write', (attempt) => sendTestWrite(connection, attempt)),
  }
  const status = reports.find(({ view }) => view.result)?.view.result?.status
  // These precede the first sample of the metrics, in which a login would count as load.
  const untimedFindings = await Promise.all([
    runCheck('login', facts, () => checkLogin(deps, loginMs)),
    runRepeatable('history', () => checkHistory(deps, status)),
  ])
  const [loginFindings] = untimedFindings
  // A denied request is timed like a successful one, which must not suggest that this user works.
  const unknownUsers: readonly unknown[] = ['noSuchUser', 'certificateWithoutUser']
  if (loginFindings.some(({ observation }) => unknownUsers.includes(observation?.symptom)))
    return [...loginFindings, ...(await checkGivenMembers(reports, { quotas: new Map() }))]
  const { quotas, readings, finish } = await startMetricsCheck(ctx, metricsDeps, metrics)
  const remedies = new DatabaseRemedies(
    { ctx, connection, members, timeoutMs: keysTimeoutMs },
    readings,
  )
  const findings = [
    untimedFindings,
    // The timed requests run alone and on the established connection, so that their latency is
    // accurate.
    await runRepeatable('read', (attempt) => checkLatency(deps, 'read', attempt)),
    await runRepeatable('write', (attempt) => checkLatency(deps, 'write', attempt)),
    await runCheck('disk', facts, finish),
    // These come last, because they may read all keys, which would disturb the measurements.
    await runRepeatable('alarms', (attempt) =>
      checkAlarms(
        deps,
        { ...health.reports, quotas },
        { attempt, explainNoSpace: () => explainNoSpace(members, quotas, remedies) },
      ),
    ),
    await checkGivenMembers(reports, { quotas, remedies, members }),
    await checkOtherMembers(ctx, { reports, members }, { quotas, remedies, probeDeps }),
  ].flat(2)
  return Promise.all(
    withOneRemedyForSpace(withRefusedWrite(findings)).map(async (finding) =>
      finding.observation !== undefined && maintenanceSteps.includes(finding.step)
        ? { ...finding, observation: await remedies.withCommands(finding.observation) }
        : finding,
    ),
  )
}

/**
 * Returns a `runCheck` that repeats a check after a timeout, because an election loses the requests
 * that are in flight. Once a repetition has timed out too, the cluster is known to be slow.
 */
function createRepeatingRunner(facts: Observation['facts']) {
  let isSlow = false
  return async (step: DiagnosisStep, check: (attempt: Attempt) => Promise<readonly Finding[]>) => {
    const findings = await runCheck(step, facts, () => check({ isRepeatable: false }))
    if (isSlow || !findings.some(isTimeout)) return findings
    const repeated = await runCheck(step, facts, () => check({ isRepeatable: true }))
    isSlow ||= repeated.some(isTimeout)
    return repeated
  }
}

/** The test write stores nothing, so it succeeds even while an alarm makes real writes fail. */
function withRefusedWrite(findings: readonly Finding[]): readonly Finding[] {
  const isAlarm = ({ step, result, problem }: Finding): boolean =>
    step === 'alarms' && result === 'failure' && problem !== 'checkFailed'
  if (!findings.some(isAlarm)) return findings
  return findings.filter(({ step, result }) => step !== 'write' || result !== 'ok')
}

/** The remedy for a full database also ends these problems, whose own would leave the alarm on. */
function withOneRemedyForSpace(findings: readonly Finding[]): readonly Finding[] {
  if (!findings.some(({ problem }) => problem === 'noSpace')) return findings
  return findings.map((finding) => {
    const { observation: _, ...withoutRemedy } = finding
    const isCovered = finding.problem === 'quotaNearlyFull' || finding.problem === 'fragmented'
    return isCovered ? withoutRemedy : finding
  })
}

async function explainNoSpace(
  members: readonly MemberView[],
  quotas: MemberQuotas,
  remedies: DatabaseRemedies,
): Promise<Observation> {
  const alarm = diagnoseNoSpaceAlarm(members, quotas)
  if (alarm.symptom !== 'noSpace') return alarm
  return remedies.withCause(alarm, spacesOf(members, quotas)[0])
}

const isDiskFull = ({ problem }: Finding): boolean => problem === 'diskFull'

const withFullDiskAsFailure = (finding: Finding): Finding =>
  isDiskFull(finding) ? { ...finding, result: 'failure' } : finding

/**
 * Keeps one finding of a problem that has made several checks fail. A member's own report of its
 * full disk names the member, so it replaces those of failed requests, and becomes a failure.
 */
function mergeFindings(findings: readonly Finding[]): Finding[] {
  const isFailedRequest = (finding: Finding): boolean =>
    isDiskFull(finding) && finding.observation?.facts.member === undefined
  const isReported = findings.some((finding) => isDiskFull(finding) && !isFailedRequest(finding))
  const merged =
    isReported && findings.some(isFailedRequest)
      ? findings.filter((finding) => !isFailedRequest(finding)).map(withFullDiskAsFailure)
      : findings
  const keyOf = ({ step, endpoint, seen }: Finding): string =>
    JSON.stringify([step, endpoint, seen])
  return [...new Map(merged.map((finding) => [keyOf(finding), finding])).values()]
}
