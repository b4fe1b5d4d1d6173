// This table lists the faults of a running cluster that `checkFault` creates on real etcd members,
// and some states that look like faults but are none.
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { AlarmRequest_AlarmAction, AlarmType } from '../../../src/protocol/etcd/gen/rpc.js'
import { type ClusterMember, eventually, withMember } from '../servers/cluster.js'
import { callOptions, type PartitionableCluster } from './partitionable-cluster.js'

export interface FaultTargets {
  readonly cluster: PartitionableCluster
  readonly leader: ClusterMember
  readonly follower: ClusterMember
  /** The other follower. No fault stops it, so the commands can always reach it. */
  readonly bystander: ClusterMember
}

export interface Fault {
  readonly name: string
  /** The problem that `doctor` and `top` must report, or undefined if the cluster is healthy. */
  readonly problem: string | undefined
  /** Whether only the hashes show the fault, which `status` and `top` do not request. */
  readonly needsHashes?: true
  /** Whether the oracle's write would change the fault, so that the commands must run first. */
  readonly isLatent?: true
  /** Whether the commands get only the address of a load balancer. */
  readonly isBalanced?: true
  create(targets: FaultTargets): unknown
}

/** The keys that the cluster has before the fault. */
export const initialKeys = { '/app/primary': 'database-1', '/app/lock-1': 'held' }

const kill = (member: ClusterMember) => member.stop('SIGKILL')

/** Changes a text in a member's database, as a bug in etcd or a faulty disk would. */
async function alterDatabase({ cluster, follower }: FaultTargets, from: string, to: string) {
  await follower.stop()
  const file = path.join(follower.dataDir, 'member/snap/db')
  await writeFile(file, (await readFile(file, 'latin1')).replaceAll(from, to), 'latin1')
  await cluster.start(follower)
}

async function restartEmpty({ cluster, follower }: FaultTargets, ...flags: string[]) {
  await kill(follower)
  await rm(follower.dataDir, { recursive: true })
  await cluster.start(follower, [
    `--initial-cluster=${follower.name}=${follower.peerUrl}`,
    '--election-timeout=1000',
    ...flags,
  ])
}

const raiseAlarm = (cluster: PartitionableCluster, alarm: AlarmType, memberID = '0') =>
  cluster.request(({ maintenance }) =>
    maintenance.alarm({ action: AlarmRequest_AlarmAction.ACTIVATE, memberID, alarm }, callOptions),
  )

async function startLearner(cluster: PartitionableCluster): Promise<ClusterMember> {
  const learner = await cluster.add({ isLearner: true })
  await cluster.join(learner)
  return learner
}

const fault = (name: string, problem: string | undefined, create: Fault['create']): Fault => ({
  name,
  problem,
  create,
})

export const faults: readonly Fault[] = [
  fault('a follower is killed', 'memberDown', ({ follower }) => kill(follower)),
  fault('the leader is killed', 'memberDown', ({ leader }) => kill(leader)),
  fault('a follower hangs', 'memberDown', ({ follower }) => follower.suspend()),
  fault('the leader hangs', 'memberDown', ({ leader }) => leader.suspend()),
  fault('two members are killed', 'noMajority', ({ leader, follower }) =>
    Promise.all([leader, follower].map(kill)),
  ),
  fault('two members hang', 'noMajority', ({ leader, follower }) => {
    leader.suspend()
    follower.suspend()
  }),
  fault('a follower is cut off', 'memberCutOff', (it) => it.cluster.isolate(it.follower)),
  fault('the leader is cut off', 'memberCutOff', (it) => it.cluster.isolate(it.leader)),
  fault('the messages of a follower are lost', 'memberNotServing', (it) =>
    it.cluster.mute(it.follower),
  ),
  fault('all members are cut off', 'noLeader', ({ cluster }) => {
    for (const member of cluster.members) cluster.isolate(member)
  }),
  fault('one member is killed and another is cut off', 'noLeader', (it) => {
    it.cluster.isolate(it.follower)
    return kill(it.leader)
  }),
  fault('a learner is cut off', 'memberStalled', async ({ cluster }) =>
    cluster.isolate(await startLearner(cluster)),
  ),
  fault('a learner is killed', 'memberDown', async (it) => kill(await startLearner(it.cluster))),
  fault('an added voter never starts', 'memberDown', (it) => it.cluster.add({ isLearner: false })),
  fault('an added learner never starts', 'memberDown', (it) => it.cluster.add({ isLearner: true })),
  fault('a member has started its own cluster', 'separateCluster', (it) => restartEmpty(it)),
  fault('another cluster has the URLs of a member', 'separateCluster', (it) =>
    restartEmpty(it, '--initial-cluster-token=another'),
  ),
  fault('a member runs with --force-new-cluster', 'separateCluster', async (it) => {
    // Otherwise it would tell the other members that they were removed, and they would exit.
    it.cluster.isolate(it.follower)
    await it.follower.stop()
    await it.cluster.start(it.follower, ['--force-new-cluster'])
  }),
  {
    ...fault('a member has another value', 'dataDiffers', (it) =>
      alterDatabase(it, 'database-1', 'database-2'),
    ),
    needsHashes: true,
  },
  {
    ...fault('a load balancer hides a member with another value', 'dataDiffers', (it) =>
      alterDatabase(it, 'database-1', 'database-2'),
    ),
    needsHashes: true,
    isBalanced: true,
  },
  fault('a member has another revision', 'dataDiffers', async (it) => {
    await alterDatabase(it, '/app/lock-1', '/app/lock-2')
    const key = Buffer.from('/app/lock-1')
    await it.cluster.request(({ kv }) => kv.deleteRange({ key }, callOptions))
  }),
  fault('a member exceeds its quota', 'noSpace', async ({ cluster, follower }) => {
    await follower.stop()
    await cluster.start(follower, ['--quota-backend-bytes=50000'])
    const large = { key: Buffer.from('/large'), value: Buffer.alloc(60_000) }
    await eventually('an alarm', () =>
      withMember(follower, async ({ kv, maintenance }) => {
        await kv.put(large, callOptions).catch(() => {})
        return (await maintenance.status(callOptions)).errors[0]
      }),
    )
  }),
  {
    ...fault('a member is above its quota without an alarm', 'noSpace', async (it) => {
      await it.follower.stop()
      await it.cluster.start(it.follower, ['--quota-backend-bytes=10000'])
    }),
    isLatent: true,
  },
  fault('a removed member has left an alarm', 'alarmLeft', async ({ cluster, follower }) => {
    await raiseAlarm(cluster, AlarmType.NOSPACE, await cluster.idOf(follower))
    await cluster.remove(follower)
  }),
  fault('a member has a CORRUPT alarm', 'corrupt', async ({ cluster, follower }) =>
    raiseAlarm(cluster, AlarmType.CORRUPT, await cluster.idOf(follower)),
  ),
  fault('a CORRUPT alarm names no member', 'corrupt', ({ cluster }) =>
    raiseAlarm(cluster, AlarmType.CORRUPT),
  ),
  fault('nothing has happened', undefined, () => {}),
  { ...fault('a load balancer is in front', undefined, () => {}), isBalanced: true },
  fault('a learner has joined', undefined, ({ cluster }) => startLearner(cluster)),
  fault('the leader was removed', undefined, ({ cluster, leader }) => cluster.remove(leader)),
  fault('the leader was restarted', undefined, async ({ cluster, leader }) => {
    await kill(leader)
    await cluster.start(leader)
  }),
]
