// What a request looks like in the log: the client's own bytes, and a header that says for whom.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { InternalRaftRequest } from '../../src/protocol/etcd/gen/raft_internal.js'
import { PutRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { type Outcome, parseIdHeader } from '../../src/server/apply.js'
import { encodeLogEntry, Proposer, RequestIds, requestField } from '../../src/server/proposer.js'
import { RequestWait } from '../../src/server/wait.js'
import type { Identity } from '../../src/storage/auth/token.js'
import { newManualClock } from '../support/manual-clock.js'

function logged(who: Identity | undefined): InternalRaftRequest {
  const entries: Buffer[] = []
  const node = {
    propose: (data: Buffer) => void entries.push(data),
    proposeConfChange: () => {},
  }
  const parts = { node, wait: new RequestWait<Outcome>(), ids: new RequestIds(7n, 0) }
  const limits = { requestBytesMax: 1000, timeoutMs: 1000 }
  const proposer = new Proposer({ ...parts, clock: newManualClock() }, limits)
  const put = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.from('v') })
  void proposer.propose(requestField.put, PutRequest.encode(put).finish(), { identity: who })
  return InternalRaftRequest.decode(entries[0] ?? Buffer.alloc(0))
}

test('a request of a user carries its name and the auth revision that it goes by', () => {
  const { header, put } = logged({ user: 'ann', revision: 300 })
  expect(header).toMatchObject({ username: 'ann', auth_revision: '300' })
  expect(header?.ID).not.toBe('0')
  expect(put?.key.toString()).toBe('k')
})

test('a request of nobody carries neither', () => {
  expect(logged(undefined).header).toMatchObject({ username: '', auth_revision: '0' })
})

const put = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.alloc(200, 'v') })
const message = PutRequest.encode(put).finish()

/** Fields in ascending order, as etcd's codec writes them; ours goes by their place in the file. */
function encoded(id: bigint, more: { username?: string; auth_revision?: string } = {}): Buffer {
  const header = { ID: id.toString(), ...more }
  const parts = [{ put }, { header }].map((each) =>
    InternalRaftRequest.encode(InternalRaftRequest.fromPartial(each)).finish(),
  )
  return Buffer.concat(parts)
}

test('an entry for nobody in particular is what the codec writes, whatever the id', () => {
  const ids = fc.oneof(
    fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
    fc.bigInt({ min: 1n, max: 300n }),
  )
  fc.assert(
    fc.property(ids, (id) => {
      expect(encodeLogEntry({ id, identity: undefined }, requestField.put, message)).toEqual(
        encoded(id),
      )
      expect(parseIdHeader(encoded(id))).toEqual({ id, requestEnd: message.length + 3 })
    }),
  )
  for (const bits of [7n, 14n, 28n, 31n, 32n, 35n, 56n, 63n]) {
    for (const id of [2n ** bits - 1n, 2n ** bits]) {
      expect(encodeLogEntry({ id, identity: undefined }, requestField.put, message)).toEqual(
        encoded(id),
      )
      expect(parseIdHeader(encoded(id))).toEqual({ id, requestEnd: message.length + 3 })
    }
  }
})

test('so is one for a user', () => {
  const who = { user: 'ann', revision: 300 }
  expect(encodeLogEntry({ id: 2n ** 63n, identity: who }, requestField.put, message)).toEqual(
    encoded(2n ** 63n, { username: 'ann', auth_revision: '300' }),
  )
})

test('the id is read only where nothing else is in the header', () => {
  const entries = [encoded(7n, { username: 'ann' }), encoded(7n, { auth_revision: '1' })]
  const old = InternalRaftRequest.encode(InternalRaftRequest.fromPartial({ ID: '7', put })).finish()
  const cut = encoded(7n).subarray(0, -1)
  for (const data of [...entries, Buffer.from(old), cut, Buffer.of(0x22), Buffer.alloc(0)]) {
    expect(parseIdHeader(data)).toBeUndefined()
  }
})
