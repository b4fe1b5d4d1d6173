// Tests where `member promote` sends its request. A follower of etcd 3.4 cannot forward it if
// authentication is enabled.
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { Member, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'

/** The port of each endpoint is the ID of its member. */
const endpoints = ['127.0.0.1:1', '127.0.0.1:2']

const members = ['1', '2', '3'].map((ID) =>
  Member.fromPartial({ ID, clientURLs: [`http://127.0.0.1:${ID}`] }),
)

test.each([
  ['the leader', '2', '3.7.0', ['127.0.0.1:2']],
  ['any endpoint if none is the leader', '3', '3.7.0', endpoints],
  ["the leader's own URL on etcd 3.4", '3', '3.4.23', ['http://127.0.0.1:3']],
])('sends the request to %s', async (_name, leader, version, expected) => {
  const targets: unknown[] = []
  const { code } = await run(['member', 'promote', 'f', `--endpoints=${endpoints}`], {
    connection: (options) => ({
      clock: systemClock,
      auth: { authStatus: async () => ({ enabled: true }) },
      cluster: {
        memberList: async () => ({ header: undefined, members }),
        async memberPromote() {
          targets.push(options.endpoints)
          return { header: undefined, members: [] }
        },
      },
      maintenance: {
        async status() {
          const header = { member_id: options.endpoints?.[0]?.at(-1) ?? '' }
          return StatusResponse.fromPartial({ header, leader, version })
        },
      },
    }),
  })
  expect([code, targets]).toEqual([0, [expected]])
})
