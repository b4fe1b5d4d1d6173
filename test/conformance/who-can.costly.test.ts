// Compares `auth who-can` and `auth can-i` with what a server really allows, for generated users
// and roles.
import fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { fromKeyRange, type KeyRange, prefixRange } from '../../src/protocol/etcd/key-range.js'
import { type Connection, connect } from '../../src/sdk/client/client.js'
import { run } from '../support/cli/run.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

const keys = ['/a', '/a/', '/a/x', '/a0', '/b', '/b/', '/c']
const key = fc.constantFrom(...keys)
const range = fc.oneof(
  // A grant of a single key that ends with a slash must say that no prefix is meant.
  fc.tuple(key, fc.constant('--prefix=false')),
  fc.tuple(fc.constantFrom('', '/', ...keys), fc.constant('--prefix')),
  fc.tuple(key, fc.constant('--from-key')),
  fc.uniqueArray(key, { minLength: 2, maxLength: 2 }).map((pair) => pair.toSorted()),
)
// A grant refuses an empty prefix, and takes --from-key for all keys.
const grantedRange = range.map((args) => (args[0] === '' ? ['', '--from-key'] : args))
const grants = fc.array(fc.tuple(fc.constantFrom('read', 'write', 'readwrite'), grantedRange), {
  minLength: 1,
  maxLength: 4,
})
const roles = ['r0', 'r1', 'r2', 'r3']
const setup = fc.record({
  grantsOfRoles: fc.array(grants, { minLength: roles.length, maxLength: roles.length }),
  rolesOfUsers: fc.array(fc.subarray(roles), { minLength: 4, maxLength: 4 }),
  queries: fc.array(fc.tuple(fc.constantFrom('read', 'write'), range), {
    minLength: 12,
    maxLength: 12,
  }),
})

const rootRoleSetups = {
  'was never added': [],
  'has no stored permission': [['role', 'add', 'root']],
  'has a narrow stored permission': [
    ['role', 'add', 'root'],
    ['role', 'grant-permission', 'root', 'read', '/c'],
  ],
}

describe.for([
  { name: 'the bundled server', options: {}, start: () => startEmbedded({ storage: 'memory' }) },
  { name: 'etcd', options: needsEtcd, start: () => startRealEtcd() },
])('on $name', ({ options, start }) => {
  test.for(Object.entries(rootRoleSetups).map(([name, lines], index) => ({ name, lines, index })))(
    'who-can lists the users whose requests succeed, if the role root $name',
    options,
    async ({ lines, index }) => {
      await using server = await start()
      const runAs = (user: string, args: readonly string[]) => {
        const login = user === '' ? [] : [`--user=${user}:pw`]
        return run([`--endpoints=${server.endpoint}`, ...login, ...args], { connection: 'real' })
      }
      const generated = fc.sample(setup, index + 1)[index]
      if (generated === undefined) throw new Error('no setup was generated')
      const { grantsOfRoles, rolesOfUsers, queries } = generated
      const users = new Map([
        ['admin', ['r0', 'root']],
        ['root', ['root']],
        ...rolesOfUsers.map((granted, user) => [`u${user}`, granted] as const),
      ])
      for (const args of [
        ...lines,
        ...roles.flatMap((role, position) => [
          ['role', 'add', role],
          ...(grantsOfRoles[position] ?? []).map((grant) =>
            ['role', 'grant-permission', role, grant].flat(2),
          ),
        ]),
        ...[...users].flatMap(([user, granted]) => [
          ['user', 'add', `${user}:pw`],
          ...granted.map((role) => ['user', 'grant-role', user, role]),
        ]),
        ['auth', 'enable'],
      ])
        expect(await runAs('', args), args.join(' ')).toMatchObject({ code: 0 })

      // A login is slow, so each user logs in once for all requests.
      const connections = new Map<string, Connection>()
      for (const name of users.keys()) {
        const connection = await connect({
          endpoints: [server.endpoint],
          user: { name, password: 'pw' },
        })
        onTestFinished(() => connection.close())
        connections.set(name, connection)
      }
      for (const [position, [operation, args]] of queries.entries()) {
        const allowed: string[] = []
        for (const [user, { kv }] of connections) {
          await kv[operation === 'read' ? 'range' : 'deleteRange'](toRange(args)).then(
            () => allowed.push(user),
            (error: Error) => expect(error.message).toContain('permission denied'),
          )
        }
        const query = JSON.stringify({ operation, args, grantsOfRoles })
        const { stdout } = await runAs('admin', ['auth', 'who-can', operation, ...args])
        const listed = Array.from(`${stdout}`.matchAll(/^user (\w+)/gm), ([, user]) => user)
        expect(listed, query).toEqual(allowed)
        const caller = [...users.keys()][position % users.size] ?? ''
        const { code } = await runAs(caller, ['auth', 'can-i', operation, ...args])
        expect(code === 0, `${caller} ${query}`).toBe(allowed.includes(caller))
      }
    },
  )
})

function toRange([start = '', end = '']: readonly string[]): KeyRange {
  const key = Buffer.from(start)
  if (end === '--prefix=false') return { key, range_end: Buffer.alloc(0) }
  if (end === '--prefix') return prefixRange(key)
  return end === '--from-key' ? fromKeyRange(key) : { key, range_end: Buffer.from(end) }
}
