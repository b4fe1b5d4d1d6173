// One member of three that hangs (SIGSTOP, as a host that is out of order) costs next to nothing:
// reads and writes with `retry` are asked elsewhere, later calls leave it out, leases live on and
// locks change hands.
import { describe, expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { leaderOf, type Program, startProcessCluster } from '../../support/cluster.js'
import { describeWithEtcd } from '../../support/real-etcd.js'
import { allowSlowTests } from '../../support/timeouts.js'

allowSlowTests()

describe('members of the bundled server', () => survives('tsctl'))
describeWithEtcd('members of a real etcd', () => survives('etcd'))

function survives(program: Program): void {
  test('a frozen member', async () => {
    await using cluster = await startProcessCluster({ programs: Array(3).fill(program) })
    await using etcd = new Etcd({ endpoints: cluster.endpoints, timeout: '60s' })
    // As many calls as it takes to use all members.
    for (let at = 0; at < 30; at++) await etcd.put('a', '1')
    await using lease = await etcd.lease('4s')
    await using held = await etcd.lock('job', { ttl: '4s' })
    const leader = await leaderOf(cluster.members)
    const frozen = cluster.members.find((member) => member !== leader)
    frozen?.suspend()
    try {
      // Longer than a lease lives that nobody renews.
      for (const begun = performance.now(); performance.now() - begun < 5000; ) {
        expect(await etcd.get('a')).toBe('1')
        expect(await etcd.put('a', '1', { retry: true })).toBe(true)
      }
      expect([lease.lost.aborted, held.lost.aborted]).toEqual([false, false])
      const next = etcd.lock('job')
      await held.release()
      await (await next).release()
    } finally {
      frozen?.resume()
    }
  })
}
