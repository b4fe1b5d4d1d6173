// Tests that a salvage without a database keeps the conditional updates that it can verify.
import { rm } from 'node:fs/promises'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { inferOutcomes } from '../../../../src/data/salvage/replay/infer-outcomes.js'
import { describeWrite } from '../../../../src/data/salvage/replay/logged-writes.js'
import { snapshotStatus } from '../../../../src/data/snapshot/checks/status.js'
import { applyLoggedRequest, createReplayState } from '../../../../src/data/snapshot/wal/replay.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { InternalRaftRequest } from '../../../../src/protocol/etcd/gen/raft_internal.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { createMember, del, grant, put, puts } from '../../../support/storage/member-directory.js'

const ifModRevision = (key: string, revision: number, operation: object) => ({
  txn: {
    compare: [{ key: Buffer.from(key), target: 2, mod_revision: `${revision}` }],
    success: [operation],
    failure: [{ request_range: { key: Buffer.from(key) } }],
  },
})
const update = (key: string, revision: number, value: string, lease?: string) =>
  ifModRevision(key, revision, { request_put: put(key, value, lease).put })
const remove = (key: string, revision: number) =>
  ifModRevision(key, revision, { request_delete_range: del(key).delete_range })
const revoke = (id: number) => ({ lease_revoke: { ID: `${id}` } })

/** These requests are purged. They leave the keys k2 to k9, at revision 9. */
const purged = [...puts(8), grant(1), put('k9', 'leased', '1')]

async function salvageWithoutDatabase(requests: object[]) {
  const member = await createMember([...purged, ...requests], { purged: purged.length })
  await rm(member.db)
  const report = await member.salvage()
  const rejected = report.notices.find((it) => it.startsWith('transactions'))?.split(': ')[1]
  const keys = Object.fromEntries(
    [...report.keys].map(([key, text]) => [key, text.replace(/ \d+ (\d+) \d+ \d+$/, '@$1')]),
  )
  return { member, report, result: { keys, revision: report.revision, rejected } }
}

const history = (key: string, revision: number) => [
  update(key, 0, 'created'),
  update(key, revision, 'scheduled'),
  update(key, revision + 1, 'running'),
]

test('updates are kept with their revisions, and conflicts stay rejected', async () => {
  const requests = [...history('a', 10), update('a', 10, 'stale'), ...history('b', 13)]
  const { member, report, result } = await salvageWithoutDatabase([...requests, remove('a', 12)])
  expect(result).toEqual({ keys: { b: 'running@15' }, revision: 16, rejected: undefined })
  expect(report.losses.revisions).toEqual([{ from: 2, to: Number.POSITIVE_INFINITY }])
  expect(await snapshotStatus(member.target, { files })).toMatchObject({ revision: 16 })
})

test('keys and leases that are older than the WAL are updated, despite lost deletions', async () => {
  const { result } = await salvageWithoutDatabase([
    update('a', 0, 'created'),
    update('k2', 2, 'new', '1'),
    remove('k3', 3),
    update('a', 10, 'scheduled'),
    del('k4'),
    del('none'),
    ...history('b', 15),
    update('a', 13, 'running'),
  ])
  const keys = { k2: 'new@11', b: 'running@17', a: 'running@18' }
  expect(result).toEqual({ keys, revision: 18, rejected: undefined })
})

test('updates that cannot be verified are rejected and counted', async () => {
  const requests = [update('a', 0, 'created'), update('a', 10, 'new'), update('k2', 2, 'new')]
  const { result } = await salvageWithoutDatabase(requests)
  expect(result).toEqual({ keys: { a: 'created@2' }, revision: 2, rejected: '2' })
})

test('updates after a gap between the database and the WAL are kept, as is the history', async () => {
  const requests = [...purged, ...history('a', 10), update('k8', 8, 'new')]
  const report = await (
    await createMember(requests, { purged: purged.length, stored: 3 })
  ).salvage()
  expect(report.keys.get('a')).toBe('running 5 7 3 0')
  expect(report.notices).toContainEqual(expect.stringMatching(/^transactions .*: 1$/))
})

