// `VersionMonitor` maintains the cluster version, which is the version that all members support.
// The leader requests every member's version and writes the lowest one to the Raft log. A single
// member writes no version unless a user has requested a downgrade, so that any etcd release can
// open its data directory.
//
// While a downgrade is enabled, the cluster version drops by one minor version, to that of the
// members that will replace the current ones. It rises again if the downgrade is cancelled. This
// server never completes a downgrade itself: the older members do that once they have replaced all
// others and one of them is the leader.
//
// A downgrade changes no files, because this server writes the same format for all versions.

import type { Log } from '../../platform/log.js'
import type { Clock, Timer } from '../../platform/time/clock.js'
import { addToMinor, compareVersions, majorMinor } from '../../protocol/etcd/version-numbers.js'
import type { DowngradeRecord, MemberRecord } from '../../storage/schema.js'
import type { VersionJson } from '../peer/transport.js'

/** How often the leader checks the versions of the members, as in etcd. */
const checkIntervalMs = 4_000
/**
 * The cluster version that is used while some members have never responded. It allows any v3 member
 * to join.
 */
export const undecidedVersion = '3.0.0'

/**
 * The first version from which a cluster can be downgraded. etcd 3.4 crashes on the log entry that
 * enables a downgrade, and etcd 3.5 refuses to run once it is enabled.
 */
export const firstVersionWithDowngrade = '3.6.0'

export const isDecided = (agreedVersion: string): boolean =>
  compareVersions(agreedVersion, undecidedVersion) > 0

interface VersionMonitorDeps {
  clock: Clock
  log: Log
  isLeader(): boolean
  members(): readonly MemberRecord[]
  /** The upper limit of the cluster version. */
  maxVersion: string
  agreedVersion(): string | undefined
  /** Returns the downgrade state, or undefined if a downgrade was never requested. */
  downgrade(): DowngradeRecord | undefined
  /**
   * Returns the version of a member, which may be this one, or undefined if the member does not
   * respond.
   */
  fetchVersion(member: MemberRecord): Promise<VersionJson | undefined>
  propose(version: string): Promise<unknown>
}

export class VersionMonitor {
  readonly #deps: VersionMonitorDeps
  readonly #timer: Timer
  #isChecking = false

  constructor(deps: VersionMonitorDeps) {
    this.#deps = deps
    this.#timer = deps.clock.every(checkIntervalMs, () => this.check())
  }

  cancel(): void {
    this.#timer.cancel()
  }

  /**
   * Checks the versions now. It does nothing if a check is already running, this member is not the
   * leader, or it is a single member whose version needs no change.
   */
  check(): void {
    const { isLeader, log } = this.#deps
    if (this.#isChecking || !isLeader() || this.#isStableSingleMember()) return
    this.#isChecking = true
    this.#updateClusterVersion()
      .catch((error: Error) =>
        log.warn('failed to update cluster version', { error: error.message }),
      )
      .finally(() => {
        this.#isChecking = false
      })
  }

  /**
   * Returns true for a single member whose cluster version needs no change. The version must be
   * raised in only two cases. Either a downgrade lowered it and was then cancelled, or it is still
   * `undecidedVersion` because another member left without ever reporting its version. Any other
   * version was written by the etcd release that created the data directory, and is kept so that
   * this release can open the directory again.
   */
  #isStableSingleMember(): boolean {
    const { members, maxVersion, agreedVersion, downgrade } = this.#deps
    if (members().length > 1 || downgrade()?.enabled === true) return false
    const version = agreedVersion()
    if (version === undefined) return true
    const isStale = downgrade() !== undefined || version === undecidedVersion
    return !isStale || compareVersions(version, maxVersion) >= 0
  }

  async #updateClusterVersion(): Promise<void> {
    const { members, maxVersion, fetchVersion, agreedVersion, downgrade, propose, isLeader } =
      this.#deps
    const responses = await Promise.all(members().map(fetchVersion))
    const lowestMemberVersion = lowestMinorVersion([
      maxVersion,
      ...responses.map((response) => response?.etcdserver),
    ])
    const isAlone = members().length < 2
    const next = nextClusterVersion({
      agreedVersion: agreedVersion() ?? (isAlone ? maxVersion : undefined),
      lowestMemberVersion,
      downgrade: downgrade(),
    })
    if (next !== undefined && isLeader()) await propose(next)
  }
}

/** Returns the next cluster version, or undefined if the version should not change. */
export function nextClusterVersion({
  agreedVersion,
  lowestMemberVersion,
  downgrade,
}: {
  agreedVersion: string | undefined
  /** The lowest version of all members, or undefined unless all versions are known. */
  lowestMemberVersion: string | undefined
  downgrade: DowngradeRecord | undefined
}): string | undefined {
  if (agreedVersion === undefined) return lowestMemberVersion ?? undecidedVersion
  if (lowestMemberVersion === undefined) return undefined
  if (downgrade?.enabled !== true) {
    return compareVersions(agreedVersion, lowestMemberVersion) < 0 ? lowestMemberVersion : undefined
  }
  // Lower the version to the target only if both the cluster version and the lowest member version
  // are exactly one minor version above the target. Once the cluster version equals the target,
  // this no longer holds, so the version does not change again.
  const { targetVersion: target } = downgrade
  // An etcd 3.5 member can enable a downgrade, but it exits if the version then changes.
  if (compareVersions(agreedVersion, firstVersionWithDowngrade) < 0) return undefined
  return target === addToMinor(agreedVersion, -1) && target === addToMinor(lowestMemberVersion, -1)
    ? target
    : undefined
}

/**
 * Returns the lowest version with its patch number set to 0, or undefined unless all versions are
 * known.
 */
function lowestMinorVersion(versions: readonly (string | undefined)[]): string | undefined {
  const knownVersions = versions.filter((version) => version !== undefined)
  if (knownVersions.length < versions.length) return undefined
  const oldest = knownVersions.sort(compareVersions)[0]
  return oldest && `${majorMinor(oldest)}.0`
}
