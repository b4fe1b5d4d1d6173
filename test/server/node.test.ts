// Tests `Node`, which drives the Raft core: what happens to proposals and reads while there is no
// leader, while a WAL save is slow, and while the disk is full. A request must never be proposed
// after its caller has received an error, because it would then take effect after it had failed.
import { describe, expect, test } from 'vitest'
import { createLineLog } from '../../src/platform/log.js'
import {
  ConfChangeType,
  ConfState,
  type Entry,
  EntryType,
  type HardState,
  Message,
  MessageType,
} from '../../src/protocol/etcd/gen/raft.js'
import type { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { Node, type NodeDeps } from '../../src/server/node.js'
import { RequestIds } from '../../src/server/proposer.js'
import { RawNode } from '../../src/server/raft/raw-node.js'
import { MemoryStorage } from '../../src/server/raft/storage.js'
import { NoSpaceError } from '../../src/storage/errors.js'
import { createManualClock, type ManualClock } from '../support/clocks/manual-clock.js'
import { thrownErrorCode } from '../support/error-code.js'

const self = 1n
const other = 2n
const third = 3n
const heartbeatMs = 100
const electionTicks = 10
const requestTimeoutMs = 7_000

/**
 * A fake WAL. Depending on `mode`, a save succeeds immediately, waits until the test releases it,
 * or fails with a full disk.
 */
class FakeDisk {
  mode: 'saves' | 'waits' | 'full' = 'saves'
  readonly waiting: (() => void)[] = []
  saved: Entry[] = []
  /** The highest commit index that would survive a power failure. */
  durableCommit = 0
  /** The commit index of each hard state that was accepted. */
  readonly commits: number[] = []

  async save(
    state: HardState | undefined,
    entries: readonly Entry[],
    sync: boolean,
  ): Promise<void> {
    // Like the real WAL, this one keeps a hard state that needs no sync for its next write.
    if (state !== undefined && entries.length === 0 && !sync)
      return void this.commits.push(state.commit)
    if (this.mode === 'waits') await new Promise<void>((resolve) => this.waiting.push(resolve))
    if (this.mode === 'full') throw new NoSpaceError('no room')
    this.saved.push(...entries)
    if (state !== undefined) this.commits.push(state.commit)
    if (sync && state !== undefined) this.durableCommit = state.commit
  }
}

class NodeHarness implements AsyncDisposable {
  readonly clock: ManualClock = createManualClock()
  readonly disk = new FakeDisk()
  readonly node: Node
  /** For each applied entry, its index and the durable commit index at that time. */
  readonly applied: { index: number; durableCommit: number }[] = []
  /** The messages that were logged. */
  readonly logMessages: string[] = []
  readonly #sent: Message[] = []
  readonly #raft: RawNode

  /** `uncommitted` has the types of the entries that follow the stored commit index. */
  constructor({
    voters = [self, other, third],
    uncommitted = [] as EntryType[],
    snapshots = {} as Partial<Pick<NodeDeps, 'saveSnapshot' | 'applySnapshot'>>,
  } = {}) {
    const log = new MemoryStorage()
    const conf_state = ConfState.fromPartial({ voters })
    log.applySnapshot({ data: Buffer.alloc(0), metadata: { conf_state, index: 1, term: 1 } })
    log.setHardState({ term: 1, vote: 0n, commit: 1 })
    log.append(
      uncommitted.map((Type, at) => ({ Type, Term: 1, Index: 2 + at, Data: Buffer.alloc(0) })),
    )
    this.#raft = new RawNode({
      id: self,
      electionTicks,
      heartbeatTicks: 1,
      storage: log,
      applied: 1,
      messageBytesMax: 1 << 20,
      inflightMax: 256,
      checkQuorum: true,
      preVote: true,
      random: () => 0,
    })
    const ids = new RequestIds(self, 0)
    const deps = {
      raft: this.#raft,
      log,
      wal: this.disk,
      clock: this.clock,
      logger: createLineLog(
        'info',
        (line) => this.logMessages.push(JSON.parse(line).msg),
        this.clock.wall,
      ),
      nextRequestId: () => ids.next(),
      apply: (entries: readonly Entry[]) => {
        const { durableCommit } = this.disk
        this.applied.push(...entries.map(({ Index }) => ({ index: Index, durableCommit })))
      },
      send: (messages: readonly Message[]) => void this.#sent.push(...messages),
      saveSnapshot: async () => {},
      applySnapshot: async () => {},
      ...snapshots,
      onLeader: () => {},
      onReadOnly: () => {},
      onApplied: () => {},
      onFatal: (error: Error) => {
        throw error
      },
    }
    const times = { heartbeatIntervalMs: heartbeatMs, requestTimeoutMs }
    this.node = new Node(deps, { ...times, sync: true }, 1)
    this.node.start()
  }

  get role() {
    return this.#raft.role
  }

  propose(text: string, more: { caller?: { signal: AbortSignal }; asLeader?: boolean } = {}) {
    const deadlineMs = this.clock.now() + requestTimeoutMs
    this.node.propose(Buffer.from(text), { deadlineMs, ...more })
  }

  /** Returns the proposals forwarded to the leader so far. */
  async forwarded(): Promise<string[]> {
    await settled()
    const proposals = this.#sent.filter(({ type }) => type === MessageType.MsgProp)
    return proposals.flatMap(({ entries }) => entries.map(({ Data }) => String(Data)))
  }

  /** Returns the ReadIndex requests sent to member `to`. */
  async readIndexRequests(to: bigint): Promise<Message[]> {
    await settled()
    return this.#sent.filter((each) => each.type === MessageType.MsgReadIndex && each.to === to)
  }

  async countSent(type: MessageType): Promise<number> {
    await settled()
    return this.#sent.filter((message) => message.type === type).length
  }

  receive(type: MessageType, more: Partial<Message> = {}): void {
    const message = Message.fromPartial({ type, to: self, from: other, term: 2 })
    this.node.step({ ...message, ...more })
  }

  async becomeLeader(): Promise<void> {
    this.node.campaign()
    await settled()
    this.receive(MessageType.MsgPreVoteResp)
    await settled()
    this.receive(MessageType.MsgVoteResp)
    await settled()
    expect(this.node.isLeader).toBe(true)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disk.mode = 'saves'
    for (const release of this.disk.waiting.splice(0)) release()
    this.clock.advance(10_000)
    await this.node.close()
  }
}

