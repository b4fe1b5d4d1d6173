// Tests lease renewals and TTL queries across leader changes. A leader's response is valid only
// while it still leads, and it may not yet know that it was replaced. A follower that forwards a
// client's request must retry while the leader changes. The other member responds over a real peer
// port.
import { describe, expect, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { LeaderLeases } from '../../src/server/leader-leases.js'
import { Lessor } from '../../src/storage/lease/lessor.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { startTestMember, type TestMember } from './peer/test-members.js'

const self = 1n
const other = 2n
const lease = 7n
const ttlSeconds = 60

/**
 * Creates a member with one lease. `confirm` simulates the outcome of the quorum round that
 * confirms leadership.
 */
function memberWith(options: {
  leader: bigint
  confirm?: (node: { leader: bigint }) => void
  end?: Pick<TestMember, 'url'>
  clock?: typeof systemClock
  isPrimary?: boolean
}) {
  const lessorClock = createManualClock()
  const lessor = new Lessor({ clock: lessorClock, minTtlSeconds: 1, deleteKeys: () => {} })
  lessor.grant(lease, ttlSeconds)
  if (options.isPrimary ?? true) lessor.promote(0)
  const node = {
    leader: options.leader,
    linearizable: async () => options.confirm?.(node),
  }
  const peerUrls = options.end === undefined ? [] : [options.end.url]
  const record = { id: other, peerUrls, isLearner: false, name: 'm2', clientUrls: [] }
  const leases = new LeaderLeases({
    memberId: self,
    lessor,
    store: { revision: 5 },
    writeCheckpoint: undefined,
    membership: { member: (id) => (id === other ? record : undefined) },
    node,
    clock: options.clock ?? systemClock,
    requestTimeoutMs: 5_000,
    electionTimeoutMs: 1_000,
    peerRequestOptions: {},
  })
  return { leases, node, lessor, lessorClock }
}

const neverAborted = new AbortController()

describe('a leader', () => {
  test('renews a lease after a quorum confirms its leadership', async () => {
    let rounds = 0
    const { leases } = memberWith({ leader: self, confirm: () => rounds++ })
    expect(await leases.renew(lease, neverAborted)).toBe(ttlSeconds)
    expect(await leases.timeToLive(lease, true, neverAborted)).toMatchObject({
      ttlSeconds,
      revision: 5,
    })
    expect(await leases.renew(8n, neverAborted)).toBeUndefined()
    expect(rounds).toBe(3)
  })

  test('confirms its leadership once for a batch, and waits for none of its leases', async () => {
    let rounds = 0
    const { leases, lessor, lessorClock } = memberWith({ leader: self, confirm: () => rounds++ })
    const [expired, checkpointed, missing] = [8n, 9n, 10n]
    lessor.grant(expired, 5)
    lessor.grant(checkpointed, 600)
    lessor.checkpoint({ id: checkpointed, remainingTtlSeconds: 300 })
    lessorClock.advance(10_000)
    const attempts = await leases.tryRenewAsLeader([expired, lease, checkpointed, missing])
    expect(attempts).toEqual(['mustWait', ttlSeconds, 'mustWait', undefined])
    expect(rounds).toBe(1)
    const remaining = [expired, lease, checkpointed].map((id) => lessor.timeToLive(id))
    expect(remaining.map((it) => it?.remainingSeconds)).toEqual([-1, ttlSeconds, 590])
  })

  test('that was replaced forwards the request to the new leader', async () => {
    await using end = await startTestMember({
      id: other,
      handlers: { renewLease: async () => 33, leaseTimeToLive: async () => undefined },
    })
    const confirm = (node: { leader: bigint }) => {
      node.leader = other
    }
    const { leases } = memberWith({ leader: self, confirm, end })
    await expect(leases.renewAsLeader(lease)).rejects.toEqual(new EtcdError('notLeader'))
    const { leases: batch } = memberWith({ leader: self, confirm, end })
    await expect(batch.tryRenewAsLeader([lease])).rejects.toEqual(new EtcdError('notLeader'))
    const { leases: more } = memberWith({ leader: self, confirm, end })
    expect(await more.renew(lease, neverAborted)).toBe(33)
    const { leases: again } = memberWith({ leader: self, confirm, end })
    expect(await again.timeToLive(lease, false, neverAborted)).toBeUndefined()
  })

  test('that cannot confirm its leadership returns a retryable error to other members', async () => {
    const confirm = () => {
      throw new EtcdError('timeout')
    }
    const { leases } = memberWith({ leader: self, confirm })
    const timeoutError = expect.objectContaining({ code: 'timeoutWaitAppliedIndex' })
    await expect(leases.renewAsLeader(lease)).rejects.toEqual(timeoutError)
    await expect(leases.timeToLiveAsLeader(lease)).rejects.toEqual(timeoutError)
  })

  test('reports an internal error immediately', async () => {
    const fault = new TypeError('a fault')
    const confirm = () => {
      throw fault
    }
    const { leases } = memberWith({ leader: self, confirm, clock: createManualClock() })
    await expect(leases.renew(lease, neverAborted)).rejects.toBe(fault)
    await expect(leases.timeToLive(lease, true, neverAborted)).rejects.toBe(fault)
  })

  test('rejects TTL queries and renewals until its lessor is primary', async () => {
    const { leases } = memberWith({ leader: self, isPrimary: false })
    await expect(leases.timeToLiveAsLeader(lease)).rejects.toEqual(new EtcdError('notLeader'))
    await expect(leases.renewAsLeader(lease)).rejects.toEqual(new EtcdError('notLeader'))
    await expect(leases.tryRenewAsLeader([lease])).rejects.toEqual(new EtcdError('notLeader'))
  })
})

describe('a follower', () => {
  test("retries until the leader's lessor is primary", async () => {
    const errors = [new EtcdError('notLeader'), new EtcdError('timeoutWaitAppliedIndex')]
    await using end = await startTestMember({
      id: other,
      handlers: {
        async renewLease() {
          const error = errors.shift()
          if (error !== undefined) throw error
          return ttlSeconds
        },
      },
    })
    const { leases } = memberWith({ leader: other, end })
    expect(await leases.renew(lease, neverAborted)).toBe(ttlSeconds)
    expect(errors).toEqual([])
  })

  test('waits for a leader until the request timeout or until the client cancels', async () => {
    const clock = createManualClock()
    const { leases } = memberWith({ leader: 0n, clock })
    const renewal = leases.renew(lease, neverAborted)
    const client = new AbortController()
    const canceledRenewal = leases.renew(lease, client)
    client.abort()
    for (let waitedMs = 0; waitedMs < 5_000; waitedMs += 50) {
      await new Promise(setImmediate)
      clock.advance(50)
    }
    await expect(renewal).rejects.toEqual(new EtcdError('noLeader'))
    expect(await canceledRenewal).toBeUndefined()
  })
})
