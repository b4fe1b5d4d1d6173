// These tests compare the access view with what a server allows, and check what the view reports
// when it cannot list everything.
import fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { formatGrantedRange } from '../../../../../src/cli/output/text/grant-text.js'
import {
  buildPermissionTable,
  findAllowedUsers,
  readEffectiveAccess,
} from '../../../../../src/cli/ui/model/cluster/access.js'
import { createAccessMonitor } from '../../../../../src/cli/ui/model/cluster/access-monitor.js'
import type { Connection } from '../../../../../src/connection/connect.js'
import { accessTypes, permissionTypes } from '../../../../../src/data/access/access-state.js'
import {
  fromKeyRange,
  type KeyRange,
  prefixRange,
} from '../../../../../src/protocol/etcd/key-range.js'
import { isEtcdError } from '../../../../../src/protocol/etcd/rpc-errors.js'
import { connect } from '../../../../../src/sdk/client/client.js'
import { createTsctl } from '../../../../support/cli/tsctl.js'
import { connected } from '../../../../support/clients/connecting.js'
import { createManualClock } from '../../../../support/clocks/manual-clock.js'
import { startEmbedded } from '../../../../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../../../../support/servers/real-etcd.js'

const startBundled = () => startEmbedded({ storage: 'memory' })

async function runLines(server: { endpoint: string }, lines: readonly string[]): Promise<void> {
  const tsctl = createTsctl({ server })
  for (const line of lines) expect(await tsctl.summary(line.split(' ')), line).toMatch(/^0/)
}

async function logIn({ endpoint }: { endpoint: string }, name: string): Promise<Connection> {
  const connection = await connect({ endpoints: [endpoint], user: { name, password: 'pw' } })
  onTestFinished(() => connection.close())
  return connection
}

const interval = (key: string, end = ''): KeyRange => ({
  key: Buffer.from(key),
  range_end: Buffer.from(end),
})
const prefix = (key: string): KeyRange => prefixRange(Buffer.from(key))

const keys = ['/a', '/a/', '/a//', '/a//x', '/a/x', '/a0', '/b/', '/ä']
const key = fc.constantFrom(...keys)
const range = fc.oneof(
  key.map((name) => interval(name)),
  fc.constantFrom('', ...keys).map(prefix),
  key.map((name) => fromKeyRange(Buffer.from(name))),
  fc
    .uniqueArray(key, { minLength: 2, maxLength: 2 })
    .map((pair) => pair.toSorted())
    .map(([from = '', to]) => interval(from, to)),
)

const rolesOfUsers = { ann: ['r0'], bob: ['r1', 'r2'], eva: [], admin: ['r0', 'root'] }
const grant = fc.record({
  role: fc.constantFrom('r0', 'r1', 'r2'),
  access: fc.constantFrom(...accessTypes),
  range,
})
const grants = fc.uniqueArray(grant, {
  maxLength: 7,
  selector: (each) => `${each.role} ${formatGrantedRange(each.range)}`,
})

const examples: (typeof grants extends fc.Arbitrary<infer Grants> ? [Grants] : never)[] = [
  // A single key, and the prefix of the same name.
  [
    [
      { role: 'r0', access: 'read', range: interval('/a/') },
      { role: 'r1', access: 'readwrite', range: prefix('/a/') },
    ],
  ],
  // Two adjacent ranges, which cover a prefix only together.
  [
    [
      { role: 'r0', access: 'write', range: prefix('/a/') },
      { role: 'r1', access: 'read', range: interval('/a/', '/a/x') },
      { role: 'r2', access: 'readwrite', range: interval('/a/x', '/a0') },
    ],
  ],
]

const isAllowed = ({ kv }: Connection, operation: 'read' | 'write', target: KeyRange) =>
  kv[operation === 'read' ? 'range' : 'deleteRange'](target).then(
    () => true,
    (error) => (isEtcdError(error, 'permissionDenied') ? false : Promise.reject(error)),
  )

