// Tests how a request is encoded as a log entry: the client's own bytes, plus a header with the
// request ID and the user. Also tests which requests are proposed again after a leader change.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { InternalRaftRequest } from '../../src/protocol/etcd/gen/raft_internal.js'
import { PutRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { frameMessage, MessageReader } from '../../src/protocol/grpc/message-framing.js'
import { type Outcome, parseIdHeader } from '../../src/server/apply.js'
import type { ProposalConditions } from '../../src/server/proposal-queue.js'
import {
  encodeLogEntry,
  type ProposeOptions,
  Proposer,
  RequestIds,
  requestField,
} from '../../src/server/proposer.js'
import { RequestWait } from '../../src/server/wait.js'
import type { Identity } from '../../src/storage/auth/token.js'
import { createManualClock } from '../support/clocks/manual-clock.js'

function proposedRequest(who: Identity | undefined): InternalRaftRequest {
  const entries: Buffer[] = []
  const node = {
    propose: (data: Buffer) => void entries.push(data),
    proposeConfChange: () => {},
  }
  const deps = { node, wait: new RequestWait<Outcome>(), ids: new RequestIds(7n, 0) }
  const limits = { requestBytesMax: 1000, timeoutMs: 1000 }
  const proposer = new Proposer({ ...deps, clock: createManualClock() }, limits)
  const put = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.from('v') })
  void proposer.propose(requestField.put, PutRequest.encode(put).finish(), { identity: who })
  return InternalRaftRequest.decode(entries[0] ?? Buffer.alloc(0))
}

test('an authenticated request carries the user name and the auth revision', () => {
  const { header, put } = proposedRequest({ user: 'ann', revision: 300 })
  expect(header).toMatchObject({ username: 'ann', auth_revision: '300' })
  expect(header?.ID).not.toBe('0')
  expect(put?.key.toString()).toBe('k')
})

test('an anonymous request carries no user name or auth revision', () => {
  expect(proposedRequest(undefined).header).toMatchObject({ username: '', auth_revision: '0' })
})

const put = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.alloc(200, 'v') })
const message = PutRequest.encode(put).finish()

/**
 * Encodes the fields in ascending order of field number, as etcd's codec does. Our generated codec
 * uses their order in the .proto file.
 */
function referenceEncoding(
  id: bigint,
  authFields: { username?: string; auth_revision?: string } = {},
): Buffer {
  const header = { ID: id.toString(), ...authFields }
  const parts = [{ put }, { header }].map((each) =>
    InternalRaftRequest.encode(InternalRaftRequest.fromPartial(each)).finish(),
  )
  return Buffer.concat(parts)
}

test("an anonymous entry matches the codec's encoding for every request ID", () => {
  const ids = fc.oneof(
    fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
    fc.bigInt({ min: 1n, max: 300n }),
  )
  fc.assert(
    fc.property(ids, (id) => {
      expect(encodeLogEntry({ id, identity: undefined }, requestField.put, message)).toEqual(
        referenceEncoding(id),
      )
      expect(parseIdHeader(referenceEncoding(id))).toEqual({ id, requestEnd: message.length + 3 })
    }),
  )
  for (const bits of [7n, 14n, 28n, 31n, 32n, 35n, 56n, 63n]) {
    for (const id of [2n ** bits - 1n, 2n ** bits]) {
      expect(encodeLogEntry({ id, identity: undefined }, requestField.put, message)).toEqual(
        referenceEncoding(id),
      )
      expect(parseIdHeader(referenceEncoding(id))).toEqual({ id, requestEnd: message.length + 3 })
    }
  }
})

test("an authenticated entry matches the codec's encoding", () => {
  const who = { user: 'ann', revision: 300 }
  expect(encodeLogEntry({ id: 2n ** 63n, identity: who }, requestField.put, message)).toEqual(
    referenceEncoding(2n ** 63n, { username: 'ann', auth_revision: '300' }),
  )
})

