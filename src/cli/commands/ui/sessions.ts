// This module opens the sessions that serve data to the terminal UI and the web UI. It supplies the
// parts that depend on commands: member health from `status`, activity from `top` and diagnostics
// from `doctor`.

import { formatMoment, type SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import {
  assessCluster,
  type ClusterHealth,
  type ClusterReports,
} from '../../../health/cluster-health.js'
import type { MemberView } from '../../../health/cluster-view.js'
import { summarizeCluster } from '../../../health/health-summary.js'
import { once } from '../../../platform/once.js'
import { tsctlVersion as version } from '../../../protocol/etcd/version.js'
import { type CommandContext, UsageError } from '../../command.js'
import { textOf } from '../../command-line/arguments/flag-values.js'
import { type DecodeFlags, loadValueDecoder } from '../../command-line/flags/decode-flags.js'
import type { ValueDecoder } from '../../output/text/decode.js'
import { surveyHealth } from '../../runtime/cluster/member-survey.js'
import { resolveLocation } from '../../runtime/sources/location.js'
import { withSource } from '../../runtime/sources/sources.js'
import type { HealthPoll } from '../../ui/model/cluster/health-monitor.js'
import { formatUndoHint, type UndoableWrite } from '../../ui/model/editing/undo-summary.js'
import type { MemberHealth } from '../../ui/model/protocol.js'
import { createSessionPool, type SessionPool } from '../../ui/model/session/session-pool.js'
import { earlierHistoryMessage } from '../../ui/model/session/source-cache.js'
import { buildStatusRows, type StatusRow, statusColumns } from '../status/rows.js'

/** The arguments of `option()` for the flags that change how both UIs decode values. */
export const uiEncryptionConfigFlag = [
  '--encryption-provider-config <file>',
  "decrypt values with the Kubernetes API server's encryption configuration file",
  textOf('path'),
] as const
export const uiManagedFieldsFlag = [
  '--show-managed-fields',
  'show the managedFields of Kubernetes objects',
] as const

export interface SessionOptions extends Omit<DecodeFlags, 'decode'> {
  readonly from?: SourceSpec | undefined
  /** The key or prefix to show first. Empty for all keys. */
  readonly path: string
  readonly canWrite: boolean
  /** Receives each write. By default, the command that undoes it is printed at once. */
  readonly onUndoableWrite?: (write: UndoableWrite) => void
}

/** Opens the sessions through which a UI reads the cluster, or the source named by --from. */
export async function openSessions(
  ctx: CommandContext,
  options: SessionOptions,
): Promise<SessionPool> {
  const { path, canWrite, from } = options
  return createSessionPool({
    ...(await resolveStartingPoint(ctx, from)),
    path,
    canWrite,
    version,
    loadDecoder: await prepareDecoder(ctx, options),
    onUndoableWrite: options.onUndoableWrite ?? ((write) => ctx.writeStderr(formatUndoHint(write))),
    createHealthPoller,
    async createActivityFeed(sourceCtx) {
      const { ActivityFeed } = await import('./activity-feed.js')
      return new ActivityFeed(sourceCtx)
    },
    async runDoctorChecks(sourceCtx) {
      const { runAllChecks } = await import('../doctor.js')
      const findings = await runAllChecks(sourceCtx)
      return findings.map(({ step, result, seen, remedy }) => ({ step, result, seen, remedy }))
    },
  })
}

/** Reads the encryption keys at once, so that a wrong file is reported before the UI starts. */
async function prepareDecoder(
  { files }: CommandContext,
  options: SessionOptions,
): Promise<() => Promise<ValueDecoder>> {
  const loadDecoder = once(() => loadValueDecoder({ files, isTerminal: true }, options))
  if (options.encryptionProviderConfig !== undefined) await loadDecoder()
  return loadDecoder
}

/** Resolves --from to a cluster or a file, and to a revision or time within it. */
async function resolveStartingPoint(ctx: CommandContext, from: SourceSpec | undefined) {
  const location = await resolveLocation(ctx, from)
  if (location.history !== undefined) throw new UsageError(earlierHistoryMessage)
  const at = formatMoment(location)
  if (location.kind === 'cluster') return { ctx: location.ctx, file: undefined, at }
  // Before the UI starts, print the source's warnings, and fail if it cannot be opened.
  await withSource(ctx, location, async () => {})
  return { ctx, file: { kind: 'path', path: location.path } as const, at }
}

/** The timeout for each member's status. The UI shows the previous result while it waits. */
const statusTimeoutMs = 1500

/**
 * Returns a function that polls the cluster's health. It remembers the member list for use when no
 * member responds.
 */
function createHealthPoller(ctx: CommandContext): () => Promise<HealthPoll> {
  let previousReports: readonly MemberView[] | undefined
  return async () => {
    const knownMembers = previousReports?.map(({ member }) => member)
    const { reports } = await surveyHealth(ctx, {
      timeoutMs: statusTimeoutMs,
      fallbackMembers: knownMembers,
    })
    const health = summarizeHealth(reports, previousReports)
    previousReports = reports.members
    return health
  }
}

/**
 * Summarizes the cluster's health for the UI. A busy member occasionally times out, so after one
 * timeout its previous status is kept and the summary reports that the member has not responded
 * yet. After a second timeout in a row, the member is shown as failed.
 */
export function summarizeHealth(
  current: ClusterReports,
  previousReports: readonly MemberView[] = [],
): HealthPoll {
  const reports = current.members.map((view) => {
    const previousReport = previousReports.find(({ member }) => member.ID === view.member.ID)
    const isFirstTimeout = view.isTimedOut === true && previousReport?.isTimedOut !== true
    return { ...((isFirstTimeout && previousReport) || view), isTimedOut: isFirstTimeout }
  })
  const timedOutNames = reports
    .filter(({ isTimedOut }) => isTimedOut)
    .map(({ member }) => member.name)
  const health = assessCluster({ ...current, members: reports })
  const text = summarizeCluster(health)
  const state = health.verdict === 'healthy' ? 'good' : health.hasQuorum ? 'worse' : 'bad'
  const rows = buildStatusRows(health)
  const revisions = reports.map(({ result }) => Number(result?.status.header?.revision ?? 0))
  const revision = Math.max(0, ...revisions)
  const problem = findProblem(health)
  const isSlow = timedOutNames.length > 0
  return {
    verdict: isSlow ? `no response yet from ${timedOutNames.join(', ')}` : text,
    state: isSlow ? 'worse' : state,
    ...(problem === 'loginRejected' && { verdict: 'login rejected', state: 'bad' }),
    problem: isSlow ? undefined : problem,
    revision: revision === 0 ? null : revision,
    members: rows.map(toUiMember),
  }
}

/** A member that needs a login returns no status without a leader, although it responds. */
function findProblem({ members, hasQuorum }: ClusterHealth): HealthPoll['problem'] {
  if (members.some(({ isPasswordRejected }) => isPasswordRejected)) return 'loginRejected'
  if (hasQuorum) return undefined
  return members.some(({ result, lacksLeader }) => result || lacksLeader)
    ? 'noQuorum'
    : 'unreachable'
}

/** Converts a row of `tsctl status` to the values that the UI shows for a member. */
function toUiMember(row: StatusRow): MemberHealth {
  const columnValue = (name: string) =>
    statusColumns.find((column) => column.name === name)?.value(row)
  const text = (name: string) => columnValue(name)?.toString()
  const number = (name: string) => {
    const value = columnValue(name)
    return value === undefined ? undefined : Number(value)
  }
  const [url = ''] = row.member.clientURLs
  const health = (row.result && text('health')) ?? 'healthy'
  return {
    name: text('name') ?? '',
    address: url.replace(/^https?:\/\//, ''),
    id: row.member.ID,
    role: text('role'),
    version: text('version'),
    problem: text('problem'),
    size: number('dbSize'),
    inUse: number('dbSizeInUse'),
    quota: number('quota'),
    raftLag: number('raftLag'),
    roundTripMs: row.isTimedOut ? undefined : number('roundTripMs'),
    warnings: [...(health === 'healthy' ? [] : [health]), ...row.alarms],
  }
}
