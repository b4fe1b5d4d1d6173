// Tests the order of the steps of `defrag --compact --disarm`, and when it leaves the alarm active.

import { describe, expect, test } from 'vitest'
import type { CallOptions } from '../../../../src/connection/contracts/calls.js'
import { ConnectionError } from '../../../../src/connection/errors.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import {
  AlarmRequest_AlarmAction as Action,
  type AlarmRequest,
  AlarmType,
  type CompactionRequest,
  MemberListResponse,
  StatusResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../../support/cli/run.js'

const members = ['1', '2', '3'].map((ID) => ({
  ID,
  name: `m${ID}`,
  clientURLs: [`http://127.0.0.1:${ID}`],
}))

/** Returns a clock that skips every pause. */
function skippingClock(): Clock {
  let aheadMs = 0
  return {
    ...systemClock,
    now: () => systemClock.now() + aheadMs,
    after: (delayMs, callback) =>
      systemClock.after(0, () => {
        aheadMs += delayMs * 100
        callback()
      }),
  }
}

/** Runs `defrag --cluster` on three fake members at revision 50. A fault names a member's ID. */
async function runDefrag(
  flags: string,
  {
    down = '',
    dying = '',
    failing = '',
    full = '',
    learner = '',
    version = '3.7.0',
    mayCompact = true,
    quota = '10000',
    /** The number of requests after which a member reports the space that a compaction freed. */
    staleFor = Number.POSITIVE_INFINITY,
  } = {},
) {
  const events: string[] = []
  const deadlines: unknown[] = []
  const statusDeadlines: number[] = []
  const alarms = [
    { memberID: '1', alarm: AlarmType.NOSPACE },
    { memberID: '2', alarm: AlarmType.CORRUPT },
    { memberID: '3', alarm: AlarmType.NOSPACE },
  ]
  const memberStub = (ID: string) => ({
    cluster: { memberList: async () => MemberListResponse.fromPartial({ members }) },
    kv: {
      range: async () => ({ header: { revision: '50' } }),
      async compact({ revision, physical }: CompactionRequest, { deadlineMs }: CallOptions) {
        if (!mayCompact) throw new EtcdError('permissionDenied')
        deadlines.push(deadlineMs)
        if (physical) events.push(`compact ${revision} at ${ID}`)
        if (deadlines.length > 1) throw new EtcdError('compacted')
      },
    },
    maintenance: {
      async status({ deadlineMs }: CallOptions) {
        statusDeadlines.push(deadlineMs)
        if (ID === down) throw new Error('it is gone')
        const sizes = {
          dbSize: '999',
          dbSizeInUse:
            events.filter((it) => it.endsWith(`at ${ID}`)).length > staleFor ? '9' : '999',
          dbSizeQuota: ID === full ? '999' : quota,
        }
        return StatusResponse.fromPartial({
          header: { member_id: ID },
          leader: '3',
          version,
          ...sizes,
        })
      },
      async defragment() {
        if (ID === failing) throw new Error('disk error')
        if (ID === learner)
          throw new ConnectionError('no login', { cause: new EtcdError('notSupportedForLearner') })
        if (ID === dying) down = ID
        events.push(`defragment ${ID}`)
      },
      async alarm({ action, alarm, memberID }: AlarmRequest) {
        if (action === Action.DEACTIVATE) events.push(`disarm ${alarm} of ${memberID}`)
        return { alarms }
      },
    },
  })
  const argv = ['defrag', '--cluster', '--endpoints=http://127.0.0.1:1', ...flags.split(' ')]
  const { code, stderr } = await run(argv, {
    clock: skippingClock(),
    connection: ({ endpoints }) => memberStub(endpoints[0]?.at(-1) ?? ''),
  })
  const eventsOf = (step: string) => events.filter((event) => event.startsWith(step))
  return { code, stderr, events, eventsOf, deadlines, statusDeadlines }
}

const defragmentations = ['defragment 1', 'defragment 2', 'defragment 3']
const disarmings = ['1', '3'].map((id) => `disarm ${AlarmType.NOSPACE} of ${id}`)

