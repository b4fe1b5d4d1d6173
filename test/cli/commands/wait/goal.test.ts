// Tests `wait` with --where and --prefix, on scripted reads and events.
import { expect, test } from 'vitest'
import { RangeResponse, WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { skippingClock } from '../../../support/clocks/skipping-clock.js'

/** The state of each key. In a transaction, null deletes the key. */
type States = Record<string, string | null>

const toKv = (key: string, state: string | null, revision = 1) => ({
  key: Buffer.from(key),
  value: Buffer.from(state === null ? '' : JSON.stringify({ state })),
  mod_revision: String(revision),
})

/** Returns the error, or `reached`. All transactions arrive in one response. */
async function wait(line: string, existing: States, transactions: readonly States[] = []) {
  const kvs = Object.entries(existing).map(([key, state]) => toKv(key, state))
  const events = transactions.flatMap((states, index) =>
    Object.entries(states).map(([key, state]) => ({
      type: state === null ? 1 : 0,
      kv: toKv(key, state, index + 2),
    })),
  )
  const result = await run(['wait', ...line.split(' ')], {
    clock: skippingClock(),
    env: { ETCDCTL_WRITE_OUT: 'json' },
    connection: () => ({
      kv: { range: async () => RangeResponse.fromPartial({ header: { revision: '1' }, kvs }) },
      async *watch() {
        yield WatchResponse.fromPartial({ events })
      },
    }),
  })
  const errorCode = lastLine(result).includes('cannot be judged') ? 4 : 7
  expect(result.code).toBe(lastLine(result) === '' ? 0 : errorCode)
  return lastLine(result).replace('Error: ', '') || 'reached'
}

const up = '--where value.state=up'
const noneAbove5 = 'w --prefix --deleted --where value.state>5'

test.each<[string, States, States[], string]>([
  [`a ${up}`, { a: 'up' }, [], 'reached'],
  [`a ${up}`, {}, [{ a: 'new' }, { a: 'up' }, { a: null }], 'reached'],
  [`a ${up}`, { a: 'new' }, [{ a: 'down' }], '"a" has value.state=down after 30s'],
  ['a --where value.state!=up', {}, [], '"a" does not exist after 30s'],
  [`a ${up} --deleted`, { a: 'up' }, [{ a: 'down' }], 'reached'],
  [`a ${up} --deleted`, { a: 'up' }, [], '"a" still matches after 30s'],
  ['w --prefix', {}, [{ w1: 'up' }], 'reached'],
  ['w --prefix --count 2', { w1: 'up', w2: 'up', w3: 'up' }, [], 'reached'],
  [
    'w --prefix --count 2',
    { w1: 'up' },
    [{ w1: 'up' }],
    'the prefix "w" has 1 key after 30s, not 2',
  ],
  [
    `w --prefix --count 2 ${up}`,
    { w1: 'up', w2: 'new' },
    [{ w2: 'up', w1: 'down' }],
    'the prefix "w" has 1 matching key after 30s, not 2; ' +
      '1 key does not match, and "w1" has value.state=down',
  ],
  [`w --prefix --count 2 ${up}`, { w1: 'up' }, [{ w2: 'up' }, { w1: 'down' }], 'reached'],
  ['w --prefix --deleted', { w1: 'up', w2: 'up' }, [{ w1: null }, { w2: null }], 'reached'],
  [
    'w --prefix --deleted',
    { w1: 'up' },
    [{ w1: null, w2: 'up' }],
    'the prefix "w" still has 1 key after 30s, such as "w2"',
  ],
  [noneAbove5, { w1: 'n/a' }, [{ w1: '1' }], 'reached'],
  [noneAbove5, { w1: 'n/a' }, [{ w1: null }], 'reached'],
  [noneAbove5, { w1: '9' }, [{ w1: 'n/a' }], expect.stringContaining('cannot be judged: w1')],
  ['k --value=x', { k: 'a' }, [], expect.stringContaining('has the value "{\\"state\\":\\"a\\"}"')],
  ['k --value=x', { k: 'a'.repeat(60) }, [], expect.stringContaining('another value of 72 bytes')],
  ['k --value=x', {}, [], expect.stringContaining('"k" does not exist')],
])('wait %s with %j and then %j', async (line, existing, transactions, expected) => {
  expect(await wait(line, existing, transactions)).toEqual(expected)
})

test.each(['a --count 2', 'a --prefix --count 0', 'a --prefix --count 1 --deleted'])(
  'wait %s is refused',
  async (line) => {
    const result = await run(['wait', ...line.split(' ')])
    expect([result.code, lastLine(result)]).toEqual([128, expect.stringContaining('--count')])
  },
)
