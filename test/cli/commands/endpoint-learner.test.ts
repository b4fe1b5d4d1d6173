// Tests the explanation that `endpoint health` prints if one of its endpoints is a learner.
import { expect, test } from 'vitest'
import { StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../support/cli/run.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const members = ['voter', 'learner'].map((name, index) => ({
  ID: `${index + 1}`,
  name,
  peerURLs: [`http://${name}:2380`],
  clientURLs: [`http://${name}:2379`],
  isLearner: name === 'learner',
}))

test.each([
  ['--endpoints=http://voter:2379 --cluster'],
  ['--endpoints=http://voter:2379,http://learner:2379'],
])('with %s, only the learner is called one', async (flags) => {
  const clock = createManualClock()
  const connection = ({ endpoints }) => {
    const { ID, isLearner } = members.find(({ name }) => endpoints[0].includes(name))
    const status = StatusResponse.fromPartial({ header: { member_id: ID }, leader: '1', isLearner })
    return {
      clock,
      cluster: { memberList: async () => ({ header: status.header, members }) },
      maintenance: { status: async () => status, alarm: async () => ({ alarms: [] }) },
      kv: {
        async range() {
          if (isLearner) throw new EtcdError('notSupportedForLearner')
        },
      },
    }
  }
  const { stderr } = await run(['endpoint', 'health', ...flags.split(' ')], { connection, clock })
  expect(stderr).toMatch(/^http:\/\/learner:2379 is a learner.*voter:2379$/m)
})
