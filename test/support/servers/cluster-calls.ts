// This module holds common test operations on a cluster of processes. Each operation opens its own
// connection.
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  type Program,
  type ReachableMember,
  waitForLeader,
  withMember,
} from './cluster.js'

/**
 * This is longer than a member waits for a leader, so that a test sees the member's response and
 * not a client timeout.
 */
const deadlineMs = 30_000

export const put = (member: Pick<ReachableMember, 'endpoint'>, key: string, value: string) =>
  withMember(member, ({ kv }) =>
    kv.put({ key: Buffer.from(key), value: Buffer.from(value) }, { deadlineMs }),
  )

export async function putMany(
  member: ClusterMember,
  count: number,
  { prefix = 'k', bytes = 20 } = {},
) {
  await withMember(member, async ({ kv }) => {
    const value = Buffer.alloc(bytes, 'v')
    for (let from = 0; from < count; from += 100) {
      const batch = Array.from({ length: Math.min(100, count - from) }, (_, at) => from + at)
      await Promise.all(
        batch.map((at) => kv.put({ key: Buffer.from(`${prefix}${at}`), value }, { deadlineMs })),
      )
    }
  })
}

/** Reads a key from one member. A learner serves only stale (serializable) reads. */
export async function readValue(
  member: Pick<ReachableMember, 'endpoint'>,
  key: string,
  kind: 'newest' | 'stale' = 'newest',
): Promise<string | undefined> {
  const request = { key: Buffer.from(key), serializable: kind === 'stale' }
  const { kvs } = await withMember(member, ({ kv }) => kv.range(request, { deadlineMs }))
  return kvs[0]?.value.toString()
}

/** Adds a new member to the cluster and starts it. */
export async function joinCluster(
  cluster: ProcessCluster,
  program: Program,
  { isLearner = false, more = [] as readonly string[] } = {},
): Promise<ClusterMember> {
  const [first] = cluster.members
  const member = await cluster.newMember(program)
  await eventually('the cluster accepts another member', () =>
    withMember(first as ClusterMember, ({ cluster: service }) =>
      service.memberAdd({ peerURLs: [member.peerUrl], isLearner }, { deadlineMs }),
    ),
  )
  const initial = `--initial-cluster=${cluster.initialCluster()}`
  await member.start([initial, '--initial-cluster-state=existing', ...more])
  return member
}

export async function getMemberId(member: Pick<ReachableMember, 'endpoint'>): Promise<string> {
  const { header } = await withMember(member, ({ maintenance }) => maintenance.status())
  return header?.member_id ?? ''
}

export async function moveLeader<M extends ReachableMember>(
  cluster: { readonly members: readonly M[] },
  to: M,
): Promise<void> {
  const targetID = await getMemberId(to)
  const leader = await waitForLeader(cluster.members)
  if (leader === to) return
  await withMember(leader, ({ maintenance }) => maintenance.moveLeader({ targetID }))
  await eventually(
    'it leads',
    async () => (await waitForLeader(cluster.members)) === to || undefined,
  )
}

export async function promote(cluster: ProcessCluster, member: ClusterMember): Promise<void> {
  const ID = await getMemberId(member)
  await eventually('the learner is promoted', () =>
    withMember(cluster.members[0] as ClusterMember, ({ cluster: service }) =>
      service.memberPromote({ ID }, { deadlineMs }),
    ),
  )
  // The other members may apply the promotion before the promoted member does.
  await eventually('the promoted member is a voter', () =>
    withMember(member, async ({ maintenance }) => {
      const { isLearner } = await maintenance.status()
      return isLearner ? undefined : true
    }),
  )
}
