// `doctor` diagnoses connection and cluster problems without changing anything. It checks each step
// of a request, from resolving the endpoint's name to the cluster's stored history, and reports the
// cause and remedy of each problem. With --from, it checks files without a server, or the
// Kubernetes objects in a cluster.

import { detectMixedClusters } from '../../connection/diagnosis/cluster-view.js'
import { diagnosisSteps } from '../../connection/diagnosis/diagnosis.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../framework/command.js'
import { parseShortDurationMs } from '../framework/flag-values.js'
import { metricsEndpointsFlag } from '../framework/metrics-flag.js'
import { parseSourceFlag, resolveSourceSpec, withSource } from '../framework/sources.js'
import type { Column } from '../output/column.js'
import { checkBackup } from './doctor/backup.js'
import { checkCluster } from './doctor/cluster.js'
import { checkEndpoint } from './doctor/endpoint.js'
import { checkFiles } from './doctor/files.js'
import { type Finding, okFileFinding, problemFinding, withRemedy } from './doctor/finding.js'
import { checkMember, getUpgradeAdvice } from './doctor/member.js'
import { type MetricsOptions, metricSteps } from './doctor/metrics.js'
import { checkStoredTypes } from './doctor/stored-types.js'

/** The fields that `Finding` and `FileFinding` have in common, as they are printed. */
type FindingRow = Pick<Finding, 'result' | 'seen' | 'isIncomplete'> & {
  readonly step: string
  readonly endpoint?: string
  readonly problem?: string
  readonly remedy?: string
}