/** Resolves when all work that does not depend on the clock has finished. */
const settled = (): Promise<void> => new Promise(setImmediate)

describe('without a leader, a proposal', () => {
  test('waits for a leader and is then forwarded to it', async () => {
    await using harness = new NodeHarness()
    harness.propose('a')
    expect(await harness.forwarded()).toEqual([])
    harness.receive(MessageType.MsgHeartbeat)
    expect(await harness.forwarded()).toEqual(['a'])
    // The proposal is forwarded only once, whatever messages follow.
    harness.receive(MessageType.MsgHeartbeat)
    harness.clock.advance(heartbeatMs)
    expect(await harness.forwarded()).toEqual(['a'])
  })

  test('is dropped after its deadline', async () => {
    await using harness = new NodeHarness()
    harness.propose('early')
    harness.clock.advance(1_000)
    harness.propose('late')
    harness.clock.advance(requestTimeoutMs - 1_000)
    harness.receive(MessageType.MsgHeartbeat)
    expect(await harness.forwarded()).toEqual(['late'])
  })

  test('is dropped when its caller cancels', async () => {
    await using harness = new NodeHarness()
    const canceled = new AbortController()
    harness.propose('gone', { caller: canceled })
    harness.propose('here', { caller: new AbortController() })
    canceled.abort()
    harness.receive(MessageType.MsgHeartbeat)
    expect(await harness.forwarded()).toEqual(['here'])
  })
})

