// Tests the remedies for refused changes of membership and leadership on real clusters, and follows
// each of them.
import { describe, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { eventually, waitForLeader } from '../../../support/servers/cluster.js'
import { startCluster } from '../../../support/servers/embedded-cluster.js'
import { needsEtcdIf } from '../../../support/servers/real-etcd.js'
import { commandsFor, paste } from './pasting.js'

ignoreStalls()

for (const program of ['tsctl', 'etcd'] as const)
  describe(program, needsEtcdIf(program === 'etcd'), () => {
    const start = async () => {
      const flags = ['--election-timeout=2000']
      const cluster = await startCluster({ programs: [program, program, program], flags })
      const leader = await waitForLeader(cluster.members)
      const [follower, other] = cluster.members.filter((it) => it !== leader)
      return Object.assign(cluster, { leader, follower, other })
    }

    test('move-leader through a follower names the leader, and suggests --cluster', async () => {
      await using cluster = await start()
      const { leader, follower, other } = cluster
      const endpoint = follower.endpoint.replace('127.0.0.1', 'localhost')
      const shown = await commandsFor(['--endpoints', endpoint]).fail(`move-leader ${other.name}`)
      expect(shown).toMatch(
        new RegExp(`^Hint: only the leader, ${leader.name}, .*\n.*\nError.*\n$`),
      )
      expect(shown).toContain('--cluster')
      await paste(shown)
      await eventually('the transfer', async () => {
        return (await waitForLeader(cluster.members)) === other || undefined
      })
    })

    test('move-leader to a member that is down names that member', async () => {
      await using cluster = await start()
      const { leader, other } = cluster
      await other.stop()
      const argv = [
        'move-leader',
        other.name,
        '--endpoints',
        leader.clientUrl,
        '--command-timeout=3s',
      ]
      const { stderr } = await run(argv, { connection: 'real' })
      expect(stderr).toContain(`member ${other.name} does not respond`)
    })

    test('member add names the member that is down, and then the one that is not started', async () => {
      await using cluster = await start()
      const { leader, other } = cluster
      const commands = commandsFor(['--endpoints', leader.clientUrl])
      const successor = await cluster.newMember(program)
      const add = `member add new --peer-urls ${successor.peerUrl} --yes`
      // A learner can be added once the members have been connected for 5 seconds.
      const addLearner = () => commands.ok(`${add} --learner --columns id`)
      const learnerId = await eventually('a healthy cluster', addLearner)
      const second = 'member add x --peer-urls http://127.0.0.1:1 --learner --yes'
      expect(await commands.fail(second)).toContain(`member remove ${learnerId}\n`)
      expect(await commands.fail(`member promote ${learnerId}`)).toContain('start the learner')
      const inUse = await commands.fail(`member add x --peer-urls ${other.peerUrl} --learner --yes`)
      expect(inUse).toContain(`member ${other.name} has this peer URL`)
      // The error depends on whether a second has passed, which gives the member another ID.
      await paste(await commands.show(`${add} --learner`))

      await other.stop()
      // Until the leader has noticed the failure, another voter would cost the quorum.
      await eventually('a refusal', async () => {
        // Within the second of its removal, the learner is refused because of its ID instead.
        const id = await addLearner().catch((error: Error) => {
          if (!error.message.includes('unhealthy cluster')) throw error
        })
        if (id === undefined) return true
        await commands.ok(`member remove ${id}`)
      })
      const shown = await commands.fail(add)
      expect(shown).toContain(`member ${other.name} does not respond`)
      await paste(shown)
      const urls = await commands.ok('member list --columns peer_addrs')
      expect(urls).toContain(successor.peerUrl)
      expect(urls).not.toContain(other.peerUrl)
    })
  })
