// Tests where `member promote` sends its request. A follower of etcd 3.4 cannot forward it if
// authentication is enabled.
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../framework/run.js'

/** The port of each endpoint is the ID of its member. */
const endpoints = ['127.0.0.1:1', '127.0.0.1:2']

test.each([
  ['the leader', '2', ['127.0.0.1:2']],
  ['any endpoint if none is the leader', '3', endpoints],
])('sends the request to %s', async (_name, leader, expected) => {
  const targets: unknown[] = []
  const { code } = await run(['member', 'promote', 'f', `--endpoints=${endpoints}`], {
    connection: (options) => ({
      clock: systemClock,
      cluster: {
        memberList: async () => ({ header: undefined, members: [] }),
        async memberPromote() {
          targets.push(options.endpoints)
          return { header: undefined, members: [] }
        },
      },
      maintenance: {
        async status() {
          const header = { member_id: options.endpoints?.[0]?.at(-1) ?? '' }
          return StatusResponse.fromPartial({ header, leader })
        },
      },
    }),
  })
  expect([code, targets]).toEqual([0, [expected]])
})
