// Tests how linearizable reads share ReadIndex requests: which reads wait for which response, and
// for how long.
import { expect, test } from 'vitest'
import { createLineLog } from '../../src/platform/log.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { RequestIds } from '../../src/server/proposer.js'
import { ReadRounds } from '../../src/server/read-rounds.js'
import { createManualClock } from '../support/clocks/manual-clock.js'

const requestTimeoutMs = 7_000

function createRounds(applied = 10) {
  const clock = createManualClock()
  const requests: Buffer[] = []
  const lines: string[] = []
  const log = createLineLog('warn', (line) => lines.push(JSON.parse(line).msg), clock.wall)
  const sendReadIndex = (context: Buffer) => void requests.push(Buffer.from(context))
  const ids = new RequestIds(1n, 0)
  const deps = { clock, log, requestTimeoutMs, sendReadIndex, nextContext: () => ids.next() }
  const rounds = new ReadRounds(deps, applied)
  const outcomes: string[] = []
  const join = (name: string) => {
    rounds.join().then(
      () => outcomes.push(name),
      (error: EtcdError) => outcomes.push(`${name}: ${error.code}`),
    )
  }
  const settled = async () => {
    await new Promise(setImmediate)
    return outcomes.splice(0)
  }
  return { rounds, clock, requests, lines, join, settled }
}

test('reads that arrive while a ReadIndex request is in flight share the next one', async () => {
  const { rounds, requests, join, settled } = createRounds()
  for (const name of ['a', 'b', 'c']) join(name)
  expect(requests).toHaveLength(1)
  rounds.onReadIndex(10, requests[0] as Buffer)
  expect(await settled()).toEqual(['a'])
  rounds.startRound()
  expect(requests).toHaveLength(2)
  // A duplicate response to the first request, as a retry would cause.
  rounds.onReadIndex(10, requests[0] as Buffer)
  expect(await settled()).toEqual([])
  rounds.onReadIndex(12, requests[1] as Buffer)
  expect(await settled()).toEqual([])
  rounds.onApplied(11)
  expect(await settled()).toEqual([])
  rounds.onApplied(12)
  expect(await settled()).toEqual(['b', 'c'])
})

test('a ReadIndex request is retried with a new context each time and finally times out', async () => {
  const { rounds, clock, requests, lines, join, settled } = createRounds()
  join('a')
  for (let ms = 0; ms < requestTimeoutMs - 100; ms += 100) {
    clock.advance(100)
    rounds.tick()
  }
  expect(requests.length).toBeGreaterThan(5)
  expect(new Set(requests.map((context) => context.toString('hex'))).size).toBe(requests.length)
  join('b')
  clock.advance(100)
  rounds.tick()
  expect(await settled()).toEqual(['a: timeout'])
  expect(lines).toEqual([
    'waiting for ReadIndex response took too long, retrying',
    'timed out waiting for read index response (local node might have slow network)',
  ])
  expect(rounds.stats).toEqual({ slow: 1, failed: 0 })
  rounds.onReadIndex(10, requests.at(-1) as Buffer)
  expect(await settled()).toEqual(['b'])
})

test('the response to the first request completes a read that was retried', async () => {
  const { rounds, requests, join, settled } = createRounds()
  join('a')
  rounds.resend()
  rounds.onReadIndex(10, Buffer.from('short'))
  expect(await settled()).toEqual([])
  rounds.onReadIndex(10, requests[0] as Buffer)
  expect(await settled()).toEqual(['a'])
})

test('a read times out if its index is not applied in time', async () => {
  const { rounds, clock, requests, join, settled } = createRounds()
  join('a')
  rounds.onReadIndex(11, requests[0] as Buffer)
  clock.advance(requestTimeoutMs)
  rounds.tick()
  expect(await settled()).toEqual(['a: timeout'])
  rounds.onApplied(11)
  expect(await settled()).toEqual([])
})

test('a failure rejects all waiting reads', async () => {
  const { rounds, requests, join, settled } = createRounds()
  join('known')
  rounds.onReadIndex(11, requests[0] as Buffer)
  join('asked')
  join('next')
  rounds.fail(new EtcdError('stopped'))
  expect(await settled()).toEqual(['next: stopped', 'asked: stopped', 'known: stopped'])
  expect(rounds.stats).toEqual({ slow: 0, failed: 1 })
})
