// Tests which heartbeats count as late, using a manual clock.
import { expect, test } from 'vitest'
import { silentLog } from '../../../src/platform/log.js'
import { Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { LateHeartbeatDetector } from '../../../src/server/metrics/member-stats.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const message = (to: bigint, type: MessageType): Message =>
  Message.fromPartial({ type, to, from: 1n, term: 1 })

test('a heartbeat more than two intervals after the last one to the same member is late', () => {
  const clock = createManualClock()
  const late = new LateHeartbeatDetector({ clock, log: silentLog }, 100)
  const beat = (to: bigint) => late.onSend([message(to, MessageType.MsgHeartbeat)])
  const counts: number[] = []
  const after = (ms: number, work: () => void) => {
    clock.advance(ms)
    work()
    counts.push(late.count)
  }
  after(0, () => beat(2n))
  after(200, () => beat(2n)) // Just in time.
  after(1, () => beat(3n)) // The first heartbeat to this member.
  after(200, () => beat(2n)) // Late: 201 ms.
  after(500, () => late.onSend([message(2n, MessageType.MsgApp)])) // Not a heartbeat.
  after(0, () => beat(3n)) // Late: 700 ms.
  after(500, () => late.onLeader())
  after(0, () => beat(2n)) // The first heartbeat of this term.
  expect(counts).toEqual([0, 0, 0, 1, 1, 2, 2, 2])
})
