// Compares authentication on the bundled server with a real etcd. The same users send the same
// seeded random calls to both, one at a time. Every response and error must be equal, and so must
// the final users, roles and keys. Cases in which etcd 3.4 and 3.7 differ are not generated
// (server-api.md 3.6): nested transactions, permissions on empty ranges, an empty new password,
// leases, a bad token sent with a login or while authentication is disabled, and the permissions of
// root, which 3.4 does not report.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Permission_Type as Type } from '../../src/protocol/etcd/gen/auth.js'
import { bytes } from '../support/bytes.js'
import {
  type Fields,
  type Method,
  outcomeOf,
  TokenClient,
} from '../support/clients/token-client.js'
import { firstSeeds, repetitions } from '../support/runner/repetitions.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { seededRandom } from '../support/values/seeded-random.js'

const callsPerSeed = repetitions({ always: 200, all: 300 })
const users = ['root', 'ann', 'bob', 'carl']
const roles = ['root', 'some', 'more']
const intervals = [
  ['a', ''],
  ['a', 'c'],
  ['b', ''],
  ['b', 'd'],
  ['c', '\0'],
  ['\0', '\0'],
  ['c', 'cc'],
].map(([key = '', end = '']) => ({ key: bytes(key), range_end: bytes(end) }))

type Call = { [M in Method]: readonly [method: M, fields: Fields<M>] }[Method]

describeWithEtcd('users of the bundled server and users of a real etcd', () => {
  const embedded = suiteServer({ storage: 'disk' })
  const etcd = suiteResource(() => startRealEtcd())
  let ours: ServerUnderTest
  let theirs: ServerUnderTest

  beforeAll(async () => {
    ours = new ServerUnderTest(embedded.port)
    theirs = new ServerUnderTest(etcd.port)
    for (const side of [ours, theirs]) {
      await side.client.call('UserAdd', { name: 'root', password: 'p' })
      await side.client.call('UserGrantRole', { user: 'root', role: 'root' })
    }
  })
  afterAll(async () => {
    await ours?.client[Symbol.asyncDispose]()
    await theirs?.client[Symbol.asyncDispose]()
  })

  test.each(firstSeeds(repetitions({ always: 1, all: 6 })))(
    'get the same responses (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const outcomes = new Map<string, number>()
      for (let at = 0; at < callsPerSeed; at++) {
        const caller = random(5) === 0 ? undefined : oneOf(random, ['root', 'root', ...users])
        const call = randomCall(random)
        const [our, their] = await Promise.all([ours.send(call, caller), theirs.send(call, caller)])
        expect(our, `${at}: ${caller} ${call[0]} ${JSON.stringify(call[1])}`).toEqual(their)
        const kind = typeof our === 'string' ? our : 'ok'
        outcomes.set(kind, (outcomes.get(kind) ?? 0) + 1)
      }
      expect(await readFullState(ours)).toEqual(await readFullState(theirs))
      // The comparison is only meaningful with a mix of successes and errors.
      expect(outcomes.get('ok')).toBeGreaterThan(callsPerSeed / 5)
      expect(outcomes.size).toBeGreaterThan(6)
    },
  )
})

/** A client for one of the two servers, with the tokens which that server issued. */
class ServerUnderTest {
  readonly client: TokenClient
  readonly #tokens = new Map<string, string>()
  #isEnabled = false

  constructor(port: number) {
    this.client = new TokenClient(port)
  }

  /**
   * Returns the response without its server-specific fields, or the status and text of the error.
   */
  async send([method, fields]: Call, caller: string | undefined): Promise<unknown> {
    const token = this.#isEnabled && method !== 'Authenticate' && this.#tokens.get(caller ?? '')
    let response: object = {}
    const outcome = await outcomeOf(
      this.client.call(method, fields, token || undefined).then((result) => {
        response = result
      }),
    )
    if (outcome !== 'ok') return outcome
    if (method === 'AuthEnable') this.#isEnabled = true
    if (method === 'AuthDisable') this.#isEnabled = false
    if (method === 'Authenticate') {
      const { name } = fields as Fields<'Authenticate'>
      this.#tokens.set(name ?? '', (response as { token: string }).token)
      return { ...maskHeader(response), token: '' }
    }
    return maskHeader(response)
  }

