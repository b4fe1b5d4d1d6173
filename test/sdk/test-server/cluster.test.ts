// These tests cover `startCluster()`, which runs a cluster in the test process: leader changes,
// partitions, killed members and port allocation.
import { execFile } from 'node:child_process'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Etcd3 } from 'etcd3'
import { describe, expect, test, vi } from 'vitest'
import { openPort } from '../../../src/protocol/grpc/server/listener.js'
import { type ClusterMember, type RunningCluster, startCluster } from '../../../src/sdk/index.js'
import { startClusterWithPorts } from '../../../src/sdk/test-server/cluster.js'
import { findFreePorts, isPortTaken } from '../../../src/sdk/test-server/ports.js'
import type { Server } from '../../../src/server/server.js'
import { connected, failure } from '../../connection/connecting.js'
import { eventually } from '../../support/cluster.js'
import { allowSlowTests } from '../../support/timeouts.js'

allowSlowTests()

const key = Buffer.from('k')
/** This deadline is longer than a member's own request timeout. */
const deadlineMs = 30_000
/** The deadline for calls that are expected to get no response. */
const shortDeadlineMs = 4_000

async function put(member: ClusterMember, value: string, timeoutMs = deadlineMs): Promise<void> {
  await using connection = await connected(member.endpoint)
  await connection.kv.put({ key, value: Buffer.from(value) }, { deadlineMs: timeoutMs })
}

async function get(
  member: ClusterMember,
  overrides = {},
  timeoutMs = deadlineMs,
): Promise<string | undefined> {
  await using connection = await connected(member.endpoint)
  const { kvs } = await connection.kv.range({ key, ...overrides }, { deadlineMs: timeoutMs })
  return kvs[0]?.value.toString()
}

async function grant(member: ClusterMember): Promise<string> {
  await using connection = await connected(member.endpoint)
  return (await connection.lease.leaseGrant({ TTL: '60' }, { deadlineMs })).ID
}

async function renew(
  member: ClusterMember,
  lease: string,
  timeoutMs = deadlineMs,
): Promise<string> {
  await using connection = await connected(member.endpoint)
  const signal = AbortSignal.timeout(timeoutMs)
  for await (const { TTL } of connection.keepAlive(lease, { once: true, signal })) return TTL
  throw new Error('deadline exceeded')
}

/** Resolves once the member reports that there is no leader. */
async function untilLeaderless(member: ClusterMember): Promise<void> {
  await using connection = await connected(member.endpoint)
  await eventually('it has no leader', async () => {
    const { leader } = await connection.maintenance.status({ deadlineMs })
    return leader === '0' || undefined
  })
}

const otherMembers = ({ members }: RunningCluster, ...without: ClusterMember[]) =>
  members.filter((member) => !without.includes(member)) as [ClusterMember, ClusterMember]

describe('a cluster of three', () => {
  test('serves a client that is configured with all endpoints', async () => {
    await using cluster = await startCluster()
    const client: Etcd3 = await cluster.client()
    await client.put('k').value('v')
    for (const member of cluster.members) expect(await get(member)).toBe('v')
    expect(cluster.env().ETCDCTL_ENDPOINTS).toBe(cluster.endpoints.join(','))
  })

  test('elects a new leader and lets the old one rejoin', async () => {
    await using cluster = await startCluster({ size: 3 })
    const first = await cluster.leader()
    await put(first, 'before')
    await first.kill()
    expect(first.isRunning).toBe(false)
    const second = await cluster.leader()
    expect(second).not.toBe(first)
    await put(second, 'meanwhile')
    await first.start()
    expect(await get(first)).toBe('meanwhile')
    await cluster.moveLeader(first)
    expect(await cluster.leader()).toBe(first)
    await first.stop()
    await put(second, 'after')
    await first.start()
    expect(await get(first)).toBe('after')
  })

  test('moveLeader() reaches its target even if another member is elected first', async () => {
    await using cluster = await startCluster()
    const leader = await cluster.leader()
    const [to, third] = otherMembers(cluster, leader)
    const { service } = (leader as ClusterMember & { server: Server }).server
    const { transferLeadership } = service
    service.transferLeadership = async () => {
      service.transferLeadership = transferLeadership
      await transferLeadership(third.id ?? 0n)
    }
    await cluster.moveLeader(to)
    expect(await cluster.leader()).toBe(to)
  })

  test('stays available on the majority side of a partition, and heals', async () => {
    await using cluster = await startCluster()
    const old = await cluster.leader()
    await put(old, 'before')
    const lease = await grant(old)
    cluster.partition([old])
    // The old leader has not yet noticed that it is isolated.
    const renewal = failure(renew(old, lease, shortDeadlineMs))
    const leader = await cluster.leader()
    expect(leader).not.toBe(old)
    const [other] = otherMembers(cluster, old, leader)
    await put(other, 'of the larger part')
    // The minority may serve stale serializable reads, but no linearizable reads or writes.
    expect(await get(old, { serializable: true })).toBe('before')
    const failures = [put(old, 'lost', shortDeadlineMs), get(old, {}, shortDeadlineMs)].map(failure)
    for (const { message } of await Promise.all(failures)) {
      expect(message).toMatch(/timed out|deadline|no leader/)
    }
    expect((await renewal).message).toBe('context canceled')
    expect(await renew(other, lease)).toBe('60')
    cluster.heal()
    await cluster.moveLeader(old)
    expect(await get(old)).toBe('of the larger part')
  })

  test('does not apply a write after its client has timed out', async () => {
    await using cluster = await startCluster()
    const [, second] = cluster.members as [ClusterMember, ClusterMember]
    await put(second, 'before')
    cluster.partition(...cluster.members.map((member) => [member]))
    for (const member of cluster.members) await untilLeaderless(member)
    // The write would wait for a leader on this member for longer than the client's deadline.
    const { message } = await failure(put(second, 'too late', 300))
    expect(message).toMatch(/timed out|deadline|no leader/)
    cluster.heal()
    // Any write that is still waiting for a leader on this member would be proposed before this
    // one.
    await put(second, 'after')
    await using connection = await connected(second.endpoint)
    const { kvs } = await connection.kv.range({ key })
    expect(kvs.map(({ version }) => version)).toEqual(['2'])
  })

  test('start() waits for a quorum and is canceled by kill()', async () => {
    await using cluster = await startCluster()
    await put(await cluster.leader(), 'kept')
    await Promise.all(cluster.members.map((member) => member.kill()))
    const [first, second] = cluster.members as [ClusterMember, ClusterMember]
    const alone = failure(first.start())
    await first.kill()
    expect((await alone).message).toBe('server startup was aborted')
    await Promise.all([first.start(), second.start()])
    expect(await get(second)).toBe('kept')
  })
})

