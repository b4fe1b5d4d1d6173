// This module has the situations of `doctor` in which the database is full or nearly full.
import assert from 'node:assert/strict'
import type { Connection } from '../../../src/connection/connection.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { withContexts } from '../cli/with-contexts.js'
import { eventually, waitForLeader, withMember } from '../servers/cluster.js'
import { doctorArgs as args, enableAuth } from './doctor-situations.js'
import type { Situation, SituationResources } from './situation.js'

const quotaBytes = 8_000_000
const value = Buffer.alloc(100_000, 'x')

const sameKey = (): string => '/app/state'
const newKeys = (index: number): string => `/app/reports/${index}`

/** Starts a cluster with a small quota, and returns the steps that situations take on it. */
async function startSmallDatabase(resources: SituationResources, memberCount = 1) {
  // etcd updates the size of its database when it commits, so a commit follows every write.
  const commitFlags = resources.program === 'etcd' ? ['--backend-batch-limit=1'] : []
  const flags = [`--quota-backend-bytes=${quotaBytes}`, '--unsafe-no-fsync', ...commitFlags]
  const { endpoints, members } = await resources.startCluster(memberCount, { flags })
  const connection = await resources.connect(endpoints[0] ?? '')
  const { kv, maintenance } = connection
  const put = (key: string) => kv.put({ key: Buffer.from(key), value })
  return {
    members,
    connection,
    situation: { endpoints, verifyRecovery: () => put('/app/next') },
    async fill(keyOf: (index: number) => string): Promise<void> {
      try {
        for (let index = 0; ; index++) await put(keyOf(index))
      } catch (error) {
        assert(error instanceof EtcdError && error.code === 'noSpace', String(error))
      }
    },
    async fillNearly(keyOf: (index: number) => string): Promise<void> {
      for (
        let index = 0;
        Number((await maintenance.status()).dbSizeInUse) < 0.8 * quotaBytes;
        index++
      ) {
        await put(keyOf(index))
      }
    },
    async deleteNewKeys(): Promise<undefined> {
      await kv.deleteRange(prefixRange(Buffer.from('/app/reports/')))
    },
  }
}

async function compactAll({ kv }: Connection): Promise<void> {
  const { header } = await kv.range({ key: Buffer.from('none') })
  await kv.compact({ revision: header?.revision ?? '0', physical: true })
}

/** A full database also takes more of its quota than `doctor` accepts. */
const whenFull = { args, alsoAllowed: ['quotaNearlyFull'] }

