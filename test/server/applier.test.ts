// Tests how the applier handles committed entries: membership changes, both when first applied and
// when replayed after a restart, and entries whose request ID matches a different pending local
// request.
import { expect, test } from 'vitest'
import { silentLog } from '../../src/platform/log.js'
import { systemRandom as random } from '../../src/platform/random.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { ConfChange, type Entry, EntryType } from '../../src/protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../src/protocol/etcd/gen/raft_internal.js'
import { PutRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { Applier, type ApplierDeps, type Outcome } from '../../src/server/apply.js'
import { Membership } from '../../src/server/membership/membership.js'
import { MemberStats } from '../../src/server/metrics/member-stats.js'
import { encodeLogEntry, requestField } from '../../src/server/proposer.js'
import { RequestWait } from '../../src/server/wait.js'
import { createAppliedState } from '../../src/storage/apply/state.js'
import { PasswordHasher } from '../../src/storage/auth/password.js'
import { SimpleTokens } from '../../src/storage/auth/token.js'
import { addMemberConfChange } from '../../src/storage/initial-cluster.js'

const url = 'http://127.0.0.1:2380'
const member = (id: bigint) => ({
  id,
  peerUrls: [url],
  isLearner: false,
  name: '',
  clientUrls: [],
})

/** The second member has the same URL as the first, so every member rejects that change. */
const entries: Entry[] = [1n, 2n].map((id, at) => ({
  Type: EntryType.EntryConfChange,
  Term: 1,
  Index: at + 1,
  Data: Buffer.from(ConfChange.encode(addMemberConfChange(0n, member(id))).finish()),
}))

/**
 * Returns the node IDs passed to Raft by an applier whose state already includes everything up to
 * `index`.
 */
function confChangeNodeIds(membership: Membership, index: number): bigint[] {
  const ids: bigint[] = []
  const deps: Partial<ApplierDeps> = {
    membership,
    wait: new RequestWait<Outcome>(),
    applyConfChange: ({ node_id }) => ids.push(node_id),
    onConfChange: () => {},
    stats: new MemberStats({ clock: systemClock, log: silentLog }, 100),
    slow: { applyThresholdMs: Number.POSITIVE_INFINITY, onApplied: () => {} },
  }
  // This log contains only membership changes, so the other dependencies are never used.
  const applier = new Applier(deps as ApplierDeps, { index, term: 1 }, new Membership(9n))
  applier.apply(entries)
  return ids
}

test('a rejected membership change reaches Raft as a no-op, also after a restart', () => {
  const membership = new Membership(9n)
  expect(confChangeNodeIds(membership, 0)).toEqual([1n, 0n])
  expect(membership.list().map(({ id }) => id)).toEqual([1n])
  expect(confChangeNodeIds(membership, 2)).toEqual([1n, 0n])
  expect(membership.list().map(({ id }) => id)).toEqual([1n])
})

test('an entry is applied from its own bytes even if a local request with the same ID is pending', async () => {
  const wait = new RequestWait<Outcome>()
  const machine = { clock: systemClock, random, log: silentLog }
  const tokens = new SimpleTokens(machine, 60)
  const deps: Partial<ApplierDeps> = {
    ...createAppliedState({
      ...machine,
      minTtlSeconds: 2,
      passwords: new PasswordHasher(4, random),
      tokens,
    }),
    wait,
    onGrown: () => {},
    checkMemory: () => {},
    stats: new MemberStats(machine, 100),
    slow: { applyThresholdMs: Number.POSITIVE_INFINITY, onApplied: () => {} },
  }
  const applier = new Applier(deps as ApplierDeps, { index: 0, term: 1 }, new Membership(9n))
  const put = (key: string) => PutRequest.fromPartial({ key: Buffer.from(key) })
  const entry = (id: bigint, key: string): Buffer =>
    encodeLogEntry(
      { id, identity: undefined },
      requestField.put,
      PutRequest.encode(put(key)).finish(),
    )
  const data = entry(1n, 'mine')
  const request = InternalRaftRequest.fromPartial({ put: put('mine') })
  const outcomes = [1n, 2n].map((id) => wait.register(id, 0, { data, request }))
  for (const [at, Data] of [data, entry(2n, 'theirs')].entries()) {
    applier.apply([{ Type: EntryType.EntryNormal, Term: 1, Index: at + 1, Data }])
  }
  await Promise.all(outcomes)
  const { items } = deps.store?.range(Buffer.from('a'), Buffer.from('z')) ?? { items: [] }
  expect(items.map(({ keyText }) => keyText)).toEqual(['mine', 'theirs'])
})