describe('the entry for a request that arrived in several chunks', () => {
  function reassembledMessage(): Buffer {
    const messages: Buffer[] = []
    const reader = new MessageReader({ side: 'server', maxBytes: 1000 }, (it) => messages.push(it))
    for (const byte of frameMessage(message)) reader.push(Buffer.of(byte))
    return messages[0] ?? expect.unreachable()
  }

  test.each([
    { user: undefined, isShared: true },
    { user: 'ann', isShared: true },
    { user: 'a long name '.repeat(20), isShared: false },
  ])('shares its memory if the header fits: $isShared', ({ user, isShared }) => {
    const request = reassembledMessage()
    const identity = user === undefined ? undefined : { user, revision: 3 }
    const entry = encodeLogEntry({ id: 7n, identity }, requestField.put, request)
    const header = user === undefined ? {} : { username: user, auth_revision: '3' }
    expect(entry).toEqual(referenceEncoding(7n, header))
    expect(entry.buffer === request.buffer).toBe(isShared)
    expect(request.equals(message)).toBe(true)
  })

  test('does not change if the request is proposed again', () => {
    const request = reassembledMessage()
    const entries = [7n, 2n ** 63n].map((id) =>
      encodeLogEntry({ id, identity: undefined }, requestField.put, request),
    )
    expect(entries).toEqual([referenceEncoding(7n), referenceEncoding(2n ** 63n)])
  })
})

test('the request ID is read directly only if the header has no other field', () => {
  const entries = [
    referenceEncoding(7n, { username: 'ann' }),
    referenceEncoding(7n, { auth_revision: '1' }),
  ]
  const old = InternalRaftRequest.encode(InternalRaftRequest.fromPartial({ ID: '7', put })).finish()
  const truncated = referenceEncoding(7n).subarray(0, -1)
  for (const data of [...entries, Buffer.from(old), truncated, Buffer.of(0x22), Buffer.alloc(0)]) {
    expect(parseIdHeader(data)).toBeUndefined()
  }
})

describe('a request that Raft accepted in term 2', () => {
  function propose(options: ProposeOptions = {}) {
    const raft = { term: 2, entries: [] as Buffer[] }
    const node = {
      propose(data: Buffer, { onAccepted }: ProposalConditions) {
        raft.entries.push(data)
        onAccepted?.(raft.term)
      },
      proposeConfChange: () => {},
    }
    const clock = createManualClock()
    const wait = new RequestWait<Outcome>()
    const deps = { node, wait, ids: new RequestIds(7n, 0), clock }
    const proposer = new Proposer(deps, { requestBytesMax: 1000, timeoutMs: 1000 })
    void proposer.propose(requestField.put, message, options)
    const applyTerm = (term: number) => {
      raft.term = term
      proposer.onApplied(term)
    }
    return { entries: raft.entries, proposer, wait, clock, applyTerm }
  }

  test('is proposed again, unchanged, once for each later term that is applied', () => {
    const { entries, applyTerm } = propose()
    applyTerm(2)
    expect(entries).toHaveLength(1)
    applyTerm(3)
    applyTerm(3)
    expect(entries).toEqual([entries[0], entries[0]])
    applyTerm(4)
    expect(entries).toHaveLength(3)
  })

  type Proposed = ReturnType<typeof propose>
  const outcome: Outcome = { kind: 'done', revision: 1 }
  const reasons: Record<string, { options?: ProposeOptions; act?(proposed: Proposed): void }> = {
    'it was applied': { act: ({ wait }) => wait.resolve(wait.pending()[0]?.id ?? 0n, outcome) },
    'a snapshot may contain it': { act: ({ proposer }) => proposer.onSnapshotInstalled() },
    'its deadline has passed': { act: ({ clock }) => clock.advance(1000) },
    'its caller has canceled': { options: { caller: { signal: AbortSignal.abort() } } },
    'it is valid only for that leader': { options: { asLeader: true } },
  }
  test.each(Object.entries(reasons))('is not proposed again if %s', (_, { options, act }) => {
    const proposed = propose(options)
    act?.(proposed)
    proposed.applyTerm(3)
    expect(proposed.entries).toHaveLength(1)
  })
})
