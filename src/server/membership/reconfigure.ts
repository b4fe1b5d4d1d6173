// `Reconfigurer` validates and proposes the membership changes that clients request. With
// `--strict-reconfig-check`, a member is added or removed only if the cluster keeps a quorum:
// enough members must have started, and enough must have been connected to this member for a while.
// `Membership.check` validates the change itself again when it is applied, where all members see
// the same state.

import { errorMessage } from '../../platform/error-message.js'
import type { Clock } from '../../platform/time/clock.js'
import { ConfChangeType } from '../../protocol/etcd/gen/raft.js'
import { MemberUrlError, parseMemberUrl } from '../../protocol/etcd/member-url.js'
import { quorumSize } from '../../protocol/etcd/quorum-size.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { TokenProvider } from '../../storage/auth/token.js'
import { memberId as newMemberId, parsePeerUrls } from '../../storage/initial-cluster.js'
import { encodeMember, type MemberRecord } from '../../storage/schema.js'
import type { Node } from '../node.js'
import { type PeerRequestOptions, promoteMember } from '../peer/client.js'
import type { PeerTransport } from '../peer/transport.js'
import type { ProposalConditions } from '../proposal-queue.js'
import type { Proposer } from '../proposer.js'
import type { Membership } from './membership.js'
import type { OldestMember } from './oldest-member.js'

/** How long a peer must have been connected to count as healthy, as in etcd. */
const healthIntervalMs = 5_000
/** The fraction of the leader's log that a learner must have before it can be promoted. */
const promotionMatchRatio = 0.9
/** The first version with `--max-learners`. Older members reject a second learner. */
const firstVersionWithSeveralLearners = '3.6.0'

interface ReconfigurerDeps {
  memberId: bigint
  membership: Membership
  oldestMember: Pick<OldestMember, 'find'>
  node: Node
  proposer: Proposer
  /** Undefined for a member without a peer network. */
  transport: PeerTransport | undefined
  clock: Clock
  tokens: Pick<TokenProvider, 'equivalents'>
  peerRequestOptions: Partial<PeerRequestOptions>
  /**
   * If false, changes are proposed even if they may cause a loss of quorum. This is meant for
   * emergencies.
   */
  isStrict: boolean
}

/** The caller of a change. A change is no longer proposed once its caller has cancelled. */
type Caller = ProposalConditions['caller']

export class Reconfigurer {
  readonly #deps: ReconfigurerDeps

  constructor(deps: ReconfigurerDeps) {
    this.#deps = deps
  }

  /**
   * Adds a member, and returns it together with all members after the change.
   * @throws EtcdError
   */
  async add(
    urls: readonly string[],
    isLearner: boolean,
    caller?: Caller,
  ): Promise<{ member: MemberRecord; members: MemberRecord[] }> {
    const { membership, clock, transport, isStrict } = this.#deps
    const peerUrls = parsePeerUrls(normalizePeerUrls(urls))
    const id = newMemberId(peerUrls, '', Math.floor(clock.wall() / 1000))
    const member: MemberRecord = { id, peerUrls, isLearner, name: '', clientUrls: [] }
    const type = isLearner
      ? ConfChangeType.ConfChangeAddLearnerNode
      : ConfChangeType.ConfChangeAddNode
    const change = { type, node_id: id, context: Buffer.from(encodeMember(member)) }
    membership.check({ ...change, id: 0n })
    if (transport === undefined) throw new EtcdError('unhealthy')
    if (isLearner && membership.learnerCount > 0) await this.#checkSeveralLearnersSupported()
    if (isStrict) {
      if (!isLearner) this.#checkStartedQuorumForAdd()
      this.#checkConnectedQuorumForAdd()
    }
    return { member, members: await this.#propose(change, caller) }
  }

  /**
   * Removes a member, and returns the remaining members.
   * @throws EtcdError
   */
  async remove(id: bigint, caller?: Caller): Promise<MemberRecord[]> {
    const { membership, isStrict } = this.#deps
    const change = { type: ConfChangeType.ConfChangeRemoveNode, node_id: id }
    membership.check({ ...change, id: 0n })
    if (isStrict && membership.member(id)?.isLearner === false) this.#checkQuorumForRemove(id)
    return this.#propose(change, caller)
  }

  /**
   * Changes the peer URLs of a member. It validates the URLs, which etcd leaves to its clients.
   * @throws EtcdError
   */
  async update(id: bigint, urls: readonly string[], caller?: Caller): Promise<MemberRecord[]> {
    const { membership } = this.#deps
    const peerUrls = normalizePeerUrls(urls)
    // etcd members replace `isLearner` together with the URLs.
    const isLearner = membership.member(id)?.isLearner ?? false
    const partialMember: MemberRecord = { id, peerUrls, isLearner, name: '', clientUrls: [] }
    const type = ConfChangeType.ConfChangeUpdateNode
    const change = { type, node_id: id, context: Buffer.from(encodeMember(partialMember)) }
    membership.check({ ...change, id: 0n })
    return this.#propose(change, caller)
  }

  /**
   * Promotes a learner. Only the leader knows the learner's progress, so other members forward the
   * request to it, with the `token` by which the leader checks that the caller is root.
   * @throws EtcdError
   */
  async promote(
    id: bigint,
    { caller, token }: { caller?: Caller; token?: string | undefined } = {},
  ): Promise<MemberRecord[]> {
    const { membership, node, memberId, isStrict } = this.#deps
    if (node.leader !== memberId) return this.#forwardPromotion(id, token)
    const partialMember: MemberRecord = {
      id,
      peerUrls: [],
      isLearner: false,
      name: '',
      clientUrls: [],
    }
    const type = ConfChangeType.ConfChangeAddNode
    const context = Buffer.from(encodeMember(partialMember, { promote: true }))
    const change = { type, node_id: id, context }
    membership.check({ ...change, id: 0n })
    this.#checkInSync(id)
    const { started, voters } = this.#countStarted(this.#voters())
    if (isStrict && started + 1 < quorumSize(voters + 1))
      throw new EtcdError('memberNotEnoughStarted')
    return this.#propose(change, caller)
  }

  /**
   * Tries the leader's URLs and the forms of the token in order, until the leader makes a decision.
   * etcd responds to a token that it does not know with an unspecific error.
   */
  async #forwardPromotion(id: bigint, token: string | undefined): Promise<MemberRecord[]> {
    const { membership, node, tokens, peerRequestOptions } = this.#deps
    const tokenForms = token === undefined ? [undefined] : tokens.equivalents(token)
    let failure: Error = new EtcdError('noLeader')
    for (const url of membership.member(node.leader)?.peerUrls ?? []) {
      for (const tokenForm of tokenForms) {
        try {
          return await promoteMember(url, id, { ...peerRequestOptions, token: tokenForm })
        } catch (error) {
          if (error instanceof EtcdError) throw error
          failure = new RpcError(
            Status.unknown,
            `cannot forward the promotion to the leader at ${url}: ${errorMessage(error)}; ` +
              'send the request directly to the leader',
          )
        }
      }
    }
    throw failure
  }

