// `Membership` holds the members of the cluster, the cluster version and the downgrade state.
// Changes arrive from the Raft log one at a time, and every member applies the same checks to the
// same state, so all agree on which changes took effect. The ID of a removed member is remembered
// forever, because that member may still be running and must not rejoin by accident.

import type { LogFields } from '../../platform/log.js'
import { GeneralError } from '../../platform/operating-error.js'
import { type ConfChange, ConfChangeType, ConfState } from '../../protocol/etcd/gen/raft.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { clusterVersion } from '../../protocol/etcd/version.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'
import { type DowngradeRecord, decodeMember, type MemberRecord } from '../../storage/schema.js'

export class Membership {
  readonly clusterId: bigint
  /**
   * The maximum number of learners, each of which costs the leader a stream of appends. All members
   * must have the same limit, or they would disagree on which changes took effect.
   */
  readonly learnersMax: number
  readonly #members = new Map<bigint, MemberRecord>()
  readonly #removed = new Set<bigint>()
  /**
   * The cluster version that the members have agreed on through the log, or undefined if none was
   * written.
   */
  agreedVersion: string | undefined
  #downgrade: DowngradeRecord | undefined
  #onDowngrade: () => void = () => {}

  constructor(clusterId: bigint, { learnersMax = 1 }: { learnersMax?: number } = {}) {
    this.clusterId = clusterId
    this.learnersMax = learnersMax
  }

  /** Replaces the members and the removed IDs, for example with those from the database file. */
  restore(members: Iterable<MemberRecord>, removed: Iterable<bigint>): void {
    this.#members.clear()
    this.#removed.clear()
    for (const member of members) this.#members.set(member.id, member)
    for (const id of removed) this.#removed.add(id)
  }

  get size(): number {
    return this.#members.size
  }

  get learnerCount(): number {
    return [...this.#members.values()].filter((member) => member.isLearner).length
  }

  /** The downgrade state, or undefined if a downgrade was never requested. */
  get downgrade(): DowngradeRecord | undefined {
    return this.#downgrade
  }

  set downgrade(downgrade: DowngradeRecord | undefined) {
    this.#downgrade = downgrade
    this.#onDowngrade()
  }

  /** Sets the listener that is called when a downgrade is enabled or cancelled. */
  onDowngrade(listener: () => void): void {
    this.#onDowngrade = listener
  }

  /**
   * The storage version that this member reports. Since 3.6, etcd migrates its files to the cluster
   * version, but not below 3.5, and reports that version. This server reports the same, although
   * its files are identical for all versions. If the cluster version is unset or below 3.5, this
   * server reports its own version.
   */
  get storageVersion(): string {
    const agreed = this.agreedVersion
    return agreed !== undefined && compareVersions(agreed, '3.5.0') >= 0 ? agreed : clusterVersion
  }

  /** Returns the members in ascending order of ID. */
  list(): MemberRecord[] {
    return [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1))
  }

  removedIds(): bigint[] {
    return [...this.#removed].sort((a, b) => (a < b ? -1 : 1))
  }

  member(id: bigint): MemberRecord | undefined {
    return this.#members.get(id)
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id)
  }

  /** Returns the voters and learners in the form that a Raft snapshot stores. */
  confState(): ConfState {
    const ids = (isLearner: boolean) =>
      this.list()
        .filter((member) => member.isLearner === isLearner)
        .map((member) => member.id)
    return ConfState.fromPartial({ voters: ids(false), learners: ids(true) })
  }

  /** Records the name and the client URLs that a member has published. */
  publish(id: bigint, attributes: { name: string; clientUrls: readonly string[] }): void {
    const member = this.#members.get(id)
    if (member !== undefined) this.#members.set(id, { ...member, ...attributes })
  }

