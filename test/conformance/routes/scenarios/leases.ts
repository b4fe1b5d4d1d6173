// The scenarios of leases, and of the commands that hold one.
import { expect } from 'vitest'
import { eventually } from '../../../support/servers/cluster.js'
import { proxiedRenewal } from '../../../support/servers/real-etcd.js'
import { type Scenario, withoutRenewals } from '../scenario.js'
import type { Trial } from '../trial.js'
import { appLease, timePattern, writeAppKeys } from './app-keys.js'

const waitForKeyCount = (trial: Trial, count: number) =>
  eventually(`${count} keys`, async () => (await trial.state()).keys.length === count || undefined)

/** The command warns while it retries, long before its lease can expire. */
const warnsOfProxy = (line: string): NonNullable<Scenario['refusal']> => ({
  on: withoutRenewals,
  async run(trial) {
    await trial.start(line).waitForOutput(/cannot renew .*grpc-proxy/)
  },
})

export const leaseScenarios: readonly Scenario[] = [
  {
    name: 'managing leases',
    commands: ['grant', 'list', 'timetolive', 'keep-alive', 'revoke'].map((it) => `lease ${it}`),
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('lease list')
      await trial.tsctl('lease grant 600')
      await trial.tsctl(`lease timetolive ${appLease} --keys`, { varying: timePattern })
      const { ttl, timeoutFlag } = proxiedRenewal
      await trial.direct.lease.leaseGrant({ ID: `${0x5a}`, TTL: ttl })
      await trial.tsctl(`lease keep-alive 5a --once ${timeoutFlag}`)
      const keepAlive = trial.start(`lease keep-alive 5a ${timeoutFlag}`)
      await keepAlive.waitForOutput(/keepalived/)
      await trial.kill(keepAlive)
      await trial.tsctl(`lease revoke ${appLease}`)
      expect((await trial.state()).keys.join()).not.toContain('leased')
      await trial.tsctl(`lease timetolive ${appLease}`)
      await trial.tsctl(`lease keep-alive ${appLease} --once`, { code: 2 })
    },
    refusal: {
      on: withoutRenewals,
      async run(trial) {
        await writeAppKeys(trial)
        for (const rest of ['list', 'grant 600', `timetolive ${appLease}`]) {
          await trial.tsctl(`lease ${rest}`)
        }
        await trial.refused(`lease keep-alive ${appLease} --once --command-timeout 3s`, { code: 2 })
        await warnsOfProxy(`lease keep-alive ${appLease}`).run(trial)
        await trial.tsctl(`lease revoke ${appLease}`)
      },
    },
  },
  {
    name: 'writing keys that expire',
    commands: ['put'],
    async run(trial) {
      await trial.tsctl('put /session 1 --ttl 1h')
      const registration = trial.start('put /service up --ttl 1h --while -- sleep 600')
      await waitForKeyCount(trial, 2)
      await trial.recordState()
      await trial.stop(registration)
      expect((await trial.state()).keys).toEqual(['/session=1, version 1, leased'])
    },
    refusal: warnsOfProxy('put /service up --ttl 1h --while -- sleep 600'),
  },
  {
    name: 'handing over a lock',
    commands: ['lock'],
    hasOverlappingWatches: true,
    async run(trial) {
      const holder = trial.start('lock job --ttl 600')
      await holder.waitForOutput(/job\/\w+\n/)
      await trial.tsctl('lock job --ttl 600 --wait 0 -- true', { code: 7 })
      const waiter = trial.start('lock job --ttl 600')
      await waitForKeyCount(trial, 2)
      expect(waiter.stdout()).toBe('')
      await trial.stop(holder)
      await waiter.waitForOutput(/job\/\w+\n/)
      await trial.stop(waiter)
      await trial.tsctl('lock job --ttl 600 -- true')
      expect((await trial.state()).keys).toEqual([])
    },
    refusal: warnsOfProxy('lock job --ttl 600'),
  },
  {
    name: 'electing a leader',
    commands: ['elect'],
    hasOverlappingWatches: true,
    async run(trial) {
      const first = trial.start('elect chief ann')
      await first.waitForOutput(/ann\n/)
      const listener = trial.start('elect chief --listen')
      await listener.waitForOutput(/ann\n/)
      const second = trial.start('elect chief bob')
      await waitForKeyCount(trial, 2)
      expect(second.stdout()).toBe('')
      await trial.stop(first)
      await Promise.all([second, listener].map((it) => it.waitForOutput(/bob\n/)))
      await trial.stop(listener)
      await trial.stop(second)
      expect((await trial.state()).keys).toEqual([])
    },
    refusal: warnsOfProxy('elect chief ann'),
  },
]
