// `checkFault` is the differential test of a running cluster's health. The oracle uses none of the
// product's diagnosis: the cluster is healthy if a write succeeds at every voter, and every member
// then returns the same keys, including the written ones.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { startTcpBalancer } from '../network/balancers.js'
import {
  type ClusterMember,
  waitForLeader,
  waitForSameHash,
  withMember,
} from '../servers/cluster.js'
import { seededRandom } from '../values/seeded-random.js'
import { type Fault, initialKeys } from './faults.js'
import { callOptions, PartitionableCluster } from './partitionable-cluster.js'
import { runDoctor, runStatus, runTop } from './verdicts.js'

interface CheckOptions {
  /** It selects the follower that fails, and whether the commands get one endpoint or all. */
  readonly seed: number
  /** How long the members get to notice a fault, while the oracle tries in vain. */
  readonly settleMs: number
  /** The `--timeout` of the commands. */
  readonly timeout: string
  /** Whether the machine may be starved. This suits only faults that leave no request hanging. */
  readonly isPatient?: boolean
}

/** Returns the summary line of `status`, and throws if a verdict is wrong. */
export async function checkFault(fault: Fault, options: CheckOptions): Promise<string> {
  const random = seededRandom(options.seed)
  await using cluster = await PartitionableCluster.start({
    hasProxies: /cut off|force-new|are lost/.test(fault.name),
    avoidsElections: options.isPatient ?? false,
  })
  for (const [key, value] of Object.entries(initialKeys))
    await cluster.request(({ kv }) => kv.put(toPut(key, value), callOptions))
  await waitForSameHash(cluster.members)
  const leader = await waitForLeader(cluster.members)
  const followers = cluster.members.filter((member) => member !== leader)
  const [follower, bystander] = random(2) === 0 ? followers : followers.toReversed()
  assert(follower && bystander)
  const hasAllEndpoints = random(2) === 0
  const targets = cluster.members.map(({ endpoint }) => endpoint)
  await using balancer = fault.isBalanced && (await startTcpBalancer(targets))
  const given = balancer ? [balancer] : hasAllEndpoints ? cluster.members : [bystander]
  await fault.create({ cluster, leader, follower, bystander })

  const limitMs = fault.problem ? options.settleMs : 60_000
  const probeOptions = { deadlineMs: options.isPatient ? 60_000 : 1000 }
  const earlyTruth = fault.isLatent
    ? undefined
    : await observe(cluster.members, limitMs, probeOptions)
  const endpoints = `--endpoints=${given.map(({ endpoint }) => endpoint)}`
  const flags = [endpoints, `--timeout=${options.timeout}`]
  const [status, doctor, top] = await Promise.all([
    runStatus(flags),
    runDoctor(flags),
    runTop(endpoints),
  ])
  // The first write to a healthy member succeeds, and raises the alarm.
  if (fault.isLatent) await writeAndRead(cluster.members, 'first', probeOptions)
  const truth = earlyTruth ?? (await observe(cluster.members, limitMs, probeOptions))
  assert.equal(truth.isHealthy, fault.problem === undefined, 'the fault was not created')
  const details = `${status.shown}${JSON.stringify(doctor, undefined, 2)}\n${top}`
  const check = (condition: boolean, claim: string) => assert(condition, `${claim}:\n${details}`)
  const problems = doctor.problems.map(({ problem }) => problem)
  check(truth.isHealthy === (problems.length === 0), 'doctor has the wrong verdict')
  // Only doctor compares the members' data.
  if (!fault.needsHashes)
    check(status.isHealthy === truth.isHealthy, 'status has the wrong verdict')
  if (problems.includes('severalClusters')) {
    for (const text of [status.shown, top]) check(/to 2 clusters/.test(text), 'clusters are mixed')
    return 'the endpoints belong to 2 clusters'
  }
  const refusesWrites = /no quorum|alarm|quota reached/.test(status.summary)
  check(refusesWrites === !truth.isWritable, 'status is wrong about writes')
  check(truth.isWritable || doctor.problems.some((it) => it.isFailure), 'doctor only warns')
  if (truth.isWritable && !truth.areVotersHealthy) {
    check(doctor.quorum === undefined, 'doctor counts a faulty voter')
    check(fault.needsHashes ?? /tolerates no/.test(status.summary), 'status counts a faulty voter')
  }
  if (fault.problem === undefined) {
    check(/ members have the same hash/.test(doctor.consistency ?? ''), 'doctor has not compared')
    check(/"examined":[^\]]*"health"/.test(top), 'top has not assessed the cluster')
  } else {
    check(problems.includes(fault.problem), `doctor does not report ${fault.problem}`)
    check(fault.needsHashes ?? top.includes(`"${fault.problem}"`), 'top does not report it')
  }
  return status.summary
}

const toPut = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value) })

type ProbeOptions = typeof callOptions

/** Tries until the cluster works, or until `limitMs` have passed, and once more after that. */
async function observe(
  members: readonly ClusterMember[],
  limitMs: number,
  probeOptions: ProbeOptions,
) {
  const deadline = performance.now() + limitMs
  for (let attempt = 0; ; attempt++) {
    const isLast = performance.now() >= deadline
    const truth = await writeAndRead(members, `attempt-${attempt}`, probeOptions)
    if (truth.isHealthy || isLast) return truth
    await sleep(100)
  }
}

async function writeAndRead(
  members: readonly ClusterMember[],
  value: string,
  probeOptions: ProbeOptions,
) {
  const onEach = <T>(work: Parameters<typeof withMember<T>>[1]) =>
    Promise.all(members.map((it) => withMember(it, work).catch(() => undefined)))
  const all = { key: Buffer.from('/'), range_end: Buffer.from('0'), serializable: true }
  // Each member gets a key of its own, so one that accepts writes alone does not have the others.
  const written = await Promise.all(
    members.map((member) =>
      withMember(member, ({ kv }) => kv.put(toPut(`/${member.name}`, value), probeOptions)).then(
        () => [`/${member.name}=${value}`],
        () => [],
      ),
    ),
  )
  const contents = await onEach(async ({ kv }) => {
    // A linearizable read waits until a voter has applied the writes. A learner rejects it.
    await kv.range({ key: all.key }, probeOptions).catch(() => {})
    const { kvs } = await kv.range(all, probeOptions)
    return kvs.map((it) => `${it.key}=${it.value}`)
  })
  const agreeing = (keys: readonly string[] | undefined) =>
    contents.filter((other) => keys !== undefined && `${other}` === `${keys}`).length
  const isWritten = (entry: string) => contents.filter((keys) => keys?.includes(entry)).length > 1
  const isWritable = written.flat().some(isWritten)
  const isCurrent = (keys: readonly string[] | undefined) =>
    agreeing(keys) > 1 && written.flat().some((entry) => keys?.includes(entry))
  // A member that a fault adds comes after the three original voters.
  const doVotersWrite = written.slice(0, 3).every((entries) => entries.length > 0)
  return {
    isWritable,
    isHealthy: isWritable && doVotersWrite && agreeing(contents[0]) === members.length,
    areVotersHealthy: doVotersWrite && contents.slice(0, 3).every(isCurrent),
  }
}
