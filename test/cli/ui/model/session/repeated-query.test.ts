// These tests check when a request is repeated, and which changes make its result stale.
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { isAffected } from '../../../../../src/cli/ui/model/keys/affected.js'
import type { LiveUpdate } from '../../../../../src/cli/ui/model/protocol.js'
import {
  type Outcome,
  RepeatedQuery,
  reloadDelayMs,
  retryDelayMs,
} from '../../../../../src/cli/ui/model/session/repeated-query.js'
import { createManualClock } from '../../../../support/clocks/manual-clock.js'

const changeOf = (key: string): LiveUpdate => ({
  revision: 2,
  rows: [{ key, size: 0, revision: 2, value: undefined }],
})

/** Starts a query for the history of `/k`, whose requests the test finishes. */
function startQuery() {
  const clock = createManualClock()
  const requests: { signal: AbortSignal; settle(outcome: Outcome<string>): void }[] = []
  const outcomes: Outcome<string>[] = []
  const query = new RepeatedQuery<string>({
    clock,
    send: (signal) =>
      new Promise((resolve, reject) => {
        requests.push({
          signal,
          settle: (it) => (it.error ? reject(it.error) : resolve(it.result)),
        })
      }),
    onOutcome: (outcome) => outcomes.push(outcome),
    isAffected: (update) =>
      isAffected({ method: 'history', params: { key: '/k' } }, undefined, update),
    isRetryable: ({ message }) => message === 'outage',
  })
  const finish = async (outcome: Outcome<string>): Promise<void> => {
    requests.at(-1)?.settle(outcome)
    await setImmediate()
  }
  return { clock, query, requests, outcomes, finish }
}

test('changes let the running request finish, and then cause one more', async () => {
  const { clock, query, requests, outcomes, finish } = startQuery()
  for (let count = 0; count < 12; count++) {
    query.observe(changeOf('/k'))
    query.poll()
    clock.advance(100)
  }
  await finish({ result: 'first' })
  expect([outcomes, requests[0]?.signal.aborted]).toEqual([[{ result: 'first' }], false])
  clock.advance(reloadDelayMs(1200) - 1)
  expect(requests).toHaveLength(1)
  clock.advance(1)
  await finish({ result: 'second' })
  clock.advance(60_000)
  expect(requests).toHaveLength(2)
})

test('a change of another key causes no request', async () => {
  const { clock, query, requests, finish } = startQuery()
  query.observe(changeOf('/other'))
  await finish({ result: 'first' })
  query.observe(changeOf('/other'))
  clock.advance(60_000)
  expect(requests).toHaveLength(1)
})

test('a reload follows the running request without delay', async () => {
  const { query, requests, finish } = startQuery()
  query.reload()
  expect(requests).toHaveLength(1)
  await finish({ result: 'first' })
  expect(requests).toHaveLength(2)
})

test('closing aborts the request and drops its outcome', async () => {
  const { query, requests, outcomes, finish } = startQuery()
  query.close()
  await finish({ result: 'late' })
  expect([outcomes, requests[0]?.signal.aborted]).toEqual([[], true])
})

test.each([
  ['outage', 2],
  ['denied', 1],
])('after the failure "%s", the number of requests is %i', async (message, count) => {
  const { clock, requests, finish } = startQuery()
  await finish({ error: new Error(message) })
  clock.advance(retryDelayMs)
  expect(requests).toHaveLength(count)
})

test('the delay of a reload grows with the duration of the request, up to two seconds', () => {
  expect([0, 400, 1500, 30_000].map(reloadDelayMs)).toEqual([500, 500, 1500, 2000])
})

const put = { what: 'put', key: '/k', value: '', revision: 1 } as const
const restore = { what: 'restore', key: '/k', prefix: '', at: '1' } as const

test.each([
  [{ method: 'plan', params: put }, [true, false, true]],
  [{ method: 'plan', params: restore }, [false, false, false]],
  [{ method: 'difference', params: { key: '/k', from: '1', to: undefined } }, [true, false, true]],
  [{ method: 'space', params: { prefix: '', at: undefined } }, [false, false, false]],
] as const)('%j follows its key, another key and unlisted changes: %j', (query, expected) => {
  const updates = [changeOf('/k'), changeOf('/other'), { rows: undefined }]
  expect(updates.map((update) => isAffected(query, undefined, update))).toEqual(expected)
})
