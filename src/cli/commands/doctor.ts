// `doctor` diagnoses connection and cluster problems without changing anything. It checks each step
// of a request, from resolving the endpoint's name to the cluster's stored history, and reports the
// cause and remedy of each problem. With --from, it checks files without a server, or the
// Kubernetes objects in a cluster.

import { diagnosisSteps } from '../../connection/diagnosis/diagnosis.js'
import { detectMixedClusters } from '../../health/cluster-view.js'
import { type CommandContext, defineCommand, UsageError } from '../command.js'
import { parseShortDurationMs, textOf, withKind } from '../command-line/arguments/flag-values.js'
import { metricsEndpointsFlag } from '../command-line/flags/metrics-flag.js'
import {
  createQueryDeps,
  type MemberTimeout,
  memberTimeoutMs,
  timeoutFromFlag,
} from '../runtime/cluster/member-timeout.js'
import { resolveLocation } from '../runtime/sources/location.js'
import { parseSourceFlag, withSource } from '../runtime/sources/sources.js'
import { checkBackup } from './doctor/backup.js'
import { checkClientCertificate, checkPeerCertificates } from './doctor/certificates.js'
import { addMemberCopy, asksForRecovery, type CheckedPaths } from './doctor/checked-paths.js'
import { checkCluster } from './doctor/cluster.js'
import { checkEndpoint } from './doctor/endpoint.js'
import {
  type Finding,
  type FindingRow,
  okFileFinding,
  problemFinding,
  runCheck,
  withRemedy,
} from './doctor/finding.js'
import type { MetricsOptions } from './doctor/metrics.js'
import { withNextVersion } from './doctor/next-version.js'
import { findingColumns, reportFindings } from './doctor/report.js'
import { checkStoredTypes } from './doctor/stored-types.js'

export const doctorCommand = defineCommand({
  declareArgs: (command) =>
    command
      .option(
        '--from <source>',
        'check a data directory, snapshot or backup; for a cluster, check its Kubernetes objects',
        textOf('source'),
      )
      .option(
        '--wal-dir <dir>',
        "with --from, the member's WAL if it is not in its data directory",
        textOf('path'),
      )
      .needs('wal-dir', 'from')
      .option(
        '--member-dir <name=dir>',
        "with --from, plan a recovery with a copy of another member's directory; repeatable",
        withKind('path', addMemberCopy),
      )
      .option(
        '--lost <name>',
        'with --from, plan a recovery without this member; repeatable',
        withKind('name', (name: string, previous: readonly string[] = []) => [...previous, name]),
      )
      .option('--all', 'print every check that passed', false)
      .option('--strict', 'also exit with code 1 on warnings', false)
      .option(
        '--for <duration>',
        'measure disk latency for this long; --strict then also fails on warnings from metrics',
        parseShortDurationMs,
      )
      .option(...metricsEndpointsFlag)
      .addOption<{ timeout: number }>(
        command
          .createOption(
            '--timeout <duration>',
            'timeout for each request to a member; the default grows on a slow link',
          )
          .default(defaultTimeoutMs, '1s')
          .argParser(parseShortDurationMs),
      ),
  options(flags, _args, line) {
    const { strict, all: printsAll, from, walDir } = flags
    const timeout = timeoutFromFlag(flags.timeout, line)
    const others = { copies: flags.memberDir ?? [], lost: flags.lost ?? [] }
    if (asksForRecovery(others) && from === undefined)
      throw new UsageError('--member-dir and --lost need --from')
    const { for: durationMs, metricsEndpoints } = flags
    if (durationMs !== undefined && durationMs <= 0) throw new UsageError('--for must be positive')
    if (from !== undefined && (durationMs ?? metricsEndpoints) !== undefined) {
      throw new UsageError(
        '--for and --metrics-endpoints are for a running cluster, not for --from',
      )
    }
    const checks = {
      ...timeout,
      durationMs,
      metricsEndpoints: metricsEndpoints ?? [],
      comparesData: true,
    }
    const paths = from === undefined ? undefined : { path: from, walDir, ...others, ...timeout }
    return { strict, printsAll, checks, paths }
  },
  formats: 'rows',
  rows: { columns: findingColumns },
  isCheck: true,
  async run(ctx, options) {
    const { strict, printsAll, paths, checks } = options
    const findings: readonly FindingRow[] =
      paths === undefined ? await runAllChecks(ctx, checks) : await checkSource(ctx, paths)
    await reportFindings(ctx, findings, {
      strict,
      printsAll,
      isOfCluster: paths === undefined,
      isMeasured: checks.durationMs !== undefined,
      hasMetricsEndpoints: checks.metricsEndpoints.length > 0,
    })
  },
})

