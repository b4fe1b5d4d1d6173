// cluster-version.ts: the version that all members of a cluster can speak. The leader asks every
// member for its own and lets the log say the smallest. A lone member agrees with itself: nothing
// is written to its log, so that any etcd can open its directory; only a downgrade is, which
// somebody has asked for.
//
// While a downgrade is enabled the agreed version goes one minor version down, to what the members
// to come can speak; when it is cancelled, up again. Members of the older version that have
// replaced all others end it themselves, as soon as one of them leads.
import type { Clock, Timer } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import type { DowngradeRecord, MemberRecord } from '../../storage/schema.js'
import type { VersionJson } from '../peer/transport.js'

/** As etcd: how often the leader looks. */
const checkIntervalMs = 4_000
/** Taken for agreed while some members never answered: whoever speaks v3 may join. */
export const undecidedVersion = '3.0.0'

interface VersionMonitorDeps {
  clock: Clock
  log: Log
  isLeader(): boolean
  members(): readonly MemberRecord[]
  /** No newer one is agreed on. */
  maxVersion: string
  agreedVersion(): string | undefined
  /** Undefined: there never was one. */
  downgrade(): DowngradeRecord | undefined
  /** Undefined when the member does not answer; for this member its own. */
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

  /** Looks now, unless a look is under way. */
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
   * A lone member with which nobody has to agree. Two things leave a version in its log that has to
   * go up again: a downgrade that was cancelled, and a member that left before it ever answered.
   * Any other one is that of the etcd whose directory it has, and which may want it back.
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

/** What the members should agree on next; undefined: on nothing else than now. */
export function nextClusterVersion({
  agreedVersion,
  lowestMemberVersion,
  downgrade,
}: {
  agreedVersion: string | undefined
  /** Of all members; undefined unless all are known. */
  lowestMemberVersion: string | undefined
  downgrade: DowngradeRecord | undefined
}): string | undefined {
  if (agreedVersion === undefined) return lowestMemberVersion ?? undecidedVersion
  if (lowestMemberVersion === undefined) return undefined
  if (downgrade?.enabled !== true) {
    return compareVersions(agreedVersion, lowestMemberVersion) < 0 ? lowestMemberVersion : undefined
  }
  // Once agreed on, it stays: a member of the older version is not one that could go down further.
  const { targetVersion: target } = downgrade
  return target === previousMinorVersion(agreedVersion) &&
    target === previousMinorVersion(lowestMemberVersion)
    ? target
    : undefined
}

/** 3.7.1 → 3.6.0 */
export function previousMinorVersion(version: string): string {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  return `${major}.${minor - 1}.0`
}

/** Major and minor of the oldest, patch 0; undefined unless all are known. */
function lowestMinorVersion(versions: readonly (string | undefined)[]): string | undefined {
  const knownVersions = versions.filter((version) => version !== undefined)
  if (knownVersions.length < versions.length) return undefined
  const oldest = knownVersions.sort(compareVersions)[0]
  return oldest?.replace(/^(\d+\.\d+)\..*$/, '$1.0')
}

/** By major and minor; the patch does not matter to what members can say to each other. */
export function compareVersions(a: string, b: string): number {
  const [majorA = 0, minorA = 0] = a.split('.').map(Number)
  const [majorB = 0, minorB = 0] = b.split('.').map(Number)
  return majorA - majorB || minorA - minorB
}
