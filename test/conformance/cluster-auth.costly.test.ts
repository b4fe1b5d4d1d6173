// These tests check authentication in a three-member cluster. Tokens and permissions created
// through one member are valid on all, whichever member leads, and a restarted member forgets
// earlier tokens. The scheduled tier runs the members as processes, and repeats the tests
// on a real etcd.
import { generateKeyPairSync } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { Permission_Type as Type } from '../../src/protocol/etcd/gen/auth.js'
import { type Fields, type Method, TokenClient } from '../support/clients/token-client.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { repetitions } from '../support/runner/repetitions.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  type Program,
} from '../support/servers/cluster.js'
import { startCluster } from '../support/servers/embedded-cluster.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { needsEtcdIf } from '../support/servers/real-etcd.js'

const flags = [
  ...['--heartbeat-interval=50', '--election-timeout=1000', '--bcrypt-cost=4'],
  '--strict-reconfig-check=false', // Otherwise adding a learner has to wait five seconds.
]
const programs = repetitions<Program[]>({ always: ['tsctl'], all: ['tsctl', 'etcd'] })

const invalidToken = 'Unauthenticated: etcdserver: invalid auth token'
const denied = 'PermissionDenied: etcdserver: permission denied'
const userEmpty = 'InvalidArgument: etcdserver: user name is empty'
const oldRevision = 'InvalidArgument: etcdserver: revision of auth store is old'
const notForLearners = {
  tsctl: 'FailedPrecondition: etcdserver: rpc not supported for learner',
  etcd: `${isEtcdSince('3.6') ? 'FailedPrecondition' : 'Unavailable'}: etcdserver: rpc not supported for learner`,
}
const key = Buffer.from('k')
const other = Buffer.from('other')

/** Calls the members of a cluster one at a time with a given token. */
class AuthClients implements AsyncDisposable {
  readonly cluster: ProcessCluster
  root = ''
  readonly #clients = new Map<ClusterMember, TokenClient>()

  constructor(cluster: ProcessCluster) {
    this.cluster = cluster
  }

  client(member: ClusterMember): TokenClient {
    const existing = this.#clients.get(member)
    if (existing !== undefined) return existing
    const client = new TokenClient(Number(member.endpoint.split(':').at(-1)))
    this.#clients.set(member, client)
    return client
  }

  at(member: ClusterMember, method: Method, fields: Fields<Method>, token?: string) {
    return this.client(member).outcome(method, fields as never, token)
  }

  /** Returns the outcome of the call on each member. */
  async everywhere(method: Method, fields: Fields<Method>, token?: string): Promise<string[]> {
    const outcomes: string[] = []
    for (const member of this.cluster.members) {
      outcomes.push(await this.at(member, method, fields, token))
    }
    return outcomes
  }

  /**
   * Returns a token that is valid on all members. Since etcd 3.5, a token names a log entry before
   * its login, so a lagging member rejects it instead of waiting. A linearizable read, even a
   * denied one, makes that member catch up. Members of tsctl must not need the read.
   */
  async logIn(member: ClusterMember, name: string, password: string): Promise<string> {
    const token = await this.client(member).logIn(name, password)
    if (member.program === 'etcd') await this.everywhere('Range', { key })
    return token
  }

  /**
   * Like `everywhere()`, but retries while a member that has not applied the last change reports an
   * old auth revision. Such a member must not authorize by its stale state.
   */
  async settledEverywhere(method: Method, fields: Fields<Method>, token: string) {
    const outcomes: string[] = []
    for (const member of this.cluster.members) {
      const outcome = await eventually('the member has applied the change', async () => {
        const result = await this.at(member, method, fields, token)
        return result === oldRevision ? undefined : result
      })
      outcomes.push(outcome)
    }
    return outcomes
  }

  /**
   * Creates root and ann, whose role `some` can read and write the key, and enables authentication.
   */
  async setUp(): Promise<void> {
    const [first] = this.cluster.members as [ClusterMember]
    const client = this.client(first)
    const perm = { permType: Type.READWRITE, key }
    await client.call('UserAdd', { name: 'root', password: 'r' })
    await client.call('UserGrantRole', { user: 'root', role: 'root' })
    await client.call('UserAdd', { name: 'ann', password: 'a' })
    await client.call('RoleAdd', { name: 'some' })
    await client.call('RoleGrantPermission', { name: 'some', perm })
    await client.call('UserGrantRole', { user: 'ann', role: 'some' })
    await client.call('AuthEnable', {})
    this.root = await this.logIn(first, 'root', 'r')
    // A lagging member may not know yet that authentication is enabled.
    expect(await this.settledEverywhere('Range', { key }, this.root)).toEqual(all('ok'))
  }

