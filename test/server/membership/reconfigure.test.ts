// Tests which membership changes are allowed and whether they survive a crash. The members come
// from the simulation: the real server on a simulated clock, disk and network.
import { expect, test } from 'vitest'
import type { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import type { ServerConfig } from '../../../src/server/config.js'
import type { Reconfigurer } from '../../../src/server/membership/reconfigure.js'
import { SimulatedCluster } from '../../simulation/cluster.js'
import type { SimulatedMember } from '../../simulation/simulated-member.js'
import { VirtualTime } from '../../simulation/virtual-time.js'
import { seededRandom } from '../../support/values/seeded-random.js'

/** As in etcd, a member counts as healthy after it has been connected for this long. */
const healthIntervalMs = 5_000

class SimulatedMembers implements Disposable {
  readonly time = new VirtualTime()
  readonly cluster: SimulatedCluster

  constructor(size: number, config: Partial<ServerConfig> = {}) {
    this.cluster = new SimulatedCluster({
      time: this.time,
      random: seededRandom(1),
      size,
      note: () => {},
      bend: () => {},
      snapshotCatchupEntries: 50,
      preVote: true,
      snapshotCount: 10_000,
      segmentBytes: 64_000,
      connectionAgeMs: 0,
      config,
      onFailure: (_, error) => {
        throw error
      },
    })
    this.cluster.start()
  }

  /** Removes member `id` through `via`. Returns undefined on success, or the error code. */
  remove(via: SimulatedMember, id: bigint): Promise<string | undefined> {
    return this.#change(via, (reconfigurer) => reconfigurer.remove(id))
  }

  /** Adds a learner through `via`. Returns undefined on success, or the error code. */
  addLearner(via: SimulatedMember, url: string): Promise<string | undefined> {
    return this.#change(via, (reconfigurer) => reconfigurer.add([url], true))
  }

  async #change(
    via: SimulatedMember,
    change: (reconfigurer: Reconfigurer) => Promise<unknown>,
  ): Promise<string | undefined> {
    let outcome: { code?: string } | undefined
    change(serviceOf(via).reconfigurer).then(
      () => (outcome = {}),
      (error: EtcdError) => (outcome = error),
    )
    await this.until(() => outcome !== undefined)
    return outcome?.code
  }

  /** Waits for a leader, and returns it and the other members. */
  async roles(): Promise<{ leader: SimulatedMember; others: SimulatedMember[] }> {
    await this.until(() => this.cluster.leader() !== undefined)
    const leader = this.cluster.leader()
    if (leader === undefined) throw new Error('nobody leads')
    return { leader, others: this.cluster.members.filter((member) => member !== leader) }
  }

  async until(isDone: () => boolean): Promise<void> {
    await this.time.runUntil(this.time.now + 60_000, isDone)
    expect(isDone()).toBe(true)
  }

  async advance(ms: number): Promise<void> {
    await this.time.runUntil(this.time.now + ms)
  }

  [Symbol.dispose](): void {
    for (const member of this.cluster.members) member.crash()
  }
}

function serviceOf({ running, name }: SimulatedMember) {
  if (running === undefined) throw new Error(`${name} is down`)
  return running.service
}

const idOf = ({ id }: SimulatedMember): bigint => id ?? 0n

const sizeSeenBy = (member: SimulatedMember): number => serviceOf(member).membership.size

test('a running member cannot be removed until the others have been connected for the health interval', async () => {
  using members = new SimulatedMembers(3)
  const { leader, others } = await members.roles()
  const [other, third] = others as [SimulatedMember, SimulatedMember]
  await members.until(() => idOf(third) !== 0n)
  // In its first 5 s, etcd 3.4.23 returns `etcdserver: unhealthy cluster` for both, and allows
  // removing the member that is down.
  expect(await members.remove(leader, idOf(other))).toBe('unhealthy')
  expect(await members.remove(leader, idOf(leader))).toBe('unhealthy')
  third.crash()
  expect(await members.remove(leader, idOf(third))).toBeUndefined()
  expect(members.time.now).toBeLessThan(healthIntervalMs)
})

test('a member can be removed after the health interval', async () => {
  using members = new SimulatedMembers(3)
  await members.advance(healthIntervalMs + 1_000)
  const { leader, others } = await members.roles()
  const [other] = others as [SimulatedMember, SimulatedMember]
  expect(await members.remove(leader, idOf(other))).toBeUndefined()
})

test('an applied removal survives a power failure of all remaining members', async () => {
  using members = new SimulatedMembers(4)
  await members.advance(healthIntervalMs + 1_000)
  const { leader, others } = await members.roles()
  expect(await members.remove(leader, idOf(leader))).toBeUndefined()
  await members.until(() => others.every((member) => sizeSeenBy(member) === 3))
  for (const member of others) member.crash()
  await members.until(() => leader.isGone)
  // Two members are a quorum of three, but would not be a quorum of the previous four.
  const [one, two] = others as [SimulatedMember, SimulatedMember, SimulatedMember]
  one.start()
  two.start()
  await members.until(() => members.cluster.leader() !== undefined)
  expect(sizeSeenBy(one)).toBe(3)
})

test('without the strict check, a change that risks the quorum is allowed', async () => {
  using members = new SimulatedMembers(3, { strictReconfigCheck: false })
  const { leader, others } = await members.roles()
  const [other] = others as [SimulatedMember, SimulatedMember]
  await members.until(() => idOf(other) !== 0n)
  expect(await members.remove(leader, idOf(other))).toBeUndefined()
  expect(members.time.now).toBeLessThan(healthIntervalMs)
})

test('the configured number of learners is enforced, and they survive a power failure', async () => {
  using members = new SimulatedMembers(3, { maxLearners: 2 })
  await members.advance(healthIntervalMs + 1_000)
  const { leader } = await members.roles()
  expect(await members.addLearner(leader, 'http://l1:1')).toBeUndefined()
  expect(await members.addLearner(leader, 'http://l2:1')).toBeUndefined()
  expect(await members.addLearner(leader, 'http://l3:1')).toBe('tooManyLearners')
  const voters = members.cluster.members.slice(0, 3)
  await members.until(() => voters.every((member) => sizeSeenBy(member) === 5))
  for (const member of voters) member.crash()
  for (const member of voters) member.start()
  await members.until(() => members.cluster.leader() !== undefined)
  expect(voters.map(sizeSeenBy)).toEqual([5, 5, 5])
})
