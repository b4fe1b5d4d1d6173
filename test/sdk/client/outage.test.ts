// A thousand calls of all kinds while the leader of a cluster is killed, connections are cut and a
// member restarts. Each is answered, or fails with an error that says what is known of it; what
// may be repeated is repeated by the client; and no write is done twice.
import { describe, expect, test } from 'vitest'
import { ConnectionError, Etcd, EtcdError, TimeoutError } from '../../../src/sdk/client/client.js'
import {
  type ClusterMember,
  leaderOf,
  type ProcessCluster,
  type Program,
  startProcessCluster,
} from '../../support/cluster.js'
import { type CuttingProxy, seededRandom, startCuttingProxy } from '../../support/cutting-proxy.js'
import { describeWithEtcd } from '../../support/real-etcd.js'

const callCount = 1000
const atOnce = 20
/** Every so many calls all connections through one of the proxies are cut. */
const cutEvery = 70

/** What is known of a write: it was answered, or it may have been done or not. */
type Outcome = 'done' | 'unknown'

const flags = ['--heartbeat-interval=50', '--election-timeout=500']

describe('members of the bundled server', () => survives('tsctl'))
describeWithEtcd('members of a real etcd', () => survives('etcd'))

function survives(program: Program): void {
  test('a thousand calls', async () => {
    await using cluster = await startProcessCluster({ programs: Array(3).fill(program), flags })
    await using proxies = await proxiesOf(cluster)
    const endpoints = proxies.all.map(({ port }) => `http://127.0.0.1:${port}`)
    await using etcd = new Etcd({ endpoints, timeout: '60s' })
    await etcd.put('read', 'me')
    const deleted = Array.from({ length: callCount / 5 }, (_, at) => `deleted/${at * 5 + 4}`)
    await Promise.all(deleted.map((key) => etcd.put(key, '')))

    const random = seededRandom(7)
    const outcomes = new Map<number, Outcome>()
    const faults: Promise<unknown>[] = []
    let next = 0
    const work = async (): Promise<void> => {
      for (let at = next++; at < callCount; at = next++) {
        if (at % cutEvery === 0) proxies.all[random(3)]?.cut()
        if (at === 200) faults.push(killed(await leaderOf(cluster.members)))
        if (at === 600) faults.push(restarted(cluster.members[random(3)]))
        outcomes.set(at, await outcomeOf(() => call(etcd, at)))
      }
    }
    await Promise.all(Array.from({ length: atOnce }, work))
    await Promise.all(faults)

    expect(outcomes.size).toBe(callCount)
    // What fails was under way when something broke.
    const answered = [...outcomes].filter(([, outcome]) => outcome === 'done').map(([at]) => at)
    expect(answered.length).toBeGreaterThan(callCount / 2)
    const versions = new Map<string, number>()
    for await (const { key, version } of etcd.list('put/')) versions.set(key, version)
    expect([...versions].filter(([, version]) => version !== 1)).toEqual([])
    const puts = answered.filter((at) => at % 5 === 1 || at % 5 === 2)
    expect(puts.filter((at) => !versions.has(`put/${at}`))).toEqual([])
  })
}

/** Each kind shows by its answer, or by the key's version, when it was done twice. */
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
      // Done twice, the second one would find the key there.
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

/** @throws what is no error that a program can expect */
async function outcomeOf(run: () => Promise<void>): Promise<Outcome> {
  try {
    await run()
    return 'done'
  } catch (error) {
    const isKnown = [EtcdError, ConnectionError, TimeoutError].some((one) => error instanceof one)
    // A read is repeated until it is answered; a write says that it may have been done.
    const { message } = error as Error
    if (isKnown && /^(put|delete|transaction)\b.*may have been done or not/s.test(message)) {
      return 'unknown'
    }
    throw error
  }
}

async function killed(member: ClusterMember): Promise<void> {
  await member.stop('SIGKILL')
  await member.start()
}

async function restarted(member: ClusterMember | undefined): Promise<void> {
  await member?.stop('SIGTERM')
  await member?.start()
}

async function proxiesOf({ members }: ProcessCluster) {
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
