// `OldestMember` finds the version of the oldest member that may apply a new log entry, which
// decides what the entry may contain. This is normally the cluster version. That version is
// undecided until every member has responded to the leader once, and the peers are then queried
// directly. A single member has no peers, so only `--max-cluster-version` counts for it.
import type { Clock } from '../../platform/time/clock.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'
import type { MemberRecord } from '../../storage/schema.js'
import { isDecided } from './cluster-version.js'
import type { Membership } from './membership.js'

export interface OldestVersion {
  /** The lowest version of the members whose version is known. */
  readonly version: string
  /** The members whose version is not known. They may be older. */
  readonly unknownMembers: readonly MemberRecord[]
}

interface OldestMemberDeps {
  memberId: bigint
  membership: Pick<Membership, 'agreedVersion' | 'size' | 'list'>
  /** The value of `--max-cluster-version`. Members of that version may join at any time. */
  maxVersion: string
  /** Returns the version of a peer, or undefined if the peer does not respond. It never rejects. */
  fetchVersion(member: MemberRecord): Promise<string | undefined>
  clock: Pick<Clock, 'now'>
}

/** The age at which an estimate is refreshed. The leader checks the versions equally often. */
const estimateAgeMaxMs = 4_000

export class OldestMember {
  readonly #deps: OldestMemberDeps
  #estimate: { version: Promise<string>; queriedAtMs: number } | undefined

  constructor(deps: OldestMemberDeps) {
    this.#deps = deps
  }

  /** Returns the oldest version. While the cluster version is undecided, it queries the peers. */
  async find(): Promise<OldestVersion> {
    const version = this.#knownVersion()
    return version === undefined ? this.#queryPeers() : { version, unknownMembers: [] }
  }

  /**
   * Returns the oldest version for frequent requests. Only the first call waits for the peers, so
   * that an unreachable peer does not delay each request.
   */
  async estimate(): Promise<string> {
    const knownVersion = this.#knownVersion()
    if (knownVersion !== undefined) return knownVersion
    const nowMs = this.#deps.clock.now()
    const previous = this.#estimate
    if (previous && nowMs - previous.queriedAtMs < estimateAgeMaxMs) return previous.version
    const latest = this.#queryPeers().then(({ version }) => version)
    const estimate = { version: previous?.version ?? latest, queriedAtMs: nowMs }
    this.#estimate = estimate
    void latest.then(() => {
      estimate.version = latest
    })
    return estimate.version
  }

  #knownVersion(): string | undefined {
    const { membership, maxVersion } = this.#deps
    if (membership.size <= 1) return maxVersion
    const { agreedVersion } = membership
    return agreedVersion !== undefined && isDecided(agreedVersion) ? agreedVersion : undefined
  }

  async #queryPeers(): Promise<OldestVersion> {
    const { memberId, membership, maxVersion, fetchVersion } = this.#deps
    const peers = membership.list().filter(({ id }) => id !== memberId)
    const versions = await Promise.all(peers.map(fetchVersion))
    const knownVersions = versions.filter((version) => version !== undefined)
    const [version = maxVersion] = [...knownVersions, maxVersion].sort(compareVersions)
    return { version, unknownMembers: peers.filter((_, at) => versions[at] === undefined) }
  }
}
