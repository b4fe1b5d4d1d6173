// Tests what `MemoryBudget` counts, and what a member refuses when memory is short.
import { expect, test } from 'vitest'
import { createMemoryBudget, MemoryBudget } from '../../src/server/memory-budget.js'
import { createQuotaCheck } from '../../src/server/quota.js'
import { WatchStream } from '../../src/storage/mvcc/watch-stream.js'
import { TokenClient } from '../support/clients/token-client.js'
import { startEmbedded } from '../support/servers/embedded.js'

const ownerNames = ['keys', 'leases', 'users', 'watchers', 'connections'] as const
type Megabytes = Partial<Record<(typeof ownerNames)[number] | 'measured', number>>

function budgetWith(used: Megabytes, limits = { heapBytes: 1e9, totalBytes: 10e9 }) {
  const owner = (mb = 0) => ({ memory: { heapBytes: mb * 1e6, bufferBytes: 0 } })
  const owners = {
    keys: owner(used.keys),
    leases: owner(used.leases),
    users: owner(used.users),
    watchers: owner(used.watchers),
    connections: owner(used.connections),
  }
  return new MemoryBudget({ owners, limits, liveHeapBytes: () => (used.measured ?? 0) * 1e6 })
}

test.each([
  ['the heap', { heapBytes: 1e9, totalBytes: 10e9 }],
  ['the memory of the container', { heapBytes: 10e9, totalBytes: 1e9 }],
])('every owner can fill %s', (_, limits) => {
  for (const name of ownerNames) {
    const isFull = (mb: number) => budgetWith({ [name]: mb }, limits).isFull
    expect([isFull(700), isFull(850)], name).toEqual([false, true])
  }
})

test.each(['watchers', 'connections'] as const)(
  '%s are refused before they stop writes, but some are allowed in a full member',
  (name) => {
    expect(budgetWith({ [name]: 600 }).hasCapacityFor(name)).toBe(true)
    const crowded = budgetWith({ [name]: 700 })
    expect([crowded.hasCapacityFor(name), crowded.isFull]).toEqual([false, false])
    expect(budgetWith({ keys: 900, [name]: 30 }).hasCapacityFor(name)).toBe(true)
    expect(budgetWith({ keys: 900, [name]: 50 }).hasCapacityFor(name)).toBe(false)
    expect(budgetWith({ measured: 900, [name]: 50 }).hasCapacityFor(name)).toBe(false)
  },
)

test('a heap that is full only by measurement refuses growth, and raises no alarm', async () => {
  await using embedded = await startEmbedded({ storage: 'memory' })
  const { service } = embedded.server
  const memory = budgetWith({ measured: 900 })
  const check = createQuotaCheck(service.config, { ...service, memory })
  for (const cost of [1, 'memoryOnly'] as const)
    await expect(check(cost)).rejects.toThrow('no room left in the memory')
  expect(check(0)).toBeUndefined()
  expect(service.alarms.list()).toEqual([])
})

test('each owner reports what it holds, and releases all of it', async () => {
  await using embedded = await startEmbedded({ storage: 'memory' })
  await using client = new TokenClient(embedded.port)
  const { service } = embedded.server
  const bytesOf = (name: string) => createMemoryBudget(service).logFields()[`${name}-bytes`]
  const reported = () => ['leases', 'users', 'watchers'].map(bytesOf)
  const key = Buffer.alloc(100_000, 'k')
  for (const ID of ['1', '2']) {
    await client.call('LeaseGrant', { ID, TTL: '9000' })
    await client.call('Put', { key, lease: ID })
  }
  await client.call('UserAdd', { name: 'u', password: 'p' })
  await client.call('RoleAdd', { name: 'r' })
  await client.call('RoleGrantPermission', { name: 'r', perm: { key } })
  await client.call('UserGrantRole', { user: 'u', role: 'r' })
  const stream = new WatchStream(service.hub)
  stream.create({ key, startRevision: 0 })
  for (const bytes of reported()) expect(bytes).toBeGreaterThan(key.length)
  const bytesWithoutToken = service.auth.memory.heapBytes
  service.auth.tokens.register({ user: 'u', tokenPrefix: 'p', index: 1, revision: 1 })
  expect(service.auth.memory.heapBytes).toBeGreaterThan(bytesWithoutToken)

  stream.close()
  stream.close()
  await client.call('RoleDelete', { role: 'r' })
  await client.call('UserDelete', { name: 'u' })
  for (const ID of ['1', '2']) await client.call('LeaseRevoke', { ID })
  expect(reported()).toEqual([0, 0, 0])
})

test('the log reports whole bytes', async () => {
  await using embedded = await startEmbedded({ storage: 'memory' })
  await using client = new TokenClient(embedded.port)
  for (const key of ['a', 'b', 'cc']) await client.call('Put', { key: Buffer.from(key) })
  await client.call('DeleteRange', { key: Buffer.from('a') })
  expect(Object.values(embedded.server.service.memory.logFields()).every(Number.isInteger)).toBe(
    true,
  )
})