  async #propose(
    change: Parameters<Proposer['proposeConfChange']>[0],
    caller: Caller,
  ): Promise<MemberRecord[]> {
    const outcome = await this.#deps.proposer.proposeConfChange(change, { caller })
    if (outcome.kind !== 'members')
      throw new Error(`internal error: ${outcome.kind} is not the outcome of a membership change`)
    return outcome.members
  }

  async #checkSeveralLearnersSupported(): Promise<void> {
    const { version } = await this.#deps.oldestMember.find()
    if (compareVersions(version, firstVersionWithSeveralLearners) >= 0) return
    throw new RpcError(
      Status.failedPrecondition,
      'cannot add a second learner while the cluster version is below 3.6, because older members ' +
        'would reject it; promote or remove the first learner',
    )
  }

  #checkInSync(id: bigint): void {
    const { progress, id: localId } = this.#deps.node.status()
    const learnerMatch = progress.get(id)?.match ?? 0
    const leaderMatch = progress.get(localId)?.match ?? 0
    if (learnerMatch < leaderMatch * promotionMatchRatio) throw new EtcdError('learnerNotReady')
  }

  /**
   * Checks that the started voters are a quorum after a voter is added. A single member may add a
   * second one, although one of two is not a quorum.
   */
  #checkStartedQuorumForAdd(): void {
    const { started, voters } = this.#countStarted(this.#voters())
    if (started === 1 && voters === 1) return
    if (started < quorumSize(voters + 1)) throw new EtcdError('memberNotEnoughStarted')
  }

  #checkConnectedQuorumForAdd(): void {
    const voters = this.#voters()
    if (voters.length === 1) return
    if (this.#countConnected(voters) < quorumSize(voters.length + 1))
      throw new EtcdError('unhealthy')
  }

  /**
   * Checks that a quorum remains after the voter `id` is removed. First, enough of the remaining
   * voters must have started. Second, enough voters must have been connected for
   * `healthIntervalMs`, so a running voter usually cannot be removed in the first seconds after a
   * start. The second check is skipped if the voter `id` is a peer that is not connected.
   */
  #checkQuorumForRemove(id: bigint): void {
    const { memberId, transport } = this.#deps
    const voters = this.#voters()
    const { started, voters: remainingVoters } = this.#countStarted(
      voters.filter((voter) => voter.id !== id),
    )
    if (started < quorumSize(remainingVoters)) throw new EtcdError('memberNotEnoughStarted')
    if (id !== memberId && transport?.activeSince(id) === undefined) return
    if (this.#countConnected(voters) - 1 < quorumSize(voters.length - 1)) {
      throw new EtcdError('unhealthy')
    }
  }

  #voters(): MemberRecord[] {
    return this.#deps.membership.list().filter(({ isLearner }) => !isLearner)
  }

  #countStarted(members: readonly MemberRecord[]): { started: number; voters: number } {
    return { started: members.filter(({ name }) => name !== '').length, voters: members.length }
  }

  #countConnected(members: readonly MemberRecord[]): number {
    return members.filter(({ id }) => this.#isConnected(id)).length
  }

  #isConnected(id: bigint): boolean {
    const { memberId, transport, clock } = this.#deps
    if (id === memberId) return true
    const activeSinceMs = transport?.activeSince(id)
    return activeSinceMs !== undefined && clock.now() - activeSinceMs >= healthIntervalMs
  }
}

function normalizePeerUrls(urls: readonly string[]): string[] {
  if (urls.length === 0) throw new EtcdError('memberBadUrls')
  try {
    return urls.map((url) => parseMemberUrl(url).text)
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    throw new EtcdError('memberBadUrls', { cause: error })
  }
}
