// Tests what `status` and `endpoint` report if members need a login that they cannot grant. The
// members are stubs; `test/conformance/routes/outages.costly.test.ts` uses real ones.
import { expect, test } from 'vitest'
import { ConnectionError } from '../../../src/connection/errors.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { HashKVResponse, StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { failing, type RunOptions, run } from '../../support/cli/run.js'
import { skippingClock } from '../../support/clocks/skipping-clock.js'

type State = 'healthy' | 'down' | 'leaderless' | 'slow' | 'rejecting'

const endpoints = ['127.0.0.1:1', '127.0.0.1:2']
const members = endpoints.map((url, index) => ({
  ID: `${index + 1}`,
  name: `m${index + 1}`,
  clientURLs: [url],
  peerURLs: [],
}))
const terminal = { columns: 200 }

/** `getStates` receives the number of surveys, each of which connects to all endpoints once. */
function runWith(line: string, getStates: (surveyCount: number) => State[], options?: RunOptions) {
  let surveyCount = 0
  return run([`--endpoints=${endpoints}`, '--user=root:pw', ...line.split(' ')], {
    ...options,
    clock: skippingClock(),
    connection({ endpoints: dialed, user }) {
      const index = endpoints.indexOf(dialed.at(-1) ?? '')
      if (dialed.length > 1) surveyCount++
      const state = getStates(surveyCount)[index]
      return user === undefined ? connectAnonymously(state) : logIn(state, members[index].ID)
    },
  })
}

function connectAnonymously(state: State) {
  const error = state === 'down' ? new Error('connection refused') : new EtcdError('userEmpty')
  const status = ({ metadata }: { metadata?: object }) =>
    Promise.reject(metadata && state === 'leaderless' ? new EtcdError('noLeader') : error)
  return { cluster: { memberList: failing(error) }, maintenance: { status } }
}

function logIn(state: State, id: string) {
  const cause =
    state === 'rejecting' ? new EtcdError('authFailed') : new ContextError('deadlineExceeded')
  if (state !== 'healthy') throw new ConnectionError(cause.message, { cause })
  const header = { member_id: id }
  return {
    kv: { range: async () => ({}) },
    cluster: { memberList: async () => ({ members }) },
    maintenance: {
      status: async () => StatusResponse.fromPartial({ header, leader: '1', dbSizeQuota: '100' }),
      hashKV: async () => HashKVResponse.fromPartial({ header }),
    },
  }
}

const outage = (): State[] => ['down', 'leaderless']

test('status reports on each endpoint if there is no leader to log in with', async () => {
  const { code, stdout, stderr } = await runWith('status -w csv --columns name,id,health', outage)
  expect(`${stdout}`).toBe(
    'name,id,health\n"127.0.0.1:1",,"no answer"\n"127.0.0.1:2",,"no leader"\n',
  )
  expect([code, stderr]).toEqual([1, expect.stringMatching(/^Error: no leader: .*\n$/)])
  expect((await runWith('status', outage)).shown).toMatch(
    /\nno leader: .*; 0 of 2 endpoints healthy\nError: no leader: /,
  )
  expect((await runWith('status --wait 5s', outage)).code).toBe(7)
})

test.each<[State, State]>([
  ['down', 'rejecting'],
  ['leaderless', 'rejecting'],
  ['down', 'slow'],
])('status exits with 2 if one member is %s and the other is %s', async (...states) => {
  const { code, stdout } = await runWith('status', () => states)
  expect([code, `${stdout}`]).toEqual([2, ''])
})

test.each<[State, number]>([
  ['healthy', 0],
  ['rejecting', 2],
])('status waits out an election, after which the members are %s', async (state, code) => {
  const result = await runWith('status', (count) =>
    endpoints.map(() => (count < 2 ? 'leaderless' : state)),
  )
  expect(result.code, result.shown).toBe(code)
})

test.each(['endpoint status', 'endpoint hashkv'])(
  '%s continues after a member that is down, only on a terminal',
  async (line) => {
    const summarize = async (first: State, options?: RunOptions) => {
      const { code, stdout } = await runWith(line, () => [first, 'healthy'], options)
      return { code, hasRow: stdout.includes(endpoints[1]) }
    }
    expect(await summarize('down', { terminal })).toEqual({ code: 2, hasRow: true })
    expect(await summarize('down')).toEqual({ code: 2, hasRow: false })
    expect(await summarize('rejecting', { terminal })).toEqual({ code: 2, hasRow: false })
  },
)
