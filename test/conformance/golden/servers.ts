// This module starts the servers of a golden group in the recorded topology: one member, one with a
// small quota, two independent members, or a cluster of three. Each is a real etcd or the bundled
// server. They use free ports, and `addresses` maps the recorded addresses to them.
import { systemClock } from '../../../src/platform/time/clock.js'
import { AdvancingClock } from '../../../src/sdk/test-server/clock.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { type EmbeddedOptions, startEmbedded } from '../../support/servers/embedded.js'
import { freePorts, startRealEtcd } from '../../support/servers/real-etcd.js'
import { seededRandom } from '../../support/values/seeded-random.js'

export type ServerKind = 'etcd' | 'bundled'

export interface Servers extends AsyncDisposable {
  /**
   * Maps recorded addresses to actual ones: client URLs, peer URLs and the address that has no
   * listener.
   */
  readonly addresses: ReadonlyMap<string, string>
  start(name: string): Promise<void>
  stop(name: string): Promise<void>
  /** Moves the clock of the bundled servers forward. A real etcd keeps the real time. */
  skipTime(ms: number): void
}

interface Member extends AsyncDisposable {
  readonly endpoint: string
  stop(): Promise<void>
}

interface MemberPlan {
  name: string
  /** The ports in the recording, starting at 24200 and 24220. */
  clientPort: number
  peerPort: number
  token: string
  quotaBytes?: number
}

const clusterToken = 'tsctl-golden'

const plan = (name: string, at: number): MemberPlan => ({
  name,
  clientPort: 24200 + at,
  peerPort: 24220 + at,
  token: clusterToken,
})

/** The topologies of standalone members. Most cases use the first member. */
const standalonePlans: Readonly<Record<string, readonly MemberPlan[]>> = {
  single: [plan('golden0', 0)],
  'single, --quota-backend-bytes=49152': [{ ...plan('golden0', 0), quotaBytes: 49152 }],
  'single, and a second one at 127.0.0.1:24201': [
    plan('golden0', 0),
    { ...plan('golden1', 1), token: 'tsctl-golden-2' },
  ],
}

/** The first three form the cluster, and the fourth joins later. */
const clusterPlans = [plan('m1', 0), plan('m2', 1), plan('m3', 2), plan('m4', 3)]

const isCluster = (topology: string): boolean => topology === 'cluster'

export async function startServers(kind: ServerKind, topology: string): Promise<Servers> {
  const plans = isCluster(topology) ? clusterPlans : (standalonePlans[topology] ?? [])
  const [deadPort = 0, ...peerPorts] = await freePorts(plans.length + 1)
  const addresses = new Map([['127.0.0.1:24299', `127.0.0.1:${deadPort}`]])
  plans.forEach(({ peerPort }, at) => {
    addresses.set(`127.0.0.1:${peerPort}`, `127.0.0.1:${peerPorts[at]}`)
  })
  const peerUrl = ({ peerPort }: MemberPlan): string =>
    `http://${addresses.get(`127.0.0.1:${peerPort}`)}`
  const running = new Map<string, Member>()
  const clock = new AdvancingClock(systemClock)

  async function start(memberPlan: MemberPlan, peers: readonly MemberPlan[]): Promise<void> {
    const peerConfig: PeerConfig = {
      peerUrl: peerUrl(memberPlan),
      cluster: peers.map((peer) => `${peer.name}=${peerUrl(peer)}`).join(','),
      state: peers.length > 3 ? 'existing' : 'new',
    }
    const member = await (kind === 'etcd'
      ? startEtcd(memberPlan, peerConfig)
      : startBundled(memberPlan, peerConfig, { clock, ...(isCluster(topology) && onFakeDisk()) }))
    running.set(memberPlan.name, member)
    addresses.set(`127.0.0.1:${memberPlan.clientPort}`, member.endpoint)
  }
  async function dispose(): Promise<void> {
    await Promise.all([...running.values()].map((member) => member[Symbol.asyncDispose]()))
  }

  try {
    const first = plans.slice(0, 3)
    await Promise.all(
      first.map((memberPlan) => start(memberPlan, isCluster(topology) ? first : [memberPlan])),
    )
  } catch (error) {
    await dispose()
    throw error
  }
  return {
    addresses,
    async start(name) {
      const joining = plans.find((memberPlan) => memberPlan.name === name)
      if (joining !== undefined) await start(joining, plans)
    },
    stop: async (name) => running.get(name)?.stop(),
    skipTime: (ms) => clock.shift(ms),
    [Symbol.asyncDispose]: dispose,
  }
}

interface PeerConfig {
  peerUrl: string
  cluster: string
  state: 'new' | 'existing'
}

const startEtcd = (
  { name, token, quotaBytes }: MemberPlan,
  peerConfig: PeerConfig,
): Promise<Member> =>
  startRealEtcd({
    flags: [
      `--name=${name}`,
      `--initial-cluster=${peerConfig.cluster}`,
      `--initial-cluster-state=${peerConfig.state}`,
      `--initial-cluster-token=${token}`,
      `--listen-peer-urls=${peerConfig.peerUrl}`,
      `--initial-advertise-peer-urls=${peerConfig.peerUrl}`,
      '--bcrypt-cost=4',
      ...(quotaBytes === undefined ? [] : [`--quota-backend-bytes=${quotaBytes}`]),
    ],
  })

/**
 * The recorded `endpoint health` has two seconds, in which a newer etcdctl also lists the alarms.
 * That call writes to the WAL, and a busy disk can delay the write longer even without a sync.
 */
const onFakeDisk = () => ({ files: new FakeFiles({ random: seededRandom(1) }), dataDir: '/data' })

const startBundled = (
  { name, token, quotaBytes }: MemberPlan,
  peerConfig: PeerConfig,
  options: Omit<EmbeddedOptions, 'config'>,
): Promise<Member> =>
  startEmbedded({
    ...options,
    config: {
      name,
      initialCluster: peerConfig.cluster,
      initialClusterState: peerConfig.state,
      initialClusterToken: token,
      listenPeerUrls: [peerConfig.peerUrl],
      initialAdvertisePeerUrls: [peerConfig.peerUrl],
      bcryptCost: 4,
      // As for etcd here, because the recorded timeouts leave no time for a slow disk.
      unsafeNoFsync: true,
      ...(quotaBytes !== undefined && { quotaBackendBytes: quotaBytes }),
    },
  })
