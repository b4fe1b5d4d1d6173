// Tests how a member becomes ready: immediately if it is alone, and in a cluster once it has
// published its name and client URLs.
import { expect, test } from 'vitest'
import { silentLog } from '../../../src/platform/log.js'
import { EtcdError, type EtcdErrorCode } from '../../../src/protocol/etcd/rpc-errors.js'
import { Membership } from '../../../src/server/membership/membership.js'
import { Publication } from '../../../src/server/membership/publication.js'
import type { MemberRecord } from '../../../src/storage/schema.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const retryMs = 100
const urls = ['http://127.0.0.1:2379']

interface PendingProposal {
  way: 'propose' | 'proposeV2'
  succeed(): void
  reject(error: Error): void
}

/**
 * Sets up one member of a cluster of size `members`. Its proposals stay pending until the test
 * resolves or rejects them.
 */
function setUpPublication(members: number) {
  const membership = new Membership(1n)
  membership.restore(
    Array.from({ length: members }, (_, at) => member(at + 1)),
    [],
  )
  membership.agreedVersion = '3.7.0'
  const clock = createManualClock()
  const proposals: PendingProposal[] = []
  const recordAs = (way: PendingProposal['way']) => () =>
    new Promise<never>((resolve, reject) => {
      proposals.push({ way, succeed: () => resolve(undefined as never), reject })
    })
  const proposer = { propose: recordAs('propose'), proposeV2: recordAs('proposeV2') }
  const node = { isReadOnly: false }
  const publication = new Publication({
    node,
    memberId: 1n,
    name: 'm1',
    membership,
    proposer,
    clock,
    log: silentLog,
    retryMs,
    requestTimeoutMs: 7_000,
  })
  return { membership, node, clock, proposals, publication }
}

function member(id: number): MemberRecord {
  const peerUrls = [`http://127.0.0.1:${2380 + id}`]
  return { id: BigInt(id), peerUrls, isLearner: false, name: '', clientUrls: [] }
}

async function failLast(proposals: PendingProposal[], code: EtcdErrorCode): Promise<void> {
  proposals.at(-1)?.reject(new EtcdError(code))
  await new Promise(setImmediate)
}

test.each([
  ['3.7.0', 'propose'],
  ['3.5.0', 'proposeV2'],
  ['3.0.0', 'proposeV2'],
])('with cluster version %s, publishes through %s', (agreed, way) => {
  const { membership, proposals, publication } = setUpPublication(3)
  membership.agreedVersion = agreed
  publication.attempt(urls)
  expect(proposals.map((each) => each.way)).toEqual([way])
})

test('a lost publication is retried on a timer', async () => {
  const { proposals, clock, publication } = setUpPublication(3)
  publication.attempt(urls)
  await failLast(proposals, 'timeout')
  publication.attempt(urls)
  expect(proposals).toHaveLength(1)
  clock.advance(retryMs)
  expect(proposals).toHaveLength(2)
  await failLast(proposals, 'timeoutDueToLeaderFail')
  clock.advance(retryMs)
  expect(proposals).toHaveLength(3)
  expect(publication.isReady).toBe(false)
  proposals.at(-1)?.succeed()
  await publication.ready
  publication.attempt(urls)
  clock.advance(10 * retryMs)
  expect(proposals).toHaveLength(3)
})

test('a stopping member does not retry', async () => {
  const { proposals, clock, publication } = setUpPublication(3)
  publication.attempt(urls)
  await failLast(proposals, 'stopped')
  expect(clock.pending()).toEqual([])
})

test('a single member is ready immediately and publishes once another member joins', async () => {
  const { membership, proposals, publication } = setUpPublication(1)
  publication.attempt(urls)
  await publication.ready
  expect(membership.member(1n)).toMatchObject({ name: 'm1', clientUrls: urls })
  expect(proposals).toHaveLength(0)
  membership.restore([...membership.list(), member(2)], [])
  publication.attempt(urls)
  expect(proposals).toHaveLength(1)
})

test('a read-only member with a learner is ready immediately, and publishes when it can write', () => {
  const { node, proposals, publication } = setUpPublication(2)
  node.isReadOnly = true
  publication.attempt(urls)
  expect([publication.isReady, proposals.length]).toEqual([true, 0])
  node.isReadOnly = false
  publication.attempt(urls)
  expect(proposals).toHaveLength(1)
})
