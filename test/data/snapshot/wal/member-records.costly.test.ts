// Tests reading the data directory of a killed member. It must show what the member would serve
// after its next start: every acknowledged request, including those that are only in its WAL.
import path from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { createClusterSource } from '../../../../src/data/keyspace/sources/cluster-source.js'
import { openSnapshotSource } from '../../../../src/data/keyspace/sources/snapshot-source.js'
import type { Source } from '../../../../src/data/keyspace/sources/source.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { Permission_Type } from '../../../../src/protocol/etcd/gen/auth.js'
import type { DeepPartial, TxnRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { bytes } from '../../../support/bytes.js'
import { open } from '../../../support/clients/connecting.js'
import { TokenClient } from '../../../support/clients/token-client.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import {
  copyLiveDataDir,
  type EmbeddedServer,
  startEmbedded,
} from '../../../support/servers/embedded.js'

/** The last lease is never granted. */
const leases = ['1', '2', '9']
const everything = { key: openEnd, range_end: openEnd }

/** Returns the whole contents and history of a source as lines of text. */
async function describeSource(source: Source): Promise<string[]> {
  const all = [`revision ${await source.revision()}`]
  for await (const kvs of source.keyValues(everything, { detail: 'values' })) {
    for (const pair of kvs) {
      const { createRevision, modRevision, version, lease } = pair
      const numbers = [createRevision, modRevision, version, lease].join(' ')
      all.push(`${pair.key}=${pair.value} ${numbers}`)
    }
  }
  const changeLines: string[] = []
  for await (const changes of source.changes(everything)) {
    changeLines.push(...changes.map((one) => `${one.revision} ${one.isDeletion} ${one.pair.key}`))
  }
  const ttls = await Promise.all(leases.map((id) => source.ttlOf(BigInt(id))))
  // A cluster does not report the order of the oldest changes within one revision.
  return [...all, `leases ${ttls}`, ...changeLines.sort()]
}

const name = fc.constantFrom('a', 'b', 'c', 'ca', 'd')
const key = name.map((text) => Buffer.from(text))
const end = fc.constantFrom('', '', 'c', 'd', '\0').map((text) => Buffer.from(text))
const lease = fc.constantFrom('0', '0', ...leases)
const put = fc
  .record({
    key,
    value: fc.constantFrom('x', 'y', ''),
    lease,
    keeps: fc.constantFrom(0, 0, 0, 1, 2),
  })
  .map(({ value, keeps, ...one }) => ({
    key: one.key,
    lease: keeps === 2 ? '0' : one.lease,
    ignore_lease: keeps === 2,
    value: Buffer.from(keeps === 1 ? '' : value),
    ignore_value: keeps === 1,
  }))
const deletion = fc.record({ key, range_end: end })
const number = fc.constantFrom('0', '1', '2', '5')
const expected = fc.oneof(
  number.map((version) => ({ target: 0, version })),
  number.map((create_revision) => ({ target: 1, create_revision })),
  number.map((mod_revision) => ({ target: 2, mod_revision })),
  fc.constantFrom('x', 'y').map((value) => ({ target: 3, value: Buffer.from(value) })),
  lease.map((one) => ({ target: 4, lease: one })),
)
const compare = fc
  .tuple(deletion, expected, fc.constantFrom(0, 1, 2, 3))
  .map(([range, one, result]) => ({ ...range, ...one, result }))
const operation = fc.oneof(
  put.map((request_put) => ({ request_put })),
  deletion.map((request_delete_range) => ({ request_delete_range })),
  fc.nat(30).map((revision) => ({
    request_range: { key: Buffer.from('a'), revision: String(revision) },
  })),
)
const operations = fc.array(operation, { maxLength: 3 })
const flat = fc.record({
  compare: fc.array(compare, { maxLength: 2 }),
  success: operations,
  failure: operations,
})
const nested = fc
  .tuple(flat, flat)
  .map(([outer, request_txn]) => ({ ...outer, success: [...outer.success, { request_txn }] }))

/** Sends one random request. Many are rejected, either on arrival or when they are applied. */
type Request = (connection: Connection) => Promise<unknown>

function requests<T>(
  arbitrary: fc.Arbitrary<T>,
  send: (client: Connection, one: T) => Promise<unknown>,
) {
  return arbitrary.map(
    (one): Request =>
      (client) =>
        send(client, one),
  )
}

