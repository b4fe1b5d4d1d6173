// This module defines failure scenarios that involve members other than the given endpoint: they
// are down, cannot reach each other, have a bad certificate, or are behind etcd's grpc-proxy.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { startCluster } from '../../../src/sdk/test-server/cluster.js'
import { run } from '../../support/cli/run.js'
import { freePorts } from '../../support/network/free-ports.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { eventually, waitForLeader, withMember } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { createInProcessMembers } from '../../support/servers/in-process-members.js'
import { needsEtcd, startGrpcProxy, startRealEtcd } from '../../support/servers/real-etcd.js'
import type { ScenarioResources } from '../../support/situations/scenario-resources.js'
import { endpointFlags, pem, type Scenario, type ScenarioSetup } from './scenario.js'

/**
 * Sets up three members, of which one has an expired certificate. The endpoint is that of another
 * member.
 */
async function setUpExpiredMember(resources: ScenarioResources): Promise<ScenarioSetup> {
  const dir = await resources.dir()
  const members = resources.own(await createInProcessMembers(3))
  const urls = (await freePorts(3)).map((port) => `https://127.0.0.1:${port}`)
  const start = async (index: number, name = 'server') => {
    const certFile = path.join(dir, `${name}.crt`)
    await writeFile(certFile, await pem(`chain/${name}.crt`, 'chain/intermediate.crt'))
    const memberUrls = urls.slice(index, index + 1)
    const keyFile = tlsFixture('chain/server.key')
    const urlConfig = { listenClientUrls: memberUrls, advertiseClientUrls: memberUrls }
    // The member with the expired certificate has the shortest election timeout, so it becomes the
    // leader although clients cannot query it.
    const timeouts = { heartbeatIntervalMs: 100, electionTimeoutMs: index === 2 ? 500 : 1500 }
    return members.start(index, { certFile, keyFile, ...urlConfig, ...timeouts })
  }
  const [, , last] = await Promise.all([start(0), start(1), start(2, 'server-expired')])
  const flags = [...endpointFlags(urls[0] ?? ''), `--cacert=${tlsFixture('chain/root.crt')}`]
  // Once there is a leader, the certificate is the only problem.
  await eventually('a leader', async () => {
    const { code } = await run(['put', 'k', 'v', ...flags], { connection: 'real' })
    return code === 0 || undefined
  })
  return {
    flags,
    async fixManually() {
      if (last !== undefined) await members.kill(last)
      await start(2)
      return undefined
    },
  }
}

/** Waits until all of `endpoints` respond and report no leader. */
const untilLeaderless = (...endpoints: readonly string[]): Promise<true> =>
  eventually('members without a leader', async () => {
    const statusCalls = endpoints.map((endpoint) =>
      withMember({ endpoint }, ({ maintenance }) => maintenance.status({ deadlineMs: 500 })),
    )
    return (await Promise.all(statusCalls)).every(({ leader }) => leader === '0') || undefined
  })

const untilAllListed = (endpoint: string): Promise<true> =>
  eventually('the client URLs of all members', async () => {
    const { members } = await withMember({ endpoint }, ({ cluster }) => cluster.memberList({}))
    return members.every(({ clientURLs }) => clientURLs.length > 0) || undefined
  })

/**
 * Returns a manual fix that starts the second and third member and waits for `first`, which needs
 * them for a quorum.
 */
const startingOthers =
  (members: Awaited<ReturnType<typeof createInProcessMembers>>, first: Promise<unknown>) =>
  async (): Promise<undefined> => {
    await Promise.all([first, members.start(1), members.start(2)])
  }

