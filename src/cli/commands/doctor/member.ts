// member.ts: the steps that look at the database and the clock of one endpoint.
import { humanSize } from '../../output/numbers.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, okFinding, problemFinding } from './finding.js'

/** A person has to have time to act before writes are refused. */
const quotaWarningPercent = 80

/** Below this size free space is nobody's worry. */
const fragmentedBytesMin = 100_000_000
const fragmentedPercent = 50

/** Leases and certificates do not mind less; the header Date counts whole seconds. */
const clockSkewMsMax = 5000

export function checkMember({ endpoint, view, port }: EndpointReport): readonly Finding[] {
  if (view.result === undefined) return []
  const { status } = view.result
  const [sizeBytes, inUseBytes, quotaBytes] = [
    status.dbSize,
    status.dbSizeInUse,
    status.dbSizeQuota,
  ].map(Number)
  return [
    checkQuota(endpoint, sizeBytes ?? 0, quotaBytes ?? 0),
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

/** From this release on 3.5 corrects the members in its database, which 3.6 goes by. */
const membershipFixPatch = 26

/**
 * What the version of a member that runs says about its next upgrade. Whether its files have a trap
 * in them only `doctor --from` can tell: no call gives the members as the database has them.
 */
export function upgradeAdvice(endpoint: string, version: string): readonly Finding[] {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version) ?? []
  const lacksFix = Number(minor) < 5 || (minor === '5' && Number(patch) < membershipFixPatch)
  if (!lacksFix) return []
  const advice = `before etcd 3.6 comes 3.5.${membershipFixPatch} or a later 3.5`
  const reason = 'which corrects the members that 3.6 would read'
  return [okFinding('version', `${advice}, ${reason}; doctor --from DIR says more`, endpoint)]
}
