// `InvariantChecker` checks the invariants of Raft and of the state machine on every member after
// every simulated event. It keeps its observations outside the members, so they survive crashes.
//
//     one leader per term    #leaders maps a term to its leader (Raft §5.2)
//     one vote per term      #votes maps voter and term to the candidate, from the responses sent
//     state machine safety   #applied maps an index to the entry applied there (§5.4.3)
//     leader completeness    a newly observed leader has all applied entries committed in earlier
//                            terms (§5.4); a partitioned leader that is observed late may lack
//                            those committed after its election
//     at most once           #requests maps a request, which contains its ID, to its index
//     log matching           logs with the same term at an index are equal up to it (§5.3)
//     equal states           #hashes maps an index to the hash of the whole state at that index
import assert from 'node:assert/strict'
import { EntryType, type Message, MessageType } from '../../src/protocol/etcd/gen/raft.js'
import type { MemoryStorage } from '../../src/server/raft/storage.js'
import type { ServiceDeps } from '../../src/server/rpc/service-deps.js'
import { crc32c } from '../../src/storage/crc32c.js'
import type { AcknowledgedWrite } from './history.js'
import type { RunningMember, SimulatedMember } from './simulated-member.js'

/**
 * The cost of a hash grows with the number of keys, so only indexes divisible by this are hashed.
 */
const hashedEvery = 4

export class InvariantChecker {
  readonly counts = { leaders: 0, hashes: 0 }
  /** Called when a leader is first observed. */
  onLeader: () => void = () => {}
  /** Called when a member grants a vote. */
  onVote: (from: bigint) => void = () => {}
  readonly #leaders = new Map<number, bigint>()
  readonly #votes = new Map<string, bigint>()
  /** A fingerprint of the entry at each index. Index 0 is unused. */
  readonly #applied: string[] = ['']
  /** An upper bound on the term in which the entry at each index was committed. */
  readonly #committedBy: number[] = [0]
  readonly #requests = new Map<string, number>()
  readonly #hashes = new Map<number, string>()
  /** The index up to which each run of a member has been checked. */
  readonly #checkedIndex = new WeakMap<RunningMember, number>()

  /** Must be called for every outgoing message. */
  onSend({ type, reject, from, to, term }: Message): void {
    if (type !== MessageType.MsgVoteResp || reject) return
    const name = `${from} ${term}`
    const known = this.#votes.get(name)
    assert(known === undefined || known === to, `${from} votes for ${known} and ${to} in ${term}`)
    this.#votes.set(name, to)
    this.onVote(from)
  }

  /** Must be called after every event. */
  check(members: readonly SimulatedMember[]): void {
    for (const { running, id } of members) {
      if (running === undefined || id === undefined) continue
      this.#checkApplied(running, id)
      if (running.service.node.isLeader) this.#checkLeader(running, id)
    }
  }

  /** Checks log matching, which is too expensive to check after every event. */
  checkLogs(members: readonly SimulatedMember[]): void {
    const logs = members.flatMap(({ running }) => running?.log ?? [])
    for (const [at, one] of logs.entries()) {
      for (const other of logs.slice(at + 1)) checkMatching(one, other)
    }
  }

  get appliedIndex(): number {
    return this.#applied.length - 1
  }

