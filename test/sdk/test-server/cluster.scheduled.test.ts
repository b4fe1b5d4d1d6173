// These tests cover `startCluster()` through partitions and the loss of its quorum. Their course
// depends on real elections and timeouts.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { type ClusterMember, startCluster } from '../../../src/sdk/index.js'
import type { Server } from '../../../src/server/server.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { eventually } from '../../support/servers/cluster.js'
import { deadlineMs, get, key, otherMembers, put } from './member-calls.js'

/** The deadline for calls that are expected to get no response. */
const shortDeadlineMs = 4_000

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

describe('a cluster of three', () => {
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
