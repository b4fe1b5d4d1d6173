// Tests a member that starts with an empty data directory in a cluster: a late starter is admitted,
// but a member that lost its disk is not. The other members listen on real ports, and some of them
// are down.
import { cp, readdir, rename, rm } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { silentLog } from '../../../src/platform/log.js'
import { EntryType } from '../../../src/protocol/etcd/gen/raft.js'
import { FirstStartCheck, inferPriorRun } from '../../../src/server/membership/first-start.js'
import { membersWithUnappliedAttributes } from '../../../src/server/membership/member-attributes.js'
import { Membership } from '../../../src/server/membership/membership.js'
import { publishAttributes } from '../../../src/server/membership/publication.js'
import type { Server } from '../../../src/server/server.js'
import type { MemberRecord } from '../../../src/storage/schema.js'
import { encodeV2Request } from '../../../src/storage/v2-request.js'
import { connected } from '../../support/clients/connecting.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { eventually } from '../../support/servers/cluster.js'
import { createInProcessMembers } from '../../support/servers/in-process-members.js'

const member = (id: bigint, isStarted = false): MemberRecord => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  isLearner: false,
  clientUrls: isStarted ? [`http://m${id}:2379`] : [],
})

describe('the history of member 1 is inferred when the others report', () => {
  const noneStarted = [member(1n), member(2n), member(3n)]
  const allButOne = [member(1n), member(2n, true), member(3n, true)]
  const all = [member(1n, true), member(2n, true), member(3n, true)]
  const others = [member(2n, true), member(3n, true)]
  const replaced = [{ ...member(1n, true), id: 4n }, ...others]
  const cases = [
    { name: 'nothing', count: 3, lists: [], past: undefined },
    { name: 'that no member has started', count: 3, lists: [noneStarted], past: 'none' },
    {
      name: 'that no member has started, and are a minority',
      count: 5,
      lists: [noneStarted],
      past: undefined,
    },
    {
      name: 'that no member has started, and form a majority with it',
      count: 5,
      lists: [noneStarted, noneStarted],
      past: 'none',
    },
    { name: 'that only they have started', count: 5, lists: [allButOne], past: 'none' },
    { name: 'that it has started', count: 3, lists: [all], past: { id: 1n } },
    {
      name: 'conflicting lists because one lags behind',
      count: 3,
      lists: [allButOne, all],
      past: { id: 1n },
    },
    { name: 'that another member has replaced it', count: 3, lists: [replaced], past: { id: 4n } },
    { name: 'that it is not a member', count: 3, lists: [others], past: undefined },
  ]
  test.each(cases)('$name', ({ count, lists, past }) => {
    expect(inferPriorRun(member(1n), count, lists)).toEqual(past)
  })
})

test('a single member is treated as new immediately', async () => {
  const membership = new Membership(9n)
  membership.restore([member(1n)], [])
  await new Promise<void>((onNew, onLost) => {
    const clock = createManualClock() // This clock never advances.
    const askMembers = async () => []
    const times = { clock, retryMs: 100, confirmDelayMs: 1_000 }
    const deps = { memberId: 1n, membership, fetchMembers: askMembers, log: silentLog, ...times }
    new FirstStartCheck({ ...deps, onNew, onDataLost: onLost }).attempt()
  })
})

test('started members are detected from unapplied entries, in both the old and the new format', async () => {
  const membership = new Membership(9n)
  membership.restore([member(1n), member(2n), member(3n)], [])
  const data: Buffer[] = []
  const proposer = {
    async propose(field: number, message: Uint8Array) {
      data.push(Buffer.concat([tag(field), Buffer.of(message.length), message]))
      return { kind: 'done', revision: 1 } as const
    },
    async proposeV2(at: string, value: string) {
      data.push(encodeV2Request(7n, at, value))
      return { kind: 'done', revision: 1 } as const
    },
  }
  await publishAttributes(proposer, { id: 1n, name: 'a', clientUrls: ['http://a'] }, '3.7.0')
  await publishAttributes(proposer, { id: 2n, name: 'b', clientUrls: ['http://b'] }, '3.4.0')
  const entries = data.map((Data, at) => ({
    Type: EntryType.EntryNormal,
    Term: 2,
    Index: at,
    Data,
  }))
  const records = membersWithUnappliedAttributes(membership, entries)
  expect(records.map(({ clientUrls }) => clientUrls)).toEqual([['http://a'], ['http://b'], []])
  expect(membership.list().flatMap(({ clientUrls }) => clientUrls)).toEqual([])
})