const txn = fc.oneof(flat, nested).map((one) => one as DeepPartial<TxnRequest>)
/** The TTLs are long enough that no lease expires during the test. */
const grant = fc.record({ ID: fc.constantFrom('1', '2'), TTL: fc.constantFrom('600', '900') })
const revision = fc.nat(40).map(String)
const request: fc.Arbitrary<Request> = fc.oneof(
  { weight: 2, arbitrary: requests(put, ({ kv }, one) => kv.put(one)) },
  { weight: 8, arbitrary: requests(txn, ({ kv }, one) => kv.txn(one)) },
  requests(deletion, ({ kv }, one) => kv.deleteRange(one)),
  requests(grant, (client, one) => client.lease.leaseGrant(one)),
  requests(lease, (client, ID) => client.lease.leaseRevoke({ ID })),
  requests(revision, ({ kv }, one) => kv.compact({ revision: one })),
)

/** Opens a copy of the directory as a crash at this moment would leave it. */
async function openCopy(server: EmbeddedServer): Promise<Source> {
  const copy = path.join(server.dataDir, '../copy')
  await copyLiveDataDir(server.dataDir, copy)
  return openSnapshotSource({ files }, { path: copy })
}

test('a copy made while the member runs has the same contents as the member', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(request, { minLength: 60, maxLength: 60 }),
      fc.array(request, { minLength: 60, maxLength: 60 }),
      async (before, after) => {
        await using server = await startEmbedded()
        const sendAll = async (all: readonly Request[]): Promise<Connection> => {
          const connection = await open(server.endpoint)
          for (const one of all) await one(connection).catch(() => {})
          return connection
        }
        await (await sendAll(before)).close()
        await server.restart() // All earlier requests are now in the database.
        const connection = await sendAll(after)
        const live = createClusterSource({ connection, clock, call: {} }, { name: 'live' })
        const file = await openCopy(server)
        expect(await describeSource(file)).toEqual(await describeSource(live))
        await file.close()
        await connection.close()
      },
    ),
    { numRuns: repetitions({ always: 2, all: 8 }), endOnFailure: true },
  )
})

test('rejects a directory that is in use, and one that is not a data directory', async () => {
  await using server = await startEmbedded()
  const reading = openSnapshotSource({ files }, { path: server.dataDir })
  await expect(reading).rejects.toThrow(/is in use by process \d+: stop it, or read from its end/)
  const none = openSnapshotSource({ files }, { path: 'src' })
  await expect(none).rejects.toThrow('src is not an etcd data directory')
})

test('the directory of a member that was never restarted includes its last write', async () => {
  // The lease cannot expire while the time of the server stands still.
  await using server = await startEmbedded({ clock: { ...clock, now: () => 0 } })
  const connection = await open(server.endpoint)
  await connection.kv.put({ key: Buffer.from('last'), value: Buffer.from('x') })
  await connection.lease.leaseGrant({ ID: '1', TTL: '1' })
  const source = await openCopy(server)
  expect(await describeSource(source)).toContain('last=x 2 2 1 0')
  // This is the minimum TTL.
  expect(await source.ttlOf(1n)).toBe(2)
  await source.close()
  await connection.close()
})

test('a logged write whose user no longer had permission is not applied', async () => {
  await using server = await startEmbedded()
  await using client = new TokenClient(server.port)
  const perm = { permType: Permission_Type.READWRITE, key: bytes('a'), range_end: bytes('c') }
  for (const name of ['root', 'ann']) {
    await client.call('UserAdd', { name, password: name })
    await client.call('RoleAdd', { name })
    await client.call('UserGrantRole', { user: name, role: name })
  }
  await client.call('RoleGrantPermission', { name: 'ann', perm })
  await server.restart() // All later requests are only in the WAL.
  await client.call('AuthEnable', {})
  const root = await client.logIn('root', 'root')
  const ann = await client.logIn('ann', 'ann')
  await client.call('Put', { key: bytes('a'), value: bytes('allowed') }, ann)
  await client.call('RoleRevokePermission', { role: 'ann', ...perm }, root)
  const newToken = await client.logIn('ann', 'ann')
  const outcome = await client.outcome(
    'Put',
    { key: bytes('b'), value: bytes('refused') },
    newToken,
  )
  expect(outcome).toMatch('permission denied')
  const source = await openCopy(server)
  const [revision, ...keys] = await describeSource(source)
  expect([revision, keys[0]]).toEqual(['revision 2', 'a=allowed 2 2 1 0'])
  await source.close()
})
