// Tests the contract between `RawNode`, the Raft core, and its driver, which saves, sends and
// applies each `Ready`. The golden scripts test the protocol between members.
import { expect, test } from 'vitest'
import {
  ConfChange,
  ConfChangeType,
  ConfState,
  type Entry,
  EntryType,
  Message,
  MessageType,
} from '../../../src/protocol/etcd/gen/raft.js'
import { type RaftConfig, RawNode, type Ready } from '../../../src/server/raft/raw-node.js'
import { waitingReadsMax } from '../../../src/server/raft/read-only.js'
import { MemoryStorage } from '../../../src/server/raft/storage.js'

const confStateOf = (...voters: bigint[]) => ConfState.fromPartial({ voters })

function createStorage(...voters: bigint[]): MemoryStorage {
  const storage = new MemoryStorage()
  storage.applySnapshot({ metadata: { conf_state: confStateOf(...voters), index: 1, term: 1 } })
  storage.setHardState({ term: 1, vote: 0n, commit: 1 })
  return storage
}

const createNode = (storage: MemoryStorage, settings: Partial<RaftConfig> = {}): RawNode =>
  new RawNode({
    id: 1n,
    electionTicks: 10,
    heartbeatTicks: 1,
    storage,
    applied: 0,
    messageBytesMax: 1 << 20,
    inflightMax: 512,
    checkQuorum: true,
    preVote: true,
    random: () => 0,
    ...settings,
  })

/** Saves, applies and advances one `Ready`, as a driver does. */
function drive(node: RawNode, storage: MemoryStorage): Ready {
  const ready = node.ready()
  if (ready.snapshot) storage.applySnapshot(ready.snapshot)
  storage.append(ready.entries)
  if (ready.hardState) storage.setHardState(ready.hardState)
  for (const { Type, Data } of ready.committedEntries) {
    if (Type === EntryType.EntryConfChange)
      node.applyConfChange(ConfChange.decode(Data ?? Buffer.alloc(0)))
  }
  node.advance(ready)
  return ready
}

function driveAll(node: RawNode, storage: MemoryStorage): Ready[] {
  const readies: Ready[] = []
  while (node.hasReady()) readies.push(drive(node, storage))
  return readies
}

const message = (fields: Partial<Message> & { type: MessageType }): Message => ({
  ...Message.fromPartial({ to: 1n, from: 2n }),
  ...fields,
})

const dataOf = (entries: readonly Entry[]): string[] =>
  entries.map(({ Data }) => String(Data ?? ''))

/** Returns the leader of a three-member cluster that has committed an entry of its term. */
function leaderOfThree(settings: Partial<RaftConfig> = {}): {
  node: RawNode
  storage: MemoryStorage
} {
  const storage = createStorage(1n, 2n, 3n)
  const node = createNode(storage, { preVote: false, ...settings })
  node.campaign()
  driveAll(node, storage)
  node.step(message({ type: MessageType.MsgVoteResp, term: 2 }))
  driveAll(node, storage)
  node.step(message({ type: MessageType.MsgAppResp, term: 2, index: 2 }))
  driveAll(node, storage)
  expect(node.status()).toMatchObject({ role: 'leader', term: 2, commit: 2, applied: 2 })
  return { node, storage }
}

test('a single-member cluster elects itself and commits a proposal only after it is saved', () => {
  const storage = createStorage(1n)
  const node = createNode(storage)
  for (let ticks = 0; ticks < 10; ticks++) node.tick()
  driveAll(node, storage)
  expect(node.status()).toMatchObject({ role: 'leader', term: 2, vote: 1n, commit: 2, applied: 2 })
  expect(node.propose(Buffer.from('a'))).toBe(true)
  const first = node.ready()
  expect(dataOf(first.entries)).toEqual(['a'])
  expect([first.mustSync, first.committedEntries, node.status().commit]).toEqual([true, [], 2])
  storage.append(first.entries)
  node.advance(first)
  expect(node.status().commit).toBe(3)
  const second = drive(node, storage)
  expect(dataOf(second.committedEntries)).toEqual(['a'])
  expect([second.mustSync, second.hardState?.commit]).toEqual([false, 3])
  expect([node.status().applied, node.hasReady()]).toEqual([3, false])
})