describe('a proposal that arrives during a leadership transfer', () => {
  async function startTransfer(term: number): Promise<NodeHarness> {
    const harness = new NodeHarness()
    await harness.becomeLeader()
    harness.node.transferLeader(other)
    const entries = [{ Type: EntryType.EntryNormal, Term: 0, Index: 0, Data: Buffer.from('a') }]
    harness.receive(MessageType.MsgProp, { from: third, term, entries })
    await settled()
    return harness
  }
  const savedData = ({ disk }: NodeHarness) =>
    disk.saved.flatMap(({ Data }) => Data?.toString() ?? [])

  test('is passed on to the new leader if it has no term, as from etcd', async () => {
    await using harness = await startTransfer(0)
    harness.receive(MessageType.MsgHeartbeat, { term: 3 })
    expect(await harness.forwarded()).toEqual(['a'])
    expect(savedData(harness)).toEqual([])
  })

  test('is not passed on if it is tied to the old term, because its origin repeats it', async () => {
    await using harness = await startTransfer(2)
    harness.receive(MessageType.MsgHeartbeat, { term: 3 })
    expect(await harness.forwarded()).toEqual([])
  })

  test('is appended once if the transfer is aborted', async () => {
    await using harness = await startTransfer(2)
    for (let tick = 0; tick <= electionTicks; tick++) {
      harness.receive(MessageType.MsgHeartbeatResp, { from: third })
      harness.clock.advance(heartbeatMs)
      await settled()
    }
    expect(savedData(harness)).toEqual(['a'])
  })
})

test('a read is resent when the leader has committed an entry of its term, for etcd 3.4', async () => {
  await using harness = new NodeHarness()
  const entries = [{ Type: EntryType.EntryNormal, Term: 2, Index: 2, Data: undefined }]
  harness.receive(MessageType.MsgApp, { index: 1, logTerm: 1, entries })
  await settled()
  harness.node.linearizable().catch(() => {})
  expect(await harness.readIndexRequests(other)).toHaveLength(1)
  harness.receive(MessageType.MsgHeartbeat, { commit: 2 })
  expect(await harness.readIndexRequests(other)).toHaveLength(2)
})

test('a follower forwards only the proposals of a batch that have not been canceled', async () => {
  await using harness = new NodeHarness()
  harness.receive(MessageType.MsgHeartbeat)
  await settled()
  const canceled = new AbortController()
  harness.propose('taken back', { caller: canceled })
  harness.propose('wanted')
  canceled.abort()
  expect(await harness.forwarded()).toEqual(['wanted'])
})

test('a follower drops proposals that time out during a slow save', async () => {
  await using harness = new NodeHarness()
  harness.disk.mode = 'waits'
  const entries = [{ Type: EntryType.EntryNormal, Term: 2, Index: 2, Data: Buffer.from('x') }]
  harness.receive(MessageType.MsgApp, { index: 1, logTerm: 1, entries })
  await settled()
  harness.propose('given up')
  harness.clock.advance(requestTimeoutMs - 1)
  harness.propose('in time')
  harness.clock.advance(1)
  harness.receive(MessageType.MsgHeartbeat)
  harness.disk.waiting.shift()?.()
  harness.disk.mode = 'saves'
  expect(await harness.forwarded()).toEqual(['in time'])
})

test('committed entries are applied while the next batch is being saved', async () => {
  await using harness = new NodeHarness()
  const applied = () => harness.applied.map(({ index }) => index)
  await harness.becomeLeader()
  harness.propose('first')
  await settled()
  harness.disk.mode = 'waits'
  harness.propose('second')
  await settled()
  expect([harness.disk.saved.length, harness.disk.waiting.length]).toEqual([2, 1])
  harness.receive(MessageType.MsgAppResp, { index: 3 })
  expect(applied()).toEqual([2, 3])
  // Two of the three members have saved the second entry, but this member has not.
  for (const from of [other, third]) harness.receive(MessageType.MsgAppResp, { from, index: 4 })
  await settled()
  expect(applied()).toEqual([2, 3])
  harness.disk.mode = 'saves'
  harness.disk.waiting.shift()?.()
  await settled()
  expect(applied()).toEqual([2, 3, 4])
})

test('a single member serves reads while a write is being saved', async () => {
  await using harness = new NodeHarness({ voters: [self] })
  harness.node.campaign()
  await settled()
  harness.disk.mode = 'waits'
  harness.propose('on the way')
  await Promise.all([harness.node.linearizable(), harness.node.linearizable()])
  await Promise.all([harness.node.linearizable(), harness.node.linearizable()])
  expect(harness.disk.waiting).toHaveLength(1)
})