  async statusAt(member: ClusterMember) {
    return this.client(member).call('Status', {}, this.root)
  }

  /** Returns the KV hash and, where possible, the auth revision. etcd 3.4 crashes on AuthStatus. */
  async stateAt(member: ClusterMember): Promise<string> {
    const client = this.client(member)
    // A linearizable read first makes the member catch up.
    await client.call('Range', { key }, this.root)
    const { hash } = await client.call('HashKV', {}, this.root)
    if (member.program === 'etcd') return String(hash)
    const { enabled, authRevision } = await client.call('AuthStatus', {}, this.root)
    return `${hash} ${enabled} ${authRevision}`
  }

  async leader(): Promise<ClusterMember> {
    return eventually('a leader', async () => {
      for (const member of this.cluster.members.filter((each) => each.isRunning)) {
        const { header, leader } = await this.statusAt(member)
        if (header?.member_id === leader) return member
      }
      return undefined
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) await client[Symbol.asyncDispose]()
  }
}

async function startThree(program: Program, extraFlags: readonly string[] = []) {
  return startCluster({
    programs: [program, program, program],
    flags: [...flags, ...extraFlags],
  })
}

type Three = readonly [ClusterMember, ClusterMember, ClusterMember]
const all = <T>(outcome: T): T[] => [outcome, outcome, outcome]

for (const program of programs) {
  const title = `authentication on three members of ${program}`
  describe.concurrent(title, needsEtcdIf(program === 'etcd'), () => defineTests(program))
}

function defineTests(program: Program) {
  test('a token is valid on every member until that member restarts', async () => {
    await using cluster = await startThree(program)
    await using users = new AuthClients(cluster)
    await users.setUp()
    const [first, second, third] = cluster.members as unknown as Three
    const ann = await users.logIn(second, 'ann', 'a')
    expect(await users.everywhere('Put', { key }, ann)).toEqual(all('ok'))
    expect(await users.everywhere('Range', { key }, ann)).toEqual(all('ok'))
    expect(await users.everywhere('Range', { key: other }, ann)).toEqual(all(denied))
    expect(await users.everywhere('Range', { key })).toEqual(all(userEmpty))

    const leader = await users.leader()
    const next = leader === first ? second : first
    const { header } = await users.statusAt(next)
    const targetID = header?.member_id ?? ''
    expect(await users.at(leader, 'MoveLeader', { targetID }, users.root)).toBe('ok')
    expect(await users.everywhere('Put', { key }, ann)).toEqual(all('ok'))

    // etcd persists its applied index with a delay, so after a crash it might replay a login.
    await third.stop(program === 'tsctl' ? 'SIGKILL' : 'SIGTERM')
    await third.start()
    expect(await users.everywhere('Put', { key }, ann)).toEqual(['ok', 'ok', invalidToken])
    expect(await users.at(third, 'Range', { key }, ann)).toBe(invalidToken)
    const again = await users.logIn(third, 'ann', 'a')
    expect(await users.everywhere('Put', { key }, again)).toEqual(all('ok'))

    await next.stop('SIGKILL')
    const rest = cluster.members.filter((member) => member !== next)
    await eventually('the other members serve reads', async () => {
      const outcomes = await Promise.all(
        rest.map((each) => users.at(each, 'Range', { key }, again)),
      )
      return outcomes.every((outcome) => outcome === 'ok') ? true : undefined
    })
  })

  test('a permission change takes effect on all members immediately', async () => {
    await using cluster = await startThree(program)
    await using users = new AuthClients(cluster)
    await users.setUp()
    const [first, second] = cluster.members as unknown as Three
    const ann = await users.logIn(second, 'ann', 'a')
    for (let round = 0; round < 6; round++) {
      const isGranted = round % 2 === 1
      const change = isGranted ? 'UserGrantRole' : 'UserRevokeRole'
      const names = isGranted ? { user: 'ann', role: 'some' } : { name: 'ann', role: 'some' }
      const member = cluster.members[round % 3] as ClusterMember
      expect(await users.at(member, change, names, users.root)).toBe('ok')
      for (const method of ['Put', 'Range'] as const) {
        const outcomes = await users.settledEverywhere(method, { key }, ann)
        expect(outcomes).toEqual(all(isGranted ? 'ok' : denied))
      }
    }
    const password = { name: 'ann', password: 'b' }
    expect(await users.at(first, 'UserChangePassword', password, users.root)).toBe('ok')
    // etcd raises the auth revision before it invalidates the token, and accepts a request that
    // arrives in between. A linearizable read waits until a member has done both.
    if (program === 'etcd')
      expect(await users.settledEverywhere('Range', { key }, users.root)).toEqual(all('ok'))
    expect(await users.settledEverywhere('Put', { key }, ann)).toEqual(all(invalidToken))
    expect(await users.logIn(second, 'ann', 'b')).toMatch(/^[A-Za-z]{16}\.\d+$/)
    const states = new Set<string>()
    for (const each of cluster.members) states.add(await users.stateAt(each))
    expect(states.size).toBe(1)
  })

  test('a learner checks tokens and permissions, and serves only serializable reads', async () => {
    await using cluster = await startThree(program)
    await using users = new AuthClients(cluster)
    await users.setUp()
    const [first] = cluster.members as unknown as Three
    const learner = await cluster.newMember(program)
    const added = { peerURLs: [learner.peerUrl], isLearner: true }
    await eventually('the cluster accepts another member', async () => {
      const outcome = await users.at(first, 'MemberAdd', added, users.root)
      return outcome === 'ok' ? true : undefined
    })
    await learner.start([
      `--initial-cluster=${cluster.initialCluster()}`,
      '--initial-cluster-state=existing',
    ])
    const ann = await users.logIn(first, 'ann', 'a')
    const stale = { key, serializable: true }
    await eventually('the learner accepts the token', async () => {
      const outcome = await users.at(learner, 'Range', stale, ann)
      return outcome === 'ok' ? true : undefined
    })
    const callLearner = async (method: Method, fields: Fields<Method>, token?: string) =>
      users.at(learner, method, fields, token)
    expect(await callLearner('Range', { key: other, serializable: true }, ann)).toBe(denied)
    expect(await callLearner('Range', stale)).toBe(userEmpty)
    expect(await callLearner('Range', stale, 'AAAAAAAAAAAAAAAA.7')).toBe(invalidToken)
    for (const [method, fields] of [
      ['Range', { key }],
      ['Put', { key }],
      ['Authenticate', { name: 'ann', password: 'a' }],
      ['UserList', {}],
    ] as const) {
      expect(await callLearner(method, fields, ann)).toBe(notForLearners[program])
    }
  })
}

test.concurrent('a JWT survives a member restart and is valid until the auth store changes', async () => {
  await using tempDir = temporaryDir()
  const { dir } = tempDir
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const at = { private: path.join(dir, 'key'), public: path.join(dir, 'pub') }
  await writeFile(at.private, privateKey.export({ type: 'sec1', format: 'pem' }))
  await writeFile(at.public, publicKey.export({ type: 'spki', format: 'pem' }))
  const flag = `--auth-token=jwt,sign-method=ES256,priv-key=${at.private},pub-key=${at.public}`
  await using cluster = await startThree('tsctl', [flag])
  await using users = new AuthClients(cluster)
  await users.setUp()
  const [first, , third] = cluster.members as unknown as Three
  const ann = await users.logIn(first, 'ann', 'a')
  await third.stop('SIGKILL')
  await third.start()
  expect(await users.everywhere('Put', { key }, ann)).toEqual(all('ok'))
  expect(await users.everywhere('Range', { key: other }, ann)).toEqual(all(denied))
  expect(await users.at(first, 'RoleAdd', { name: 'more' }, users.root)).toBe('ok')
  // Each read waits until its member has applied the change.
  expect(await users.everywhere('Range', { key }, ann)).toEqual(all(oldRevision))
  expect(await users.everywhere('Put', { key }, ann)).toEqual(all(oldRevision))
  const again = await users.logIn(third, 'ann', 'a')
  expect(await users.everywhere('Put', { key }, again)).toEqual(all('ok'))
})
