// Tests `move-leader --cluster` on real clusters.
import { describe, expect, test } from 'vitest'
import { lastLine, type RunOptions, run } from '../../support/cli/run.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import {
  type ClusterMember,
  longElectionTimeoutFlag,
  waitForLeader,
} from '../../support/servers/cluster.js'
import { startCluster } from '../../support/servers/embedded-cluster.js'
import { needsEtcdIf } from '../../support/servers/real-etcd.js'

ignoreStalls()

const runAt = ({ endpoint }: ClusterMember, line: string, options?: RunOptions) =>
  run([...line.split(' '), '--endpoints', endpoint], { connection: 'real', ...options })

const idOf = async (member: ClusterMember): Promise<string> =>
  `${(await runAt(member, 'endpoint status --columns id')).stdout}`.trim()

for (const program of ['tsctl', 'etcd'] as const)
  describe(program, needsEtcdIf(program === 'etcd'), () => {
    async function start() {
      const flags = [longElectionTimeoutFlag]
      const cluster = await startCluster({ programs: [program, program, program], flags })
      const leader = await waitForLeader(cluster.members)
      const [follower, other] = cluster.members.filter((it) => it !== leader)
      return Object.assign(cluster, { leader, follower, other })
    }

    test.each(['tsctl', 'etcdctl'] as const)(
      'under the name %s, a follower needs the flag, and ETCDCTL_CLUSTER does not replace it',
      async (name) => {
        await using cluster = await start()
        const { leader, follower, other } = cluster
        const [fromId, toId] = [await idOf(leader), await idOf(other)]
        const options = { program: name, env: { ETCDCTL_CLUSTER: 'true' } }
        const refused = await runAt(follower, `move-leader ${toId}`, options)
        expect(refused.code).toBe(128)
        expect(lastLine(refused)).toBe(`Error: no leader endpoint given at [${follower.endpoint}]`)
        expect(refused.stderr.includes('add --cluster')).toBe(name === 'tsctl')

        expect(await runAt(follower, `move-leader ${toId} --cluster`, options)).toMatchObject({
          code: 0,
          shown: `Leadership transferred from ${fromId} to ${toId}\n`,
        })
        expect(await waitForLeader(cluster.members)).toBe(other)
      },
    )

    test('--cluster works while a member is down, and can be repeated', async () => {
      await using cluster = await start()
      const { follower, other } = cluster
      await other.stop()
      for (const _run of [1, 2]) {
        const result = await runAt(follower, `move-leader ${follower.name} --cluster`)
        expect(result).toMatchObject({ code: 0, stderr: '' })
        expect(await waitForLeader(cluster.members)).toBe(follower)
      }
    })
  })