test('a candidate counts its own vote only after it is saved', () => {
  const storage = createStorage(1n)
  const node = createNode(storage, { preVote: false })
  node.campaign()
  const ready = node.ready()
  expect(ready.hardState).toEqual({ term: 2, vote: 1n, commit: 1 })
  expect(ready.mustSync).toBe(true)
  expect(node.status().role).toBe('candidate')
  node.advance(ready)
  expect(node.status().role).toBe('leader')
})

test('a vote that was saved for an abandoned campaign does not count for the next', () => {
  const storage = createStorage(1n, 2n)
  const node = createNode(storage, { preVote: false })
  node.campaign()
  const ready = node.ready()
  // This moves the node to term 9.
  node.step(message({ type: MessageType.MsgVoteResp, term: 9, reject: true }))
  node.campaign()
  expect(node.status()).toMatchObject({ role: 'candidate', term: 10 })
  node.advance(ready)
  node.step(message({ type: MessageType.MsgVoteResp, term: 10 }))
  // It has one of two votes, because its own vote for term 10 is not yet on disk.
  expect(node.status().role).toBe('candidate')
  drive(node, storage)
  expect(node.status().role).toBe('leader')
})

test('skipWait() leaves time to receive a heartbeat, which restores the full election timeout', () => {
  const storage = createStorage(1n, 2n, 3n)
  const node = createNode(storage, { preVote: false, electionTicks: 10, random: () => 0 })
  const rolesAfter = (ticks: number) =>
    Array.from({ length: ticks }, () => {
      node.tick()
      return node.role
    })
  node.fastForwardElection()
  node.tick()
  node.step(message({ type: MessageType.MsgHeartbeat, term: 1 }))
  expect(rolesAfter(9)).toEqual(Array(9).fill('follower'))
  node.fastForwardElection()
  expect(rolesAfter(2)).toEqual(['follower', 'candidate'])
})

test('calls between ready() and advance() take effect in the next Ready', () => {
  const { node, storage } = leaderOfThree()
  node.propose(Buffer.from('a'))
  const first = node.ready()
  node.propose(Buffer.from('b'))
  expect(node.hasReady()).toBe(false)
  expect(() => node.ready()).toThrow('before the last Ready was advanced')
  storage.append(first.entries)
  node.advance(first)
  expect(() => node.advance(first)).toThrow('another Ready')
  const second = drive(node, storage)
  expect([dataOf(first.entries), dataOf(second.entries)]).toEqual([['a'], ['b']])
})

test('entries committed during an outstanding Ready can be taken early, up to a membership change', () => {
  const { node, storage } = leaderOfThree()
  node.propose(Buffer.from('a'))
  node.proposeConfChange({ id: 1n, type: ConfChangeType.ConfChangeAddNode, node_id: 4n })
  driveAll(node, storage)
  node.propose(Buffer.from('b'))
  const outstanding = node.ready()
  const before = node.status().applied
  node.step(message({ type: MessageType.MsgAppResp, term: 2, index: 5 }))
  const { committedEntries, hardState } = node.takeCommitted()
  expect(dataOf(committedEntries).at(-1)).toBe('a')
  expect(committedEntries[0]?.Index).toBe(before + 1)
  expect(hardState).toEqual({ term: 2, vote: 1n, commit: 3 })
  expect(node.takeCommitted().committedEntries).toEqual([])
  storage.append(outstanding.entries)
  node.advance(outstanding)
  expect(node.ready().committedEntries.map(({ Index }) => Index)).toEqual([4, 5])
})

test('the saved commit index never decreases', () => {
  // Each `Ready` has only one entry to apply, but reports the full commit index.
  const { node, storage } = leaderOfThree({ messageBytesMax: 1 })
  for (const data of ['a', 'b', 'c']) node.propose(Buffer.from(data))
  driveAll(node, storage)
  node.step(message({ type: MessageType.MsgAppResp, term: 2, index: 5 }))
  const outstanding = node.ready()
  expect([dataOf(outstanding.committedEntries), outstanding.hardState?.commit]).toEqual([['a'], 5])
  const { committedEntries, hardState } = node.takeCommitted()
  expect([dataOf(committedEntries), hardState]).toEqual([['b'], undefined])
})