  /**
   * Rejects a change that is not valid for the current membership.
   * @throws EtcdError memberNotFound, memberExists, peerUrlExists, memberNotLearner,
   * tooManyLearners
   */
  check(change: ConfChange): void {
    const id = change.node_id
    if (this.#removed.has(id)) throw new EtcdError('memberNotFound')
    const existingMember = this.#members.get(id)
    const memberInChange = decodeChangedMember(change)
    switch (change.type) {
      case ConfChangeType.ConfChangeAddNode:
      case ConfChangeType.ConfChangeAddLearnerNode:
        if (memberInChange?.promote) {
          if (existingMember === undefined) throw new EtcdError('memberNotFound')
          if (!existingMember.isLearner) throw new EtcdError('memberNotLearner')
          return
        }
        if (existingMember !== undefined) throw new EtcdError('memberExists')
        this.#checkUrls(id, memberInChange?.peerUrls ?? [])
        if (memberInChange?.isLearner && this.learnerCount >= this.learnersMax) {
          throw new EtcdError('tooManyLearners')
        }
        return
      case ConfChangeType.ConfChangeRemoveNode:
        if (existingMember === undefined) throw new EtcdError('memberNotFound')
        return
      case ConfChangeType.ConfChangeUpdateNode:
        if (existingMember === undefined) throw new EtcdError('memberNotFound')
        this.#checkUrls(id, memberInChange?.peerUrls ?? [])
    }
  }

  /** Applies a change that has passed `check`. */
  apply(change: ConfChange): void {
    const id = change.node_id
    const existingMember = this.#members.get(id)
    const memberInChange = decodeChangedMember(change)
    if (change.type === ConfChangeType.ConfChangeRemoveNode) {
      this.#members.delete(id)
      this.#removed.add(id)
    } else if (existingMember !== undefined && memberInChange?.promote) {
      this.#members.set(id, { ...existingMember, isLearner: false })
    } else if (existingMember !== undefined && memberInChange !== undefined) {
      this.#members.set(id, { ...existingMember, peerUrls: memberInChange.peerUrls })
    } else if (memberInChange !== undefined) {
      const { promote: _, ...member } = memberInChange
      this.#members.set(id, member)
    }
  }

  #checkUrls(id: bigint, urls: readonly string[]): void {
    for (const member of this.#members.values()) {
      if (member.id !== id && member.peerUrls.some((url) => urls.includes(url))) {
        throw new EtcdError('peerUrlExists')
      }
    }
  }
}

/**
 * Decodes the member in the `context` field of a change. Its ID must equal the change's `node_id`,
 * and a mismatch indicates corruption.
 */
function decodeChangedMember(
  change: ConfChange,
): (MemberRecord & { promote: boolean }) | undefined {
  if (change.context === undefined || change.context.length === 0) return undefined
  const member = decodeMember(change.context.toString('utf8'))
  if (member === undefined || member.id !== change.node_id) {
    throw new GeneralError(
      `membership change for ${change.node_id} contains the record of ${member?.id ?? 'no member'}`,
    )
  }
  return member
}

/** Returns etcd's log line for a membership change that took effect on this member. */
export function confChangeLogLine(
  change: ConfChange,
  localIds: { clusterId: bigint; memberId: bigint },
): { msg: string; fields: LogFields } {
  const { msg, fields } = describeConfChange(change)
  const ids = {
    'cluster-id': hexId(localIds.clusterId),
    'local-member-id': hexId(localIds.memberId),
  }
  return { msg, fields: { ...ids, ...fields } }
}

function describeConfChange(change: ConfChange): { msg: string; fields: LogFields } {
  const id = hexId(change.node_id)
  const { peerUrls = [], isLearner = false, promote = false } = decodeChangedMember(change) ?? {}
  if (change.type === ConfChangeType.ConfChangeRemoveNode) {
    return { msg: 'removed member', fields: { 'removed-remote-peer-id': id } }
  }
  if (promote) return { msg: 'promote member', fields: { 'promoted-member-id': id } }
  if (change.type === ConfChangeType.ConfChangeUpdateNode) {
    const fields = { 'updated-remote-peer-id': id, 'updated-remote-peer-urls': peerUrls }
    return { msg: 'updated member', fields }
  }
  const fields = { 'added-peer-id': id, 'added-peer-peer-urls': peerUrls }
  return { msg: 'added member', fields: { ...fields, 'added-peer-is-learner': isLearner } }
}
