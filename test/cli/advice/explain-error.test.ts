// Tests the probes that explain a timeout. test/connection/diagnosis/ has the explanations.
import { expect, test } from 'vitest'
import { systemClock } from '../../../src/platform/time/clock.js'
import { StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../support/cli/run.js'

test('a leader that misses the first probe is not reported as lost', async () => {
  const members = ['1', '2', '3'].map((ID) => ({
    ...{ ID, name: `m${ID}`, isLearner: false },
    ...{ peerURLs: [`http://127.0.0.1:1${ID}`], clientURLs: [`http://127.0.0.1:${ID}`] },
  }))
  const timeOut = () => Promise.reject(new EtcdError('timeout'))
  const { stderr } = await run(['get', 'k', '--endpoints=http://127.0.0.1:1'], {
    connection: ({ endpoints, dialTimeoutMs = 0 }) => {
      const id = endpoints?.[0]?.at(-1) ?? ''
      if (id === '2' && dialTimeoutMs <= 500) throw new Error('the leader is slow')
      const status = { header: { member_id: id }, leader: id === '1' ? '0' : '2', raftTerm: '3' }
      return {
        clock: systemClock,
        rangeRaw: timeOut,
        cluster: { memberList: async () => ({ header: undefined, members }) },
        maintenance: { status: async () => StatusResponse.fromPartial(status) },
      }
    },
  })
  expect(stderr).toMatch('member m1 responds, but has no connection to the leader')
})
