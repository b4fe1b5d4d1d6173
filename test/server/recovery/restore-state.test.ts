// Tests loading the leader's database into a member that has been serving requests. Nothing of the
// member's earlier state may remain, including what it has derived from that state.
import { expect, test } from 'vitest'
import { systemRandom as random } from '../../../src/platform/random.js'
import { Permission_Type as PermissionType } from '../../../src/protocol/etcd/gen/auth.js'
import { AlarmType } from '../../../src/protocol/etcd/gen/rpc.js'
import { Membership } from '../../../src/server/membership/membership.js'
import { captureBuckets, type MemberState } from '../../../src/server/recovery/checkpoint.js'
import { restoreState } from '../../../src/server/recovery/restore-state.js'
import { createAppliedState } from '../../../src/storage/apply/state.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import type { AuthStore } from '../../../src/storage/auth/store.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { createDatabase } from '../../../src/storage/bbolt/writer.js'
import { WatchHub } from '../../../src/storage/mvcc/watch-hub.js'
import type { MemberRecord } from '../../../src/storage/schema.js'
import { createManualClock, type ManualClock } from '../../support/clocks/manual-clock.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'

type State = MemberState & { clock: ManualClock }

const keys = ['a', 'b', 'c'].map((key) => Buffer.from(key))
const onlyKey = (key: string) => ({ key: Buffer.from(key), end: Buffer.alloc(0) })
const noSpace = { memberId: 1n, alarm: AlarmType.NOSPACE }
const longTtlSeconds = 3600

const member = (id: bigint): MemberRecord => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  clientUrls: [`http://m${id}:2379`],
  isLearner: false,
})

function put({ store, lessor }: State, key: string, lease = 0n): void {
  const txn = store.begin()
  txn.put(Buffer.from(key), Buffer.from(`after ${store.revision}`), lease)
  txn.end()
  lessor.attach(lease, Buffer.from(key))
}

function addUser(auth: AuthStore, name: string, hash = 'hash'): void {
  auth.addUser({ name, password: Buffer.from(hash), noPassword: false })
}

function grant(auth: AuthStore, name: string): void {
  const { key, end } = onlyKey(name)
  auth.grantPermission('writer', { permType: PermissionType.READWRITE, key, range_end: end })
}

/** Returns the state that the leader and the member share before the member falls behind. */
function createUsedState(): State {
  const clock = createManualClock()
  const tokens = new SimpleTokens({ clock, random }, longTtlSeconds)
  const passwords = new PasswordHasher(4, random)
  const applied = createAppliedState({ clock, minTtlSeconds: 1, tokens, passwords })
  const { store, lessor, auth, alarms } = applied
  const membership = new Membership(1n)
  const state = { ...applied, clock, membership, hub: new WatchHub(store) }
  lessor.grant(1n, longTtlSeconds)
  put(state, 'a')
  put(state, 'a')
  put(state, 'b', 1n)
  auth.addRole('writer')
  grant(auth, 'a')
  for (const user of ['root', 'alice']) addUser(auth, user)
  auth.grantRole('root', 'root')
  auth.grantRole('alice', 'writer')
  auth.enable()
  for (const user of auth.userNames()) auth.logIn({ user, tokenPrefix: user, index: 1 })
  alarms.activate(noSpace)
  membership.restore([member(1n), member(2n)], [9n])
  membership.agreedVersion = '3.6.0'
  return state
}

function mayAliceWrite(auth: AuthStore, key: Buffer): boolean {
  try {
    auth.checkAccess({ user: 'alice', revision: auth.revision }, 'write', onlyKey(`${key}`))
    return true
  } catch {
    return false
  }
}

/** Reads every part of the state, which also fills its caches. */
const observe = ({ store, lessor, auth, alarms, membership }: State) => ({
  keys: [store.revision, store.keyCount, keys.map((key) => store.get(key)?.main)],
  history: [...store.records()].map(({ encoded }) => encoded.toString('hex')),
  compaction: [store.compactRevision, store.finishedCompactRevision],
  leases: lessor.records(),
  leasedKeys: lessor.leaseIds().map((id) => lessor.timeToLive(id)?.keys.map(String).sort()),
  authStatus: [auth.isEnabled, auth.revision],
  users: auth.records().users,
  roles: auth.records().roles,
  permissions: keys.map((key) => mayAliceWrite(auth, key)),
  tokens: ['root.1', 'alice.1'].map((token) => auth.tokens.identify(token, auth.revision)?.user),
  alarms: alarms.list(),
  members: membership.list(),
  removedMembers: membership.removedIds(),
  version: membership.agreedVersion,
  downgrade: membership.downgrade,
  memory: [lessor.memory, auth.memory],
})

