// Tests the corruption checks with fake peer responses: which hashes members compare and which
// member gets the alarm. The rules are etcd's.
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

const hashAt = (revision: number, hash: number, compactRevision = 4): PeerHashKv => {
  return { revision, hash, compactRevision, hashRevision: revision }
}

/** Returns a member's hash at a revision, or undefined if the member is unavailable. */
type HashSource = (revision: number) => PeerHashKv | undefined

/**
 * Builds a fake cluster in which member 1 runs the check and `others` are members 2, 3 and so on.
 */
function fakeCluster(local: HashSource, others: readonly HashSource[]) {
  const alarms: bigint[] = []
  const queries: string[] = []
  const hashFrom = (source: HashSource, revision: number): PeerHashKv => {
    const response = source(revision)
    if (response === undefined) throw new EtcdError('futureRevision')
    return response
  }
  const parts: LeaderCheckDeps = {
    memberId: 1n,
    log: silentLog,
    members: () =>
      [local, ...others].map((_, index) => {
        const id = BigInt(index + 1)
        return { id, peerUrls: [`m${id}`], name: '', clientUrls: [], isLearner: false }
      }),
    hashKv: async (revision) => hashFrom(local, revision),
    async fetchPeerHash(url, revision) {
      queries.push(`${url}@${revision}`)
      return hashFrom(others[Number(url.slice(1)) - 2] ?? (() => undefined), revision)
    },
    linearizable: async () => {},
    alarm: async (id) => alarms.push(id),
  }
  return { parts, alarms, queries }
}

const same: HashSource = () => hashAt(9, 70)

test.each<[string, HashSource, boolean]>([
  ['another hash', () => hashAt(9, 71), false],
  ['the same hash', same, true],
  ['another hash after another compaction', () => hashAt(9, 71, 5), true],
  ['no hash because it is behind', () => undefined, true],
])('the startup check handles a peer that has %s', async (_name, other, passes) => {
  const { parts, queries } = fakeCluster(same, [same, other])
  const problem = '1 found data inconsistency with peers'
  const check = runInitialCorruptionCheck(parts)
  await (passes ? check : expect(check).rejects.toThrow(problem))
  expect(queries.sort()).toEqual(['m2@9', 'm3@9'])
})

test.each<[string, HashSource, readonly bigint[]]>([
  ['another hash', () => hashAt(9, 71), [3n]],
  ['the same hash', same, []],
  ['a newer revision than the leader', () => hashAt(10, 70), [3n]],
  ['a later compaction than the leader', () => hashAt(9, 71, 5), [3n]],
  ['an earlier compaction', () => hashAt(9, 71, 3), []],
  ['no hash because it is behind', () => undefined, []],
])('the periodic check handles a follower that has %s', async (_name, other, alarmed) => {
  const { parts, alarms } = fakeCluster(same, [same, other])
  await runPeriodicCorruptionCheck(parts)
  expect(alarms).toEqual(alarmed)
})

test('a leader that computes two hashes for one revision raises the alarm only for itself', async () => {
  let hash = 70
  const { parts, alarms } = fakeCluster(() => hashAt(9, hash++), [() => hashAt(9, 5)])
  await runPeriodicCorruptionCheck(parts)
  expect(alarms).toEqual([1n])
})

const compactionHashes = [hashAt(5, 50, -1), hashAt(8, 80, 5)]
const matching: HashSource = (revision) =>
  compactionHashes.find(({ hashRevision }) => hashRevision === revision)
const diverging: HashSource = (revision) => ({
  ...hashAt(revision, 1),
  compactRevision: revision === 8 ? 5 : -1,
})

test.each<[string, readonly HashSource[], readonly bigint[]]>([
  ['all are equal', [matching, matching], []],
  ['one differs from a majority', [matching, diverging], [3n]],
  ['the leader differs from a majority', [diverging, diverging], [1n]],
  ['two differ and there is no majority', [diverging], [0n]],
  ['one is unavailable and the other differs', [diverging, () => undefined], [0n]],
])('the compaction hash check raises the right alarms when %s', async (_name, others, alarmed) => {
  const { parts, alarms } = fakeCluster(matching, others)
  await new CompactionCheck({ ...parts, compactionHashes: () => compactionHashes }).run()
  expect(alarms).toEqual(alarmed)
})

test('the newest hash that all members have is compared, and no hash is compared twice', async () => {
  const stillCompacting: HashSource = (revision) =>
    revision === 8 ? undefined : matching(revision)
  const { parts, queries } = fakeCluster(matching, [stillCompacting])
  const check = new CompactionCheck({ ...parts, compactionHashes: () => compactionHashes })
  await check.run()
  expect(queries.splice(0)).toEqual(['m2@8', 'm2@5'])
  await check.run()
  expect(queries).toEqual(['m2@8'])
})
