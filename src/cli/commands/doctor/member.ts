// This module has the `doctor` checks for each member's quota, fragmentation and clock.

import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import {
  hasNoId,
  type StatusQueryDeps,
  type StatusResult,
} from '../../../connection/diagnosis/endpoint-query.js'
import type { MemberView } from '../../../health/cluster-view.js'
import { type DatabaseSpace, type MemberQuotas, spaceOf } from '../../../health/database-space.js'
import { memberLabel } from '../../../health/member-status.js'
import { quotaWarningPercent } from '../../../health/metrics/assess-metrics.js'
import { formatRoughDuration } from '../../../platform/time/durations.js'
import type { DatabaseRemedies } from '../../advice/database-remedies.js'
import type { CommandContext } from '../../command.js'
import { humanSize } from '../../output/text/numbers.js'
import { checkAdvertisedEndpoint, type EndpointReport } from './endpoint.js'
import { type Finding, okFinding, problemFinding, unmeasuredFinding } from './finding.js'

/** Fragmentation is not reported for databases smaller than this. */
const fragmentedBytesMin = 100_000_000
/** A database is reported as fragmented if at least this percentage of its file is free space. */
const fragmentedPercent = 50

/**
 * The largest tolerated difference between a member's clock and the local one. Smaller differences
 * do not affect leases or certificates, and the member's time comes from the HTTP Date header,
 * which has only one-second resolution.
 */
const clockSkewMsMax = 5000

export interface MemberCheckDeps {
  readonly quotas: MemberQuotas
  /** It is absent if the cluster serves no requests. */
  readonly remedies?: DatabaseRemedies
  /** All members, which show whether an endpoint leads to several of them. */
  readonly members?: readonly MemberView[]
}

export async function checkMember(
  result: StatusResult | undefined,
  port: EndpointReport['port'],
  { quotas, remedies, members = [] }: MemberCheckDeps,
): Promise<readonly Finding[]> {
  if (result === undefined) return []
  const { endpoint, status } = result
  const space = spaceOf(status, quotas)
  const findings = [
    await checkQuota(endpoint, space, remedies),
    checkFragmentation(endpoint, space),
  ]
  const view = members.find(({ member }) => member.ID === status.header?.member_id)
  const prefix = view && isBalancer(endpoint, members) ? `member ${memberLabel(view)}: ` : ''
  return [
    ...findings.map((finding) => ({ ...finding, seen: prefix + finding.seen })),
    checkClock(endpoint, port?.clock),
  ]
}

/** An endpoint at which several members have responded does not identify any of them. */
const isBalancer = (endpoint: string, members: readonly MemberView[]): boolean =>
  members.filter(({ result }) => result?.endpoint === endpoint).length > 1

/** Checks the members whose status none of the given endpoints has returned. */
export async function checkOtherMembers(
  ctx: CommandContext,
  { reports, members }: { reports: readonly EndpointReport[]; members: readonly MemberView[] },
  deps: MemberCheckDeps & { probeDeps: StatusQueryDeps },
): Promise<readonly Finding[]> {
  const statuses = reports.flatMap(({ view }) => view.result?.status ?? [])
  const check = async (
    { result, problem, hasNoRoute }: MemberView,
    name: string,
  ): Promise<Finding[]> => {
    if (result === undefined) {
      const outcome = hasNoRoute ? 'was not checked' : `returned no status: ${problem}`
      const reason = `member ${name} ${outcome}`
      return memberSteps.map((step) => unmeasuredFinding(step, reason))
    }
    const { port, findings } = await checkAdvertisedEndpoint(ctx, result, deps.probeDeps)
    const isVersionReported = statuses.some(({ version }) => version === result.status.version)
    const own = await checkMember(result, port, { ...deps, members })
    // The probe of a balancer's port may have read the clock of any member.
    const isUncertain = ({ step, problem }: Finding): boolean =>
      step === 'clock' && problem === undefined && isBalancer(result.endpoint, members)
    const unmeasured = unmeasuredFinding('clock', `member ${name} is behind a load balancer`)
    return [
      ...findings.filter(({ step }) => step !== 'version' || !isVersionReported),
      ...own.map((finding) => (isUncertain(finding) ? unmeasured : finding)),
    ]
  }
  const findings = members
    .filter(({ member }) => !hasNoId(member))
    .filter(({ member }) => !statuses.some(({ header }) => header?.member_id === member.ID))
    .map(async (view) => {
      const otherMember = memberLabel(view)
      return (await check(view, otherMember)).map((finding) => ({ ...finding, otherMember }))
    })
  return (await Promise.all(findings)).flat()
}

const memberSteps = ['quota', 'fragmentation', 'clock'] as const

async function checkQuota(
  endpoint: string,
  space: DatabaseSpace,
  remedies: DatabaseRemedies | undefined,
): Promise<Finding> {
  const { sizeBytes, quotaBytes } = space
  const size = humanSize(sizeBytes)
  if (quotaBytes === undefined) {
    return unmeasuredFinding('quota', `${size}; this server does not report its quota`, endpoint)
  }
  if (!Number.isFinite(quotaBytes)) return okFinding('quota', `${size}, without a quota`, endpoint)
  const percent = Math.round((100 * sizeBytes) / quotaBytes)
  if (percent < quotaWarningPercent) {
    return okFinding('quota', `${size} of ${humanSize(quotaBytes)}, ${percent}%`, endpoint)
  }
  const facts = { where: endpoint, percent: String(percent) }
  const observation: Observation = { symptom: 'quotaNearlyFull', facts }
  return problemFinding((await remedies?.withCause(observation, space)) ?? observation, endpoint)
}

function checkFragmentation(endpoint: string, { sizeBytes, inUseBytes }: DatabaseSpace): Finding {
  if (inUseBytes <= 0 || inUseBytes > sizeBytes) {
    return unmeasuredFinding('fragmentation', 'not reported by this server', endpoint)
  }
  const percent = Math.round((100 * (sizeBytes - inUseBytes)) / sizeBytes)
  if (sizeBytes < fragmentedBytesMin || percent < fragmentedPercent) {
    return okFinding('fragmentation', `${percent}% of ${humanSize(sizeBytes)} is free`, endpoint)
  }
  return problemFinding(
    { symptom: 'fragmented', facts: { where: endpoint, percent: String(percent) } },
    endpoint,
  )
}

function checkClock(
  endpoint: string,
  clock: { serverMs: number; localMs: number } | undefined,
): Finding {
  if (clock === undefined)
    return unmeasuredFinding('clock', 'not reported by this server', endpoint)
  const differenceMs = Math.abs(clock.serverMs - clock.localMs)
  if (differenceMs <= clockSkewMsMax)
    return okFinding('clock', 'in sync with this machine', endpoint)
  const duration = formatRoughDuration(differenceMs)
  return problemFinding({ symptom: 'clockDiffers', facts: { where: endpoint, duration } }, endpoint)
}
