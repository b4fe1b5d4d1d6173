// `Publication` makes a member ready. The member publishes its name and client URLs through the
// Raft log, and is ready when it has applied that entry. A single member records them locally
// instead, and publishes them once another member joins. The proposal can be lost when a leader
// dies or a connection breaks, so it is retried on a timer until it is applied.
//
// This module also publishes the cluster version for `VersionMonitor`, because both kinds of entry
// have a v2 and a v3 format, which is chosen by the same rule.

import { errorMessage } from '../../platform/error-message.js'
import type { Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import { formatMilliseconds } from '../../protocol/etcd/duration.js'
import { encodeJsonString } from '../../protocol/etcd/exact-json.js'
import {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
} from '../../protocol/etcd/gen/membership.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { clusterVersion, etcdVersion } from '../../protocol/etcd/version.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'
import type { MemberRecord } from '../../storage/schema.js'
import { clusterVersionPath } from '../../storage/v2-request.js'
import type { Node } from '../node.js'
import { getFirstVersion, type PeerRequestOptions } from '../peer/client.js'
import { type Proposer, requestField } from '../proposer.js'
import { VersionMonitor } from './cluster-version.js'
import type { Membership } from './membership.js'
import { OldestMember } from './oldest-member.js'

interface PublicationDeps {
  memberId: bigint
  name: string
  membership: Membership
  proposer: Pick<Proposer, 'propose' | 'proposeV2'>
  node: Pick<Node, 'isReadOnly'>
  clock: Pick<Clock, 'after'>
  log: Log
  retryMs: number
  requestTimeoutMs: number
}

export class Publication {
  /** Resolves when the member is ready. */
  readonly ready: Promise<void>
  readonly #deps: PublicationDeps
  #isReady = false
  /** True if the attributes have been published through the log, or are being published. */
  #isPublishStarted = false
  #becomeReady: () => void = () => {}

  constructor(deps: PublicationDeps) {
    this.#deps = deps
    this.ready = new Promise((resolve) => {
      this.#becomeReady = () => {
        this.#isReady = true
        resolve()
      }
    })
  }

  get isReady(): boolean {
    return this.#isReady
  }

  /**
   * Publishes this member if that is still necessary. The owner calls this whenever the member
   * knows its leader.
   */
  attempt(clientUrls: readonly string[]): void {
    const { memberId: id, name, membership } = this.#deps
    if (membership.size === 1) {
      if (this.#isReady || membership.member(id) === undefined) return
      membership.publish(id, { name, clientUrls })
      this.#onPublished(clientUrls)
      return
    }
    // The only voter of a cluster with learners publishes itself when its disk has space again.
    if (this.#deps.node.isReadOnly) {
      this.#becomeReady()
      return
    }
    // The format of the log entry depends on the cluster version, so that must be agreed first.
    const { agreedVersion } = membership
    if (this.#isPublishStarted || agreedVersion === undefined) return
    this.#isPublishStarted = true
    void this.#publish(clientUrls, agreedVersion)
  }

  #onPublished(clientUrls: readonly string[]): void {
    const { memberId, name, membership, log, requestTimeoutMs } = this.#deps
    log.info('published local member to cluster through raft', {
      'local-member-id': hexId(memberId),
      'local-member-attributes': `{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}`,
      'cluster-id': hexId(membership.clusterId),
      'publish-timeout': formatMilliseconds(requestTimeoutMs),
    })
    this.#becomeReady()
  }

  async #publish(clientUrls: readonly string[], agreedVersion: string): Promise<void> {
    const { memberId: id, name, proposer, clock, log, retryMs } = this.#deps
    try {
      await publishAttributes(proposer, { id, name, clientUrls }, agreedVersion)
      this.#onPublished(clientUrls)
    } catch (error) {
      if (isEtcdError(error, 'stopped')) return
      log.warn('failed to publish this member', { error: errorMessage(error) })
      clock.after(retryMs, () => {
        this.#isPublishStarted = false
        this.attempt(clientUrls)
      })
    }
  }
}

