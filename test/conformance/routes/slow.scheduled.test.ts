// Runs the everyday commands on etcd members that are distant, behind a narrow link or on slow
// disks. Wherever etcdctl succeeds, tsctl must succeed too, and load the cluster no more.
//
// Each command runs with and without a password, and a relay counts its calls. On slow disks, tsctl
// may repeat one login and one read for each race that its member has lost. It may also do so once
// if the first member's connection was not the first to be ready. A cell in which etcdctl fails is
// skipped. `-t '600 ms'` selects one setting, whose commands always run together.
import { beforeAll, describe, expect, test } from 'vitest'
import { needsStrace } from '../../support/disks/slow-disk.js'
import { allOrSample } from '../../support/runner/sample.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { type Login, logins, noLogin } from './logins.js'
import { slowCommands } from './slow/commands.js'
import { describeCalls, measureLoad } from './slow/load.js'
import { type Outcomes, runSlowCommands } from './slow/outcomes.js'
import { type SlowSetting, slowSettings } from './slow/settings.js'

const slowLogins = [noLogin, ...logins.filter(({ name }) => name === 'a password')]

describeWithEtcd('on etcd', () => {
  for (const setting of allOrSample(slowSettings)) {
    describe(`with ${setting.name}`, { ...(setting.slowDisks && needsStrace) }, () => {
      let outcomes: Map<Login, Outcomes>
      beforeAll(async () => {
        outcomes = await runSlowCommands(setting, slowLogins)
      })
      for (const login of slowLogins)
        describe(`and ${login.name}`, () => defineCells(setting, () => outcomes.get(login)))
    })
  }
})

function defineCells(setting: SlowSetting, getOutcomes: () => Outcomes | undefined): void {
  for (const command of slowCommands) {
    test(command.name, ({ skip }) => {
      const { etcdctl, tsctl } = getOutcomes()?.get(command) ?? expect.unreachable()
      skip(etcdctl.code !== 0, `etcdctl fails too: ${etcdctl.stderr.trim().split('\n').at(-1)}`)
      const calls = describeCalls(tsctl.calls)
      expect(tsctl.code, `${tsctl.stderr}${tsctl.stdout.slice(0, 500)}${calls}`).toBe(0)
      expect(command.output.test(tsctl.stdout), tsctl.stdout.slice(0, 500)).toBe(true)

      const load = measureLoad(tsctl.calls)
      const limit = measureLoad(etcdctl.calls)
      // Members that are equally far away tie in every race.
      const lostRaces = setting.slowDisks === undefined ? 0 : load.lostRaces
      const extra = lostRaces + Number(load.hasLostDial)
      expect(load.leases, `leases, in ${calls}`).toBeLessThanOrEqual(limit.leases)
      expect(load.logins, `logins, in ${calls}`).toBeLessThanOrEqual(limit.logins + extra)
      expect(load.largeReads, `reads, in ${calls}`).toBeLessThanOrEqual(limit.largeReads + extra)
    })
  }
}