describe.for([
  { name: 'the bundled server', options: {}, start: startBundled },
  { name: 'etcd', options: needsEtcd, start: () => startRealEtcd() },
])('on $name', ({ options, start }) => {
  test('the view shows exactly the access that the server allows', options, async () => {
    await using server = await start()
    const users = Object.entries({ ...rolesOfUsers, root: ['root'] })
    await runLines(server, [
      ...['r0', 'r1', 'r2'].map((role) => `role add ${role}`),
      ...users.flatMap(([user, roles]) => [
        `user add ${user}:pw`,
        ...roles.map((role) => `user grant-role ${user} ${role}`),
      ]),
      'auth enable',
    ])
    const admin = await logIn(server, 'root')
    const connections = new Map<string, Connection>()
    for (const [user] of users) connections.set(user, await logIn(server, user))
    const usersWhoMay = async (operation: 'read' | 'write', target: KeyRange) => {
      const allowed: string[] = []
      for (const [user, connection] of connections)
        if (await isAllowed(connection, operation, target)) allowed.push(user)
      return allowed.sort()
    }

    async function compareWithServer(ranges: readonly KeyRange[]): Promise<void> {
      const access = await readEffectiveAccess(admin, {})
      const table = buildPermissionTable(access)
      const columns = new Map([prefix(''), ...ranges].map((it) => [formatGrantedRange(it), it]))
      expect(table.ranges.toSorted()).toEqual([...columns.keys()].sort())
      for (const operation of ['read', 'write'] as const) {
        for (const [title, target] of columns) {
          const column = table.ranges.indexOf(title)
          const shown = table.users.filter((user) => user.access[column]?.includes(operation))
          expect(
            shown.map(({ name }) => name),
            `${operation} ${title}`,
          ).toEqual(await usersWhoMay(operation, target))
        }
        for (const name of keys) {
          const shown = findAllowedUsers(access, { operation, key: name })
          expect(
            shown.map((user) => user.name),
            `${operation} ${name}`,
          ).toEqual(await usersWhoMay(operation, interval(name)))
        }
      }
    }

    const property = fc.asyncProperty(grants, async (granted) => {
      for (const { role, access, range: target } of granted) {
        const perm = { permType: permissionTypes[access], ...target }
        await admin.auth.roleGrantPermission({ name: role, perm })
      }
      try {
        await compareWithServer(granted.map((each) => each.range))
      } finally {
        for (const { role, range: target } of granted)
          await admin.auth.roleRevokePermission({ role, ...target })
      }
    })
    await fc.assert(property, { examples, numRuns: 12 })
  })

  test('the view reports that authentication is off', options, async () => {
    await using server = await start()
    await using connection = await connected(server.endpoint)
    expect(await readEffectiveAccess(connection, {})).toMatchObject({ isEnabled: false })
  })
})

function monitorOf(connection: Connection) {
  const clock = createManualClock()
  return { clock, ...createAccessMonitor({ clock, connect: async () => connection }, {}) }
}

test('leases that the user may not read are unknown', async () => {
  await using server = await startBundled()
  await runLines(server, [
    'put /lock x --ttl 600',
    'user add root:pw',
    'user add eva:pw',
    'auth enable',
  ])
  const { access, whoCan } = monitorOf(await logIn(server, 'eva'))
  expect(await access({})).toMatchObject({
    permissions: { problem: expect.stringContaining('root role') },
    leases: { problem: expect.stringContaining('permission to read') },
  })
  await expect(whoCan({ operation: 'read', key: '/lock' })).rejects.toThrow('root role')
})

test('counts the users and leases that it does not list, and checks a key for all users', async () => {
  await using server = await startBundled()
  await using connection = await connected(server.endpoint)
  const { auth, lease } = connection
  await Promise.all(
    Array.from({ length: 501 }, async (_, index) => {
      await auth.userAdd({ name: `u${1000 + index}`, options: { no_password: true } })
      await lease.leaseGrant({ TTL: '600' })
    }),
  )
  await auth.userGrantRole({ user: 'u1500', role: 'root' })
  const { access, whoCan } = monitorOf(connection)
  expect(await access({})).toMatchObject({
    permissions: { users: { length: 500 }, userCount: 501 },
    leases: { listed: { length: 500 }, count: 501 },
  })
  expect(await whoCan({ operation: 'read', key: 'k' })).toEqual([
    { name: 'u1500', roles: ['root'] },
  ])
})

test('reuses a result for a second, and then shows that a role was revoked', async () => {
  await using server = await startBundled()
  await using connection = await connected(server.endpoint)
  await runLines(server, ['user add eva --no-password', 'user grant-role eva root'])
  const { clock, whoCan } = monitorOf(connection)
  const params = { operation: 'read', key: 'k' } as const
  expect(await whoCan(params)).toHaveLength(1)
  await runLines(server, ['user revoke-role eva root'])
  expect(await whoCan(params)).toHaveLength(1)
  clock.advance(1000)
  expect(await whoCan(params)).toEqual([])
})