test('a batch of proposals is sent in one append to each member', () => {
  const { node, storage } = leaderOfThree()
  for (const data of ['a', 'b', 'c']) node.propose(Buffer.from(data))
  const { messages, entries } = drive(node, storage)
  expect(dataOf(entries)).toEqual(['a', 'b', 'c'])
  const sent = messages.map(({ to, type, entries: all }) => [to, type, dataOf(all).join('')])
  // Member 3 has never responded, so the probe with the leader's first entry is still outstanding.
  expect(sent).toEqual([[2n, MessageType.MsgApp, 'abc']])
})

test('an append response is in the same Ready as the entries that it acknowledges', () => {
  const storage = createStorage(1n, 2n, 3n)
  const node = createNode(storage)
  const entry = { Type: EntryType.EntryNormal, Term: 4, Index: 2, Data: Buffer.from('a') }
  const fields = { type: MessageType.MsgApp, term: 4, logTerm: 1, index: 1, commit: 2 }
  node.step(message({ ...fields, entries: [entry] }))
  const ready = node.ready()
  expect(ready.hardState).toEqual({ term: 4, vote: 0n, commit: 2 })
  expect(ready.messages).toMatchObject([
    { type: MessageType.MsgAppResp, to: 2n, term: 4, index: 2 },
  ])
  // The entry is committed, but it is not stable on this member until this `Ready` is saved.
  expect([dataOf(ready.entries), ready.committedEntries, ready.mustSync]).toEqual([['a'], [], true])
  storage.append(ready.entries)
  node.advance(ready)
  expect(dataOf(node.ready().committedEntries)).toEqual(['a'])
})

test('a vote is saved even if its term has already been saved', () => {
  const storage = createStorage(1n, 2n, 3n)
  const node = createNode(storage)
  const fields = { type: MessageType.MsgVote, term: 5 }
  // The log of this candidate is too short.
  node.step(message({ ...fields, from: 2n, logTerm: 0, index: 0 }))
  expect(drive(node, storage).hardState).toEqual({ term: 5, vote: 0n, commit: 1 })
  node.step(message({ ...fields, from: 3n, logTerm: 1, index: 1 }))
  const { hardState, mustSync, messages } = drive(node, storage)
  expect([hardState, mustSync]).toEqual([{ term: 5, vote: 3n, commit: 1 }, true])
  expect(messages).toMatchObject([{ type: MessageType.MsgVoteResp, to: 3n, reject: false }])
})

test('the entries written at bootstrap are applied first and define the membership', () => {
  const storage = new MemoryStorage()
  const ids = [0x11n, 0x1n, 0x8e9e05c52164694dn]
  storage.append(
    ids.map((node_id, at) => {
      const change = { id: 0n, type: ConfChangeType.ConfChangeAddNode, node_id }
      const Data = Buffer.from(ConfChange.encode(change).finish())
      return { Type: EntryType.EntryConfChange, Term: 1, Index: at + 1, Data }
    }),
  )
  storage.setHardState({ term: 1, vote: 0n, commit: 3 })
  const node = createNode(storage, { preVote: false })
  node.campaign() // This must have no effect, because the node may not be a member.
  expect(node.status().role).toBe('follower')
  const [first] = driveAll(node, storage)
  expect(first?.committedEntries.map(({ Index }) => Index)).toEqual([1, 2, 3])
  node.campaign()
  const { messages } = drive(node, storage)
  expect(messages.map(({ to, term, index }) => [to, term, index])).toEqual([
    [0x11n, 2, 3],
    [0x8e9e05c52164694dn, 2, 3],
  ])
})

test('a member with a committed but unapplied membership change does not campaign', () => {
  const storage = createStorage(1n, 2n)
  const change = { id: 0n, type: ConfChangeType.ConfChangeRemoveNode, node_id: 1n }
  const Data = Buffer.from(ConfChange.encode(change).finish())
  storage.append([{ Type: EntryType.EntryConfChange, Term: 1, Index: 2, Data }])
  storage.setHardState({ term: 1, vote: 0n, commit: 2 })
  const node = createNode(storage)
  for (let ticks = 0; ticks < 40; ticks++) node.tick()
  expect(node.status().role).toBe('follower')
  driveAll(node, storage) // The node is no longer a member after this.
  for (let ticks = 0; ticks < 40; ticks++) node.tick()
  expect(node.hasReady()).toBe(false)
})

