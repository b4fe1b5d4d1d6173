// Tests how long a lease is considered alive, using fake clocks. One of the clocks never fires its
// timers, which simulates a pause of the whole process.
import { describe, expect, test } from 'vitest'
import { openSession } from '../../../src/connection/concurrency/session.js'
import type { Connection } from '../../../src/connection/connect.js'
import { LeaseExpiry } from '../../../src/connection/lease/lease-expiry.js'
import { readClocks } from '../../../src/platform/time/clock-jumps.js'
import { LeaseKeepAliveResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { allAbilities } from '../../support/all-abilities.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

/** Returns a clock whose time the test sets and whose timers never fire. */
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
  test('expires one TTL after the renewal request, not after the response', () => {
    const clock = createManualClock()
    const life = new LeaseExpiry(clock, 10_000)
    clock.advance(5000)
    const requestedAt = readClocks(clock)
    clock.advance(4000)
    life.renew(10_000, requestedAt)
    clock.advance(5999)
    expect(life.signal.aborted).toBe(false)
    clock.advance(1)
    expect(life.signal.aborted).toBe(true)
  })

  test('stays lost if it is renewed too late', () => {
    const { clock, time } = stoppedTimers()
    const life = new LeaseExpiry(clock, 10_000)
    time.now = 10_000
    life.renew(10_000, readClocks(clock))
    expect(life.isOver).toBe(true)
  })

  test('is unconfirmed for one second after the wall clock has jumped past its TTL', () => {
    const { clock, time } = stoppedTimers()
    const life = new LeaseExpiry(clock, 10_000)
    time.wall = 10_000
    expect([life.isUnconfirmed, life.isOver]).toEqual([true, false])
    Object.assign(time, { now: 999, wall: 10_999 })
    expect([life.isUnconfirmed, life.isOver]).toEqual([true, false])
    Object.assign(time, { now: 1000, wall: 11_000 })
    expect([life.isUnconfirmed, life.isOver]).toEqual([false, true])
  })

  test('is confirmed only by a renewal that was sent after the jump', () => {
    const { clock, time } = stoppedTimers()
    const life = new LeaseExpiry(clock, 10_000)
    const beforeJump = readClocks(clock)
    time.wall = 60_000
    life.renew(10_000, beforeJump)
    expect(life.isUnconfirmed).toBe(true)
    life.renew(10_000, readClocks(clock))
    expect([life.isUnconfirmed, life.isOver]).toEqual([false, false])
  })

  test('counts a sleep that follows a step backward', () => {
    const { clock, time } = stoppedTimers()
    const life = new LeaseExpiry(clock, 10_000)
    time.wall = -3_600_000
    expect(life.hasTtlElapsed).toBe(false)
    time.wall += 10_000
    expect(life.isUnconfirmed).toBe(true)
  })

  test('has longer to be confirmed if thousands must be renewed at once', () => {
    const { clock, time } = stoppedTimers()
    const [life, ...others] = Array.from({ length: 3000 }, () => new LeaseExpiry(clock, 10_000))
    time.wall = 60_000
    expect(life?.isUnconfirmed).toBe(true)
    for (const other of others) other.end()
    Object.assign(time, { now: 2999, wall: 62_999 })
    expect(life?.isUnconfirmed).toBe(true)
    Object.assign(time, { now: 3000, wall: 63_000 })
    expect(life?.isOver).toBe(true)
  })

  test('shares one timer with all others to detect jumps, and the last one stops it', () => {
    const clock = createManualClock()
    const lives = Array.from({ length: 100 }, () => new LeaseExpiry(clock, 10_000))
    expect(clock.pending().filter((ms) => ms < 10_000)).toHaveLength(1)
    for (const life of lives) life.end()
    expect(clock.pending()).toEqual([])
  })
})

/** Node 20 reads the public property of each source. Node 26 reads only its internal state. */
function doesAnyReadAborted(): boolean {
  const signal = Object.defineProperty(new AbortController().signal, 'aborted', { value: true })
  return AbortSignal.any([signal]).aborted
}

test.for(['aborted', 'reason', 'throwIfAborted', 'AbortSignal.any'])(
  'a session is lost at expiry even if no timer has fired, when checked with %s',
  async (accessor, { skip }) => {
    skip(accessor === 'AbortSignal.any' && !doesAnyReadAborted(), 'this Node bypasses the getter')
    const { clock, time } = stoppedTimers()
    const connection = {
      abilities: allAbilities,
      clock,
      lease: { leaseGrant: async () => ({ ID: '7', TTL: '10' }) },
      async *keepAlive(_id: string, { signal }: { signal: AbortSignal }) {
        yield LeaseKeepAliveResponse.fromPartial({ ID: '7', TTL: '10' })
        if (!signal.aborted) await new Promise((end) => signal.addEventListener('abort', end))
      },
    }
    // The stub implements only the members of `Connection` that a session uses.
    const { lost, close } = await openSession(connection as unknown as Connection, 10)
    time.now = 9999
    expect(lost.aborted).toBe(false)
    let abortEventCount = 0
    lost.addEventListener('abort', () => abortEventCount++)
    time.now = 10_000
    if (accessor === 'aborted') expect(lost.aborted).toBe(true)
    else if (accessor === 'reason') expect(lost.reason).toMatchObject({ code: 'leaseNotFound' })
    else if (accessor === 'throwIfAborted')
      expect(() => lost.throwIfAborted()).toThrow('lease 7 is lost')
    else expect(AbortSignal.any([lost]).aborted).toBe(true)
    expect(abortEventCount).toBe(1)
    await close()
  },
)
