// Until when a lease counts as alive, on clocks that the tests move: one of them calls nobody back,
// as after a pause of the whole process.
import { describe, expect, test } from 'vitest'
import { openSession } from '../../src/connection/concurrency/session.js'
import type { Connection } from '../../src/connection/connect.js'
import { LeaseExpiry, readClocks } from '../../src/connection/lease-expiry.js'
import { LeaseKeepAliveResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { newManualClock } from '../support/manual-clock.js'

/** Time goes by, and no timer is called. */
function stoppedTimers() {
  const time = { now: 0, wall: 0 }
  const cancel = () => undefined
  return {
    time,
    clock: {
      now: () => time.now,
      wall: () => time.wall,
      after: () => ({ cancel }),
      every: () => ({ cancel }),
    },
  }
}

describe('a lease', () => {
  test('counts from when it was asked for, not from the answer', () => {
    const clock = newManualClock()
    const life = new LeaseExpiry(clock, 10_000)
    clock.advance(5000)
    const asked = readClocks(clock)
    clock.advance(4000)
    life.renew(10_000, asked)
    clock.advance(5999)
    expect(life.signal.aborted).toBe(false)
    clock.advance(1)
    expect(life.signal.aborted).toBe(true)
  })

  test('that was renewed too late stays lost', () => {
    const { clock, time } = stoppedTimers()
    const life = new LeaseExpiry(clock, 10_000)
    time.now = 10_000
    life.renew(10_000, readClocks(clock))
    expect(life.isOver).toBe(true)
  })

  test('goes on while the machine sleeps and the clock for durations stands', () => {
    const { clock, time } = stoppedTimers()
    const life = new LeaseExpiry(clock, 10_000)
    time.wall = 10_000
    expect(life.isOver).toBe(true)
  })
})

test.each(['aborted', 'reason', 'throwIfAborted', 'AbortSignal.any'])(
  'a session is lost when its time is over, though no timer has run: %s',
  async (look) => {
    const { clock, time } = stoppedTimers()
    const connection = {
      clock,
      lease: { leaseGrant: async () => ({ ID: '7', TTL: '10' }) },
      async *keepAlive(_id: string, { signal }: { signal: AbortSignal }) {
        yield LeaseKeepAliveResponse.fromPartial({ ID: '7', TTL: '10' })
        if (!signal.aborted) await new Promise((end) => signal.addEventListener('abort', end))
      },
    }
    // As much of a connection as a session uses.
    const { lost, close } = await openSession(connection as unknown as Connection, 10)
    time.now = 9999
    expect(lost.aborted).toBe(false)
    let toldCount = 0
    lost.addEventListener('abort', () => toldCount++)
    time.now = 10_000
    if (look === 'aborted') expect(lost.aborted).toBe(true)
    else if (look === 'reason') expect(lost.reason).toMatchObject({ code: 'leaseNotFound' })
    else if (look === 'throwIfAborted')
      expect(() => lost.throwIfAborted()).toThrow('lease 7 is lost')
    else expect(AbortSignal.any([lost]).aborted).toBe(true)
    expect(toldCount).toBe(1)
    await close()
  },
)