test('during a save, a read still waits for the leader and for its index', async () => {
  await using harness = new NodeHarness()
  harness.receive(MessageType.MsgHeartbeat)
  await settled()
  let isServed = false
  const read = harness.node.linearizable().then(() => (isServed = true))
  const [request] = await harness.readIndexRequests(other)
  harness.disk.mode = 'waits'
  const entries = [{ Type: EntryType.EntryNormal, Term: 2, Index: 2, Data: Buffer.from('new') }]
  harness.receive(MessageType.MsgApp, { logTerm: 1, index: 1, entries, commit: 2 })
  await settled()
  harness.receive(MessageType.MsgReadIndexResp, { index: 2, entries: request?.entries ?? [] })
  await settled()
  expect([harness.disk.waiting.length, isServed]).toEqual([1, false])
  harness.disk.mode = 'saves'
  harness.disk.waiting.shift()?.()
  await read
  expect(harness.applied).toMatchObject([{ index: 2 }])
})

test('a read is retried with the new leader after a leader change', async () => {
  await using harness = new NodeHarness()
  harness.receive(MessageType.MsgHeartbeat)
  await settled()
  let isDone = false
  const read = harness.node.linearizable().then(() => {
    isDone = true
  })
  expect(await harness.readIndexRequests(other)).toHaveLength(1)
  harness.receive(MessageType.MsgHeartbeat, { from: third, term: 3 })
  const [request] = await harness.readIndexRequests(third)
  expect(isDone).toBe(false)
  const response = { from: third, term: 3, index: 1, entries: request?.entries ?? [] }
  harness.receive(MessageType.MsgReadIndexResp, response)
  await read
})

test('a read that no leader responds to fails after the request timeout', async () => {
  await using harness = new NodeHarness()
  harness.receive(MessageType.MsgHeartbeat)
  await settled()
  const read = harness.node.linearizable().catch((error: EtcdError) => error.code)
  // This is longer than the election timeout, so the member no longer has a leader.
  harness.clock.advance(2 * electionTicks * heartbeatMs)
  expect(harness.role).toBe('preCandidate')
  harness.clock.advance(requestTimeoutMs)
  expect(await read).toBe('timeout')
})

test('a follower with a stalled disk drops queued proposals once they time out', async () => {
  for (const [waitedMs, expected] of [
    [requestTimeoutMs - 1, ['passed on']],
    [requestTimeoutMs, []],
  ] as const) {
    await using harness = new NodeHarness()
    harness.receive(MessageType.MsgHeartbeat)
    await settled()
    harness.disk.mode = 'waits'
    const entries = [{ Type: EntryType.EntryNormal, Term: 2, Index: 2, Data: Buffer.from('x') }]
    harness.receive(MessageType.MsgApp, { index: 1, logTerm: 1, entries })
    harness.propose('passed on')
    await settled()
    harness.clock.advance(waitedMs)
    harness.disk.waiting.shift()?.()
    harness.disk.mode = 'saves'
    expect(await harness.forwarded()).toEqual(expected)
  }
})

test('a membership change waits for a leader like a proposal and is dropped when canceled', async () => {
  await using harness = new NodeHarness()
  const change = { id: 0n, type: ConfChangeType.ConfChangeAddNode, node_id: 7n, context: undefined }
  const canceled = new AbortController()
  const deadlineMs = harness.clock.now() + requestTimeoutMs
  harness.node.proposeConfChange(change, { deadlineMs, caller: canceled })
  harness.node.proposeConfChange(change, { deadlineMs })
  canceled.abort()
  harness.receive(MessageType.MsgHeartbeat)
  expect(await harness.forwarded()).toHaveLength(1)
})

test('a membership change is applied only after its commit index is durable', async () => {
  await using harness = new NodeHarness()
  const entry = (Index: number, Type: EntryType) => ({ Type, Term: 2, Index, Data: Buffer.of() })
  const entries = [entry(2, EntryType.EntryNormal), entry(3, EntryType.EntryConfChange)]
  harness.receive(MessageType.MsgApp, { index: 1, logTerm: 1, entries })
  await settled()
  harness.receive(MessageType.MsgHeartbeat, { commit: 2 })
  await settled()
  // A normal entry is committed again after a crash, so it need not wait for the commit index to be
  // durable.
  expect(harness.applied).toEqual([{ index: 2, durableCommit: 1 }])
  harness.disk.mode = 'waits'
  harness.receive(MessageType.MsgHeartbeat, { commit: 3 })
  await settled()
  expect(harness.applied).toHaveLength(1)
  harness.disk.waiting.shift()?.()
  await settled()
  expect(harness.applied.slice(1)).toEqual([{ index: 3, durableCommit: 3 }])
})