export const doctorCommand = defineCommand({
  declareArgs: (command) =>
    command
      .option(
        '--from <source>',
        'check a data directory, snapshot, backup, or Kubernetes objects in a cluster',
      )
      .option('--all', 'also print the checks that passed', false)
      .option('--strict', 'also exit with code 1 on warnings', false)
      .option(
        '--for <duration>',
        'measure the disks for this long; --strict then also counts warnings from metrics',
        parseShortDurationMs,
      )
      .option(...metricsEndpointsFlag)
      .addOption<{ timeout: number }>(
        command
          .createOption('--timeout <duration>', 'timeout for each request to a member')
          .default(defaultTimeoutMs, '1s')
          .argParser(parseShortDurationMs),
      ),
  options(flags, args) {
    if (args.length > 0) throw new UsageError('doctor takes no arguments')
    if (flags.from === '') throw new UsageError('--from needs a directory, a file or a cluster')
    const { strict, all: printsAll, from, timeout: timeoutMs } = flags
    const { for: durationMs, metricsEndpoints } = flags
    if (durationMs !== undefined && durationMs <= 0) throw new UsageError('--for must be positive')
    if (from !== undefined && (durationMs ?? metricsEndpoints) !== undefined) {
      throw new UsageError(
        '--for and --metrics-endpoints are for a running cluster, not for --from',
      )
    }
    const checks = { timeoutMs, durationMs, metricsEndpoints: metricsEndpoints ?? [] }
    return { strict, printsAll, checks, from }
  },
  async run(ctx, options) {
    const { strict, printsAll, from, checks } = options
    const findings: readonly FindingRow[] = await (from === undefined
      ? runAllChecks(ctx, checks)
      : checkSource(ctx, from))
    const paint = await ctx.loadPaint()
    const isForReader = ctx.terminalWidth !== undefined && ctx.globals.writeOut === 'simple'
    // The checks of files describe them, so they are of interest even if they pass.
    const isBrief = isForReader && !printsAll && from === undefined
    // Scripts from before the metrics were read get no new lines and no new exit code from a
    // cluster that works, unless they ask for them.
    const isMeasured = checks.durationMs !== undefined
    const rows = findings.filter((row) => {
      if (row.result !== 'ok' || row.step === 'backup' || printsAll) return true
      if (row.isIncomplete && (isForReader || checks.metricsEndpoints.length > 0)) return true
      return !isBrief && (isMeasured || !isFromMetrics(row))
    })
    const failsStrictly = findings.some(
      (row) => strict && row.result === 'warning' && (isMeasured || !isFromMetrics(row)),
    )
    await ctx.printRows(columns, [rows], (out, row) => {
      const { step, endpoint = '', result, seen, remedy } = row
      const mentionsEndpoint = seen.includes(endpoint.replace(/^https?:\/\//, ''))
      const endpointPrefix = mentionsEndpoint ? '' : `${endpoint}: `
      const label = paint(resultStyles[result], resultLabels[result].padEnd(8))
      out.styled(label).text(` ${step.padEnd(14)} ${endpointPrefix}${seen}\n`)
      if (remedy !== undefined) out.text(`${' '.repeat(24)}${remedy}\n`)
    })
    const count = (result: Finding['result']): number =>
      findings.filter((finding) => finding.result === result).length
    const [failureCount, warningCount] = [count('failure'), count('warning')]
    if (failureCount === 0 && !failsStrictly) {
      if (strict && isMeasured && findings.some(({ isIncomplete }) => isIncomplete)) {
        const remedy = 'give the URLs that serve them with --metrics-endpoints'
        const message = `a disk was not measured, because its member's metrics are missing`
        throw new CommandError(`${message}; ${remedy}`, { exitCode: 1 })
      }
      if (!isForReader) return
      const verdict = warningCount === 0 ? 'No problems' : formatCount(warningCount, 'warning')
      const passed = `${formatCount(count('ok'), 'check') || 'no check'} passed`
      const line = `${verdict}; ${passed}${isBrief ? ' (--all lists them)' : ''}`
      return ctx.write(`${paint(warningCount === 0 ? 'good' : 'changed', line)}\n`)
    }
    const parts = [formatCount(failureCount, 'failure'), formatCount(warningCount, 'warning')]
    throw new CommandError(parts.filter((part) => part !== '').join(', '), { exitCode: 1 })
  },
})

/**
 * The default timeout of each request. Endpoints are checked in parallel, so a dead one adds at
 * most this delay.
 */
const defaultTimeoutMs = 1000

const isFromMetrics = ({ step }: FindingRow): boolean => metricSteps.some((it) => it === step)

/**
 * Runs the checks of --from: on the Kubernetes objects if `from` names a cluster, and otherwise on
 * the files at that path.
 */
async function checkSource(ctx: CommandContext, from: string): Promise<readonly FindingRow[]> {
  const spec = await resolveSourceSpec(ctx, parseSourceFlag(from))
  if (spec?.kind !== 'cluster') return checkFiles(ctx, from)
  const findings = await withSource(ctx, spec, (source) => checkStoredTypes(ctx, source))
  return findings.length > 0 ? findings : [okFileFinding('kubernetes', 'no objects of Kubernetes')]
}

const resultStyles = { ok: 'good', warning: 'changed', failure: 'bad' } as const
const resultLabels = { ok: 'ok', warning: 'warning', failure: 'FAILURE' }

const formatCount = (count: number, noun: string): string =>
  count === 0 ? '' : `${count} ${noun}${count === 1 ? '' : 's'}`

/** Runs the checks of endpoints, cluster, members and backup. The findings are in step order. */
export async function runAllChecks(
  ctx: CommandContext,
  options: MetricsOptions = {
    timeoutMs: defaultTimeoutMs,
    metricsEndpoints: [],
    durationMs: undefined,
  },
): Promise<readonly Finding[]> {
  const findings = await collectFindings(ctx, options)
  const isClusterUp = findings.some(({ step, result }) => step === 'quorum' && result !== 'failure')
  const backupFindings = await checkBackup(ctx, { isClusterUp })
  return [...findings, ...backupFindings].map((finding) => withRemedy(finding, ctx))
}

async function collectFindings(
  ctx: CommandContext,
  options: MetricsOptions,
): Promise<readonly Finding[]> {
  const probeDeps = { open: ctx.connect, clock: ctx.clock, timeoutMs: options.timeoutMs }
  const endpoints = await ctx.endpoints()
  const reports = await Promise.all(
    endpoints.map((endpoint) => checkEndpoint(ctx, endpoint, probeDeps)),
  )
  const reachedReports = reports.filter(({ isReached }) => isReached)
  const endpointFindings = reports.flatMap(({ findings }) => findings)
  if (reachedReports.length === 0) return sortByStep(endpointFindings)
  // The remaining checks assume that all endpoints belong to one cluster.
  const clusterMismatch = detectMixedClusters(reports.map(({ view }) => view))
  if (clusterMismatch !== undefined)
    return sortByStep([...endpointFindings, problemFinding(clusterMismatch)])
  // At least one endpoint was reached, and commands fail over to it, so the failure of another
  // endpoint is only a warning.
  const downgradedFindings = endpointFindings.map((finding) =>
    finding.result === 'failure' ? { ...finding, result: 'warning' as const } : finding,
  )
  const cluster = await checkCluster(ctx, reachedReports, { probeDeps, metrics: options })
  const upgrades = reachedReports.flatMap(({ endpoint, view }) =>
    getUpgradeAdvice(endpoint, view.result?.status.version ?? ''),
  )
  return sortByStep([
    ...downgradedFindings,
    ...upgrades,
    ...cluster.findings,
    ...reachedReports.flatMap((report) => checkMember(report, cluster.quotas)),
  ])
}

const sortByStep = (findings: readonly Finding[]): readonly Finding[] =>
  [...findings].sort((a, b) => diagnosisSteps.indexOf(a.step) - diagnosisSteps.indexOf(b.step))

const columns: readonly Column<FindingRow>[] = [
  { name: 'step', isLeftAligned: true, value: ({ step }) => step },
  { name: 'endpoint', isLeftAligned: true, value: ({ endpoint }) => endpoint || undefined },
  { name: 'result', isLeftAligned: true, value: ({ result }) => result },
  { name: 'problem', isLeftAligned: true, isOptional: true, value: ({ problem }) => problem },
  { name: 'seen', isLeftAligned: true, value: ({ seen }) => seen },
  { name: 'remedy', isLeftAligned: true, isOptional: true, value: ({ remedy }) => remedy },
]