export const doctorDatabaseSituations: readonly Situation[] = [
  {
    ...whenFull,
    name: 'a cluster that is full of history',
    finding: { problem: 'noSpace', message: /full of old revisions/ },
    async create(resources) {
      const database = await startSmallDatabase(resources, 3)
      await database.fill(sameKey)
      return database.situation
    },
  },
  {
    ...whenFull,
    name: 'a full database that is already compacted',
    finding: { problem: 'noSpace', message: /is free pages|for an unknown reason/ },
    async create(resources) {
      const database = await startSmallDatabase(resources)
      await database.fill(sameKey)
      await compactAll(database.connection)
      return database.situation
    },
  },
  {
    ...whenFull,
    name: 'a database that is full of current keys',
    finding: { problem: 'noSpace', message: /full of current keys .* mostly \/app\/reports\/\)/ },
    isQuick: true,
    async create(resources) {
      const database = await startSmallDatabase(resources)
      await database.fill(newKeys)
      await compactAll(database.connection)
      return { ...database.situation, followAdvice: database.deleteNewKeys }
    },
  },
  {
    args,
    name: 'an alarm that blocks writes after space was freed',
    finding: { problem: 'alarmLeft' },
    isQuick: true,
    async create(resources) {
      const database = await startSmallDatabase(resources)
      await database.fill(sameKey)
      await compactAll(database.connection)
      await database.connection.maintenance.defragment()
      return database.situation
    },
  },
  {
    ...whenFull,
    name: 'a full database, seen by a user who may not repair it',
    finding: { problem: 'noSpace' },
    isQuick: true,
    async create(resources) {
      const database = await startSmallDatabase(resources)
      const { endpoints } = database.situation
      await database.fill(sameKey)
      const password = await enableAuth(database.connection)
      const verifyRecovery = async () => {
        const { kv } = await resources.connect(endpoints, { user: { name: 'app', password } })
        await kv.put({ key: Buffer.from('/app/next'), value })
      }
      const root = await resources.connect(endpoints, { user: { name: 'root', password } })
      await root.auth.userChangePassword({ name: 'root', password: 'of-root' })
      const env = { ETCDCTL_PASSWORD: password }
      return { endpoints, flags: ['--user=app'], env, input: 'of-root\n', verifyRecovery }
    },
  },
  {
    args,
    name: 'a full cluster with a stopped member',
    finding: { problem: 'noSpace' },
    alsoAllowed: ['quotaNearlyFull', 'memberDown'],
    async create(resources) {
      const { members, situation, fill } = await startSmallDatabase(resources, 3)
      await members[2]?.stop()
      await waitForLeader(members)
      await fill(sameKey)
      return { ...situation, endpoints: situation.endpoints.slice(0, 1) }
    },
  },
  {
    args,
    name: 'a full cluster with a stopped member, seen through a read-only context',
    finding: { problem: 'noSpace' },
    alsoAllowed: ['quotaNearlyFull', 'memberDown'],
    async create(resources) {
      const { members, situation, fill } = await startSmallDatabase(resources, 3)
      await members[2]?.stop()
      await waitForLeader(members)
      await fill(sameKey)
      const contexts = await withContexts(
        `contexts: { ro: { endpoints: ['${situation.endpoints[0]}'], readOnly: true } }`,
      )
      resources.own({ [Symbol.asyncDispose]: async () => contexts[Symbol.dispose]() })
      return { ...situation, context: 'ro', env: contexts.env }
    },
  },
  {
    args,
    name: 'a nearly full member that is not among the endpoints',
    finding: { problem: 'quotaNearlyFull', message: /free pages/ },
    async create(resources) {
      const { situation, connection, fillNearly } = await startSmallDatabase(resources, 3)
      await fillNearly(sameKey)
      await compactAll(connection)
      await connection.maintenance.defragment()
      // etcd counts pages as free only after further commits.
      for (let count = 0; count < 5; count++) await connection.kv.put({ key: Buffer.from('k') })
      return { ...situation, endpoints: situation.endpoints.slice(0, 1) }
    },
  },
  {
    args,
    name: 'a cluster that is nearly full of a few large revisions',
    finding: { problem: 'quotaNearlyFull', message: /old revisions/ },
    async create(resources) {
      const database = await startSmallDatabase(resources, 3)
      await database.fillNearly(sameKey)
      return database.situation
    },
  },
  {
    args,
    name: 'a database that is nearly full of current keys',
    finding: { problem: 'quotaNearlyFull', message: /current keys .* mostly \/app\/reports\/\)/ },
    async create(resources) {
      const database = await startSmallDatabase(resources)
      await database.fillNearly(newKeys)
      return { ...database.situation, followAdvice: database.deleteNewKeys }
    },
  },
  {
    args,
    name: 'a fragmented database',
    finding: { problem: 'fragmented' },
    async create(resources) {
      const { endpoints } = await resources.startCluster(1, { flags: ['--unsafe-no-fsync'] })
      const endpoint = endpoints[0] ?? ''
      const connection = await resources.connect(endpoint)
      const key = Buffer.from(sameKey())
      for (let count = 0; count < 1100; count++) await connection.kv.put({ key, value })
      await compactAll(connection)
      // etcd counts pages as free only after further commits.
      await eventually('free pages', async () => {
        await connection.kv.put({ key })
        const status = await withMember({ endpoint }, ({ maintenance }) => maintenance.status())
        return Number(status.dbSizeInUse) < quotaBytes || undefined
      })
      return { endpoints }
    },
  },
]
