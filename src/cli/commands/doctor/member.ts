// member.ts: the steps that look at the database and the clock of one endpoint.
import { humanSize } from '../../output/numbers.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, fine, wrong } from './finding.js'

/** A person has to have time to act before writes are refused. */
const fullPercent = 80

/** Below this size free space is nobody's worry. */
const fragmentedBytesMin = 100_000_000
const fragmentedPercent = 50

/** Leases and certificates do not mind less; the header Date counts whole seconds. */
const clockDifferenceMs = 5000

export function memberFindings({ endpoint, view, port }: EndpointReport): readonly Finding[] {
  if (view.answer === undefined) return []
  const { status } = view.answer
  const [size, inUse, quota] = [status.dbSize, status.dbSizeInUse, status.dbSizeQuota].map(Number)
  return [
    quotaOf(endpoint, size ?? 0, quota ?? 0),
    fragmentation(endpoint, size ?? 0, inUse ?? 0),
    clockOf(endpoint, port?.clock),
  ]
}

function quotaOf(where: string, size: number, quota: number): Finding {
  if (quota === 0)
    return fine('quota', `${humanSize(size)}; this version does not say its quota`, where)
  const percent = Math.round((100 * size) / quota)
  if (percent < fullPercent) {
    return fine('quota', `${humanSize(size)} of ${humanSize(quota)}, ${percent}%`, where)
  }
  return wrong({ sign: 'quotaNearlyFull', facts: { where, percent: String(percent) } }, where)
}

function fragmentation(where: string, size: number, inUse: number): Finding {
  if (inUse === 0) return fine('fragmentation', 'this server does not say', where)
  const percent = size === 0 ? 0 : Math.round((100 * (size - inUse)) / size)
  if (size < fragmentedBytesMin || percent < fragmentedPercent) {
    return fine('fragmentation', `${percent}% of ${humanSize(size)} is free`, where)
  }
  return wrong({ sign: 'fragmented', facts: { where, percent: String(percent) } }, where)
}

function clockOf(where: string, clock: { thereMs: number; hereMs: number } | undefined): Finding {
  if (clock === undefined) return fine('clock', 'the port does not say', where)
  const differenceMs = Math.abs(clock.thereMs - clock.hereMs)
  if (differenceMs <= clockDifferenceMs) return fine('clock', 'the same as here', where)
  const seconds = String(Math.round(differenceMs / 1000))
  return wrong({ sign: 'clockDiffers', facts: { where, seconds } }, where)
}

/** From this release on 3.5 corrects the members in its database, which 3.6 goes by. */
const correctingPatch = 26

/**
 * What the version of a member that runs says about its next upgrade. Whether its files have a trap
 * in them only `doctor --from` can tell: no call gives the members as the database has them.
 */
export function beforeUpgrade(endpoint: string, version: string): readonly Finding[] {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version) ?? []
  const isBefore = Number(minor) < 5 || (minor === '5' && Number(patch) < correctingPatch)
  if (!isBefore) return []
  const step = `before etcd 3.6 comes 3.5.${correctingPatch} or a later 3.5`
  const reason = 'which corrects the members that 3.6 would read'
  return [fine('version', `${step}, ${reason}; doctor --from DIR says more`, endpoint)]
}