test('a snapshot is saved, committed in the WAL, applied and acknowledged in that order', async () => {
  const started: string[] = []
  let finishStep = (): void => {}
  const step = (name: string) => () => {
    started.push(name)
    return new Promise<void>((resolve) => (finishStep = resolve))
  }
  const snapshots = { saveSnapshot: step('save'), applySnapshot: step('apply') }
  await using harness = new NodeHarness({ snapshots })
  const conf_state = ConfState.fromPartial({ voters: [self, other, third] })
  const snapshot = { data: Buffer.alloc(0), metadata: { conf_state, index: 9, term: 2 } }
  harness.receive(MessageType.MsgSnap, { snapshot })
  const states = []
  for (let count = 0; count < 3; count++) {
    const responses = await harness.countSent(MessageType.MsgAppResp)
    states.push({ started: [...started], commit: harness.disk.durableCommit, responses })
    finishStep()
  }
  expect(states).toEqual([
    { started: ['save'], commit: 0, responses: 0 },
    { started: ['save', 'apply'], commit: 9, responses: 0 },
    { started: ['save', 'apply'], commit: 9, responses: 1 },
  ])
  expect(harness.node.appliedIndex).toBe(9)
})

test('a leader stops streaming entries to a member that is reported as unreachable', async () => {
  await using harness = new NodeHarness({ voters: [self, other] })
  await harness.becomeLeader()
  harness.receive(MessageType.MsgAppResp, { index: 2 })
  async function countAppendsOfThreeProposals(): Promise<number> {
    const before = await harness.countSent(MessageType.MsgApp)
    for (const text of ['a', 'b', 'c']) {
      harness.propose(text)
      await settled()
    }
    return (await harness.countSent(MessageType.MsgApp)) - before
  }
  expect(await countAppendsOfThreeProposals()).toBe(3)
  harness.node.reportUnreachable(other)
  expect(await countAppendsOfThreeProposals()).toBe(1)
})

