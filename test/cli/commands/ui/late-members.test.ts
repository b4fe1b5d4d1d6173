// What a screen says of a member that does not answer in time, which is late at first, and of one
// that answers and cannot serve.
import { expect, test } from 'vitest'
import { summarizeHealth } from '../../../../src/cli/commands/ui/sessions.js'
import type { MemberView } from '../../../../src/connection/diagnosis/cluster-view.js'
import { Member, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'

const member = Member.fromPartial({ ID: '7', name: 'm7', clientURLs: ['http://127.0.0.1:1'] })
const status = StatusResponse.fromPartial({ leader: '7', dbSize: '9', header: { member_id: '7' } })
const well: MemberView = {
  member,
  problem: undefined,
  isResponding: true,
  result: { status, roundTripMs: 1, endpoint: '127.0.0.1:1' },
}
const silent: MemberView = { member, result: undefined, problem: 'no answer', isResponding: false }
const late: MemberView = { ...silent, isTimedOut: true }

test('one late answer is no failure, two in a row are', () => {
  const looks = [[well], [late, well], [late, late], [well, late], [silent, well], [late]]
  const seen = looks.map(([now = well, before]) => summarizeHealth([now], before && [before]))
  expect(seen.map(({ state }) => state)).toEqual(['good', 'worse', 'bad', 'good', 'bad', 'worse'])
  expect(seen[1]).toMatchObject({
    verdict: 'no response yet from m7',
    // The figures are from before, and an answer time would be made up.
    members: [{ size: 9, roundTripMs: undefined, problem: undefined, warnings: [] }],
  })
})

test('a member without a leader answers, and is not well', () => {
  const answer = { status: { ...status, leader: '0' }, roundTripMs: 1, endpoint: '127.0.0.1:1' }
  expect(summarizeHealth([{ ...well, result: answer }]).members).toMatchObject([
    { warnings: ['no leader'] },
  ])
})