  /** Sends the call as root, logging in again first because the old token may be invalid. */
  async asRoot(call: Call): Promise<unknown> {
    if (this.#isEnabled) await this.send(['Authenticate', { name: 'root', password: 'p' }], '')
    return this.send(call, 'root')
  }
}

function maskHeader(response: object): object {
  const { header } = response as { header?: { revision: string } }
  return { ...response, header: header?.revision }
}

async function readFullState(side: ServerUnderTest): Promise<unknown[]> {
  const calls: Call[] = [
    ['UserList', {}],
    ['RoleList', {}],
    ...users.map((name): Call => ['UserGet', { name }]),
    ...roles.slice(1).map((role): Call => ['RoleGet', { role }]),
    ['Range', { key: bytes('\0'), range_end: bytes('\0') }],
  ]
  const responses: unknown[] = []
  for (const call of calls) responses.push(await side.asRoot(call))
  return responses
}

function oneOf<T>(random: (limit: number) => number, choices: readonly T[]): T {
  return choices[random(choices.length)] as T
}

function randomCall(random: (limit: number) => number): Call {
  const user = () => oneOf(random, users)
  // The password of root never changes, so that the test can always log in again.
  const other = () => oneOf(random, users.slice(1))
  const role = () => oneOf(random, roles)
  const keys = () => oneOf(random, intervals)
  const key = () => bytes(oneOf(random, ['a', 'b', 'c', 'cc', 'd']))
  const password = () => oneOf(random, ['p', 'p', 'p', 'q'])
  const prev_kv = random(3) === 0
  const operation = () =>
    oneOf(random, [
      { request_range: keys() },
      { request_put: { key: key(), prev_kv } },
      { request_delete_range: { ...keys(), prev_kv } },
    ])
  const choices: (() => Call)[] = [
    ...Array(6).fill(() => ['Authenticate', { name: user(), password: password() }]),
    ...Array(4).fill(() => ['Range', { ...keys(), serializable: random(2) === 0 }]),
    ...Array(4).fill(() => ['Put', { key: key(), value: bytes('v'), prev_kv }]),
    ...Array(2).fill(() => ['DeleteRange', { ...keys(), prev_kv }]),
    ...Array(4).fill(() => [
      'Txn',
      { compare: [{ ...keys(), target: 0 }], success: [operation()], failure: [operation()] },
    ]),
    ...Array(2).fill(() => ['AuthEnable', {}]),
    () => (random(4) === 0 ? ['AuthDisable', {}] : ['UserList', {}]),
    () => ['UserAdd', { name: other(), password: password() }],
    () => ['UserAdd', { name: other(), options: { no_password: random(2) === 0 } }],
    () => ['UserDelete', { name: user() }],
    () => ['UserChangePassword', { name: other(), password: password() }],
    ...Array(3).fill(() => ['UserGrantRole', { user: other(), role: role() }]),
    () => ['UserRevokeRole', { name: user(), role: role() }],
    () => ['UserGet', { name: user() }],
    ...Array(2).fill(() => ['RoleAdd', { name: role() }]),
    () => ['RoleDelete', { role: role() }],
    () => ['RoleGet', { role: oneOf(random, roles.slice(1)) }],
    () => ['RoleList', {}],
    ...Array(4).fill(() => {
      const permType = oneOf(random, [Type.READ, Type.WRITE, Type.READWRITE])
      return ['RoleGrantPermission', { name: role(), perm: { permType, ...keys() } }]
    }),
    () => ['RoleRevokePermission', { role: role(), ...keys() }],
  ]
  return oneOf(random, choices)()
}
