// applier.test.ts: membership changes out of the log, at first and again after a restart; and whose
// word counts for what an entry says.
import { expect, test } from 'vitest'
import { systemClock } from '../../src/platform/clock.js'
import { silentLog } from '../../src/platform/log.js'
import { systemRandom as random } from '../../src/platform/random.js'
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

/** The second one has the URL of the first, so every member refuses it. */
const entries: Entry[] = [1n, 2n].map((id, at) => ({
  Type: EntryType.EntryConfChange,
  Term: 1,
  Index: at + 1,
  Data: Buffer.from(ConfChange.encode(addMemberConfChange(0n, member(id))).finish()),
}))

/** Ids that raft was told of by an applier whose state contains everything up to `index`. */
function told(membership: Membership, index: number): bigint[] {
  const ids: bigint[] = []
  const parts: Partial<ApplierDeps> = {
    membership,
    wait: new RequestWait<Outcome>(),
    applyConfChange: ({ node_id }) => ids.push(node_id),
    onConfChange: () => {},
    stats: new MemberStats({ clock: systemClock, log: silentLog }, 100),
    slow: { applyThresholdMs: Number.POSITIVE_INFINITY, onApplied: () => {} },
  }
  // Nothing but membership changes comes out of this log, so the rest is never asked for.
  const applier = new Applier(parts as ApplierDeps, { index, term: 1 }, new Membership(9n))
  applier.apply(entries)
  return ids
}

test('a change that was refused reaches raft without effect, after a restart too', () => {
  const membership = new Membership(9n)
  expect(told(membership, 0)).toEqual([1n, 0n])
  expect(membership.list().map(({ id }) => id)).toEqual([1n])
  expect(told(membership, 2)).toEqual([1n, 0n])
  expect(membership.list().map(({ id }) => id)).toEqual([1n])
})

test('an entry does what its own bytes say, though a request with its id waits here', async () => {
  const wait = new RequestWait<Outcome>()
  const machine = { clock: systemClock, random, log: silentLog }
  const tokens = new SimpleTokens(machine, 60)
  const parts: Partial<ApplierDeps> = {
    ...createAppliedState({
      ...machine,
      minTtlSeconds: 2,
      passwords: new PasswordHasher(4, random),
      tokens,
    }),
    wait,
    onGrown: () => {},
    stats: new MemberStats(machine, 100),
    slow: { applyThresholdMs: Number.POSITIVE_INFINITY, onApplied: () => {} },
  }
  const applier = new Applier(parts as ApplierDeps, { index: 0, term: 1 }, new Membership(9n))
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
  const { items } = parts.store?.range(Buffer.from('a'), Buffer.from('z')) ?? { items: [] }
  expect(items.map(({ keyText }) => keyText)).toEqual(['mine', 'theirs'])
})
