// Tests `member remove` at a member of etcd that removes itself, and stops before it has responded.
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { MemberListResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../framework/run.js'

test.each([
  ['succeeds if the member has left the list', ['1', '2'], 0],
  ['fails if the member is still listed', ['1', '2', '15'], 1],
])('%s', async (_name, ids, expected) => {
  const members = ids.map((ID) => ({ ID }))
  const { code, stdout } = await run(['member', 'remove', 'f', '--endpoints=127.0.0.1:1'], {
    connection: () => ({
      clock: systemClock,
      cluster: {
        memberList: async () => MemberListResponse.fromPartial({ header: {}, members }),
        memberRemove: () => Promise.reject(new EtcdError('stopped')),
      },
    }),
  })
  expect([code, stdout.includes('removed')]).toEqual([expected, expected === 0])
})