const kinds = ['update', 'update', 'update', 'update', 'leased', 'stale', 'create'] as const
const rareKinds = ['put', 'remove', 'delete', 'deleteRange', 'revoke'] as const
const step = fc.record({
  kind: fc.oneof(
    { arbitrary: fc.constantFrom(...kinds), weight: 6 },
    { arbitrary: fc.constantFrom(...rareKinds), weight: 1 },
  ),
  key: fc.constantFrom(...'abcdefgh'),
  age: fc.integer({ min: 2, max: 3 }),
})

test('failed creations are not taken for those that an earlier start has made', async () => {
  const { result } = await salvageWithoutDatabase([
    update('k2', 0, 'repeated'),
    update('k8', 4, 'stale'),
    update('k4', 0, 'repeated'),
    ...history('a', 10),
    update('k2', 2, 'new'),
    update('k4', 4, 'new'),
  ])
  expect(result.keys).not.toHaveProperty('k8')
  expect(result.keys.a).toBe('running@12')
})

test('every inferred outcome is that of the member, and most are inferred', () => {
  const counts = { updates: 0, inferred: 0 }
  const steps = (length: number) => fc.array(step, { minLength: length, maxLength: length })
  const property = fc.property(steps(20), steps(60), (earlier, logged) => {
    const state = createReplayState(systemRandom)
    const { store } = state
    const seen = new Map<string, number[]>()
    let lease = 1
    const apply = (partial: object) => {
      const request = InternalRaftRequest.fromPartial(partial)
      const before = store.revision
      applyLoggedRequest(state, { request, index: 0 })
      return { request, revision: store.revision > before ? store.revision : undefined }
    }
    const perform = ({ kind, key, age }: (typeof logged)[number]) => {
      const current = store.get(Buffer.from(key))?.main ?? 0
      const revisions = seen.get(key) ?? []
      if (current > (revisions.at(-1) ?? 0)) seen.set(key, [...revisions, current])
      if (kind === 'leased') apply(grant(lease))
      return apply(
        {
          update: update(key, current, 'v'),
          leased: update(key, current, 'v', `${lease}`),
          stale: update(key, seen.get(key)?.at(-age) ?? 0, 'v'),
          create: update(key, 0, 'v'),
          put: put(key, 'v'),
          remove: remove(key, current),
          delete: del(key),
          deleteRange: { delete_range: { key: Buffer.from(key), range_end: Buffer.from('c') } },
          revoke: revoke(kind === 'revoke' ? lease++ : 0),
        }[kind],
      )
    }
    earlier.forEach(perform)
    // The inference must tell the revisions of the log from older ones. For that, these may not
    // be adjacent, and the log needs one pair of true claims, which the updates of z provide.
    for (let i = 0; i < logged.length; i++) apply(put('other', 'v'))
    const startRevision = store.revision
    const results = [...logged, ...Array(3).fill({ kind: 'update', key: 'z' })].map(perform)
    const writes = results.flatMap(({ request }, index) => describeWrite(request, index) ?? [])
    const { outcomes, baseRevision } = inferOutcomes(writes)
    expect(baseRevision).toBeLessThanOrEqual(startRevision)
    for (const [index, { request, revision }] of results.entries()) {
      const outcome = outcomes.get(index)
      if (request.txn && revision) counts.updates++
      if (outcome === undefined) continue
      if (request.txn && revision) counts.inferred++
      expect(outcome.isApplied, `entry ${index}`).toBe(revision !== undefined)
      if (outcome.revision !== undefined) expect(outcome.revision).toBe(revision)
    }
  })
  fc.assert(property, { numRuns: repetitions({ always: 25, all: 200 }), endOnFailure: true })
  expect(counts.inferred / counts.updates).toBeGreaterThan(0.5)
})