/** Returns the protobuf tag of a length-delimited field, as a two-byte varint. */
function tag(field: number): Buffer {
  const value = field * 8 + 2
  return Buffer.of((value & 0x7f) | 0x80, value >> 7)
}

describe('in a three-member cluster', () => {
  const key = Buffer.from('k')
  const options = { deadlineMs: 30_000 }
  const alreadyBootstrapped = /^member \w+ has already been bootstrapped/

  /** Copies a data directory that is in use, as a power failure would leave it. */
  const copy = (from: string, to: string): Promise<void> =>
    cp(from, to, { recursive: true, filter: (file) => !file.endsWith('.lock') })

  async function put({ endpoints }: Server, value: string): Promise<void> {
    await using client = await connected(endpoints[0] ?? '')
    await client.kv.put({ key, value: Buffer.from(value) }, options)
  }

  async function get({ endpoints }: Server): Promise<string | undefined> {
    await using client = await connected(endpoints[0] ?? '')
    return (await client.kv.range({ key }, options)).kvs[0]?.value.toString()
  }

  test('a late starter restores the quorum after another member has died', async () => {
    await using members = await createInProcessMembers(3)
    const [first, second] = await Promise.all([members.start(0), members.start(1)])
    await put(first, 'before')
    await members.kill(second)
    expect(await get(await members.start(2))).toBe('before')
  })

  test('a member that lost its disk is rejected and writes no log', async () => {
    await using members = await createInProcessMembers(3)
    const [, , last] = await Promise.all([0, 1, 2].map((at) => members.start(at)))
    await members.kill(last as Server)
    await rm(members.dirOf(2), { recursive: true })
    for (const initialClusterState of ['new', 'existing'] as const) {
      await expect(members.start(2, { initialClusterState })).rejects.toThrow(alreadyBootstrapped)
    }
    expect(await readdir(`${members.dirOf(2)}/member`)).toEqual(['snap', 'tsctl.spare'])
  })

  test('a member that lost its disk cannot help elect a leader when all start together', async () => {
    await using members = await createInProcessMembers(3)
    const servers = await Promise.all([0, 1, 2].map((at) => members.start(at)))
    const leaderIndex = servers.findIndex(({ service }) => service.node.isLeader)
    const [lagging = 0, wiped = 0] = [0, 1, 2].filter((at) => at !== leaderIndex)
    await members.kill(servers[lagging] as Server)
    await put(servers[leaderIndex] as Server, 'acknowledged')
    await members.kill()
    await rm(members.dirOf(wiped), { recursive: true })
    // No other member responds to it until it has started.
    const refused = members.start(wiped)
    const started = members.start(lagging)
    await expect(refused).rejects.toThrow(alreadyBootstrapped)
    await expect(members.start(wiped)).rejects.toThrow(alreadyBootstrapped)
    expect(await get(await members.start(leaderIndex))).toBe('acknowledged')
    expect(await get(await started)).toBe('acknowledged')
  })

  test('the last member continues alone with every acknowledged write', async () => {
    await using members = await createInProcessMembers(3)
    const servers = await Promise.all([0, 1, 2].map((at) => members.start(at)))
    const leaderIndex = servers.findIndex(({ service }) => service.node.isLeader)
    await put(servers[leaderIndex] as Server, 'acknowledged')
    // Copy what is on disk now. It does not yet include the latest commit index.
    const dir = members.dirOf(leaderIndex)
    await copy(dir, `${dir}.copy`)
    await members.kill()
    await rm(dir, { recursive: true })
    await rename(`${dir}.copy`, dir)
    const alone = await members.start(leaderIndex, { forceNewCluster: true })
    expect(await get(alone)).toBe('acknowledged')
    expect(alone.service.membership.size).toBe(1)
  })

  test('a member that lost its disk cannot force a new cluster', async () => {
    await using members = await createInProcessMembers(3)
    const waiting = members.start(0)
    const dir = members.dirOf(0)
    await eventually('a log', async () => {
      return (await readdir(`${dir}/member/wal`)).find((name) => name.endsWith('.wal'))
    })
    await copy(dir, `${dir}.copy`)
    const forced = members.start(1, { dataDir: `${dir}.copy`, forceNewCluster: true })
    await expect(forced).rejects.toThrow('has no data yet')
    await Promise.all([waiting, members.start(1)])
  })

  test('a member older than the cluster version is rejected', async () => {
    await using members = await createInProcessMembers(3)
    const [first] = await Promise.all([members.start(0), members.start(1)])
    first.service.membership.agreedVersion = '3.8.0'
    await first.close()
    await expect(members.start(0)).rejects.toThrow(/^invalid downgrade; server version is lower/)
  })
})
