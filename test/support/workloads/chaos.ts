// This module runs a chaos test against a cluster of real processes. Members are randomly killed,
// suspended or deprived of their disks while clients read and write. Other processes, which are
// also killed and suspended, compete for a lock.
//
// Afterwards it checks that the history of operations is linearizable, that the lock never had two
// holders at once, and that all members have the same data.
import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '../../../src/connection/connection.js'
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import { History } from '../../simulation/history.js'
import type { Call, CallResult } from '../../simulation/linearizable.js'
import { connected } from '../clients/connecting.js'
import { isInterruptedCall } from '../clients/interrupted-call.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  waitForSameHash,
  withMember,
} from '../servers/cluster.js'
import { getMemberId } from '../servers/cluster-calls.js'
import { seededRandom } from '../values/seeded-random.js'
import { LockHolders } from './lock-holders.js'

type Random = (limit: number) => number

export interface ChaosOptions {
  /**
   * The number of rounds. Each injects a fault into members, and most also inject one into a lock
   * holder.
   */
  rounds: number
  random: Random
  log?: (line: string) => void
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
/**
 * The number of keys in use at a time. They are replaced after `operationsPerKeySet` operations.
 */
const keyCount = 4
const operationsPerKeySet = 400
const timeoutMs = 2_000
const holderCount = 3
/**
 * The number of rounds between disk losses. A disk may be lost only after all members have
 * replicated its contents.
 */
const lostDiskEvery = 5
/** The longest interval between two faults, and the longest duration of a fault. */
const maxCalmMs = 1_000
const maxFaultMs = 2_000
/** Some pauses exceed the two-second TTL after which an unresponsive holder loses the lock. */
const holderPauseMs = 5_000

/**
 * Runs the chaos test and returns its statistics.
 * @throws AssertionError if a guarantee was violated
 */
export async function runChaos(
  cluster: ProcessCluster,
  options: ChaosOptions,
): Promise<ChaosResult> {
  const history = new History()
  const holders = new LockHolders(cluster.endpoints, holderCount)
  const run: ChaosRun = { cluster, history, holders, isDone: false, keys: new Set(), ...options }
  try {
    const clients = Array.from({ length: clientCount }, (_, at) => runClient(run, `c${at}`))
    const faults = injectFaults(run)
    // On a busy machine, few operations may have completed by the end of the last fault.
    const enough = faults.then(() =>
      eventually('enough locks and responses', async () => hasEnoughOperations(run) || undefined),
    )
    const done = enough.finally(() => {
      run.isDone = true
    })
    const [counts] = await Promise.all([faults, done, ...clients])
    await holders.stop()
    await waitForSameHash(cluster.members)
    await readAll(run)
    history.check()
    holders.check(await keysWithPrefix(cluster, 'by/'))
    return { ...history.counts, ...counts, ...holders.counts, keys: run.keys.size }
  } finally {
    await holders.stop()
  }
}

const hasEnoughOperations = ({ history, holders }: ChaosRun): boolean =>
  history.counts.answered > 100 && holders.counts.holds > 1 && holders.counts.writes > 10

interface ChaosRun extends ChaosOptions {
  cluster: ProcessCluster
  history: History
  holders: LockHolders
  /** True once all faults have been injected, which makes the clients stop. */
  isDone: boolean
  keys: Set<string>
}

async function runClient(run: ChaosRun, name: string): Promise<void> {
  const { cluster } = run
  // Each client has its own generator, because the number of values that it draws depends on the
  // responses.
  const random = seededRandom(run.random(2 ** 31))
  // Each client starts at a random member and fails over to the next when that one is down.
  await using connection = await connected(
    rotated(cluster.endpoints, random(cluster.endpoints.length)),
  )
  let seen: string | undefined
  for (let count = 0; !run.isDone; count++) {
    const { answered, unanswered } = run.history.counts
    const era = Math.floor((answered + unanswered) / operationsPerKeySet)
    const key = `${era}/${random(keyCount)}`
    run.keys.add(key)
    const result = await executeAndRecord(
      run,
      connection,
      key,
      chooseCall(random(100), `${name}-${count}`, seen),
    )
    seen = result?.before ?? seen
  }
}

function chooseCall(roll: number, value: string, expected: string | undefined): Call {
  if (roll < 40) return { kind: 'put', value }
  if (roll < 75) return { kind: 'get' }
  if (roll < 82) return { kind: 'delete' }
  return { kind: 'swap', expected, value }
}

/**
 * Executes an operation and records it in the history. Returns undefined if there was no response.
 */
async function executeAndRecord(
  { history }: ChaosRun,
  connection: Connection,
  key: string,
  call: Call,
): Promise<CallResult | undefined> {
  const operation = history.begin(key, call)
  try {
    const { answer, revision } = await execute(connection, Buffer.from(key), call)
    history.end(operation, answer, revision)
    return answer
  } catch (error) {
    if (!isInterruptedCall(error)) throw error
    // Back off before retrying, as a real application would.
    await sleep(20)
    return undefined
  }
}

async function execute({ kv }: Connection, key: Buffer, call: Call) {
  const callOptions = { deadlineMs: timeoutMs }
  if (call.kind === 'get') {
    const { kvs, header } = await kv.range({ key }, callOptions)
    return toResponse(kvs[0]?.value, header)
  }
  if (call.kind === 'put') {
    const value = Buffer.from(call.value)
    const { prev_kv, header } = await kv.put({ key, value, prev_kv: true }, callOptions)
    return toResponse(prev_kv?.value, header)
  }
  if (call.kind === 'delete') {
    const { prev_kvs, header } = await kv.deleteRange({ key, prev_kv: true }, callOptions)
    return toResponse(prev_kvs[0]?.value, header)
  }
  const { succeeded, responses, header } = await kv.txn(swapRequest(key, call), callOptions)
  const before = succeeded ? call.expected : responses[0]?.response_range?.kvs[0]?.value.toString()
  return { answer: { before, swapped: succeeded }, revision: Number(header?.revision) }
}

function toResponse(before: Buffer | undefined, header: { revision: string } | undefined) {
  return { answer: { before: before?.toString() }, revision: Number(header?.revision) }
}

function swapRequest(key: Buffer, { expected, value }: Extract<Call, { kind: 'swap' }>) {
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

interface FaultCounts {
  kills: number
  pauses: number
  lostDisks: number
}

/** Injects faults into one member at a time, occasionally two, so that the others keep running. */
async function injectFaults(run: ChaosRun): Promise<FaultCounts> {
  const { cluster, log, rounds } = run
  const random = seededRandom(run.random(2 ** 31))
  const counts = { kills: 0, pauses: 0, lostDisks: 0 }
  let restarts: Promise<void>[] = []
  for (let round = 1; round <= rounds; round++) {
    const tell = (line: string) => log?.(`${round}: ${line}`)
    await sleep(random(maxCalmMs))
    if (random(4) > 0) void disturbHolder(run, tell)
    const victims = rotated(cluster.members, random(cluster.members.length))
    const roll = random(10)
    if (round % lostDiskEvery === 0) {
      await Promise.all(restarts)
      restarts = []
      await loseDisk({ cluster, random }, victims, tell)
      counts.lostDisks++
    } else {
      const some = victims.slice(0, random(8) === 0 ? 2 : 1)
      counts[roll < 5 ? 'kills' : 'pauses'] += some.length
      tell(`${roll < 5 ? 'kill' : 'pause'} ${some.map(({ name }) => name).join(' and ')}`)
      restarts.push(
        ...(await (roll < 5 ? killAndRestart(random, some) : pauseAndResume(random, some))),
      )
    }
  }
  await Promise.all(restarts)
  return counts
}

async function killAndRestart(
  random: Random,
  members: readonly ClusterMember[],
): Promise<Promise<void>[]> {
  await Promise.all(members.map((member) => member.stop('SIGKILL')))
  await sleep(random(maxFaultMs))
  return members.map(restart)
}

async function pauseAndResume(random: Random, members: readonly ClusterMember[]): Promise<never[]> {
  for (const member of members) member.suspend()
  await sleep(random(maxFaultMs))
  for (const member of members) member.resume()
  return []
}

/** Kills or suspends a lock holder. This runs concurrently with the following rounds. */
async function disturbHolder(
  { holders, random }: ChaosRun,
  log: (line: string) => void,
): Promise<void> {
  // Usually pick the current holder, because it must notice when it has lost the lock.
  const anyone = holders.running[random(holders.running.length)]
  const holder = random(4) > 0 ? holders.current : anyone
  if (holder === undefined) return
  const isKill = random(3) === 0
  log(`${isKill ? 'kill' : 'pause'} ${holder.name}`)
  if (isKill) return holders.replace(holder)
  holder.suspend()
  await sleep(random(holderPauseMs))
  holder.resume()
}

/**
 * Restarts a member, tolerating that it is killed again during startup or finds no leader for a
 * long time.
 */
async function restart(member: ClusterMember): Promise<void> {
  try {
    await member.start()
  } catch (error) {
    if (!/ended with null|does not serve/.test((error as Error).message)) throw error
  }
}

/**
 * Restarts a member with an empty data directory and its original flags, alone or with all others
 * after a power failure. The member must refuse to start, and is then replaced.
 */
async function loseDisk(
  { cluster, random }: Pick<ChaosRun, 'cluster' | 'random'>,
  [victim, ...others]: readonly ClusterMember[],
  log: (line: string) => void,
): Promise<void> {
  if (victim === undefined) return
  const isPowerCut = random(2) === 0
  log(`${victim.name} loses its disk${isPowerCut ? ' in a power cut' : ''}`)
  const ID = await eventually(`a response from ${victim.name}`, () => getMemberId(victim))
  await waitForReplication(cluster)
  const killedMembers = isPowerCut ? cluster.members : [victim]
  await Promise.all(killedMembers.map((member) => member.stop('SIGKILL')))
  await rm(victim.dataDir, { recursive: true })
  const first = `--initial-cluster=${cluster.initialCluster()}`
  // A member that replaced another derives the original member's ID from these flags, and that ID
  // has been removed.
  const expectedError = /has already been bootstrapped|has been permanently removed/
  const refused = assert.rejects(victim.start([first]), expectedError)
  if (isPowerCut) await Promise.all(others.map((member) => member.start()))
  await refused
  await rm(victim.dataDir, { recursive: true })
  const call = async (
    what: string,
    action: (service: Connection['cluster']) => Promise<unknown>,
  ) => {
    await eventually(what, () => {
      return withMember(others[0] as ClusterMember, ({ cluster: service }) => action(service))
    })
  }
  await call('the lost member is removed', async (service) => {
    const { members } = await service.memberList({ linearizable: true })
    return members.some((member) => member.ID === ID) ? service.memberRemove({ ID }) : 'done'
  })
  await call('another one is added', async (service) => {
    const { members } = await service.memberList({ linearizable: true })
    const isListed = members.some(({ peerURLs }) => peerURLs.includes(victim.peerUrl))
    return isListed ? 'done' : service.memberAdd({ peerURLs: [victim.peerUrl], isLearner: false })
  })
  await victim.start([first, '--initial-cluster-state=existing'])
  await waitForReplication(cluster)
}

/**
 * Resolves when every member has applied the highest Raft index seen in the first successful status
 * poll.
 */
async function waitForReplication({ members }: ProcessCluster): Promise<void> {
  const statusOf = (member: ClusterMember) =>
    withMember(member, ({ maintenance }) => maintenance.status({ deadlineMs: 10 * timeoutMs }))
  let target = 0
  await eventually('all members have applied the log', async () => {
    const all = await Promise.all(members.map(statusOf))
    target ||= Math.max(...all.map(({ raftIndex }) => Number(raftIndex)))
    return all.every(({ raftAppliedIndex }) => Number(raftAppliedIndex) >= target) || undefined
  })
}

async function keysWithPrefix(cluster: ProcessCluster, prefix: string): Promise<Set<string>> {
  await using connection = await connected(cluster.endpoints)
  const range = prefixRange(Buffer.from(prefix))
  const { kvs } = await connection.kv.range({ ...range, keys_only: true })
  return new Set(kvs.map(({ key }) => key.toString()))
}

/**
 * Reads every key from every member into the history, to check that acknowledged writes survived.
 */
async function readAll({ cluster, history, keys }: ChaosRun): Promise<void> {
  for (const { endpoint } of cluster.members) {
    await using connection = await connected(endpoint)
    for (const key of keys) {
      await eventually(`a response for ${key}`, async () => {
        const operation = history.begin(key, { kind: 'get' })
        const { answer, revision } = await execute(connection, Buffer.from(key), { kind: 'get' })
        history.end(operation, answer, revision)
        return answer
      })
    }
  }
}

function rotated<T>(list: readonly T[], by: number): T[] {
  return [...list.slice(by), ...list.slice(0, by)]
}