// Members publish their attributes and the cluster version through the log, in the format that the
// cluster version requires:
//
//     version     format
//     up to 3.5   a request of the v2 API: PUT /0/members/ID/attributes, PUT /0/version
//     from 3.6    fields 1301 (attributes) and 1300 (version) of InternalRaftRequest
//
// A leader initially writes version 3.0, until every member has responded, so the members may then
// have any version. For that reason `encodeV2Request` adds the newer format to the same entry.

/**
 * The first version that uses the dedicated fields of InternalRaftRequest. Version 3.7 accepts
 * nothing else.
 */
const firstVersionWithV3Fields = '3.6.0'

/** Proposes a member's name and client URLs, in the format that `agreedVersion` requires. */
export async function publishAttributes(
  proposer: Pick<Proposer, 'propose' | 'proposeV2'>,
  { id, name, clientUrls }: Pick<MemberRecord, 'id' | 'name' | 'clientUrls'>,
  agreedVersion: string,
): Promise<void> {
  if (usesV3Fields(agreedVersion)) {
    const member_attributes = { name, client_urls: [...clientUrls] }
    const request = { member_ID: id.toString(), member_attributes }
    const message = ClusterMemberAttrSetRequest.encode(request).finish()
    await proposer.propose(requestField.clusterMemberAttrSet, message)
    return
  }
  const urls = clientUrls.map(encodeJsonString).join(',')
  const value = `{"name":${encodeJsonString(name)},"clientURLs":[${urls}]}`
  await proposer.proposeV2(`/0/members/${hexId(id)}/attributes`, value)
}

async function publishVersion(proposer: Pick<Proposer, 'propose' | 'proposeV2'>, version: string) {
  if (usesV3Fields(version)) {
    const message = ClusterVersionSetRequest.encode({ ver: version }).finish()
    await proposer.propose(requestField.clusterVersionSet, message)
    return
  }
  await proposer.proposeV2(clusterVersionPath, version)
}

const usesV3Fields = (version: string): boolean =>
  compareVersions(version, firstVersionWithV3Fields) >= 0

interface VersionDeps {
  memberId: bigint
  membership: Membership
  node: Node
  proposer: Proposer
  peerRequestOptions: Partial<PeerRequestOptions>
  /** How long a member may take to report its version. */
  requestTimeoutMs: number
  clock: Clock
  log: Log
  /** The cluster version that would be agreed if no member were older. */
  maxVersion: string
}

/** How long a peer may take to report its version while a client's request waits for it. */
const peerVersionTimeoutMs = 2_000

/** Creates the `OldestMember` of a member, which queries the peers over HTTP. */
export function createOldestMember(
  deps: Pick<
    VersionDeps,
    'memberId' | 'membership' | 'peerRequestOptions' | 'clock' | 'maxVersion'
  >,
): OldestMember {
  const fetchVersion = async ({ peerUrls }: MemberRecord) =>
    (await getFirstVersion(peerUrls, peerVersionTimeoutMs, deps.peerRequestOptions))?.etcdserver
  return new OldestMember({ ...deps, fetchVersion })
}

/**
 * Creates the `VersionMonitor` of a member, and makes it check again whenever the downgrade state
 * changes.
 */
export function createVersionMonitor(deps: VersionDeps): VersionMonitor {
  const { memberId, membership, node, proposer, peerRequestOptions, requestTimeoutMs } = deps
  const localVersion = {
    etcdserver: etcdVersion,
    etcdcluster: clusterVersion,
    storage: clusterVersion,
  }
  const monitor = new VersionMonitor({
    clock: deps.clock,
    log: deps.log,
    isLeader: () => node.isLeader,
    members: () => membership.list(),
    maxVersion: deps.maxVersion,
    agreedVersion: () => membership.agreedVersion,
    downgrade: () => membership.downgrade,
    fetchVersion: async ({ id, peerUrls }) =>
      id === memberId
        ? localVersion
        : getFirstVersion(peerUrls, requestTimeoutMs, peerRequestOptions),
    propose: (version) => publishVersion(proposer, version),
  })
  membership.onDowngrade(() => monitor.check())
  return monitor
}