test('a restart resumes from the saved state and applies nothing twice', () => {
  const { node, storage } = leaderOfThree()
  node.propose(Buffer.from('a'))
  driveAll(node, storage)
  const restarted = createNode(storage, { applied: 2 })
  const { term, vote, role, commit, applied } = restarted.status()
  expect({ term, vote, role, commit, applied }).toEqual({
    term: 2,
    vote: 1n,
    role: 'follower',
    commit: 2,
    applied: 2,
  })
  expect(restarted.hasReady()).toBe(false)
  // The node voted for itself in term 2, so it rejects other candidates in that term.
  restarted.step(message({ type: MessageType.MsgVote, term: 2, logTerm: 9, index: 9 }))
  expect(drive(restarted, storage).messages).toMatchObject([{ reject: true, term: 2 }])
})

test('a commit index below the applied index is raised and saved again', () => {
  const storage = createStorage(1n)
  storage.append([{ Type: EntryType.EntryNormal, Term: 1, Index: 2, Data: Buffer.from('a') }])
  const node = createNode(storage, { applied: 2 })
  const ready = drive(node, storage)
  expect([ready.hardState?.commit, ready.committedEntries]).toEqual([2, []])
})

test('committed entries are delivered in batches, and none is lost', () => {
  const storage = createStorage(1n)
  const node = createNode(storage, { messageBytesMax: 40 })
  node.campaign()
  driveAll(node, storage)
  for (const data of ['a', 'b', 'c', 'd', 'e']) node.propose(Buffer.from(data))
  const batches = driveAll(node, storage).map(({ committedEntries }) => dataOf(committedEntries))
  expect(batches.filter((each) => each.length > 0)).toEqual([['a', 'b'], ['c', 'd'], ['e']])
})

test('a proposal is dropped without a leader and forwarded with one', () => {
  const storage = createStorage(1n, 2n, 3n)
  const node = createNode(storage)
  expect(node.propose(Buffer.from('a'))).toBe(false)
  node.readIndex(Buffer.from('r'))
  expect(node.hasReady()).toBe(false)
  node.step(message({ type: MessageType.MsgHeartbeat, term: 4 }))
  expect(node.propose(Buffer.from('a'))).toBe(true)
  node.readIndex(Buffer.from('r'))
  const { messages } = drive(node, storage)
  // The leader of any term may serve the read, but only this term's may append the proposal.
  expect(messages.slice(1)).toMatchObject([
    { type: MessageType.MsgProp, from: 1n, to: 2n, term: 4, entries: [{ Data: Buffer.from('a') }] },
    {
      type: MessageType.MsgReadIndex,
      from: 1n,
      to: 2n,
      term: 0,
      entries: [{ Data: Buffer.from('r') }],
    },
  ])
  node.campaign()
  expect(node.propose(Buffer.from('a'))).toBe(false)
})

test('a leader drops proposals above the uncommitted size limit, but admits a first one of any size', () => {
  const storage = createStorage(1n)
  const node = createNode(storage, { uncommittedBytesMax: 10 })
  node.campaign()
  driveAll(node, storage)
  expect(node.propose(Buffer.alloc(100))).toBe(true)
  expect(node.propose(Buffer.alloc(1))).toBe(false)
  expect(node.propose(Buffer.alloc(0))).toBe(true)
  driveAll(node, storage)
  expect(node.propose(Buffer.alloc(1))).toBe(true)
})

test('messages that cannot come from another member are ignored', () => {
  const { node } = leaderOfThree()
  const before = node.status()
  const local = [
    MessageType.MsgHup,
    MessageType.MsgBeat,
    MessageType.MsgUnreachable,
    MessageType.MsgSnapStatus,
    MessageType.MsgCheckQuorum,
  ]
  for (const type of local) node.step(message({ type, term: 9 }))
  // This is a storage thread message of etcd 3.6, a type that tsctl does not define.
  const newer = 19 as MessageType
  node.step(message({ type: newer, term: 9 }))
  // This is a link heartbeat of the transport.
  node.step(message({ type: MessageType.MsgHeartbeat, term: 9, from: 0n }))
  // This message comes from the node itself.
  node.step(message({ type: MessageType.MsgVoteResp, term: 9, from: 1n }))
  // This message comes from an unknown member.
  node.step(message({ type: MessageType.MsgAppResp, term: 9, from: 77n }))
  expect(node.status()).toEqual(before)
  expect(node.hasReady()).toBe(false)
})