describe.each(['--rolling=false', '--rolling'])('%s', (mode) => {
  test('waits for the compaction on every member, defragments, and disarms only NOSPACE', async () => {
    const { code, events, stderr, deadlines } = await runDefrag(`${mode} --compact 10 --disarm`)
    expect(events.slice(0, 4).sort()).toEqual([1, 1, 2, 3].map((id) => `compact 40 at ${id}`))
    expect(events.slice(4)).toEqual([...defragmentations, ...disarmings])
    expect([code, stderr]).toEqual([0, expect.stringContaining('CORRUPT stays active')])
    expect(deadlines[0]).toBe(mode === '--rolling' ? undefined : 5000)
  })

  test('defragments if there is nothing to compact, and not if the compaction fails', async () => {
    expect(await runDefrag(`${mode} --compact 50`)).toMatchObject({
      code: 0,
      events: defragmentations,
    })
    expect(await runDefrag(`${mode} --compact 0`, { mayCompact: false })).toMatchObject({
      code: 1,
      events: [],
    })
  })

  test.each([
    [{ failing: '2' }, /(?=.*disk error).*no alarm was disarmed/s],
    [{ dying: '2' }, /m2 (is not healthy|cannot be read)/],
    [{ full: '2' }, /m2 is still over its quota/],
  ])('disarms nothing with %j', async (fault, message) => {
    const { code, eventsOf, stderr } = await runDefrag(`${mode} --disarm`, fault)
    expect([code, eventsOf('disarm'), stderr]).toEqual([1, [], expect.stringMatching(message)])
  })

  test.each([
    ['3.4.23', 0, defragmentations],
    ['3.4.23', 50, []],
    ['3.5.0', 0, []],
  ])('--min-free on etcd %s after --compact %i', async (version, keep, expected) => {
    const { eventsOf } = await runDefrag(`${mode} --compact ${keep} --min-free 40% --disarm`, {
      version,
    })
    expect([eventsOf('defragment'), eventsOf('disarm')]).toEqual([expected, disarmings])
  })
})

test.each([
  ['--cluster=false', ['defragment 1']],
  ['--rolling', defragmentations],
])('--min-free with %s waits for the commits that free the pages', async (mode, expected) => {
  const { eventsOf } = await runDefrag(`${mode} --compact 0 --min-free 40%`, { staleFor: 3 })
  expect(eventsOf('defragment')).toEqual(expected)
})

test('--disarm warns of a database that is still nearly full, also in strict mode', async () => {
  const { code, eventsOf, stderr } = await runDefrag('--disarm --strict=all', { quota: '1100' })
  expect([code, eventsOf('disarm')]).toEqual([0, disarmings])
  expect(stderr).toMatch(/raise the alarm again; delete keys .* --quota-backend-bytes/)
  expect((await runDefrag('--disarm')).stderr).not.toContain('again')
})

test('--rolling compacts nothing if a member is down', async () => {
  expect(await runDefrag('--rolling --compact 0', { down: '2' })).toMatchObject({
    code: 1,
    events: [],
  })
})

test('--rolling continues after a learner that refuses the login, and names the remedy', async () => {
  const { code, events, stderr } = await runDefrag('--rolling --disarm', { learner: '2' })
  expect([code, events]).toEqual([1, ['defragment 1', 'defragment 3']])
  expect(stderr).toContain('promote or remove a learner')
})

test('a member that hangs does not get the long timeout of the defragmentation', async () => {
  const flags = '--endpoints=http://127.0.0.1:2 --command-timeout=10m --skip-unreachable'
  const { code, statusDeadlines } = await runDefrag(`${flags} --compact 0 --disarm`)
  expect([code, statusDeadlines.filter((ms) => ms > 60_000)]).toEqual([0, []])
})

test('a file below the size of --min-free is skipped on etcd 3.4 too', async () => {
  const { code, eventsOf } = await runDefrag('--compact 0 --min-free 1MB', { version: '3.4.23' })
  expect([code, eventsOf('defragment')]).toEqual([0, []])
})

test('a skipped member does not keep the alarm active, but is warned of', async () => {
  const { code, eventsOf, stderr } = await runDefrag('--skip-unreachable --compact 0 --disarm', {
    down: '2',
  })
  expect([code, eventsOf('disarm')]).toEqual([0, disarmings])
  expect(stderr).toContain('m2 can stop all writes again')
})

test.each([
  ['--disarm', '--disarm needs --cluster'],
  ['--yes', '--yes needs --compact'],
  ['--compact=-1', 'must not be negative'],
  ['--compact=0 --data-dir=missing', 'so it cannot be used with --compact'],
  ['--cluster --disarm --data-dir=missing', 'so it cannot be used with --disarm'],
])('%s is refused', async (flags, message) => {
  const { code, stderr } = await run(['defrag', ...flags.split(' ')])
  expect([code, stderr]).toEqual([128, expect.stringContaining(message)])
})
