// Tests how the UI shows a member that does not respond in time (at first it counts only as slow),
// and a member that responds but cannot serve requests.
import { expect, test } from 'vitest'
import { summarizeHealth } from '../../../../src/cli/commands/ui/sessions.js'
import type { MemberView } from '../../../../src/health/cluster-view.js'
import { Member, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'

const member = Member.fromPartial({ ID: '7', name: 'm7', clientURLs: ['http://127.0.0.1:1'] })
const status = StatusResponse.fromPartial({ leader: '7', dbSize: '9', header: { member_id: '7' } })
const healthy: MemberView = {
  member,
  problem: undefined,
  isResponding: true,
  result: { status, roundTripMs: 1, endpoint: '127.0.0.1:1' },
}
const unreachable: MemberView = {
  member,
  result: undefined,
  problem: 'no answer',
  isResponding: false,
}
const slow: MemberView = { ...unreachable, isTimedOut: true }

test('one missed response is not a failure, but two in a row are', () => {
  const polls = [
    [healthy],
    [slow, healthy],
    [slow, slow],
    [healthy, slow],
    [unreachable, healthy],
    [slow],
  ]
  const summaries = polls.map(([now = healthy, before]) =>
    summarizeHealth({ members: [now] }, before && [before]),
  )
  expect(summaries.map(({ state }) => state)).toEqual([
    'good',
    'worse',
    'bad',
    'good',
    'bad',
    'worse',
  ])
  expect(summaries[1]).toMatchObject({
    verdict: 'no response yet from m7',
    // The metrics come from the previous poll. The round-trip time is omitted because none was
    // measured.
    members: [{ size: 9, roundTripMs: undefined, problem: undefined, warnings: [] }],
  })
})

test('a member that responds without a leader is reported with that problem', () => {
  const answer = { status: { ...status, leader: '0' }, roundTripMs: 1, endpoint: '127.0.0.1:1' }
  expect(summarizeHealth({ members: [{ ...healthy, result: answer }] }).members).toMatchObject([
    { warnings: ['no leader'] },
  ])
})

test('a member at which no login is possible without a leader has responded', () => {
  const leaderless = { ...unreachable, isResponding: true, lacksLeader: true }
  const problems = [leaderless, unreachable, healthy].map(
    (view) => summarizeHealth({ members: [view] }).problem,
  )
  expect(problems).toEqual(['noQuorum', 'unreachable', undefined])
})
