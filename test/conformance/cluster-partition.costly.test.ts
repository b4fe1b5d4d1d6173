// These tests partition three members that each run in their own network namespace, by
// disconnecting the leader. It must reject requests with etcd's errors while the others keep
// serving, and all must have the same data after the partition heals. The same test runs against a
// real etcd.
import { describe, expect, test } from 'vitest'
import { TokenClient } from '../support/clients/token-client.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import {
  type NamespaceMachines,
  namespacesSkipReason,
  startMachines,
} from '../support/network/network-namespaces.js'
import { skipWhen } from '../support/runner/skipping.js'
import {
  type ClusterMember,
  eventually,
  type Program,
  startProcessCluster,
  waitForLeader,
  waitForSameHash,
  withMember,
} from '../support/servers/cluster.js'
import { put, readValue } from '../support/servers/cluster-calls.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { needsEtcdIf } from '../support/servers/real-etcd.js'

const flags = ['--heartbeat-interval=50', '--election-timeout=500']
const reason = namespacesSkipReason()

async function startOn(machines: NamespaceMachines, program: Program, dir: string) {
  return startProcessCluster({
    programs: [program, program, program],
    flags: [...flags, '--pre-vote'],
    locationOf: (at) => {
      // etcd 3.4 requires a host and a port, which together form the socket's file name.
      const socket = `${dir}/localhost:${at + 1}`
      return {
        endpoint: `unix://${socket}`,
        clientUrl: program === 'etcd' ? `unix://localhost:${at + 1}` : `unix://${socket}`,
        peerUrl: `http://${machines.address(at)}:2380`,
        within: ['env', '-C', dir, ...machines.within(at)],
      }
    },
  })
}

/**
 * Retries a write until it succeeds, as an application would. How long that takes is not checked
 * here; the Raft election time tests measure it in ticks.
 */
async function untilServed(member: ClusterMember): Promise<void> {
  await eventually('the majority serves', () =>
    withMember(member, ({ kv }) =>
      kv.put({ key, value: Buffer.from('majority') }, { deadlineMs: 1000 }),
    ),
  )
}

/** Returns the outcomes seen by a client that has no retries and no deadline. */
async function callOutcomes(
  member: ClusterMember,
  methods: readonly KvMethod[],
): Promise<string[]> {
  await using client = new TokenClient(member.endpoint.replace('unix://', ''))
  return await Promise.all(methods.map((method) => client.outcome(method, { key })))
}

const deadlineCode = isEtcdSince('3.5') ? 'DeadlineExceeded' : 'Unknown'

/**
 * Without a leader, etcd may expose the deadline error of its proposal. The bundled server always
 * returns the same error.
 */
const expectedErrors: Record<Program, RegExp> = {
  tsctl: /^Unavailable: etcdserver: request timed out/,
  etcd: new RegExp(
    `^(Unavailable: etcdserver: request timed out|${deadlineCode}: context deadline exceeded)`,
  ),
}

type KvMethod = 'Put' | 'Range'
const key = Buffer.from('k')

describe.concurrent('a partition', skipWhen(reason !== undefined, reason ?? ''), () => {
  for (const program of ['tsctl', 'etcd'] as const) {
    const title = `isolates the leader of ${program} while the majority keeps serving`
    test(title, needsEtcdIf(program === 'etcd'), async () => {
      await using tempDir = temporaryDir()
      const { dir } = tempDir
      using machines = startMachines(3)
      await using cluster = await startOn(machines, program, dir)
      const leader = await waitForLeader(cluster.members)
      await put(leader, 'k', 'before')
      const rest = cluster.members.filter((member) => member !== leader)
      machines.disconnect(cluster.members.indexOf(leader))
      const early = callOutcomes(leader, ['Put', 'Range'])
      await untilServed(rest[0] as ClusterMember)
      expect(rest).toContain(await waitForLeader(rest))
      for (const member of rest) expect(await readValue(member, 'k')).toBe('majority')

      await eventually('the isolated leader steps down', () =>
        withMember(leader, async ({ maintenance }) =>
          (await maintenance.status()).leader === '0' ? true : undefined,
        ),
      )
      const late = callOutcomes(leader, ['Put'])
      for (const outcome of [...(await early), ...(await late)]) {
        expect(outcome).toMatch(expectedErrors[program])
      }
      // The isolated member may still serve serializable reads from its old state.
      expect(await readValue(leader, 'k', 'stale')).toBe('before')

      machines.reconnect(cluster.members.indexOf(leader))
      await eventually('the member accepts writes again', () => put(leader, 'other', 'healed'))
      expect(await readValue(leader, 'k')).toBe('majority')
      await waitForSameHash(cluster.members)
    })
  }
})
