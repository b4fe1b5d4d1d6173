// member-situations.ts: what can be wrong with members that nobody named: they are dead, or do not
// reach each other, or have a bad certificate, or stand behind a proxy of etcd.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { startCluster } from '../../../src/sdk/test-server/cluster.js'
import { run } from '../../cli/framework/run.js'
import { eventually, withMember } from '../../support/cluster.js'
import { startEmbedded } from '../../support/embedded.js'
import { freePorts } from '../../support/free-ports.js'
import { ownMembers } from '../../support/own-members.js'
import { startGrpcProxy, startRealEtcd } from '../../support/real-etcd.js'
import { tlsFixture } from '../../support/tls-fixture.js'
import { at, pem, type Scene, type Scenery, type Situation } from './scene.js'

/** One of three members has a certificate of long ago, and another one is named. */
async function expiredElsewhere(scene: Scene): Promise<Scenery> {
  const dir = await scene.dir()
  const members = scene.own(await ownMembers(3))
  const urls = (await freePorts(3)).map((port) => `https://127.0.0.1:${port}`)
  const start = async (index: number, name = 'server') => {
    const certFile = path.join(dir, `${name}.crt`)
    await writeFile(certFile, await pem(`chain/${name}.crt`, 'chain/intermediate.crt'))
    const own = urls.slice(index, index + 1)
    const keyFile = tlsFixture('chain/server.key')
    const places = { listenClientUrls: own, advertiseClientUrls: own }
    // The one that nobody can ask is the first to stand for election: it leads all the same.
    const patience = { heartbeatIntervalMs: 100, electionTimeoutMs: index === 2 ? 500 : 1500 }
    return members.start(index, { certFile, keyFile, ...places, ...patience })
  }
  const [, , last] = await Promise.all([start(0), start(1), start(2, 'server-expired')])
  const flags = [...at(urls[0] ?? ''), `--cacert=${tlsFixture('chain/root.crt')}`]
  // Nothing else is wrong once they have a leader.
  await eventually('a leader', async () => {
    const { code } = await run(['put', 'k', 'v', ...flags], { connection: 'real' })
    return code === 0 || undefined
  })
  return {
    flags,
    async byHand() {
      if (last !== undefined) await members.kill(last)
      await start(2)
      return undefined
    },
  }
}

/** They answer, and know of no leader. */
const leaderless = (...endpoints: readonly string[]): Promise<true> =>
  eventually('members without a leader', async () => {
    const asked = endpoints.map((endpoint) =>
      withMember({ endpoint }, ({ maintenance }) => maintenance.status({ deadlineMs: 500 })),
    )
    return (await Promise.all(asked)).every(({ leader }) => leader === '0') || undefined
  })

/** Of three members, all but the first, which waits for them. */
const startingOthers =
  (members: Awaited<ReturnType<typeof ownMembers>>, first: Promise<unknown>) =>
  async (): Promise<undefined> => {
    await Promise.all([first, members.start(1), members.start(2)])
  }

export const memberSituations: readonly Situation[] = [
  {
    name: 'the first member of a new cluster',
    get: 'neverMet',
    waits: true,
    doctor: 'neverMet',
    async setUp(scene) {
      const members = scene.own(await ownMembers(3))
      const [port] = await freePorts(1)
      const first = members.start(0, { listenClientUrls: [`http://127.0.0.1:${port}`] })
      await leaderless(`127.0.0.1:${port}`)
      return { flags: at(`127.0.0.1:${port}`), byHand: startingOthers(members, first) }
    },
  },
  {
    name: 'a member without a majority, which was started anew',
    get: 'noMajority',
    waits: true,
    doctor: 'noMajority',
    async setUp(scene) {
      const members = scene.own(await ownMembers(3))
      const [port] = await freePorts(1)
      const config = { listenClientUrls: [`http://127.0.0.1:${port}`] }
      const all = () => [members.start(0, config), members.start(1), members.start(2)] as const
      await Promise.all(all())
      await members.kill()
      const first = members.start(0, config)
      await leaderless(`127.0.0.1:${port}`)
      return { flags: at(`127.0.0.1:${port}`), byHand: startingOthers(members, first) }
    },
  },
  {
    name: 'members that do not reach each other',
    get: 'noLeader',
    waits: true,
    doctor: 'noLeader',
    async setUp(scene) {
      const cluster = scene.own(await startCluster())
      cluster.partition(...cluster.members.map((member) => [member]))
      await leaderless(...cluster.endpoints)
      const byHand = async () => {
        cluster.heal()
        await cluster.leader()
        return undefined
      }
      return { flags: at(...cluster.endpoints), byHand }
    },
  },
  {
    name: 'one dead member of three',
    get: undefined,
    doctor: 'memberDown',
    isWarning: true,
    async setUp(scene) {
      const cluster = scene.own(await startCluster())
      const [, dead] = cluster.members
      await dead?.kill()
      await cluster.leader()
      const byHand = async () => {
        await dead?.start()
        return undefined
      }
      return { flags: at(...cluster.endpoints), byHand }
    },
  },
  {
    name: 'members of two clusters',
    get: undefined,
    doctor: 'severalClusters',
    async setUp(scene) {
      const one = await scene.home()
      const config = { initialClusterToken: 'another' }
      const other = scene.own(await startEmbedded({ storage: 'memory', config }))
      return { flags: at(one, other.endpoint), fill: { '--endpoints': one } }
    },
  },
  {
    name: 'an expired certificate of a member that was not named',
    get: undefined,
    doctor: 'expired',
    isWarning: true,
    setUp: expiredElsewhere,
  },
  {
    name: "etcd's own proxy before a cluster that has stopped",
    get: 'noClusterBehind',
    waits: true,
    doctor: 'noClusterBehind',
    isEtcds: true,
    async setUp(scene) {
      const etcd = scene.own(await startRealEtcd())
      const proxy = scene.own(await startGrpcProxy(etcd.endpoint))
      await etcd.stop()
      const byHand = async () => {
        await etcd.start()
        return undefined
      }
      return { flags: at(proxy.endpoint), byHand }
    },
  },
]
