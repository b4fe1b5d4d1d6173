// Tests `member remove HOST --if-present` on real clusters.
import { describe, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { longElectionTimeoutFlag, waitForLeader } from '../../../support/servers/cluster.js'
import { startCluster } from '../../../support/servers/embedded-cluster.js'
import { needsEtcdIf } from '../../../support/servers/real-etcd.js'

ignoreStalls()

for (const program of ['tsctl', 'etcd'] as const)
  describe(program, needsEtcdIf(program === 'etcd'), () => {
    test('a script that removes a member by its host can run twice', async () => {
      // The strict check refuses a removal until the members have been connected for 5 seconds.
      const flags = [longElectionTimeoutFlag, '--strict-reconfig-check=false']
      await using cluster = await startCluster({ programs: [program, program, program], flags })
      const leader = await waitForLeader(cluster.members)
      const [follower, retired] = cluster.members.filter((it) => it !== leader)
      const tsctl = createTsctl({ server: follower })
      await retired.stop()
      const peerUrl = retired.peerUrl.replace('127.0.0.1', 'localhost')
      await tsctl(`member update ${retired.name} --peer-urls ${peerUrl}`)

      const shared = await tsctl('member remove 127.0.0.1 --if-present')
      expect([shared.code, shared.stderr]).toEqual([1, expect.stringContaining('several members')])
      const first = await tsctl('member remove localhost --if-present')
      expect([first.code, first.shown]).toEqual([0, expect.stringMatching(/^Member .* removed/)])
      const second = await tsctl('member remove localhost --if-present')
      expect([second.code, second.shown]).toEqual([0, expect.stringMatching(/nothing to remove/)])

      const names = (await tsctl('member list --columns name')).stdout.trim().split('\n')
      expect(names.sort()).toEqual([leader.name, follower.name].sort())
    })
  })
