// defrag --cluster --rolling: its order, when the leader hands over, and when it stops. What
// clients notice of it: test/conformance/rolling-defrag.test.ts.
import { expect, test } from 'vitest'
import { type Clock, systemClock } from '../../../../src/platform/clock.js'
import { MemberListResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../framework/run.js'

const members = ['1', '2', '3'].map((ID) => {
  return { ID, name: `m${ID}`, clientURLs: [`http://10.0.0.${ID}:2379`] }
})

/** Three members of which the first leads. `tookMs` is what each defragmentation takes. */
async function rolling({ tookMs = 0, dead = '', dyingAt = '' }) {
  const events: string[] = []
  let leader = '1'
  let aheadMs = 0
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + aheadMs,
    after(delayMs, callback) {
      aheadMs += delayMs * 100 // the command waits for nothing but time
      return systemClock.after(0, callback)
    },
  }
  const { code, stdout, stderr } = await run(
    ['defrag', '--cluster', '--rolling', '--endpoints=http://10.0.0.1:2379'],
    {
      clock,
      connection: ({ endpoints }) => {
        const ID = /\.(\d):/.exec(endpoints[0] ?? '')?.[1] ?? ''
        const status = async () => {
          if (ID === dead) throw new Error('it is gone')
          const more = { raftIndex: '9', raftAppliedIndex: '9', dbSize: '20480' }
          return StatusResponse.fromPartial({ header: { member_id: ID }, leader, ...more })
        }
        const defragment = async () => {
          events.push(`defragment ${ID}`)
          aheadMs += tookMs
          if (ID === dyingAt) dead = ID
        }
        const moveLeader = async ({ targetID }: { targetID: string }) => {
          events.push(`${ID} hands over`)
          leader = targetID
        }
        return {
          cluster: { memberList: async () => MemberListResponse.fromPartial({ members }) },
          maintenance: { status, defragment, moveLeader },
        }
      },
    },
  )
  return { code, events, stdout: `${stdout}`, stderr }
}

test('the leader is last, and hands over when the others took long', async () => {
  const quick = await rolling({ tookMs: 100 })
  expect(quick.events).toEqual(['defragment 2', 'defragment 3', 'defragment 1'])
  const slow = await rolling({ tookMs: 5000 })
  const order = ['defragment 2', 'defragment 3', '1 hands over', 'defragment 1']
  expect([slow.code, slow.events]).toEqual([0, order])
  expect(slow.stdout).toMatch(/^One after the other: m2, m3, then m1, which leads/)
})

test('a member that is not healthy stops it, before it begins or on the way', async () => {
  const before = await rolling({ dead: '3' })
  expect([before.code, before.events]).toEqual([1, []])
  expect(before.stderr).toBe('Error: member m3 is not healthy: it is gone\n')
  const onTheWay = await rolling({ dyingAt: '2' })
  expect([onTheWay.code, onTheWay.events]).toEqual([1, ['defragment 2']])
  expect(onTheWay.stderr).toBe(
    'Error: stopped: member m2 is not healthy: it is gone; not done: m1, m2, m3\n',
  )
})

test('it is for a cluster that runs', async () => {
  const { code, stderr } = await run(['defrag', '--rolling'])
  expect([code, stderr]).toEqual([128, 'Error: --rolling needs --cluster\n'])
})