export const memberScenarios: readonly Scenario[] = [
  {
    name: 'the first member of a new cluster',
    isScheduled: true,
    get: 'neverMet',
    waits: true,
    doctor: 'neverMet',
    async setUp(resources) {
      const members = resources.own(await createInProcessMembers(3))
      const [port] = await freePorts(1)
      const first = members.start(0, { listenClientUrls: [`http://127.0.0.1:${port}`] })
      await untilLeaderless(`127.0.0.1:${port}`)
      return {
        flags: endpointFlags(`127.0.0.1:${port}`),
        fixManually: startingOthers(members, first),
      }
    },
  },
  {
    name: 'a restarted member without a majority',
    isScheduled: true,
    get: 'noMajority',
    waits: true,
    doctor: 'noMajority',
    async setUp(resources) {
      const members = resources.own(await createInProcessMembers(3))
      const [port] = await freePorts(1)
      const config = { listenClientUrls: [`http://127.0.0.1:${port}`] }
      const all = () => [members.start(0, config), members.start(1), members.start(2)] as const
      await Promise.all(all())
      await members.kill()
      const first = members.start(0, config)
      await untilLeaderless(`127.0.0.1:${port}`)
      return {
        flags: endpointFlags(`127.0.0.1:${port}`),
        fixManually: startingOthers(members, first),
      }
    },
  },
  {
    name: 'members that do not reach each other',
    isScheduled: true,
    get: 'noLeader',
    waits: true,
    doctor: 'noLeader',
    async setUp(resources) {
      const cluster = resources.own(await startCluster())
      cluster.partition(...cluster.members.map((member) => [member]))
      await untilLeaderless(...cluster.endpoints)
      const byHand = async () => {
        cluster.heal()
        await cluster.leader()
        return undefined
      }
      return { flags: endpointFlags(...cluster.endpoints), fixManually: byHand }
    },
  },
  {
    name: 'a member that is cut off from its peers',
    isScheduled: true,
    get: 'memberCutOff',
    waits: true,
    doctor: 'memberCutOff',
    async setUp(resources) {
      const cluster = resources.own(await startCluster())
      const [endpoint = ''] = cluster.endpoints
      // The diagnosis finds the other members at the client URLs that this one has learned.
      await untilAllListed(endpoint)
      cluster.partition(cluster.members.slice(0, 1), cluster.members.slice(1))
      await untilLeaderless(endpoint)
      await waitForLeader(
        cluster.endpoints.slice(1).map((it) => ({ endpoint: it, isRunning: true })),
      )
      const byHand = async () => {
        cluster.heal()
        await cluster.leader()
        return undefined
      }
      return { flags: endpointFlags(endpoint), fixManually: byHand }
    },
  },
  {
    name: 'one dead member of three',
    isScheduled: true,
    get: undefined,
    doctor: 'memberDown',
    isWarning: true,
    async setUp(resources) {
      const cluster = resources.own(await startCluster())
      const [, dead] = cluster.members
      await dead?.kill()
      await cluster.leader()
      const byHand = async () => {
        await dead?.start()
        return undefined
      }
      return { flags: endpointFlags(...cluster.endpoints), fixManually: byHand }
    },
  },
  {
    name: 'members of two clusters',
    get: undefined,
    doctor: 'severalClusters',
    async setUp(resources) {
      const one = await resources.startHealthyServer()
      const config = { initialClusterToken: 'another' }
      const other = resources.own(await startEmbedded({ storage: 'memory', config }))
      return { flags: endpointFlags(one, other.endpoint), fill: { '--endpoints': one } }
    },
  },
  {
    name: 'an expired certificate of a member that was not named',
    isScheduled: true,
    get: undefined,
    doctor: 'expired',
    isWarning: true,
    setUp: setUpExpiredMember,
  },
  {
    name: "etcd's grpc-proxy in front of a stopped cluster",
    isScheduled: true,
    get: 'noClusterBehind',
    waits: true,
    doctor: 'noClusterBehind',
    needs: needsEtcd,
    async setUp(resources) {
      const etcd = resources.own(await startRealEtcd())
      const proxy = resources.own(await startGrpcProxy(etcd.endpoint))
      await etcd.stop()
      const byHand = async () => {
        await etcd.start()
        return undefined
      }
      return { flags: endpointFlags(proxy.endpoint), fixManually: byHand }
    },
  },
]