/**
 * The default timeout of each request to a cluster that is near. Endpoints are checked in
 * parallel, so a dead one adds at most this delay.
 */
const defaultTimeoutMs = 1000

/** A slow login is waited for this long, so that it is measured and the other checks can run. */
const slowLoginTimeoutMsMin = 15_000

/**
 * Runs the checks of --from: on the Kubernetes objects if it names a cluster, and otherwise on
 * the files at that path.
 */
async function checkSource(
  ctx: CommandContext,
  paths: CheckedPaths,
): Promise<readonly FindingRow[]> {
  const location = await resolveLocation(ctx, parseSourceFlag(paths.path))
  if (location.kind !== 'cluster' || paths.walDir !== undefined || asksForRecovery(paths))
    return (await import('./doctor/files.js')).checkFiles(ctx, paths)
  const findings = await withSource(ctx, location, (source) => checkStoredTypes(ctx, source))
  return findings.length > 0 ? findings : [okFileFinding('kubernetes', 'no Kubernetes objects')]
}

interface CheckOptions extends MetricsOptions, MemberTimeout {
  /** Whether every member hashes its database, which is too expensive for a view of the UI. */
  readonly comparesData: boolean
}

/** Runs the checks of endpoints, cluster, members and backup. The findings are in step order. */
export async function runAllChecks(
  ctx: CommandContext,
  options: CheckOptions = {
    timeoutMs: defaultTimeoutMs,
    metricsEndpoints: [],
    durationMs: undefined,
    comparesData: false,
  },
): Promise<readonly Finding[]> {
  const findings = await collectFindings(ctx, options)
  const timeoutMs = memberTimeoutMs(ctx, options)
  const isClusterUp = findings.some(({ step, result }) => step === 'quorum' && result !== 'failure')
  const backupFindings = await runCheck('backup', {}, () =>
    checkBackup(ctx, { isClusterUp, timeoutMs }),
  )
  return [...findings, ...backupFindings].map((finding) => withRemedy(finding, ctx))
}

async function collectFindings(
  ctx: CommandContext,
  options: CheckOptions,
): Promise<readonly Finding[]> {
  const probeDeps = Object.assign(createQueryDeps(ctx, options), {
    readCheck: 'brief' as const,
    slowLoginTimeoutMs: Math.max(
      slowLoginTimeoutMsMin,
      memberTimeoutMs(ctx, options),
      ctx.globals.dialTimeoutMs,
    ),
  })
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
  const members = reachedReports.flatMap(({ view }) => view.members)
  const usesTls = reachedReports.some(({ port }) => port !== undefined && port.chain.length > 0)
  const clusterFindings = await Promise.all([
    usesTls ? checkClientCertificate(ctx) : [],
    checkPeerCertificates(ctx, members, probeDeps.timeoutMs),
    checkCluster(ctx, reachedReports, {
      probeDeps,
      metrics: { ...options, timeoutMs: probeDeps.timeoutMs },
      comparesData: options.comparesData,
    }),
  ])
  return sortByStep(withNextVersion([...downgradedFindings, ...clusterFindings.flat()]))
}

const sortByStep = (findings: readonly Finding[]): readonly Finding[] =>
  [...findings].sort((a, b) => diagnosisSteps.indexOf(a.step) - diagnosisSteps.indexOf(b.step))
