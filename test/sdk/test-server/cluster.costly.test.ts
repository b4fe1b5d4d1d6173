// These tests cover `startCluster()`, which runs a cluster in the test process: leader changes,
// killed members and port allocation. cluster.scheduled.test.ts covers partitions.
import { readdir } from 'node:fs/promises'
import { createServer } from 'node:net'
import type { Etcd3 } from 'etcd3'
import { describe, expect, test, vi } from 'vitest'
import { openPort } from '../../../src/protocol/grpc/server/listener.js'
import { startCluster } from '../../../src/sdk/index.js'
import { startClusterWithPorts } from '../../../src/sdk/test-server/cluster.js'
import { findFreePorts, isPortTaken } from '../../../src/sdk/test-server/ports.js'
import { failure } from '../../support/clients/connecting.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { get, otherMembers, put } from './member-calls.js'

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
    const dir = testDir()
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
  })

  test('that stay taken cause an error and leave no data behind', async () => {
    const dir = testDir()
    const ports = await findFreePorts(6)
    await whileTaken(ports[0] ?? 0, async () => {
      const error = await failure(startClusterWithPorts(async () => ports, { dir }))
      expect(isPortTaken(error)).toBe(true)
      expect(await readdir(dir)).toEqual([])
    })
  })
})

test('a cluster in a given directory keeps its data across restarts', async () => {
  const dir = testDir()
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
