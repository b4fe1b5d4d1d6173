// The scenarios of the commands that report on the members.
import { expect } from 'vitest'
import { type Scenario, withoutMembers } from '../scenario.js'
import type { Trial } from '../trial.js'
import { writeAppKeys } from './app-keys.js'

/** Behind grpc-proxy, these commands check the proxy as their only endpoint, and say so. */
const codeOfCheck = ({ setting }: Trial): number => (setting.route.reach === 'grpc-proxy' ? 0 : 1)

const statusLine = 'status --timeout 1m -w csv --columns name,role,health'
const doctorLine = 'doctor --all --timeout 1m'

export const reportScenarios: readonly Scenario[] = [
  {
    name: 'checking the member that responds',
    commands: ['endpoint health', 'endpoint status', 'endpoint hashkv'],
    async run(trial) {
      await writeAppKeys(trial)
      const options = { hasOneEndpoint: true, hasOwnOutput: true } as const
      const read = async (line: string) => JSON.parse((await trial.tsctl(line, options)).stdout)
      expect(await read('endpoint health -w json')).toMatchObject([{ health: true }])
      expect(await read('endpoint status -w json')).toMatchObject([
        { Status: { header: { revision: 8 } } },
      ])
      const { hash } = await trial.direct.maintenance.hashKV({})
      expect(await read('endpoint hashkv -w json')).toMatchObject([{ HashKV: { hash } }])
    },
  },
  {
    name: 'checking the endpoints of all members',
    commands: ['endpoint health', 'endpoint status', 'endpoint hashkv'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('endpoint health --cluster', { varying: /https?:\S+|took = .*/g })
      const { stdout } = await trial.tsctl('endpoint status --cluster', { hasOwnOutput: true })
      for (const { id } of trial.members.all) expect(stdout).toContain(BigInt(id).toString(16))
      await trial.tsctl('endpoint hashkv --cluster', { varying: /https?:\S+/g })
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        for (const name of ['health', 'status', 'hashkv']) {
          await trial.refused(`endpoint ${name} --cluster`, { code: codeOfCheck(trial) })
        }
      },
    },
  },
  {
    name: 'the status of the cluster',
    commands: ['status'],
    async run(trial) {
      const { stdout } = await trial.tsctl(statusLine)
      expect(stdout.match(/"healthy"/g)).toHaveLength(3)
      await trial.tsctl('status --wait 1m --timeout 1m --where role=leader --columns name')
      await trial.tsctl(`${statusLine} --quorum`)
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        await trial.refused('status --timeout 1m', { code: codeOfCheck(trial) })
      },
    },
  },
  {
    name: 'diagnosing the cluster',
    commands: ['doctor'],
    async run(trial) {
      await writeAppKeys(trial)
      const { stdout } = await trial.tsctl(doctorLine, { hasOwnOutput: true })
      expect(stdout, stdout).not.toMatch(/not checked/)
      expect(stdout, stdout).toContain('3 members have the same hash at revision 8')
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        await writeAppKeys(trial)
        await trial.refused(doctorLine, { code: 0 })
      },
    },
  },
  {
    name: 'measuring the load',
    commands: ['top'],
    async run(trial) {
      const { stdout } = await trial.tsctl('top --for 200ms', { hasOwnOutput: true })
      expect(stdout, stdout).not.toMatch(/not checked|no metrics|not every member/)
      for (const { name } of trial.members.all) expect(stdout).toMatch(new RegExp(`^${name} `, 'm'))
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        await trial.refused('top --for 200ms', { code: 0 })
      },
    },
  },
]
