// This module decides which version of etcd a cluster should install next.
import { type Finding, okFinding } from './finding.js'

/** The first release that repairs the member list in the database, on which etcd 3.6 relies. */
export const membershipFixRelease = 'etcd 3.5.26 or a later 3.5'
/** Earlier releases of 3.7 panic on requests that members up to 3.5 have left in the WAL. */
export const oldRequestsFixRelease = 'etcd 3.7.4 or a later 3.7'

/** The steps of an upgrade, each with the first version that has passed it. */
const upgradeSteps = [
  { minor: 2, patch: 0, release: 'etcd 3.2' },
  { minor: 3, patch: 0, release: 'etcd 3.3' },
  { minor: 4, patch: 0, release: 'etcd 3.4' },
  { minor: 5, patch: 26, release: membershipFixRelease },
  { minor: 6, patch: 0, release: 'etcd 3.6' },
  { minor: 7, patch: 4, release: oldRequestsFixRelease },
] as const

function isBefore({ version = '' }: Finding, step: { minor: number; patch: number }): boolean {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version) ?? []
  return Number(minor) < step.minor || (Number(minor) === step.minor && Number(patch) < step.patch)
}

/** Lets the remedy for an old version name the same release as the row that follows it. */
function withRelease(finding: Finding, release: string): Finding {
  const { observation } = finding
  if (observation === undefined) return finding
  return { ...finding, observation: { ...observation, facts: { ...observation.facts, release } } }
}

/**
 * Adds the next version to the findings of the members that lack it. The oldest member decides,
 * because all members must finish one step before any takes the next.
 */
export function withNextVersion(findings: readonly Finding[]): Finding[] {
  const step = upgradeSteps.find((it) => findings.some((finding) => isBefore(finding, it)))
  return findings.flatMap((finding) => {
    if (step === undefined || !isBefore(finding, step)) return finding
    const { endpoint, seen, otherMember } = finding
    const advice = `the next version to install is ${step.release}`
    if (step.minor > 5) return { ...finding, seen: `${seen}; ${advice}` }
    // No RPC returns the member list in the database, so only the files show if it needs repair.
    const check = 'before 3.6, check each stopped member with `doctor --from DIR`'
    const row = okFinding('version', `${advice}; ${check}`, endpoint)
    return [
      withRelease(finding, step.release),
      { ...row, ...(otherMember !== undefined && { otherMember }) },
    ]
  })
}
