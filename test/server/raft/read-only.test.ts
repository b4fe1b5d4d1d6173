// Tests `ReadOnly`, which determines which heartbeat responses confirm which pending ReadIndex
// requests.
import { expect, test } from 'vitest'
import { Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { ReadOnly } from '../../../src/server/raft/read-only.js'

const voters = [1n, 2n, 3n, 4n, 5n]

const readRequest = (name: string): Message =>
  Message.fromPartial({
    type: MessageType.MsgReadIndex,
    entries: [{ Data: Buffer.from(name) }],
  })

const confirmedNames = (reads: ReadOnly): string[] =>
  reads.takeConfirmed(voters, 1n).map(({ request }) => String(request.entries[0]?.Data))

const contextOf = (reads: ReadOnly): Buffer => reads.context() ?? Buffer.alloc(0)

test('a read is confirmed by a majority that includes the leader, counting each voter once', () => {
  const reads = new ReadOnly()
  expect(reads.add(readRequest('a'), 7)).toBe(true)
  reads.acknowledge(2n, contextOf(reads))
  reads.acknowledge(2n, contextOf(reads))
  expect(confirmedNames(reads)).toEqual([])
  reads.acknowledge(9n, contextOf(reads)) // Member 9 is a learner.
  expect(confirmedNames(reads)).toEqual([])
  reads.acknowledge(3n, contextOf(reads))
  expect(confirmedNames(reads)).toEqual(['a'])
  expect(reads.waitingCount).toBe(0)
})

test('reads share a round only until its heartbeats are sent', () => {
  const reads = new ReadOnly()
  expect(reads.add(readRequest('a'), 7)).toBe(true)
  expect(reads.add(readRequest('b'), 8)).toBe(false)
  const first = contextOf(reads)
  reads.closeRound()
  expect(reads.add(readRequest('c'), 9)).toBe(true)
  for (const id of [2n, 3n]) reads.acknowledge(id, first)
  expect(confirmedNames(reads)).toEqual(['a', 'b'])
  expect(reads.waitingCount).toBe(1)
})

test('a response to a later round confirms earlier rounds, and a stale response does not undo that', () => {
  const reads = new ReadOnly()
  reads.add(readRequest('a'), 7)
  const first = contextOf(reads)
  reads.closeRound()
  reads.add(readRequest('b'), 7)
  const second = contextOf(reads)
  reads.acknowledge(2n, second)
  reads.acknowledge(2n, first)
  reads.acknowledge(4n, first)
  expect(confirmedNames(reads)).toEqual(['a'])
  reads.acknowledge(3n, second)
  expect(confirmedNames(reads)).toEqual(['b'])
})

test('a heartbeat has no context if no read is pending, and unknown contexts are ignored', () => {
  const reads = new ReadOnly()
  expect(reads.context()).toBeUndefined()
  reads.add(readRequest('a'), 7)
  for (const id of [2n, 3n, 4n]) {
    reads.acknowledge(id, Buffer.alloc(8, 0xff)) // This round never existed.
    reads.acknowledge(id, Buffer.from('longer than eight'))
    reads.acknowledge(id, Buffer.alloc(0))
  }
  expect(confirmedNames(reads)).toEqual([])
})
