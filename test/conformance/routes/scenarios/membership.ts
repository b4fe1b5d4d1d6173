// The scenarios of the commands that list and change the members.
import { expect } from 'vitest'
import { freePorts } from '../../../support/network/free-ports.js'
import { eventually } from '../../../support/servers/cluster.js'
import { isEtcdSince } from '../../../support/servers/etcd-version.js'
import { noLogin } from '../logins.js'
import { grpcProxy, type Scenario } from '../scenario.js'
import type { Trial } from '../trial.js'

/** The members of this setting are in the order of their IDs. */
const memberOrderPattern = /(?<=ETCD_INITIAL_CLUSTER=|--initial-cluster )\S+/g

const hexOf = (id = '0'): string => BigInt(id).toString(16)

const idOfM3 = ({ members }: Trial): string => hexOf(members.all[2].id)

/** Adds and starts the learner m4, and returns its ID once it has caught up. */
async function addLearner(trial: Trial): Promise<string> {
  const { cluster } = trial.members
  const m4 = await cluster.newMember(trial.setting.server)
  const line = `member add m4 --learner --peer-urls ${m4.peerUrl}`
  await trial.tsctl(line, { varying: memberOrderPattern })
  // That proxy does not list the members.
  if (trial.setting.route.reach !== 'grpc-proxy')
    await trial.tsctl(`${line} --if-absent`, { varying: memberOrderPattern })
  await m4.start([
    `--initial-cluster=${cluster.initialCluster()}`,
    '--initial-cluster-state=existing',
  ])
  await eventually('m4 in the list', async () =>
    (await trial.state()).members.find((it) => it === 'm4 (learner)'),
  )
  const { members } = await trial.direct.cluster.memberList({})
  return hexOf(members.find(({ isLearner }) => isLearner)?.ID)
}

export const membershipScenarios: readonly Scenario[] = [
  {
    name: 'listing the members',
    commands: ['member list'],
    async run(trial) {
      const { stdout } = await trial.tsctl('member list', { isUnordered: true })
      for (const { advertisedUrl } of trial.members.all) expect(stdout).toContain(advertisedUrl)
    },
    refusal: {
      on: grpcProxy,
      async run(trial) {
        // As etcdctl does, the command prints the list that it has received.
        await trial.refused('member list', { code: 0 })
      },
    },
  },
  {
    name: 'adding and promoting a member',
    commands: ['member add', 'member promote'],
    isSlow: true,
    async run(trial) {
      await trial.tsctl(`member promote ${await addLearner(trial)}`)
      expect((await trial.state()).members).toEqual(['m1', 'm2', 'm3', 'm4'])
    },
    refusal: {
      // A follower forwards neither a certificate's name nor, in etcd 3.4, a token.
      on({ reach }, { server, login }) {
        const dropsTokens = server === 'etcd' && !isEtcdSince('3.5')
        const needsLeader = login !== noLogin && (login.flags.user === undefined || dropsTokens)
        return reach === 'grpc-proxy' || (needsLeader && reach !== 'every member')
      },
      async run(trial) {
        await trial.refused(`member promote ${await addLearner(trial)}`)
      },
    },
  },
  {
    name: 'updating and removing a member by its ID',
    commands: ['member update', 'member remove'],
    async run(trial) {
      const { id, process } = trial.members.all[2]
      const peerUrls = [process.peerUrl, `http://127.0.0.1:${await freePorts(1)}`]
      await trial.tsctl(`member update ${idOfM3(trial)} --peer-urls ${peerUrls}`)
      const { members } = await trial.direct.cluster.memberList({})
      expect(members.find(({ ID }) => ID === id)?.peerURLs.sort()).toEqual(peerUrls.sort())
      // If m3 removed itself, it could stop before it responds, and behind grpc-proxy no member
      // list could confirm the removal. The next scenario removes m3 on the other routes.
      const peerURLs = [`http://127.0.0.1:${await freePorts(1)}`]
      const { member } = await trial.direct.cluster.memberAdd({ peerURLs, isLearner: true })
      expect((await trial.state()).members).toEqual([' (learner)', 'm1', 'm2', 'm3'])
      await trial.tsctl(`member remove ${hexOf(member?.ID)}`)
      expect((await trial.state()).members).toEqual(['m1', 'm2', 'm3'])
    },
  },
  {
    name: 'removing a member by its name',
    commands: ['member remove'],
    async run(trial) {
      await trial.tsctl('member remove m4 --if-present')
      await trial.tsctl('member remove m3')
      expect((await trial.state()).members).toEqual(['m1', 'm2'])
    },
    refusal: {
      on: grpcProxy,
      async run(trial) {
        await trial.refused('member remove m3')
        await trial.refused('member remove m3 --if-present')
      },
    },
  },
  {
    name: 'replacing a member',
    commands: ['member replace'],
    async run(trial) {
      await trial.tsctl('member replace m3 --yes', { varying: memberOrderPattern })
      expect((await trial.state()).members).toEqual([' (learner)', 'm1', 'm2'])
    },
    refusal: {
      // Both changes must go to one member that remains.
      on: ({ reach }) => reach === 'any member' || reach === 'grpc-proxy',
      async run(trial) {
        await trial.refused('member replace m3')
        await trial.refused(`member replace ${idOfM3(trial)}`)
      },
    },
  },
]
