// A member without a past among others: a late one is let in, one that lost its disk is not. The
// others sit on real ports, and some of them are away.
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
import { connected } from '../../connection/connecting.js'
import { eventually } from '../../support/cluster.js'
import { newManualClock } from '../../support/manual-clock.js'
import { ownMembers } from '../../support/own-members.js'

const member = (id: bigint, isStarted = false): MemberRecord => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  isLearner: false,
  clientUrls: isStarted ? [`http://m${id}:2379`] : [],
})

describe('the others say of member 1', () => {
  const nobody = [member(1n), member(2n), member(3n)]
  const allButOne = [member(1n), member(2n, true), member(3n, true)]
  const all = [member(1n, true), member(2n, true), member(3n, true)]
  const others = [member(2n, true), member(3n, true)]
  const replaced = [{ ...member(1n, true), id: 4n }, ...others]
  const cases = [
    { name: 'nothing', count: 3, lists: [], past: undefined },
    { name: 'that nobody has started', count: 3, lists: [nobody], past: 'none' },
    { name: 'that, and are a minority', count: 5, lists: [nobody], past: undefined },
    { name: 'that, and are a majority with it', count: 5, lists: [nobody, nobody], past: 'none' },
    { name: 'that only they have started', count: 5, lists: [allButOne], past: 'none' },
    { name: 'that it has started', count: 3, lists: [all], past: { id: 1n } },
    { name: 'both, as one is behind', count: 3, lists: [allButOne, all], past: { id: 1n } },
    { name: 'that another is in its place', count: 3, lists: [replaced], past: { id: 4n } },
    { name: 'that it is none of them', count: 3, lists: [others], past: undefined },
  ]
  test.each(cases)('$name', ({ count, lists, past }) => {
    expect(inferPriorRun(member(1n), count, lists)).toEqual(past)
  })
})

test('a member that is alone is new at once', async () => {
  const membership = new Membership(9n)
  membership.restore([member(1n)], [])
  await new Promise<void>((onNew, onLost) => {
    const clock = newManualClock() // stands still
    const askMembers = async () => []
    const times = { clock, retryMs: 100, confirmDelayMs: 1_000 }
    const parts = { memberId: 1n, membership, fetchMembers: askMembers, log: silentLog, ...times }
    new FirstStartCheck({ ...parts, onNew, onDataLost: onLost }).attempt()
  })
})

test('who has started is known from entries that are not applied yet, of old and new form', async () => {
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
  const heard = membersWithUnappliedAttributes(membership, entries)
  expect(heard.map(({ clientUrls }) => clientUrls)).toEqual([['http://a'], ['http://b'], []])
  expect(membership.list().flatMap(({ clientUrls }) => clientUrls)).toEqual([])
})

/** Of a field with a length, as a varint of two bytes. */
function tag(field: number): Buffer {
  const value = field * 8 + 2
  return Buffer.of((value & 0x7f) | 0x80, value >> 7)
}

describe('of three members', () => {
  const key = Buffer.from('k')
  const options = { deadlineMs: 30_000 }
  const refusal = /^member \w+ has already been bootstrapped/

  /** Of a directory in use, as a loss of power would leave it. */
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

  test('one that comes late makes up for another that has gone', async () => {
    await using members = await ownMembers(3)
    const [first, second] = await Promise.all([members.start(0), members.start(1)])
    await put(first, 'before')
    await members.kill(second)
    expect(await get(await members.start(2))).toBe('before')
  })

  test('one that lost its disk is refused, and leaves nothing behind', async () => {
    await using members = await ownMembers(3)
    const [, , last] = await Promise.all([0, 1, 2].map((at) => members.start(at)))
    await members.kill(last as Server)
    await rm(members.dirOf(2), { recursive: true })
    for (const initialClusterState of ['new', 'existing'] as const) {
      await expect(members.start(2, { initialClusterState })).rejects.toThrow(refusal)
    }
    expect(await readdir(`${members.dirOf(2)}/member`)).toEqual(['snap'])
  })

  test('one that lost its disk elects nobody when all start together', async () => {
    await using members = await ownMembers(3)
    const servers = await Promise.all([0, 1, 2].map((at) => members.start(at)))
    const holder = servers.findIndex(({ service }) => service.node.isLeader)
    const [behind = 0, forgetful = 0] = [0, 1, 2].filter((at) => at !== holder)
    await members.kill(servers[behind] as Server)
    await put(servers[holder] as Server, 'acknowledged')
    await members.kill()
    await rm(members.dirOf(forgetful), { recursive: true })
    // Nobody answers it until it has begun.
    const refused = members.start(forgetful)
    const started = members.start(behind)
    await expect(refused).rejects.toThrow(refusal)
    await expect(members.start(forgetful)).rejects.toThrow(refusal)
    expect(await get(await members.start(holder))).toBe('acknowledged')
    expect(await get(await started)).toBe('acknowledged')
  })

  test('the last one goes on alone with all that was acknowledged', async () => {
    await using members = await ownMembers(3)
    const servers = await Promise.all([0, 1, 2].map((at) => members.start(at)))
    const holder = servers.findIndex(({ service }) => service.node.isLeader)
    await put(servers[holder] as Server, 'acknowledged')
    // What is on disk at this moment: how far the others have agreed is not there yet.
    const dir = members.dirOf(holder)
    await copy(dir, `${dir}.copy`)
    await members.kill()
    await rm(dir, { recursive: true })
    await rename(`${dir}.copy`, dir)
    const alone = await members.start(holder, { forceNewCluster: true })
    expect(await get(alone)).toBe('acknowledged')
    expect(alone.service.membership.size).toBe(1)
  })

  test('one that lost its disk does not go on alone either', async () => {
    await using members = await ownMembers(3)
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

  test('one that the others have outgrown is refused', async () => {
    await using members = await ownMembers(3)
    const [first] = await Promise.all([members.start(0), members.start(1)])
    first.service.membership.agreedVersion = '3.8.0'
    await first.close()
    await expect(members.start(0)).rejects.toThrow(/^invalid downgrade; server version is lower/)
  })
})
