// These tests check a client's behavior while the cluster has no leader, on the bundled server and
// on a real etcd. Leases, locks and writes wait for a leader, and every timeout produces the same
// message.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createMutex } from '../../src/connection/concurrency/lease-queue.js'
import { openSession } from '../../src/connection/concurrency/session.js'
import type { Connection } from '../../src/connection/connect.js'
import { lastLine, run } from '../support/cli/run.js'
import { connected } from '../support/clients/connecting.js'
import { ignoreStalls } from '../support/clocks/stalls.js'
import {
  type ClusterMember,
  type Program,
  startProcessCluster,
} from '../support/servers/cluster.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'

ignoreStalls()

const flags = ['--heartbeat-interval=50', '--election-timeout=500']
const key = Buffer.from('k')
const never = new AbortController().signal

/** Resolves when the member closes its streams because it has had no leader for a while. */
async function waitForNoLeader(connection: Connection): Promise<void> {
  for await (const { canceled, cancel_reason } of connection.watch({ key })) {
    if (canceled) expect(cancel_reason).toBe('etcdserver: no leader')
  }
}

function defineTests(program: Program): void {
  let cluster: Awaited<ReturnType<typeof startProcessCluster>>
  let member: ClusterMember
  let other: ClusterMember
  beforeAll(async () => {
    cluster = await startProcessCluster({ programs: [program, program], flags })
    ;[member, other] = cluster.members as [ClusterMember, ClusterMember]
  })
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  test('leases, locks and writes wait for a leader, and all timeouts print the same error', async () => {
    await using connection = await connected(member.endpoint)
    const [holder, next] = [await openSession(connection, 600), await openSession(connection, 600)]
    const [held, waiting] = [holder, next].map((session) => createMutex(connection, session, key))
    await held?.lock(never)
    const lockedNext = waiting?.lock(never)
    const { ID } = await connection.lease.leaseGrant({ TTL: '600' })

    const lost = waitForNoLeader(connection)
    await other.stop('SIGKILL')
    await lost
    const renewals = connection.keepAlive(ID, { ttlSeconds: 600 })[Symbol.asyncIterator]()
    const renewed = renewals.next()
    const { stderr } = await run(
      ['put', 'short', 'v', '--command-timeout=1s', `--endpoints=${member.endpoint}`],
      { connection: 'real' },
    )
    // The deadline may pass while an attempt still waits for its rejection.
    expect(stderr.replace(/^The request may have been applied.*\n/m, '')).toBe(
      'only 1 of 2 members respond, too few for a quorum; check and restart the members that do ' +
        'not respond: m2; for one that does not start, `doctor --from DATA_DIR` plans the ' +
        'recovery; if they will not return, `doctor --from DATA_DIR --lost NAME` plans the ' +
        'recovery on a remaining, stopped member\n' +
        'Error: context deadline exceeded\n',
    )
    const written = connection.kv.put({ key })
    const commands = [
      ['get', 'k'],
      ['put', 'short', 'v'],
      ['user', 'list'],
      // etcd 3.4 serves the member list from its local state.
      ...(program === 'tsctl' ? [['member', 'list']] : []),
      ['lease', 'grant', '60'],
    ]
    const limited = Array.from({ length: 5 }, () => commands).flat()
    const errorLines = await Promise.all(
      limited.map(async (args, at) => {
        const limit = `--command-timeout=${200 + 7 * at}ms`
        const argv = [...args, limit, `--endpoints=${member.endpoint}`]
        return lastLine(await run(argv, { connection: 'real' }))
      }),
    )
    expect([
      ...new Set(errorLines.map((line) => line.replace(/^.*\((.*)\)$/, 'Error: $1'))),
    ]).toEqual(['Error: context deadline exceeded'])

    const once = ['lease', 'keep-alive', '--once', BigInt(ID).toString(16), '--command-timeout=3s']
    const refused = await run([...once, `--endpoints=${member.endpoint}`], { connection: 'real' })
    expect(lastLine(refused)).toBe('Error: etcdserver: no leader')

    await other.start()
    await written
    const { kvs } = await connection.kv.range({ key })
    expect(kvs).toMatchObject([{ version: '1' }])
    expect(await renewed).toMatchObject({ value: { ID, TTL: '600' } })
    expect(holder.lost.aborted || next.lost.aborted).toBe(false)
    await held?.unlock()
    await lockedNext
    await Promise.all([holder.close(), next.close(), renewals.return?.()])
  })
}

describe('members of the bundled server', () => defineTests('tsctl'))
describeWithEtcd('members of a real etcd', () => defineTests('etcd'))
