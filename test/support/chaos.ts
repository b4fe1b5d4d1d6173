// chaos.ts: members of a cluster of processes are killed and suspended at random, and lose their
// disks, while clients write and read, and programs that are killed and suspended as well take
// turns with a lock. What they were told is then held against the promises: there is one order of
// all operations that explains every answer, nobody held the lock while somebody else did, and
// afterwards all members have the same data.
import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '../../src/connection/connection.js'
import { prefixRange } from '../../src/connection/key-range.js'
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from '../../src/protocol/etcd/gen/rpc.js'
import { connected } from '../connection/connecting.js'
import { isUnanswered } from '../server/recovery/unanswered.js'
import { History } from '../simulation/history.js'
import type { Answer, Call } from '../simulation/linearizable.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  sameHash,
  withMember,
} from './cluster.js'
import { idOf } from './cluster-calls.js'
import { seededRandom } from './cutting-proxy.js'
import { LockHolders } from './lock-holders.js'

type Random = (limit: number) => number

export interface ChaosOptions {
  /** In each something happens to members, and in most to a program that takes the lock. */
  rounds: number
  random: Random
  note?: (line: string) => void
}

export interface ChaosResult {
  answered: number
  unanswered: number
  kills: number
  pauses: number
  lostDisks: number
  holds: number
  writes: number
  undecided: number
  keys: number
}

const clientCount = 6
/** Keys that are in use at a time; after so many operations others take their place. */
const keyCount = 4
const operationsPerKeys = 400
const patienceMs = 2_000
const holderCount = 3
/** Rounds. A disk may only be lost when all have what it held. */
const lostDiskEvery = 5
/** Between two faults, and how long a fault lasts, at the most. */
const calmMs = 1_000
const faultMs = 2_000
/** Some are longer than the two seconds after which a lock of who does not answer is lost. */
const holderPauseMs = 5_000

/** @throws AssertionError when a promise was broken */
export async function chaos(cluster: ProcessCluster, options: ChaosOptions): Promise<ChaosResult> {
  const history = new History()
  const holders = new LockHolders(cluster.endpoints, holderCount)
  const run: Run = { cluster, history, holders, isOver: false, keys: new Set(), ...options }
  try {
    const clients = Array.from({ length: clientCount }, (_, at) => client(run, `c${at}`))
    const faults = makeFaults(run)
    // On a busy machine little may have happened when the last fault is over.
    const enough = faults.then(() =>
      eventually('locks and answers', async () => isEnough(run) || undefined),
    )
    const over = enough.finally(() => {
      run.isOver = true
    })
    const [counts] = await Promise.all([faults, over, ...clients])
    await holders.stop()
    await sameHash(cluster.members)
    await readAll(run)
    history.check()
    holders.check(await keysBelow(cluster, 'by/'))
    return { ...history.counts, ...counts, ...holders.counts, keys: run.keys.size }
  } finally {
    await holders.stop()
  }
}

const isEnough = ({ history, holders }: Run): boolean =>
  history.counts.answered > 100 && holders.counts.holds > 1 && holders.counts.writes > 10

interface Run extends ChaosOptions {
  cluster: ProcessCluster
  history: History
  holders: LockHolders
  /** No faults are left, and clients come to their end. */
  isOver: boolean
  keys: Set<string>
}

async function client(run: Run, name: string): Promise<void> {
  const { cluster } = run
  // Of its own: how often it draws depends on the answers.
  const random = seededRandom(run.random(2 ** 31))
  // Each begins with another member, and goes on to the next when that one is gone.
  await using connection = await connected(
    rotated(cluster.endpoints, random(cluster.endpoints.length)),
  )
  let seen: string | undefined
  for (let count = 0; !run.isOver; count++) {
    const { answered, unanswered } = run.history.counts
    const era = Math.floor((answered + unanswered) / operationsPerKeys)
    const key = `${era}/${random(keyCount)}`
    run.keys.add(key)
    const told = await ask(run, connection, key, chosen(random(100), `${name}-${count}`, seen))
    seen = told?.before ?? seen
  }
}

function chosen(dice: number, value: string, expected: string | undefined): Call {
  if (dice < 40) return { kind: 'put', value }
  if (dice < 75) return { kind: 'get' }
  if (dice < 82) return { kind: 'delete' }
  return { kind: 'swap', expected, value }
}

