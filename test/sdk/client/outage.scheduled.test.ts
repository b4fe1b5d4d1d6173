// This test makes 1000 calls of all kinds while the leader is killed, connections are cut and a
// member restarts. Each call must succeed or fail with an error that states that its outcome is
// unknown. The client must retry what is safe to retry, and must never apply a write twice.
import { describe, expect, test } from 'vitest'
import { ConnectionError, Etcd, EtcdError, TimeoutError } from '../../../src/sdk/client/client.js'
import { type CuttingProxy, startCuttingProxy } from '../../support/network/cutting-proxy.js'
import {
  type ClusterMember,
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../../support/servers/cluster.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const callCount = 1000
const concurrency = 20
/** After this many calls, all connections through one of the proxies are cut. */
const cutEvery = 70

/** The outcome of a call: it succeeded, or it may or may not have been applied. */
type Outcome = 'done' | 'unknown'

const flags = ['--heartbeat-interval=50', '--election-timeout=500']

describe('a cluster of bundled servers', () => defineTests('tsctl'))
describeWithEtcd('a cluster of real etcd servers', () => defineTests('etcd'))

function defineTests(program: Program): void {
  test('no write is lost or duplicated in 1000 calls during member and connection failures', async () => {
    await using cluster = await startProcessCluster({ programs: Array(3).fill(program), flags })
    await using proxies = await startProxies(cluster)
    const endpoints = proxies.all.map(({ port }) => `http://127.0.0.1:${port}`)
    await using etcd = new Etcd({ endpoints, timeout: '60s' })
    await etcd.put('read', 'me')
    const deleted = Array.from({ length: callCount / 5 }, (_, at) => `deleted/${at * 5 + 4}`)
    await Promise.all(deleted.map((key) => etcd.put(key, '')))

    // These are two members, because a member must not be stopped while it starts.
    const leader = await waitForLeader(cluster.members)
    const follower = cluster.members.find((member) => member !== leader)
    const random = seededRandom(7)
    const outcomes = new Map<number, Outcome>()
    const faults: Promise<unknown>[] = []
    let next = 0
    const work = async (): Promise<void> => {
      for (let at = next++; at < callCount; at = next++) {
        if (at % cutEvery === 0) proxies.all[random(3)]?.cut()
        if (at === 200) faults.push(killAndRestart(leader))
        if (at === 600) faults.push(restart(follower))
        outcomes.set(at, await outcomeOf(() => call(etcd, at)))
      }
    }
    await Promise.all(Array.from({ length: concurrency }, work))
    await Promise.all(faults)

    expect(outcomes.size).toBe(callCount)
    // Only calls that were in flight during a fault may fail.
    const succeededCalls = [...outcomes]
      .filter(([, outcome]) => outcome === 'done')
      .map(([at]) => at)
    expect(succeededCalls.length).toBeGreaterThan(callCount / 2)
    const versions = new Map<string, number>()
    for await (const { key, version } of etcd.list('put/')) versions.set(key, version)
    expect([...versions].filter(([, version]) => version !== 1)).toEqual([])
    const puts = succeededCalls.filter((at) => at % 5 === 1 || at % 5 === 2)
    expect(puts.filter((at) => !versions.has(`put/${at}`))).toEqual([])
  })
}

/**
 * Makes call number `at`. A write that is applied twice shows in its response or in the version of
 * its key.
 */
async function call(etcd: Etcd, at: number): Promise<void> {
  const key = `put/${at}`
  switch (at % 5) {
    case 0:
      expect(await etcd.get('read')).toBe('me')
      return
    case 1:
      await etcd.put(key, 'v')
      return
    case 2:
      // If the put were applied twice, the second attempt would find the key and return false.
      expect(await etcd.put(key, 'v', { ifAbsent: true })).toBe(true)
      return
    case 3: {
      const { succeeded } = await etcd
        .txn()
        .if(`txn/${at}`, 'version', '=', 0)
        .then((t) => t.put(`txn/${at}`, 'v'))
        .commit()
      expect(succeeded).toBe(true)
      return
    }
    default:
      expect(await etcd.delete(`deleted/${at}`)).toBe(true)
  }
}

/**
 * Runs a call and classifies its outcome. Rethrows any error that a program should not have to
 * expect.
 */
async function outcomeOf(run: () => Promise<void>): Promise<Outcome> {
  try {
    await run()
    return 'done'
  } catch (error) {
    const isKnown = [EtcdError, ConnectionError, TimeoutError].some((one) => error instanceof one)
    // A read is retried until it succeeds; a failed write must state that it may have been applied.
    const { message } = error as Error
    if (isKnown && /^(put|delete|transaction)\b.*may or may not have been applied/s.test(message)) {
      return 'unknown'
    }
    throw error
  }
}

async function killAndRestart(member: ClusterMember): Promise<void> {
  await member.stop('SIGKILL')
  await member.start()
}

async function restart(member: ClusterMember | undefined): Promise<void> {
  await member?.stop('SIGTERM')
  await member?.start()
}

async function startProxies({ members }: ProcessCluster) {
  const all: CuttingProxy[] = []
  for (const { endpoint } of members) {
    const target = { host: '127.0.0.1', port: Number(endpoint.split(':')[1]) }
    all.push(await startCuttingProxy({ target }))
  }
  return {
    all,
    async [Symbol.asyncDispose]() {
      await Promise.all(all.map((proxy) => proxy[Symbol.asyncDispose]()))
    },
  }
}
