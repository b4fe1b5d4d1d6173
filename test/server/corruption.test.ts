// Which hashes members compare, and who gets the alarm: the rules of etcd, with answers made up.
import { expect, test } from 'vitest'
import { silentLog } from '../../src/platform/log.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import {
  CompactionCheck,
  type LeaderCheckDeps,
  runInitialCorruptionCheck,
  runPeriodicCorruptionCheck,
} from '../../src/server/corruption.js'
import type { PeerHashKv } from '../../src/server/peer/transport.js'

const at = (revision: number, hash: number, compactRevision = 4): PeerHashKv => {
  return { revision, hash, compactRevision, hashRevision: revision }
}

/** What a member says of a revision; undefined: it is away. */
type Says = (revision: number) => PeerHashKv | undefined

/** Member 1 looks, the others are members 2, 3, ... */
function members(own: Says, others: readonly Says[]) {
  const alarms: bigint[] = []
  const asked: string[] = []
  const said = (says: Says, revision: number): PeerHashKv => {
    const answer = says(revision)
    if (answer === undefined) throw new EtcdError('futureRevision')
    return answer
  }
  const parts: LeaderCheckDeps = {
    memberId: 1n,
    log: silentLog,
    members: () =>
      [own, ...others].map((_, index) => {
        const id = BigInt(index + 1)
        return { id, peerUrls: [`m${id}`], name: '', clientUrls: [], isLearner: false }
      }),
    hashKv: async (revision) => said(own, revision),
    async fetchPeerHash(url, revision) {
      asked.push(`${url}@${revision}`)
      return said(others[Number(url.slice(1)) - 2] ?? (() => undefined), revision)
    },
    linearizable: async () => {},
    alarm: async (id) => alarms.push(id),
  }
  return { parts, alarms, asked }
}

const same: Says = () => at(9, 70)

test.each<[string, Says, boolean]>([
  ['another hash', () => at(9, 71), false],
  ['the same hash', same, true],
  ['another hash after another compaction', () => at(9, 71, 5), true],
  ['nothing, as it is behind', () => undefined, true],
])('before it serves, a member meets one that has %s', async (_name, other, isFine) => {
  const { parts, asked } = members(same, [same, other])
  const problem = '1 found data inconsistency with peers'
  const check = runInitialCorruptionCheck(parts)
  await (isFine ? check : expect(check).rejects.toThrow(problem))
  expect(asked.sort()).toEqual(['m2@9', 'm3@9'])
})

test.each<[string, Says, readonly bigint[]]>([
  ['another hash', () => at(9, 71), [3n]],
  ['the same hash', same, []],
  ['a newer revision than the leader', () => at(10, 70), [3n]],
  ['a later compaction than the leader', () => at(9, 71, 5), [3n]],
  ['an earlier compaction', () => at(9, 71, 3), []],
  ['nothing, as it is behind', () => undefined, []],
])('now and then the leader meets a follower that has %s', async (_name, other, alarmed) => {
  const { parts, alarms } = members(same, [same, other])
  await runPeriodicCorruptionCheck(parts)
  expect(alarms).toEqual(alarmed)
})

test('a leader that gives two hashes for one revision gets the alarm itself, and nobody else', async () => {
  let hash = 70
  const { parts, alarms } = members(() => at(9, hash++), [() => at(9, 5)])
  await runPeriodicCorruptionCheck(parts)
  expect(alarms).toEqual([1n])
})

const left = [at(5, 50, -1), at(8, 80, 5)]
const likeLeft: Says = (revision) => left.find(({ hashRevision }) => hashRevision === revision)
const odd: Says = (revision) => ({ ...at(revision, 1), compactRevision: revision === 8 ? 5 : -1 })

test.each<[string, readonly Says[], readonly bigint[]]>([
  ['all are equal', [likeLeft, likeLeft], []],
  ['one differs from a majority', [likeLeft, odd], [3n]],
  ['the leader differs from a majority', [odd, odd], [1n]],
  ['two differ, and nobody knows who is right', [odd], [0n]],
  ['one is away and the other differs', [odd, () => undefined], [0n]],
])('after compactions %s', async (_name, others, alarmed) => {
  const { parts, alarms } = members(likeLeft, others)
  await new CompactionCheck({ ...parts, compactionHashes: () => left }).run()
  expect(alarms).toEqual(alarmed)
})

test('the newest hash that all members have is compared, and none twice', async () => {
  const stillCompacting: Says = (revision) => (revision === 8 ? undefined : likeLeft(revision))
  const { parts, asked } = members(likeLeft, [stillCompacting])
  const check = new CompactionCheck({ ...parts, compactionHashes: () => left })
  await check.run()
  expect(asked.splice(0)).toEqual(['m2@8', 'm2@5'])
  await check.run()
  expect(asked).toEqual(['m2@8'])
})