/** Undefined: no answer. */
async function ask(
  { history }: Run,
  connection: Connection,
  key: string,
  call: Call,
): Promise<Answer | undefined> {
  const asked = history.begin(key, call)
  try {
    const { answer, revision } = await answerOf(connection, Buffer.from(key), call)
    history.end(asked, answer, revision)
    return answer
  } catch (error) {
    if (!isUnanswered(error)) throw error
    // As a program would, before it tries again.
    await sleep(20)
    return undefined
  }
}

async function answerOf({ kv }: Connection, key: Buffer, call: Call) {
  const patience = { deadlineMs: patienceMs }
  if (call.kind === 'get') {
    const { kvs, header } = await kv.range({ key }, patience)
    return told(kvs[0]?.value, header)
  }
  if (call.kind === 'put') {
    const value = Buffer.from(call.value)
    const { prev_kv, header } = await kv.put({ key, value, prev_kv: true }, patience)
    return told(prev_kv?.value, header)
  }
  if (call.kind === 'delete') {
    const { prev_kvs, header } = await kv.deleteRange({ key, prev_kv: true }, patience)
    return told(prev_kvs[0]?.value, header)
  }
  const { succeeded, responses, header } = await kv.txn(swap(key, call), patience)
  const before = succeeded ? call.expected : responses[0]?.response_range?.kvs[0]?.value.toString()
  return { answer: { before, swapped: succeeded }, revision: Number(header?.revision) }
}

function told(before: Buffer | undefined, header: { revision: string } | undefined) {
  return { answer: { before: before?.toString() }, revision: Number(header?.revision) }
}

function swap(key: Buffer, { expected, value }: Extract<Call, { kind: 'swap' }>) {
  const compared =
    expected === undefined
      ? { target: CompareTarget.VERSION, version: '0' }
      : { target: CompareTarget.VALUE, value: Buffer.from(expected) }
  return {
    compare: [{ key, result: CompareResult.EQUAL, ...compared }],
    success: [{ request_put: { key, value: Buffer.from(value) } }],
    failure: [{ request_range: { key } }],
  }
}

interface Counts {
  kills: number
  pauses: number
  lostDisks: number
}

/** One member at a time, now and then two, so that the others go on. */
async function makeFaults(run: Run): Promise<Counts> {
  const { cluster, note, rounds } = run
  const random = seededRandom(run.random(2 ** 31))
  const counts = { kills: 0, pauses: 0, lostDisks: 0 }
  let restarts: Promise<void>[] = []
  for (let round = 1; round <= rounds; round++) {
    const tell = (line: string) => note?.(`${round}: ${line}`)
    await sleep(random(calmMs))
    if (random(4) > 0) void disturbHolder(run, tell)
    const victims = rotated(cluster.members, random(cluster.members.length))
    const dice = random(10)
    if (round % lostDiskEvery === 0) {
      await Promise.all(restarts)
      restarts = []
      await loseDisk({ cluster, random }, victims, tell)
      counts.lostDisks++
    } else {
      const some = victims.slice(0, random(8) === 0 ? 2 : 1)
      counts[dice < 5 ? 'kills' : 'pauses'] += some.length
      tell(`${dice < 5 ? 'kill' : 'pause'} ${some.map(({ name }) => name).join(' and ')}`)
      restarts.push(...(await (dice < 5 ? killed(random, some) : paused(random, some))))
    }
  }
  await Promise.all(restarts)
  return counts
}

async function killed(random: Random, members: readonly ClusterMember[]): Promise<Promise<void>[]> {
  await Promise.all(members.map((member) => member.stop('SIGKILL')))
  await sleep(random(faultMs))
  return members.map(restarted)
}

async function paused(random: Random, members: readonly ClusterMember[]): Promise<never[]> {
  for (const member of members) member.suspend()
  await sleep(random(faultMs))
  for (const member of members) member.resume()
  return []
}

/** Goes on beside the next rounds. */
async function disturbHolder(
  { holders, random }: Run,
  tell: (line: string) => void,
): Promise<void> {
  // Mostly the one that has the lock: it must know when it has it no more.
  const anyone = holders.running[random(holders.running.length)]
  const holder = random(4) > 0 ? holders.current : anyone
  if (holder === undefined) return
  const isKill = random(3) === 0
  tell(`${isKill ? 'kill' : 'pause'} ${holder.name}`)
  if (isKill) return holders.replace(holder)
  holder.suspend()
  await sleep(random(holderPauseMs))
  holder.resume()
}

