// Tests `defrag --cluster --rolling`: the order of members, when leadership is transferred, and
// when the command stops. A conformance test covers the effect on clients.
import { expect, test } from 'vitest'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { MemberListResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../../support/cli/run.js'

const members = ['1', '2', '3'].map((ID) => {
  return { ID, name: `m${ID}`, clientURLs: [`http://10.0.0.${ID}:2379`] }
})

/**
 * Runs the command on three fake members, of which the first is the leader. `tookMs` is the
 * duration of each defragmentation. With `fragmentedIds`, --min-free selects only those members.
 */
async function runRollingDefrag(
  { tookMs = 0, dead = '', dyingAt = '', learner = '' },
  fragmentedIds?: string[],
) {
  const events: string[] = []
  let leader = '1'
  const minFreeFlags = fragmentedIds ? ['--min-free=40%'] : []
  let aheadMs = 0
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + aheadMs,
    after(delayMs, callback) {
      // The command only waits for time to pass, so the clock can skip ahead.
      aheadMs += delayMs * 100
      return systemClock.after(0, callback)
    },
  }
  const { code, stdout, stderr } = await run(
    ['defrag', '--cluster', '--rolling', '--endpoints=http://10.0.0.1:2379', ...minFreeFlags],
    {
      clock,
      connection: ({ endpoints }) => {
        const ID = /\.(\d):/.exec(endpoints[0] ?? '')?.[1] ?? ''
        const status = async () => {
          if (ID === dead) throw new Error('it is gone')
          const dbSizeInUse = fragmentedIds?.includes(ID) ? '4096' : '16384'
          const more = { raftIndex: '9', raftAppliedIndex: '9', dbSize: '20480', dbSizeInUse }
          return StatusResponse.fromPartial({ header: { member_id: ID }, leader, ...more })
        }
        const defragment = async () => {
          if (ID === learner) throw new EtcdError('notSupportedForLearner')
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

test('defragments the leader last, and transfers leadership first if the other members were slow', async () => {
  const quick = await runRollingDefrag({ tookMs: 100 })
  expect(quick.events).toEqual(['defragment 2', 'defragment 3', 'defragment 1'])
  const slow = await runRollingDefrag({ tookMs: 5000 })
  const order = ['defragment 2', 'defragment 3', '1 hands over', 'defragment 1']
  expect([slow.code, slow.events]).toEqual([0, order])
  expect(slow.stdout).toMatch(/^Order: m2, m3, m1 \(leader\)\n/)
})

test('stops if a member is unhealthy at the start or becomes unhealthy midway', async () => {
  const before = await runRollingDefrag({ dead: '3' })
  expect([before.code, before.events]).toEqual([1, []])
  expect(before.stderr).toBe('Error: member m3 is not healthy: it is gone\n')
  const midway = await runRollingDefrag({ dyingAt: '2' })
  expect([midway.code, midway.events]).toEqual([1, ['defragment 2']])
  expect(midway.stderr).toBe(
    'Error: stopped: member m2 is not healthy: it is gone; not yet defragmented: m1, m2, m3\n',
  )
})

test.each([
  [[], []],
  [['3'], ['defragment 3']],
  [
    ['1', '3'],
    ['defragment 3', 'defragment 1'],
  ],
  // No other member shows how long the leader will pause.
  [['1'], ['1 hands over', 'defragment 1']],
])('--min-free defragments only the members %j, and reports the others', async (ids, expected) => {
  const { code, events, stderr } = await runRollingDefrag({}, ids)
  const lines = members
    .filter(({ ID }) => !ids.includes(ID))
    .map(({ name }) => `Skipped ${name}: 4.1 kB of 20 kB (20%) is free, less than --min-free 40%\n`)
  expect([code, events, stderr]).toEqual([0, expected, lines.join('')])
})

test.each([[[]], [['--rolling']], [['--skip-unreachable']]])(
  '--cluster %j refuses a proxy that lists only itself',
  async (flags) => {
    const list = MemberListResponse.fromPartial({ members: [{ clientURLs: ['proxy:1'] }] })
    const status = StatusResponse.fromPartial({ header: { member_id: '1' }, leader: '1' })
    const { code, stderr } = await run(['defrag', '--cluster', ...flags], {
      connection: () => ({
        cluster: { memberList: async () => list },
        maintenance: { status: async () => status },
      }),
    })
    expect([code, stderr]).toEqual([1, expect.stringContaining('the endpoint is a proxy')])
  },
)

test('--rolling requires --cluster', async () => {
  const { code, stderr } = await run(['defrag', '--rolling'])
  expect([code, stderr]).toEqual([128, 'Error: --rolling needs --cluster\n'])
})

test('continues with the other members if a learner refuses, and names it', async () => {
  const { code, events, stderr } = await runRollingDefrag({ learner: '2' })
  expect([code, events]).toEqual([1, ['defragment 3', 'defragment 1']])
  expect(stderr).toContain('a learner, so these were skipped: m2')
})