async function install({ from, into }: { from: State; into: State }): Promise<void> {
  const files = new FakeFiles({ random: seededRandom(1) })
  const position = { index: 100, term: 2 }
  await createDatabase('/db', captureBuckets(from, position), { files })
  expect(await restoreState('/db', into, files)).toEqual(position)
}

const finishCompaction = ({ store }: State): unknown => [...store.compactionSteps()]

type Part = keyof ReturnType<typeof observe>

test.each<[part: Part, missed: string, change: (leader: State) => unknown]>([
  ['keys', 'a new key', (state) => put(state, 'c')],
  ['keys', 'a deletion', ({ lessor }) => lessor.revoke(1n)],
  ['history', 'a new value', (state) => put(state, 'a')],
  ['compaction', 'a running compaction', ({ store }) => store.compact(4)],
  [
    'compaction',
    'a compacted deletion',
    (state) => {
      state.lessor.revoke(1n)
      put(state, 'a')
      state.store.compact(state.store.revision)
      finishCompaction(state)
    },
  ],
  ['leases', 'a grant', ({ lessor }) => lessor.grant(2n, 60)],
  ['leases', 'a revocation', ({ lessor }) => lessor.revoke(1n)],
  ['leases', 'a checkpoint', ({ lessor }) => lessor.checkpoint({ id: 1n, remainingTtlSeconds: 9 })],
  ['leasedKeys', 'an attached key', (state) => put(state, 'a', 1n)],
  ['leasedKeys', 'a detached key', (state) => put(state, 'b')],
  ['authStatus', '`auth disable`', ({ auth }) => auth.disable()],
  ['users', 'a new user', ({ auth }) => addUser(auth, 'bob')],
  ['users', 'a deleted user', ({ auth }) => auth.deleteUser('alice')],
  ['roles', 'a new role', ({ auth }) => auth.addRole('reader')],
  ['roles', 'a deleted role', ({ auth }) => auth.deleteRole('writer')],
  ['permissions', 'a grant', ({ auth }) => grant(auth, 'b')],
  ['permissions', 'a revocation', ({ auth }) => auth.revokePermission('writer', onlyKey('a'))],
  ['permissions', 'a revoked role', ({ auth }) => auth.revokeRole('alice', 'writer')],
  ['tokens', 'a new password', ({ auth }) => auth.changePassword('alice', Buffer.from('other'))],
  [
    'tokens',
    'another user with the same name',
    ({ auth }) => {
      auth.deleteUser('alice')
      addUser(auth, 'alice', 'other')
    },
  ],
  ['alarms', 'an alarm', ({ alarms }) => alarms.activate({ ...noSpace, memberId: 2n })],
  ['alarms', '`alarm disarm`', ({ alarms }) => alarms.deactivate(noSpace)],
  ['members', 'a replacement', (state) => setMembers(state, [1n, 3n], { removed: [2n, 9n] })],
  ['removedMembers', 'another list', (state) => setMembers(state, [1n, 2n], { removed: [8n] })],
  ['version', 'an upgrade', ({ membership }) => (membership.agreedVersion = '3.7.0')],
  [
    'downgrade',
    '`downgrade enable`',
    ({ membership }) => (membership.downgrade = { enabled: true, targetVersion: '3.5.0' }),
  ],
])('%s: a member that missed %s equals the leader', async (part, _, change) => {
  const leader = createUsedState()
  const follower = createUsedState()
  const before = observe(follower)
  change(leader)
  await install({ from: leader, into: follower })
  for (const state of [leader, follower]) finishCompaction(state)
  const after = observe(follower)
  expect(after).toEqual(observe(leader))
  expect(after[part]).not.toEqual(before[part])
})

/** Uses a new `Membership`, so that a fault of `restore()` does not affect the leader too. */
function setMembers(state: State, ids: bigint[], { removed }: { removed: bigint[] }): void {
  state.membership = new Membership(1n)
  state.membership.restore(ids.map(member), removed)
}

test('a former leader forgets the expiry of a revoked lease, and ends its renewal', async () => {
  const leader = createUsedState()
  const former = createUsedState()
  former.lessor.promote(0)
  former.clock.advance(longTtlSeconds * 1000)
  const renewals: unknown[] = []
  void former.lessor.renew(1n).then((ttl) => renewals.push(ttl))
  leader.lessor.revoke(1n)
  await install({ from: leader, into: former })
  expect(renewals).toEqual([undefined])
  expect(former.lessor.takeExpired()).toEqual([])
})

test('the listeners of the store, such as the watchers, learn where to resume', async () => {
  const leader = createUsedState()
  const follower = createUsedState()
  const revisions: number[] = []
  follower.store.onRestored((previous) => revisions.push(previous, follower.store.revision))
  put(leader, 'c')
  await install({ from: leader, into: follower })
  expect(revisions).toEqual([4, 5])
})