test('a message that requires a term but has none is ignored', () => {
  const node = createNode(createStorage(1n, 2n, 3n))
  for (const type of [MessageType.MsgApp, MessageType.MsgHeartbeat, MessageType.MsgTimeoutNow]) {
    node.step(message({ type, logTerm: 1, index: 1, commit: 1 }))
  }
  expect(node.hasReady()).toBe(false)
})

test('a membership change for node 0 has no effect, and the next change is accepted', () => {
  const { node, storage } = leaderOfThree()
  const change = { id: 1n, type: ConfChangeType.ConfChangeAddNode, node_id: 4n }
  node.proposeConfChange(change)
  node.proposeConfChange({ ...change, node_id: 5n })
  const { entries } = drive(node, storage)
  // The second change was replaced with a normal entry, because the first had not been applied.
  expect(entries.map(({ Type }) => Type)).toEqual([
    EntryType.EntryConfChange,
    EntryType.EntryNormal,
  ])
  node.step(message({ type: MessageType.MsgAppResp, term: 2, index: 4 }))
  const ready = node.ready()
  expect(ready.committedEntries).toHaveLength(2)
  expect(node.applyConfChange({ ...change, node_id: 0n }).voters).toEqual([1n, 2n, 3n])
  node.advance(ready)
  node.proposeConfChange({ ...change, node_id: 6n })
  expect(drive(node, storage).entries[0]?.Type).toBe(EntryType.EntryConfChange)
})

test('a joint membership change, which would stop etcd, never enters the log', () => {
  const { node, storage } = leaderOfThree()
  const entry = { Type: EntryType.EntryConfChangeV2, Term: 0, Index: 0, Data: Buffer.from([1]) }
  node.step(message({ type: MessageType.MsgProp, entries: [entry] }))
  expect(drive(node, storage).entries).toMatchObject([
    { Type: EntryType.EntryNormal, Data: undefined },
  ])
})

test('a single voter does not serve reads before an entry of its term is committed', () => {
  // The commit index on disk may lag behind what the node acknowledged before it restarted.
  const storage = createStorage(1n)
  storage.append([{ Type: EntryType.EntryNormal, Term: 1, Index: 2, Data: Buffer.from('a') }])
  const node = createNode(storage, { preVote: false })
  node.campaign()
  drive(node, storage)
  expect(node.status()).toMatchObject({ role: 'leader', commit: 1 })
  node.readIndex(Buffer.from('r'))
  const reads = driveAll(node, storage).flatMap(({ readStates }) => readStates)
  expect(reads).toEqual([{ index: 3, context: Buffer.from('r') }])
  node.readIndex(Buffer.from('s'))
  expect(drive(node, storage).readStates).toEqual([{ index: 3, context: Buffer.from('s') }])
})

test('reads beyond the limit of pending reads are dropped', () => {
  const { node, storage } = leaderOfThree()
  for (let count = 0; count < waitingReadsMax + 5; count++) node.readIndex(Buffer.from('r'))
  const context = drive(node, storage).messages[0]?.context
  node.step(message({ type: MessageType.MsgHeartbeatResp, term: 2, context }))
  expect(drive(node, storage).readStates).toHaveLength(waitingReadsMax)
})

test('invalid settings are rejected', () => {
  const storage = createStorage(1n)
  expect(() => createNode(storage, { id: 0n })).toThrow('nobody')
  expect(() => createNode(storage, { heartbeatTicks: 10 })).toThrow('must exceed')
  expect(() => createNode(storage, { heartbeatTicks: 0 })).toThrow('must exceed')
  expect(() => createNode(storage, { inflightMax: 0 })).toThrow('a positive countMax')
})

test('the randomized election timeout is between one and two times the setting', () => {
  const limits: number[] = []
  const storage = createStorage(1n, 2n)
  const random = (limit: number): number => limits.push(limit) && 9
  const node = createNode(storage, { random, preVote: false })
  expect(limits).toEqual([10])
  for (let ticks = 0; ticks < 18; ticks++) node.tick()
  expect(node.status().role).toBe('follower')
  node.tick()
  expect(node.status().role).toBe('candidate')
})