/** It may be killed again while it starts, or find no leader for long. */
async function restarted(member: ClusterMember): Promise<void> {
  try {
    await member.start()
  } catch (error) {
    if (!/ended with null|does not serve/.test((error as Error).message)) throw error
  }
}

/**
 * A member comes back as on its first day, alone or together with all others after a power cut. It
 * must refuse, and is replaced.
 */
async function loseDisk(
  { cluster, random }: Pick<Run, 'cluster' | 'random'>,
  [victim, ...others]: readonly ClusterMember[],
  tell: (line: string) => void,
): Promise<void> {
  if (victim === undefined) return
  const isPowerCut = random(2) === 0
  tell(`${victim.name} loses its disk${isPowerCut ? ' in a power cut' : ''}`)
  const ID = await eventually(`an answer of ${victim.name}`, () => idOf(victim))
  await untilAllHave(cluster)
  const killed = isPowerCut ? cluster.members : [victim]
  await Promise.all(killed.map((member) => member.stop('SIGKILL')))
  await rm(victim.dataDir, { recursive: true })
  const first = `--initial-cluster=${cluster.initialCluster()}`
  // A member that replaced another one is new to the others by its first id, and that was removed.
  const refusal = /has already been bootstrapped|has been permanently removed/
  const refused = assert.rejects(victim.start([first]), refusal)
  if (isPowerCut) await Promise.all(others.map((member) => member.start()))
  await refused
  await rm(victim.dataDir, { recursive: true })
  const call = async (what: string, ask: (service: Connection['cluster']) => Promise<unknown>) => {
    await eventually(what, () => {
      return withMember(others[0] as ClusterMember, ({ cluster: service }) => ask(service))
    })
  }
  await call('the lost member is removed', async (service) => {
    const { members } = await service.memberList({ linearizable: true })
    return members.some((member) => member.ID === ID) ? service.memberRemove({ ID }) : 'done'
  })
  await call('another one is added', async (service) => {
    const { members } = await service.memberList({ linearizable: true })
    const isThere = members.some(({ peerURLs }) => peerURLs.includes(victim.peerUrl))
    return isThere ? 'done' : service.memberAdd({ peerURLs: [victim.peerUrl], isLearner: false })
  })
  await victim.start([first, '--initial-cluster-state=existing'])
  await untilAllHave(cluster)
}

/** Resolves when every member has applied what the first to answer had in its log. */
async function untilAllHave({ members }: ProcessCluster): Promise<void> {
  const statusOf = (member: ClusterMember) =>
    withMember(member, ({ maintenance }) => maintenance.status({ deadlineMs: 10 * patienceMs }))
  let target = 0
  await eventually('all members have the same', async () => {
    const all = await Promise.all(members.map(statusOf))
    target ||= Math.max(...all.map(({ raftIndex }) => Number(raftIndex)))
    return all.every(({ raftAppliedIndex }) => Number(raftAppliedIndex) >= target) || undefined
  })
}

async function keysBelow(cluster: ProcessCluster, prefix: string): Promise<Set<string>> {
  await using connection = await connected(cluster.endpoints)
  const range = prefixRange(Buffer.from(prefix))
  const { kvs } = await connection.kv.range({ ...range, keys_only: true })
  return new Set(kvs.map(({ key }) => key.toString()))
}

/** The last answer for each key, from each member: what was acknowledged is there. */
async function readAll({ cluster, history, keys }: Run): Promise<void> {
  for (const { endpoint } of cluster.members) {
    await using connection = await connected(endpoint)
    for (const key of keys) {
      await eventually(`the answer for ${key}`, async () => {
        const asked = history.begin(key, { kind: 'get' })
        const { answer, revision } = await answerOf(connection, Buffer.from(key), { kind: 'get' })
        history.end(asked, answer, revision)
        return answer
      })
    }
  }
}

function rotated<T>(list: readonly T[], by: number): T[] {
  return [...list.slice(by), ...list.slice(0, by)]
}