describe('ports', () => {
  const host = '127.0.0.1'
  /** Runs `work` while another server listens on `port`. */
  async function whileTaken(port: number, work: () => Promise<void>): Promise<void> {
    const occupant = createServer((socket) => socket.destroy())
    await openPort(occupant, { host, port })
    try {
      await work()
    } finally {
      await new Promise((resolve) => occupant.close(resolve))
    }
  }

  test('are distinct, unused and below the ephemeral range', async () => {
    const [last = 0] = await findFreePorts(1)
    await whileTaken(last + 1, async () => {
      const ports = await findFreePorts(20)
      expect(ports).not.toContain(last + 1)
      expect(new Set([last, ...ports]).size).toBe(21)
      expect(ports.filter((port) => port < 20_000 || port >= 32_768)).toEqual([])
    })
  })

  test.each([
    ['clients', 1],
    ['peers', 4],
  ])('for %s are chosen again if they are taken before a member listens', async (_whose, at) => {
    const dir = await mkdtemp(path.join(tmpdir(), 'library-cluster-'))
    try {
      const portSets = [await findFreePorts(6), await findFreePorts(6)]
      const [taken = []] = portSets
      await whileTaken(taken[at] ?? 0, async () => {
        const portsOf = async () => portSets.shift() ?? []
        await using cluster = await startClusterWithPorts(portsOf, { dir })
        const leader = await cluster.leader()
        await put(leader, 'v')
        expect(await get(leader)).toBe('v')
        expect(portSets).toEqual([])
      })
    } finally {
      await rm(dir, { recursive: true, force: true })
    }
  })

  test('that stay taken cause an error and leave no data behind', async () => {
    const dir = await mkdtemp(path.join(tmpdir(), 'library-cluster-'))
    try {
      const ports = await findFreePorts(6)
      await whileTaken(ports[0] ?? 0, async () => {
        const error = await failure(startClusterWithPorts(async () => ports, { dir }))
        expect(isPortTaken(error)).toBe(true)
        expect(await readdir(dir)).toEqual([])
      })
    } finally {
      await rm(dir, { recursive: true, force: true })
    }
  })
})

test('a cluster in a given directory keeps its data across restarts', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'library-cluster-'))
  try {
    {
      await using cluster = await startCluster({ size: 3, dir })
      await put(await cluster.leader(), 'kept')
    }
    {
      await using cluster = await startCluster({ dir })
      expect(cluster.members.length).toBe(3)
      expect(await get(await cluster.leader())).toBe('kept')
    }
    expect(await failure(startCluster({ size: 1, dir }))).toEqual(
      new Error(`${dir} holds a cluster of 3 members, not of 1`),
    )
  } finally {
    await rm(dir, { recursive: true, force: true })
  }
})

test('a cluster keeps working under fake timers', async () => {
  // Jest fakes these functions by default.
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'] })
  try {
    await using cluster = await startCluster()
    const [other] = otherMembers(cluster, await cluster.leader())
    await put(other, 'v')
    expect(await get(other)).toBe('v')
  } finally {
    vi.useRealTimers()
  }
})

test('an unstopped cluster lets the process exit, but only after pending calls have finished', async () => {
  const root = path.join(import.meta.dirname, '../../..')
  const program = `
    import { startCluster } from ${JSON.stringify(path.join(root, 'dist/index.js'))}
    const cluster = await startCluster()
    const [first, second, third] = cluster.members
    for (const member of [first, second, third]) await cluster.moveLeader(member)
    await third.stop()
    await third.start()
    cluster.partition([third])
    await cluster.leader()
    process.stdout.write('waited')`
  const args = ['--input-type=module', '--eval', program]
  // If the program does not exit, the timeout kills it and the promise rejects.
  const ran = promisify(execFile)(process.execPath, args, { cwd: root, timeout: 60_000 })
  const { stdout, stderr } = await ran
  expect(stdout).toBe('waited')
  expect(stderr).toMatch(/^the tsctl server on port \d+ was not stopped; started at /)
})