  #checkApplied(running: RunningMember, id: bigint): void {
    const { log, service, snapshotIndex } = running
    const { appliedIndex } = service.node
    const from = this.#checkedIndex.get(running) ?? snapshotIndex
    if (appliedIndex === from) return
    assert(appliedIndex > from, `${id} falls back from ${from} to ${appliedIndex}`)
    this.#checkedIndex.set(running, appliedIndex)
    const first = Math.max(from + 1, log.firstIndex())
    const entries =
      first > appliedIndex ? [] : log.entries(first, appliedIndex + 1, Number.MAX_SAFE_INTEGER)
    for (const { Index, Term, Type, Data } of entries) {
      const actual = `${Term} ${Type} ${crc32c(Data ?? emptyBuffer)}`
      const known = this.#applied[Index]
      assert(
        known === undefined || known === actual,
        `${id} applies ${actual} at ${Index}, not ${known}`,
      )
      if (known === undefined && Type === EntryType.EntryNormal) this.#checkOnce(Data, Index)
      this.#applied[Index] = actual
      this.#committedBy[Index] ??= service.node.status().term
    }
    const isExact = appliedIndex >= Math.max(running.installing, running.consistentIndex)
    if (appliedIndex % hashedEvery === 0 && isExact) {
      this.#checkHash(service, { applied: appliedIndex, id })
    }
  }

  #checkOnce(data: Buffer | undefined, index: number): void {
    if (data === undefined || data.length === 0) return
    const request = data.toString('latin1')
    const earlier = this.#requests.get(request)
    assert(earlier === undefined, `the request at ${earlier} is applied again at ${index}`)
    this.#requests.set(request, index)
  }

  #checkHash(service: ServiceDeps, { applied, id }: { applied: number; id: bigint }): void {
    const actual = stateText(service)
    const known = this.#hashes.get(applied)
    assert(
      known === undefined || known === actual,
      `${id} at ${applied} has\n${actual}, not\n${known}`,
    )
    this.#hashes.set(applied, actual)
    this.counts.hashes++
  }

  #checkLeader({ log, service }: RunningMember, id: bigint): void {
    const { role, term } = service.node.status()
    if (role !== 'leader') return
    const known = this.#leaders.get(term)
    if (known === id) return
    assert(known === undefined, `${known} and ${id} both lead term ${term}`)
    this.#leaders.set(term, id)
    this.counts.leaders++
    this.onLeader()
    for (let index = log.firstIndex(); index <= this.appliedIndex; index++) {
      if ((this.#committedBy[index] ?? term) >= term) continue
      const expected = Number(this.#applied[index]?.split(' ')[0])
      const actual = log.term(index)
      assert(actual === expected, `leader ${id} of ${term} has ${actual}/${index}, not ${expected}`)
    }
  }
}

const emptyBuffer = Buffer.alloc(0)

/** Formats the state that must be equal on all members that applied the same entries. */
function stateText({ store, membership, lessor, alarms }: ServiceDeps): string {
  const { hash, compactRevision } = store.hashKv(0)
  const members = membership.list().map(({ id, name, isLearner, peerUrls }) => {
    return `${id} ${name} ${isLearner} ${peerUrls.join()}`
  })
  const removed = membership.removedIds().join()
  const leases = lessor.records().map(({ id, ttlSeconds }) => `${id} ${ttlSeconds}`)
  const rest = `${membership.agreedVersion} ${leases.sort().join()} ${alarms.list().length}`
  return `${store.revision} ${hash} ${compactRevision} [${members.join('; ')}] ${removed} ${rest}`
}

function checkMatching(one: MemoryStorage, other: MemoryStorage): void {
  const lo = Math.max(one.firstIndex(), other.firstIndex())
  let hi = Math.min(one.lastIndex(), other.lastIndex())
  while (hi >= lo && one.term(hi) !== other.term(hi)) hi--
  if (hi < lo) return
  const texts = (log: MemoryStorage): string[] =>
    log
      .entries(lo, hi + 1, Number.MAX_SAFE_INTEGER)
      .map(({ Index, Term, Data }) => `${Term}/${Index} ${crc32c(Data ?? emptyBuffer)}`)
  assert.deepEqual(texts(one), texts(other), `two logs that agree at ${hi} differ before it`)
}

/**
 * Asserts that every acknowledged write that has not been compacted is in the store, with the
 * acknowledged value and revision.
 */
export function checkAcknowledgedWrites(
  { store }: ServiceDeps,
  acknowledged: readonly AcknowledgedWrite[],
): void {
  const { compactRevision } = store.hashKv(0)
  for (const { key, value, revision } of acknowledged) {
    if (revision < compactRevision) continue
    assert(revision <= store.revision, `${key} at ${revision} is lost, the store ends before it`)
    const [item] = store.range(Buffer.from(key), undefined, { revision }).items
    const stored = item === undefined ? undefined : item.value.toString()
    assert(stored === value, `${key} at ${revision} was ${value} and is ${stored}`)
    if (item !== undefined) assert(item.main === revision, `${key} moved to ${item.main}`)
  }
}
