// Who may go, and what a cluster remembers of it. The members are those of the simulation: the real
// server, on a clock, disks and a network that do as they are told.
import { expect, test } from 'vitest'
import type { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import type { ServerConfig } from '../../../src/server/config.js'
import type { Reconfigurer } from '../../../src/server/membership/reconfigure.js'
import { Cluster } from '../../simulation/cluster.js'
import type { SimulatedMember } from '../../simulation/simulated-member.js'
import { VirtualTime } from '../../simulation/virtual-time.js'
import { seededRandom } from '../../support/fake-files.js'

/** As etcd: a connection counts after so long. */
const healthIntervalMs = 5_000

class Members implements Disposable {
  readonly time = new VirtualTime()
  readonly cluster: Cluster

  constructor(size: number, config: Partial<ServerConfig> = {}) {
    this.cluster = new Cluster({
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

  /** Undefined: removed; else the code of the refusal. */
  remove(asked: SimulatedMember, id: bigint): Promise<string | undefined> {
    return this.#change(asked, (reconfigurer) => reconfigurer.remove(id))
  }

  /** Undefined: added; else the code of the refusal. */
  addLearner(asked: SimulatedMember, url: string): Promise<string | undefined> {
    return this.#change(asked, (reconfigurer) => reconfigurer.add([url], true))
  }

  async #change(
    asked: SimulatedMember,
    change: (reconfigurer: Reconfigurer) => Promise<unknown>,
  ): Promise<string | undefined> {
    let outcome: { code?: string } | undefined
    change(serviceOf(asked).reconfigurer).then(
      () => (outcome = {}),
      (error: EtcdError) => (outcome = error),
    )
    await this.until(() => outcome !== undefined)
    return outcome?.code
  }

  /** Whoever leads, and the others. */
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

  async pass(ms: number): Promise<void> {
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

test('nobody who runs may go before the others have been connected for a while', async () => {
  using members = new Members(3)
  const { leader, others } = await members.roles()
  const [other, third] = others as [SimulatedMember, SimulatedMember]
  await members.until(() => idOf(third) !== 0n)
  // etcd 3.4.23, asked in the first 5 s: `etcdserver: unhealthy cluster` for both, and the member
  // that is down may go.
  expect(await members.remove(leader, idOf(other))).toBe('unhealthy')
  expect(await members.remove(leader, idOf(leader))).toBe('unhealthy')
  third.crash()
  expect(await members.remove(leader, idOf(third))).toBeUndefined()
  expect(members.time.now).toBeLessThan(healthIntervalMs)
})

test('who was connected long enough may go', async () => {
  using members = new Members(3)
  await members.pass(healthIntervalMs + 1_000)
  const { leader, others } = await members.roles()
  const [other] = others as [SimulatedMember, SimulatedMember]
  expect(await members.remove(leader, idOf(other))).toBeUndefined()
})

test('a removal that took effect outlives a power failure of all who are left', async () => {
  using members = new Members(4)
  await members.pass(healthIntervalMs + 1_000)
  const { leader, others } = await members.roles()
  expect(await members.remove(leader, idOf(leader))).toBeUndefined()
  await members.until(() => others.every((member) => sizeSeenBy(member) === 3))
  for (const member of others) member.crash()
  await members.until(() => leader.isGone)
  // Two of three decide; of four, as it was before, they could not.
  const [one, two] = others as [SimulatedMember, SimulatedMember, SimulatedMember]
  one.start()
  two.start()
  await members.until(() => members.cluster.leader() !== undefined)
  expect(sizeSeenBy(one)).toBe(3)
})

test('without the strict check a change is made that may cost the majority', async () => {
  using members = new Members(3, { strictReconfigCheck: false })
  const { leader, others } = await members.roles()
  const [other] = others as [SimulatedMember, SimulatedMember]
  await members.until(() => idOf(other) !== 0n)
  expect(await members.remove(leader, idOf(other))).toBeUndefined()
  expect(members.time.now).toBeLessThan(healthIntervalMs)
})

test('there may be as many learners as the members were told, after a power failure, too', async () => {
  using members = new Members(3, { maxLearners: 2 })
  await members.pass(healthIntervalMs + 1_000)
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
