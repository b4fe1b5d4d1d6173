// This module has the `doctor` checks for one member's quota, fragmentation, clock and upgrade
// path.
import { quotaWarningPercent } from '../../../connection/metrics/assess-metrics.js'
import { hexId, humanSize } from '../../output/numbers.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, okFinding, problemFinding } from './finding.js'
import type { MetricsResult } from './metrics.js'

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

export function checkMember(
  { endpoint, view, port }: EndpointReport,
  quotas: MetricsResult['quotas'] | undefined,
): readonly Finding[] {
  if (view.result === undefined) return []
  const { status } = view.result
  const [sizeBytes, inUseBytes, quotaBytes] = [
    status.dbSize,
    status.dbSizeInUse,
    status.dbSizeQuota,
  ].map(Number)
  const quotaInMetrics = quotas?.get(hexId(status.header?.member_id ?? '0'))
  return [
    checkQuota(endpoint, sizeBytes ?? 0, quotaBytes || (quotaInMetrics ?? 0)),
    checkFragmentation(endpoint, sizeBytes ?? 0, inUseBytes ?? 0),
    checkClock(endpoint, port?.clock),
  ]
}

function checkQuota(endpoint: string, sizeBytes: number, quotaBytes: number): Finding {
  if (quotaBytes === 0)
    return okFinding(
      'quota',
      `${humanSize(sizeBytes)}; this version does not say its quota`,
      endpoint,
    )
  const percent = Math.round((100 * sizeBytes) / quotaBytes)
  if (percent < quotaWarningPercent) {
    return okFinding(
      'quota',
      `${humanSize(sizeBytes)} of ${humanSize(quotaBytes)}, ${percent}%`,
      endpoint,
    )
  }
  return problemFinding(
    { symptom: 'quotaNearlyFull', facts: { where: endpoint, percent: String(percent) } },
    endpoint,
  )
}

function checkFragmentation(endpoint: string, sizeBytes: number, inUseBytes: number): Finding {
  if (inUseBytes === 0) return okFinding('fragmentation', 'this server does not say', endpoint)
  const percent = sizeBytes === 0 ? 0 : Math.round((100 * (sizeBytes - inUseBytes)) / sizeBytes)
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
  if (clock === undefined) return okFinding('clock', 'the port does not say', endpoint)
  const differenceMs = Math.abs(clock.serverMs - clock.localMs)
  if (differenceMs <= clockSkewMsMax) return okFinding('clock', 'the same as here', endpoint)
  const seconds = String(Math.round(differenceMs / 1000))
  return problemFinding({ symptom: 'clockDiffers', facts: { where: endpoint, seconds } }, endpoint)
}

/**
 * The first patch release of etcd 3.5 that repairs the member list in its database. etcd 3.6 relies
 * on that list.
 */
const membershipFixPatch = 26

/**
 * Returns upgrade advice if a running member is older than the etcd 3.5 release that repairs the
 * member list (`membershipFixPatch`). Only `doctor --from` can detect whether the member's files
 * need that repair, because no RPC returns the member list stored in the database.
 */
export function getUpgradeAdvice(endpoint: string, version: string): readonly Finding[] {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version) ?? []
  const lacksFix = Number(minor) < 5 || (minor === '5' && Number(patch) < membershipFixPatch)
  if (!lacksFix) return []
  const advice = `before etcd 3.6 comes 3.5.${membershipFixPatch} or a later 3.5`
  const reason = 'which corrects the members that 3.6 would read'
  return [okFinding('version', `${advice}, ${reason}; doctor --from DIR says more`, endpoint)]
}
