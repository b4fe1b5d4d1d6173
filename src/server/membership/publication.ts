// publication.ts: how a member becomes ready: it tells the others who it is, and hears it back out
// of the log. A lone member is its own witness. In a cluster the request may get lost, with a
// leader that dies or a connection that breaks, and nothing else needs to happen before the next
// attempt: it is made again by the clock until it is heard. A lone member that gets company tells
// it, too.

import type { Clock } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import { formatMilliseconds } from '../../protocol/etcd/duration.js'
import { encodeJsonString } from '../../protocol/etcd/exact-json.js'
import {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
} from '../../protocol/etcd/gen/membership.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { clusterVersion, etcdVersion } from '../../protocol/etcd/version.js'
import { formatMemberHex, type MemberRecord } from '../../storage/schema.js'
import { clusterVersionPath } from '../../storage/v2-request.js'
import type { Node } from '../node.js'
import { getFirstVersion, type PeerRequestOptions } from '../peer/client.js'
import { type Proposer, requestField } from '../proposer.js'
import { compareVersions, undecidedVersion, VersionMonitor } from './cluster-version.js'
import type { Membership } from './membership.js'

interface PublicationDeps {
  memberId: bigint
  name: string
  membership: Membership
  proposer: Pick<Proposer, 'propose' | 'proposeV2'>
  /** Versions of the other members, as far as they answer. */
  fetchVersions(): Promise<readonly (string | undefined)[]>
  clock: Pick<Clock, 'after'>
  log: Log
  retryMs: number
  requestTimeoutMs: number
}

export class Publication {
  /** Resolves when the member is ready. */
  readonly ready: Promise<void>
  readonly #deps: PublicationDeps
  isReady = false
  /** The others know, or are being told. */
  #isPublishStarted = false
  #becomeReady: () => void = () => {}

  constructor(deps: PublicationDeps) {
    this.#deps = deps
    this.ready = new Promise((resolve) => {
      this.#becomeReady = () => {
        this.isReady = true
        resolve()
      }
    })
  }

  /** To be called when this member knows its leader; does nothing while there is nothing to do. */
  attempt(clientUrls: readonly string[]): void {
    const { memberId: id, name, membership } = this.#deps
    if (membership.size === 1) {
      if (this.isReady || membership.member(id) === undefined) return
      membership.publish(id, { name, clientUrls })
      this.#onPublished(clientUrls)
      return
    }
    // Others must agree first on the form that it has in the log.
    const { agreedVersion } = membership
    if (this.#isPublishStarted || agreedVersion === undefined) return
    this.#isPublishStarted = true
    void this.#publish(clientUrls, agreedVersion)
  }

  #onPublished(clientUrls: readonly string[]): void {
    const { memberId, name, membership, log, requestTimeoutMs } = this.#deps
    log.info('published local member to cluster through raft', {
      'local-member-id': formatMemberHex(memberId),
      'local-member-attributes': `{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}`,
      'cluster-id': formatMemberHex(membership.clusterId),
      'publish-timeout': formatMilliseconds(requestTimeoutMs),
    })
    this.#becomeReady()
  }

  async #publish(clientUrls: readonly string[], agreedVersion: string): Promise<void> {
    const { memberId: id, name, proposer, clock, log, retryMs, fetchVersions } = this.#deps
    try {
      const isAgreed = isDecided(agreedVersion)
      const version = isAgreed ? agreedVersion : oldestVersion(await fetchVersions())
      await publishAttributes(proposer, { id, name, clientUrls }, version)
      this.#onPublished(clientUrls)
    } catch (error) {
      if (error instanceof EtcdError && error.code === 'stopped') return
      log.warn('failed to publish this member', { error: (error as Error).message })
      clock.after(retryMs, () => {
        this.#isPublishStarted = false
        this.attempt(clientUrls)
      })
    }
  }
}

// What members publish goes through the log, in the form that the version of the cluster reads:
//
//     up to 3.5   a request of the v2 API: PUT /0/members/ID/attributes, PUT /0/version
//     from 3.6    fields 1301 and 1300 of InternalRaftRequest
//
// A leader of etcd writes 3.0 for a start, until it has heard from every member. That says nothing
// about the members, of which those from 3.7 on end when they read the old form: so they are asked.

/** From here on members read the fields of their own, and 3.7 reads nothing else. */
const firstVersionWithV3Fields = '3.6.0'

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
  await proposer.proposeV2(`/0/members/${formatMemberHex(id)}/attributes`, value)
}

async function publishVersion(proposer: Pick<Proposer, 'propose' | 'proposeV2'>, version: string) {
  if (usesV3Fields(version)) {
    const message = ClusterVersionSetRequest.encode({ ver: version }).finish()
    await proposer.propose(requestField.clusterVersionSet, message)
    return
  }
  await proposer.proposeV2(clusterVersionPath, version)
}

const isDecided = (agreedVersion: string): boolean =>
  compareVersions(agreedVersion, undecidedVersion) > 0

/** The version whose form is read by all members that said theirs. */
function oldestVersion(versions: readonly (string | undefined)[]): string {
  const knownVersions = versions.filter((version) => version !== undefined)
  return knownVersions.sort(compareVersions)[0] ?? undecidedVersion
}

const usesV3Fields = (version: string): boolean =>
  compareVersions(version, firstVersionWithV3Fields) >= 0

interface VersionDeps {
  memberId: bigint
  membership: Membership
  node: Node
  proposer: Proposer
  peerRequestOptions: Partial<PeerRequestOptions>
  /** How long a member may take to say its version. */
  requestTimeoutMs: number
  clock: Clock
  log: Log
  /** The version that all would agree on if nobody held them back. */
  maxVersion: string
}

/** How long others may take when this member waits for them before it serves. */
const peerVersionTimeoutMs = 2_000

/** What the other members say of themselves, undefined for those that do not answer. */
export function fetchPeerVersions({
  memberId,
  membership,
  peerRequestOptions,
}: Pick<VersionDeps, 'memberId' | 'membership' | 'peerRequestOptions'>): Promise<
  (string | undefined)[]
> {
  const peers = membership.list().filter(({ id }) => id !== memberId)
  const requests = peers.map(({ peerUrls }) =>
    getFirstVersion(peerUrls, peerVersionTimeoutMs, peerRequestOptions),
  )
  return Promise.all(requests.map(async (request) => (await request)?.etcdserver))
}

export function newVersionMonitor(deps: VersionDeps): VersionMonitor {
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
