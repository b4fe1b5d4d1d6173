// The scenarios of the commands that maintain or measure a cluster.
import { expect } from 'vitest'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { AlarmRequest_AlarmAction, AlarmType } from '../../../../src/protocol/etcd/gen/rpc.js'
import { eventually } from '../../../support/servers/cluster.js'
import { findLeader, type Member } from '../members.js'
import { oldGrpcProxy, type Scenario, withoutMembers } from '../scenario.js'
import type { Trial } from '../trial.js'

const garbageBytes = 500_000

const fileBytes = async ({ connection }: Member) =>
  Number((await connection.maintenance.status()).dbSize)

/** Leaves free space in the file of every member. */
async function fragment(trial: Trial): Promise<void> {
  const waitForAll = (what: string, isDone: (member: Member) => Promise<boolean>) =>
    eventually(what, async () => {
      // A member frees pages only when it commits another write.
      await trial.put('/.tsctl/filler', '')
      return (await Promise.all(trial.members.all.map(isDone))).every(Boolean) || undefined
    })
  await trial.put('/garbage', 'v'.repeat(garbageBytes))
  await waitForAll('large files', async (member) => (await fileBytes(member)) > garbageBytes)
  const { header } = await trial.direct.kv.deleteRange({ key: Buffer.from('/garbage') })
  await trial.direct.kv.compact({ revision: header?.revision ?? '0', physical: true })
  await waitForAll('free space', async ({ connection }) => {
    return Number((await connection.maintenance.status()).dbSizeInUse) < garbageBytes
  })
  expect(await listDefragmented(trial)).toEqual([])
}

async function listDefragmented({ members }: Trial): Promise<string[]> {
  const sizes = await Promise.all(members.all.map(fileBytes))
  return members.all.filter((_, at) => Number(sizes[at]) < garbageBytes).map(({ name }) => name)
}

function defragCluster(line: string): Scenario {
  return {
    name: line,
    commands: ['defrag'],
    isSlow: true,
    async run(trial) {
      await fragment(trial)
      await trial.tsctl(line, { hasOwnOutput: true })
      expect(await listDefragmented(trial)).toEqual(['m1', 'm2', 'm3'])
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        await fragment(trial)
        const { stdout } = await trial.refused(line)
        // Only a tunnel leads to a known member, and a rolling run needs all before it begins.
        const isPartial = trial.setting.route.reach === 'one member' && !line.includes('--rolling')
        expect(await listDefragmented(trial)).toEqual(isPartial ? ['m2'] : [])
        expect(stdout.match(/^(Defragmented|Finished) /gm) ?? []).toHaveLength(isPartial ? 1 : 0)
      },
    },
  }
}

/** On this clock, the minute of `check perf` takes a fifth of a second. */
const perfClock: Clock = {
  ...systemClock,
  now: () => systemClock.now(),
  after: (delayMs, callback) => systemClock.after(delayMs === 60_000 ? 200 : delayMs, callback),
}

const countWrites = async ({ direct }: Trial) =>
  Number((await direct.kv.range({ key: Buffer.from('k') })).header?.revision) - 1

export const maintenanceScenarios: readonly Scenario[] = [
  {
    name: 'defrag of the member that responds',
    commands: ['defrag'],
    isSlow: true,
    async run(trial) {
      await fragment(trial)
      await trial.tsctl('defrag', { hasOneEndpoint: true, hasOwnOutput: true })
      expect(await listDefragmented(trial)).toHaveLength(1)
    },
  },
  defragCluster('defrag --cluster'),
  defragCluster('defrag --cluster --rolling'),
  defragCluster('defrag --cluster --compact 0 --disarm'),
  {
    name: 'disarming an alarm',
    commands: ['alarm list', 'alarm disarm'],
    async run(trial) {
      const memberID = trial.members.all[2].id
      const action = AlarmRequest_AlarmAction.ACTIVATE
      await trial.direct.maintenance.alarm({ action, memberID, alarm: AlarmType.NOSPACE })
      expect((await trial.tsctl('alarm list')).stdout).toContain(memberID)
      await trial.tsctl('alarm disarm')
      expect((await trial.state()).alarms).toEqual([])
    },
  },
  {
    name: 'moving the leader',
    commands: ['move-leader'],
    async run(trial) {
      await trial.tsctl('move-leader m3')
      expect((await findLeader(trial.members.all)).name).toBe('m3')
      await trial.tsctl('move-leader m2 --cluster')
      expect((await findLeader(trial.members.all)).name).toBe('m2')
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        // The code is that of etcdctl for endpoints without the leader.
        const code = trial.setting.route.reach === 'one member' ? 128 : 1
        await trial.refused('move-leader m3', { code })
        await trial.refused('move-leader m3 --cluster')
        expect((await findLeader(trial.members.all)).name).toBe('m1')
      },
    },
  },
  {
    name: 'starting and canceling a downgrade',
    commands: ['downgrade validate', 'downgrade enable', 'downgrade cancel'],
    async run(trial) {
      const { version } = await trial.direct.maintenance.status()
      const target = `3.${Number(version.split('.')[1]) - 1}`
      if (version.startsWith('3.5.')) {
        // etcd 3.5 never responds when it enables a downgrade, so it gets requests that it rejects.
        await trial.tsctl(`downgrade validate ${target}`)
        for (const rest of ['enable 3.0', 'cancel'])
          await trial.tsctl(`downgrade ${rest}`, { code: 1 })
        return
      }
      for (const rest of [`validate ${target}`, `enable ${target}`, 'cancel']) {
        await trial.tsctl(`downgrade ${rest}`, trial.needsRelease('3.5'))
      }
    },
    refusal: {
      on: oldGrpcProxy,
      async run(trial) {
        for (const rest of ['validate 3.6', 'enable 3.6', 'cancel']) {
          await trial.refused(`downgrade ${rest}`)
        }
      },
    },
  },
  {
    name: 'measuring the throughput',
    commands: ['check perf'],
    isSlow: true,
    async run(trial) {
      const env = { ETCDCTL_COMMAND_TIMEOUT: '2m', ETCDCTL_DIAL_TIMEOUT: '2m' }
      const { stdout, stderr } = await trial.attempt('check perf', { clock: perfClock, env })
      // The verdict depends on the speed of the machine.
      expect(stdout, stderr).toMatch(/^(PASS: Throughput is|FAIL: Throughput too low:) \d+/)
      expect(await countWrites(trial)).toBeGreaterThan(1)
      expect((await trial.state()).keys).toEqual([])
    },
  },
  {
    name: 'measuring the memory',
    commands: ['check datascale'],
    isSlow: true,
    async run(trial) {
      await trial.tsctl('check datascale', { varying: /-?[\d.]+ MB/g })
      expect(await countWrites(trial)).toBe(10_001)
      expect((await trial.state()).keys).toEqual([])
    },
    refusal: {
      on: ({ isGrpcOnly }) => isGrpcOnly === true,
      async run(trial) {
        await trial.refused('check datascale')
        expect(await countWrites(trial)).toBe(0)
      },
    },
  },
]
