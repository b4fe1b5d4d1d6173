// This module runs the `doctor` checks of a cluster whose endpoints were reached. It checks the
// quorum and the leader itself, and then runs the other checks so that none can end another.

import {
  assessQuorum,
  describeTolerance,
  diagnoseUnformedCluster,
  reportedProblem,
} from '../../../connection/diagnosis/cluster-health.js'
import {
  indexEndpointViews,
  type MemberView,
  queryEndpoints,
  queryKnownMembers,
  type StatusQueryDeps,
} from '../../../connection/diagnosis/cluster-view.js'
import {
  diagnoseNoSpaceAlarm,
  type MemberQuotas,
  spacesOf,
} from '../../../connection/diagnosis/database-space.js'
import type { DiagnosisStep, Observation } from '../../../connection/diagnosis/diagnosis.js'
import { userNameOf } from '../../framework/cluster/connect-options.js'
import type { CommandContext } from '../../framework/command.js'
import { DatabaseRemedies } from '../../framework/hints/database-remedies.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, okFinding, problemFinding, runCheck, unmeasuredFinding } from './finding.js'
import { checkMember, checkOtherMembers, type MemberCheckDeps } from './member.js'
import { type MetricsOptions, startMetricsCheck } from './metrics.js'
import {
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
  const [rejection] = reports.flatMap(({ rejections }) => rejections)
  if (rejection !== undefined) return [problemFinding(rejection), ...(await checkMembersAlone())]
  const views = reports.map(({ view }) => view)
  const members = await queryKnownMembers(indexEndpointViews(views), probeDeps)
  const { voterCount, respondingCount, toleratedFailureCount, leaderName, ...quorum } =
    assessQuorum(members)
  const symptoms = members.length === 0 ? diagnoseUnformedCluster(views) : quorum.observations
  const findings: Finding[] = []
  if (members.length > 0 && voterCount === 0 && symptoms.length === 0) {
    findings.push(unmeasuredFinding('quorum', 'this server does not list its members'))
  } else if (respondingCount === voterCount && voterCount > 0) {
    const responding = `${respondingCount} of ${voterCount} voting members responding`
    const tolerance = describeTolerance(toleratedFailureCount)
    findings.push(okFinding('quorum', `${responding}; the cluster ${tolerance}`))
  }
  if (leaderName !== undefined) findings.push(okFinding('leader', leaderName))
  const user = userNameOf(ctx.globals)
  const facts = { where: reports.map(({ endpoint }) => endpoint).join(', '), user }
  findings.push(...symptoms.map((symptom) => problemFinding(withDefaultFacts(symptom, facts))))
  // Without a quorum or a leader, the remaining checks cannot succeed.
  if (findings.some(({ result }) => result === 'failure')) {
    return [...findings, ...(await checkMembersAlone())]
  }
  // A member whose disk is full is cut off from its peers, so requests to it would only time out.
  const responding = views.filter(({ result }) => result !== undefined)
  if (responding.length > 0 && responding.every((view) => reportedProblem(view) === 'diskFull')) {
    return [...findings, ...(await checkMembersAlone())].map(withFullDiskAsFailure)
  }
  let isConnected = false
  const requestFindings = await runCheck('login', facts, async () => {
    const startMs = ctx.clock.now()
    const connection = await ctx.connect({ dialTimeoutMs: probeDeps.slowLoginTimeoutMs })
    isConnected = true
    // The connection shares the login of a status query, if that needed one.
    const loginMs = Math.max(ctx.clock.now() - startMs, ...views.map((view) => view.loginMs ?? 0))
    const cluster = { reports, members, loginMs }
    return checkWithRequests({ ctx, connection, facts }, cluster, options).finally(() =>
      connection.close(),
    )
  })
  const memberFindings = isConnected ? [] : await checkMembersAlone()
  const all = mergeFindings([...findings, ...requestFindings, ...memberFindings])
  return recheckAfterTimeout(all, reports, probeDeps)
}

const checkGivenMembers = async (reports: readonly EndpointReport[], deps: MemberCheckDeps) =>
  (await Promise.all(reports.map(({ view, port }) => checkMember(view.result, port, deps)))).flat()

interface ReachedCluster {
  readonly reports: readonly EndpointReport[]
  readonly members: readonly MemberView[]
  readonly loginMs: number
}

/** The time for reading the keys of a full database, after which a lower bound has to do. */
const keysTimeoutMs = 20_000

/** The steps whose remedies maintain the database, which only root may do. */
const maintenanceSteps: readonly DiagnosisStep[] = ['quota', 'fragmentation', 'alarms', 'history']

async function checkWithRequests(
  deps: ClusterCheckDeps,
  { reports, members, loginMs }: ReachedCluster,
  { metrics, probeDeps }: ClusterCheckOptions,
): Promise<readonly Finding[]> {
  const { ctx, connection, facts } = deps
  const metricsDeps = {
    connection,
    // A member that is down is a finding already, and would only cost another timeout.
    members: members.filter(({ isResponding }) => isResponding).map(({ member }) => member),
    sendTestWrite: () => runCheck('write', facts, () => sendTestWrite(connection)),
  }
  const status = reports.find(({ view }) => view.result)?.view.result?.status
  // These precede the first sample of the metrics, in which a login would count as load.
  const untimedFindings = await Promise.all([
    runCheck('login', facts, () => checkLogin(deps, loginMs)),
    runCheck('history', facts, () => checkHistory(connection, status)),
  ])
  const { quotas, readings, finish } = await startMetricsCheck(ctx, metricsDeps, metrics)
  const remedies = new DatabaseRemedies(
    { ctx, connection, members, timeoutMs: keysTimeoutMs },
    readings,
  )
  const findings = [
    untimedFindings,
    // The timed requests run alone and on the established connection, so that their latency is
    // accurate.
    await runCheck('read', facts, () => checkLatency(deps, 'read')),
    await runCheck('write', facts, () => checkLatency(deps, 'write')),
    await runCheck('disk', facts, finish),
    // These come last, because they may read all keys, which would disturb the measurements.
    await runCheck('alarms', facts, () =>
      checkAlarms(deps, () => explainNoSpace(members, quotas, remedies)),
    ),
    await checkGivenMembers(reports, { quotas, remedies }),
    await checkOtherMembers(ctx, { reports, members }, { quotas, remedies, probeDeps }),
  ].flat(2)
  return Promise.all(
    withOneRemedyForSpace(findings).map(async (finding) =>
      finding.observation !== undefined && maintenanceSteps.includes(finding.step)
        ? { ...finding, observation: await remedies.withCommands(finding.observation) }
        : finding,
    ),
  )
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