describe('with a full disk', () => {
  test('a follower rejects proposals, sends no acknowledgments, and resumes when space is available', async () => {
    await using harness = new NodeHarness()
    harness.disk.mode = 'full'
    const entry = (Index: number) => ({
      Type: EntryType.EntryNormal,
      Term: 2,
      Index,
      Data: Buffer.from('x'),
    })
    harness.receive(MessageType.MsgApp, { index: 1, logTerm: 1, entries: [entry(2)] })
    expect(await harness.countSent(MessageType.MsgAppResp)).toBe(0)
    expect(thrownErrorCode(() => harness.propose('refused'))).toBe('diskFull')
    harness.receive(MessageType.MsgApp, { index: 2, logTerm: 2, entries: [entry(3)] })
    for (let ms = 0; ms < 60_000; ms += 500) {
      harness.clock.advance(500)
      await settled()
    }
    expect(harness.disk.saved).toEqual([])
    // It also does not disrupt the other members by campaigning.
    expect(harness.role).toBe('follower')
    harness.disk.mode = 'saves'
    harness.clock.advance(500)
    await settled()
    expect(harness.disk.saved.map(({ Index }) => Index)).toEqual([2])
    expect(await harness.countSent(MessageType.MsgAppResp)).toBe(1)
    harness.receive(MessageType.MsgHeartbeat)
    harness.propose('taken')
    expect(await harness.forwarded()).toEqual(['taken'])
    expect(harness.logMessages).toEqual([
      'no space left for the WAL; waiting for free space',
      'space is available for the WAL again',
    ])
  })

  test('a single member serves reads, including those that arrived before it detected the full disk', async () => {
    await using harness = new NodeHarness({ voters: [self] })
    harness.node.campaign()
    await settled()
    harness.disk.mode = 'waits'
    const reads = [harness.node.linearizable()]
    harness.propose('on the way')
    reads.push(harness.node.linearizable())
    await settled()
    reads.push(harness.node.linearizable(), harness.node.linearizable())
    harness.disk.mode = 'full'
    harness.disk.waiting.shift()?.()
    await Promise.all(reads)
    await harness.node.linearizable()
    expect(thrownErrorCode(() => harness.propose('refused'))).toBe('diskFull')
  })

  const { EntryNormal: normal, EntryConfChange: confChange } = EntryType

  test('the only voter applies its whole log and serves reads without an election', async () => {
    await using harness = new NodeHarness({ voters: [self], uncommitted: [normal, normal] })
    harness.disk.mode = 'full'
    harness.node.campaign()
    await harness.node.linearizable()
    expect(harness.applied.map(({ index }) => index)).toEqual([2, 3])
    expect([harness.node.isReadOnly, harness.node.status().leader]).toEqual([true, self])
    harness.disk.mode = 'saves'
    harness.clock.advance(500)
    await settled()
    expect([harness.node.isReadOnly, harness.node.isLeader]).toEqual([false, true])
    expect(harness.disk.commits).toEqual(harness.disk.commits.toSorted())
  })

  test.each([
    ['one of several voters', { uncommitted: [normal] }],
    ['a voter whose log may add another', { voters: [self], uncommitted: [normal, confChange] }],
  ])('%s applies nothing without an election', async (_, options) => {
    await using harness = new NodeHarness(options)
    harness.disk.mode = 'full'
    harness.node.campaign()
    await settled()
    harness.receive(MessageType.MsgPreVoteResp)
    await settled()
    expect([harness.node.isDiskFull, harness.node.isReadOnly]).toEqual([true, false])
    expect(harness.applied).toEqual([])
  })

  test('a repeated save does not lower the commit index that the WAL got during the first attempt', async () => {
    await using harness = new NodeHarness()
    await harness.becomeLeader()
    harness.propose('first')
    await settled()
    harness.disk.mode = 'waits'
    harness.receive(MessageType.MsgAppResp, { index: 2 })
    harness.propose('second')
    await settled()
    harness.receive(MessageType.MsgAppResp, { index: 3 })
    harness.disk.mode = 'full'
    harness.disk.waiting.shift()?.()
    await settled()
    harness.disk.mode = 'saves'
    harness.clock.advance(500)
    await settled()
    expect(harness.disk.saved).toHaveLength(3)
    expect(harness.disk.commits).toEqual(harness.disk.commits.toSorted())
  })

  test('a leader rejects proposals and steps down', async () => {
    await using harness = new NodeHarness()
    await harness.becomeLeader()
    harness.disk.mode = 'full'
    harness.propose('on the way')
    await settled()
    expect(thrownErrorCode(() => harness.propose('refused'))).toBe('diskFull')
    for (let tick = 0; tick < 2 * electionTicks; tick++) {
      harness.clock.advance(heartbeatMs)
      harness.receive(MessageType.MsgHeartbeatResp)
      harness.receive(MessageType.MsgHeartbeatResp, { from: third })
    }
    // Otherwise the heartbeat responses would have kept a leader in place that cannot write.
    expect(harness.role).toBe('follower')
    harness.disk.mode = 'saves'
    harness.clock.advance(500)
    await settled()
    expect(harness.node.isLeader).toBe(false)
  })
})

test('a leader-only proposal is rejected rather than held for another leader', async () => {
  await using harness = new NodeHarness()
  expect(thrownErrorCode(() => harness.propose('x', { asLeader: true }))).toBe('notLeader')
  await harness.becomeLeader()
  harness.propose('x', { asLeader: true })
  harness.node.transferLeader(other)
  expect(thrownErrorCode(() => harness.propose('y', { asLeader: true }))).toBe('notLeader')
  harness.receive(MessageType.MsgHeartbeat, { term: 3 })
  expect(await harness.forwarded()).toEqual([])
})

test('a follower that is fenced during a save does not acknowledge it', async () => {
  await using harness = new NodeHarness()
  harness.disk.mode = 'waits'
  const entries = [{ Type: EntryType.EntryNormal, Term: 2, Index: 2, Data: Buffer.from('x') }]
  harness.receive(MessageType.MsgApp, { index: 1, logTerm: 1, entries })
  await settled()
  harness.node.fence()
  harness.disk.waiting.shift()?.()
  expect(await harness.countSent(MessageType.MsgAppResp)).toBe(0)
  expect(harness.node.status().leader).toBe(0n)
})
