// This test checks that one frozen member of three (SIGSTOP, like a hung host) barely affects a
// client. Reads, and writes with `retry`, are retried on another member, later calls avoid the
// frozen one, leases stay alive and locks are handed over.
import { describe, expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { type Program, startProcessCluster, waitForLeader } from '../../support/servers/cluster.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'

/** A renewal is due after a third of this time. The rest outlasts a stall of the machine. */
const ttlSeconds = 15

describe('a cluster of bundled servers', () => defineTests('tsctl'))
describeWithEtcd('a cluster of real etcd servers', () => defineTests('etcd'))

function defineTests(program: Program): void {
  test('calls, leases and locks survive a frozen member', async () => {
    await using cluster = await startProcessCluster({ programs: Array(3).fill(program) })
    await using etcd = new Etcd({ endpoints: cluster.endpoints, timeout: '60s' })
    // Make enough calls to use every member.
    for (let at = 0; at < 30; at++) await etcd.put('a', '1')
    await using lease = await etcd.lease(`${ttlSeconds}s`)
    await using heldLock = await etcd.lock('job', { ttl: `${ttlSeconds}s` })
    const leader = await waitForLeader(cluster.members)
    const frozen = cluster.members.find((member) => member !== leader)
    frozen?.suspend()
    try {
      const frozenAtMs = performance.now()
      while (!(await areLeasesRenewedSince(etcd, frozenAtMs))) {
        expect(await etcd.get('a')).toBe('1')
        expect(await etcd.put('a', '1', { retry: true })).toBe(true)
        expect([lease.lost.aborted, heldLock.lost.aborted]).toEqual([false, false])
      }
      const next = etcd.lock('job', { ttl: '10m' })
      await heldLock.release()
      await (await next).release()
    } finally {
      frozen?.resume()
    }
  })
}

/** Returns whether both leases have more time left than a renewal before `sinceMs` could give. */
async function areLeasesRenewedSince(etcd: Etcd, sinceMs: number): Promise<boolean> {
  const { lease } = await etcd.services()
  const { leases } = await lease.leaseLeases()
  expect(leases).toHaveLength(2)
  const elapsedSeconds = (performance.now() - sinceMs) / 1000
  const responses = await Promise.all(leases.map(({ ID }) => lease.leaseTimeToLive({ ID })))
  // The extra second excludes the first renewal, which may have been in flight at `sinceMs`.
  return responses.every(({ TTL }) => Number(TTL) > ttlSeconds - elapsedSeconds + 1)
}
