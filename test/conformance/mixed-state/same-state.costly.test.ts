// Sends every mutating RPC through each member of a cluster that the bundled server shares with the
// etcd on PATH, under each leader, and checks that all members end with the same state.
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  type AlarmRequest_AlarmAction,
  AlarmType,
  type DeepPartial,
  type RequestOp,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { bytes } from '../../support/bytes.js'
import type { Fields, Method } from '../../support/clients/token-client.js'
import { freePorts } from '../../support/network/free-ports.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  type ClusterMember,
  eventually,
  longElectionTimeoutFlag,
  type ProcessCluster,
} from '../../support/servers/cluster.js'
import { startCluster } from '../../support/servers/embedded-cluster.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { type Login, MemberClients, rootLogin } from './session.js'

const programs = ['tsctl', 'etcd', 'tsctl'] as const
const flags = [
  '--heartbeat-interval=50',
  '--election-timeout=2000',
  '--strict-reconfig-check=false',
  '--unsafe-no-fsync',
]

/** The bcrypt hash of the password `new`. */
const hashOfNew = '$2a$04$88/tIPpcc4.odun2VV.t4etnsWZDzT6dJ0xqtOwDJcWG.Y4c/yEc.'

const unknownAction = 7 as AlarmRequest_AlarmAction

let cluster: ProcessCluster
let clients: MemberClients
/** The minor number of the cluster version. */
let minorVersion: number

type Operation = DeepPartial<RequestOp>
const put = (key: string, more = {}): Operation => ({
  request_put: { key: bytes(key), value: bytes('v'), ...more },
})
const nested = (...success: Operation[]): Operation => ({ request_txn: { success } })
const activate = (alarm: AlarmType) => ({ action: 1, memberID: '9', alarm }) as const
const deactivate = (alarm: AlarmType) => ({ action: 2, memberID: '9', alarm }) as const

function memberAt(index: number): ClusterMember {
  const member = cluster.members[index]
  if (member === undefined) throw new Error(`there is no member ${index}`)
  return member
}

/** Logs in on a member, and returns functions that call it as that user. */
async function openSession(member: ClusterMember, login: Login) {
  const client = clients.of(member)
  const token = await clients.logIn(member, login)
  return {
    token,
    call: <M extends Method>(method: M, fields: Fields<M>) => client.call(method, fields, token),
    outcome: <M extends Method>(method: M, fields: Fields<M>) =>
      client.outcome(method, fields, token),
  }
}
type Session = Awaited<ReturnType<typeof openSession>>

/** Adds a user with one permission on the keys that begin with `NAME/`. */
async function addUser({ call }: Session, login: Login, permType: 1 | 2): Promise<void> {
  const { name } = login
  await call('UserAdd', login)
  await call('RoleAdd', { name })
  const perm = { permType, key: bytes(`${name}/`), range_end: bytes(`${name}0`) }
  await call('RoleGrantPermission', { name, perm })
  await call('UserGrantRole', { user: name, role: name })
}

async function changeUsers(root: Session, name: string): Promise<void> {
  const { call } = root
  await addUser(root, { name, password: 'first' }, 2)
  await call('UserChangePassword', { name, password: 'second' })
  await call('UserAdd', { name: `${name}-cert`, options: { no_password: true } })
  await call('UserChangePassword', { name: `${name}-cert`, password: 'second' })
  await addUser(root, { name: 'gone', password: 'first' }, 1)
  await call('UserGrantRole', { user: name, role: 'gone' })
  await call('UserRevokeRole', { name: 'gone', role: 'gone' })
  await call('RoleGrantPermission', { name, perm: { key: bytes('extra') } })
  await call('RoleRevokePermission', { role: name, key: bytes('extra') })
  await call('RoleDelete', { role: 'gone' })
  await call('UserDelete', { name: 'gone' })
}

async function changeKeys(user: Session, root: Session, name: string): Promise<void> {
  const { call } = user
  const key = (suffix: string) => bytes(`${name}/${suffix}`)
  const { ID: kept } = await call('LeaseGrant', { TTL: '1000' })
  const { ID: revoked } = await call('LeaseGrant', { TTL: '1000' })
  await call('Put', { key: key('a'), value: bytes('1'), lease: kept })
  await call('Put', { key: key('a'), ignore_value: true, ignore_lease: true, prev_kv: true })
  await call('Put', { key: key('b'), lease: revoked })
  await call('LeaseRevoke', { ID: revoked })
  await call('Txn', {
    compare: [{ key: key('a'), target: 3, value: bytes('1') }],
    success: [put(`${name}/c`), nested(put(`${name}/d`)), { request_range: { key: key('c') } }],
  })
  const { header } = await call('DeleteRange', { key: key('c') })
  expect(await user.outcome('Put', { key: bytes('other') })).toMatch(/permission denied/)
  await root.call('Compact', { revision: String(Number(header?.revision) - 1), physical: true })
}

async function changeCluster(
  { call, outcome }: Session,
  options: { promotes: boolean },
): Promise<void> {
  await call('Alarm', activate(AlarmType.NOSPACE))
  expect(await outcome('Put', { key: bytes('full') })).toMatch(/space exceeded/)
  await call('Defragment', {})
  await call('Alarm', deactivate(AlarmType.NOSPACE))
  const urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const { member } = await call('MemberAdd', { peerURLs: urls.slice(0, 1), isLearner: true })
  const ID = member?.ID ?? ''
  if (options.promotes)
    expect(await outcome('MemberPromote', { ID })).toMatch(/in sync with leader/)
  await call('MemberUpdate', { ID, peerURLs: urls.slice(1) })
  await call('MemberRemove', { ID })
}

async function makeLeader(target: ClusterMember): Promise<void> {
  const token = await clients.logIn(target, rootLogin)
  const status = (member: ClusterMember) => clients.of(member).call('Status', {}, token)
  const targetID = (await status(target)).header?.member_id ?? ''
  await eventually(`${target.name} leads`, async () => {
    const statuses = await Promise.all(cluster.members.map(status))
    if (statuses.every(({ leader }) => leader === targetID)) return true
    const index = statuses.findIndex(({ header, leader }) => header?.member_id === leader)
    await clients.of(memberAt(index)).call('MoveLeader', { targetID }, token)
    return undefined
  })
}

/** Waits until the member that runs etcd has migrated its storage to version 3.`minor`. */
async function waitForStorageVersion(minor: number): Promise<void> {
  await eventually(`etcd has the storage version 3.${minor}`, async () => {
    const response = await fetch(`${memberAt(programs.indexOf('etcd')).clientUrl}/version`)
    const { storage } = (await response.json()) as { storage: string }
    return storage === `3.${minor}.0` || undefined
  })
}

/** Checks that the members have the same state, and that each one's writes apply on all. */
async function expectAgreement(root: Session, logins: readonly Login[] = []) {
  await clients.catchUp()
  const outcomes = await clients.outcomes('Put', { key: bytes('probe') }, root.token)
  expect(outcomes).toEqual(programs.map(() => 'ok'))
  return await clients.expectSameState(root.token, logins)
}

describeWithEtcd('a cluster that is shared with etcd', () => {
  beforeAll(async () => {
    cluster = await startCluster({
      programs,
      flags,
      bundledFlags: ['--max-learners=2'],
      etcdFlags: [longElectionTimeoutFlag],
    })
    clients = new MemberClients(cluster.members)
    minorVersion = await eventually('a cluster version', async () => {
      const response = await fetch(`${memberAt(0).clientUrl}/version`)
      const { etcdcluster } = (await response.json()) as { etcdcluster: string }
      return Number(etcdcluster.split('.')[1]) || undefined
    })
    const client = clients.of(memberAt(0))
    await client.call('UserAdd', rootLogin)
    await client.call('UserGrantRole', { user: 'root', role: 'root' })
    await client.call('AuthEnable', {})
  })

  afterAll(async () => {
    await clients?.[Symbol.asyncDispose]()
    await cluster?.[Symbol.asyncDispose]()
  })

  const allRounds = [0, 1, 2].flatMap((leader) =>
    [0, 1, 2].map((via) => ({ leader, via, leaderName: leader + 1, viaName: via + 1 })),
  )
  // The first and the third member run the same program. Each program forwards to the other.
  const acrossPrograms = allRounds.filter(({ leader, via }) => leader + via === 3)
  const rounds = repetitions({ always: acrossPrograms, all: allRounds })

  test.each(rounds)(
    'agrees on requests to member $viaName under leader $leaderName',
    async (round) => {
      await makeLeader(memberAt(round.leader))
      const member = memberAt(round.via)
      const name = `u${round.leader}${round.via}`
      await (await openSession(member, rootLogin)).call('AuthDisable', {})
      await clients.of(member).call('AuthEnable', {})
      const root = await openSession(member, rootLogin)
      await changeUsers(root, name)
      const user = await openSession(member, { name, password: 'second' })
      await changeKeys(user, root, name)
      // etcd 3.4 neither sends nor reads the token of a forwarded promotion.
      const isForwardedWithEtcd =
        round.via !== round.leader && [round.via, round.leader].includes(1)
      await changeCluster(root, { promotes: minorVersion >= 5 || !isForwardedWithEtcd })

      const logins = [name, `${name}-cert`, 'gone'].flatMap((userName) =>
        ['', 'first', 'second'].map((password) => ({ name: userName, password })),
      )
      const { keys, accepted } = await expectAgreement(root, logins)
      expect(keys.filter((key) => key.startsWith(name))).toEqual([`${name}/a`, `${name}/d`])
      expect(accepted).toEqual([`${name}:second`])
      const reads = await clients.outcomes('Range', { key: bytes(`${name}/a`) }, user.token)
      expect(reads).toEqual(programs.map(() => 'ok'))
    },
  )

  // This test must precede those that send unknown enum values. etcd reads its WAL when it lowers
  // its storage version, and panics if it finds such a value.
  test('agrees after a downgrade is enabled and cancelled', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    const isSupported = minorVersion >= 6
    const outcome = await root.outcome('Downgrade', { action: 1, version: `3.${minorVersion - 1}` })
    expect(outcome).toMatch(isSupported ? /^ok$/ : /cannot be downgraded/)
    if (isSupported) await waitForStorageVersion(minorVersion - 1)
    await root.call('Downgrade', { action: 2 })
    if (isSupported) await waitForStorageVersion(minorVersion)
    await expectAgreement(root)
  })

  // etcd's own members disagree on the requests below, so only the bundled server receives them.

  test('applies no part of a rejected transaction', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    await addUser(root, { name: 'w', password: 'w' }, 1)
    const writer = await openSession(memberAt(0), { name: 'w', password: 'w' })
    await root.call('LeaseGrant', { ID: '5', TTL: '1000' })
    await root.call('Put', { key: bytes('leased'), lease: '5' })
    const deniedOperations = [
      [nested(put('rejected'))],
      [put('w/rejected', { prev_kv: true })],
      [put('w/rejected', { lease: '5' })],
      [put('w/rejected'), { request_range: { key: bytes('w/') } }],
    ]
    for (const success of deniedOperations) {
      expect(await writer.outcome('Txn', { success })).toMatch(/permission denied/)
    }
    const future = { request_range: { key: bytes('a'), revision: '99999' } }
    expect(await root.outcome('Txn', { success: [put('rejected'), future] })).toMatch(/future/)
    const { keys } = await expectAgreement(root)
    expect(keys.filter((key) => key.endsWith('rejected'))).toEqual([])
  })

  test('uses the last member of a oneof if a transaction sets several', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    await root.call('Put', { key: bytes('oneof') })
    const compare = [{ key: bytes('oneof'), result: 1 as const, version: '5', mod_revision: '1' }]
    const success = [{ ...put('oneof/put'), request_delete_range: { key: bytes('oneof') } }]
    await root.call('Txn', { compare, success })
    const { keys } = await expectAgreement(root)
    expect(keys.filter((key) => key.startsWith('oneof'))).toEqual([])
  })

  test('agrees on requests during alarms', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    await addUser(root, { name: 'a', password: 'a' }, 2)
    const user = await openSession(memberAt(0), { name: 'a', password: 'a' })
    await root.call('Put', { key: bytes('protected') })
    await root.call('Alarm', activate(AlarmType.NONE))
    await root.call('Alarm', activate(AlarmType.NOSPACE))
    await root.call('Alarm', { ...deactivate(AlarmType.NOSPACE), action: unknownAction })
    expect(await root.outcome('Txn', { success: [nested(put('full'))] })).toMatch(/space exceeded/)
    const deletion = { key: bytes('protected') }
    expect(await user.outcome('DeleteRange', deletion)).toMatch(/permission denied/)
    expect(await user.outcome('UserGrantRole', { user: 'a', role: 'root' })).toMatch(/denied/)
    expect((await clients.expectSameState(root.token, [])).alarms).toEqual(['9 1'])
    await root.call('Alarm', activate(AlarmType.CORRUPT))
    await root.call('Alarm', deactivate(AlarmType.NOSPACE))
    expect(await root.outcome('DeleteRange', deletion)).toMatch(/corrupt/)
    await root.call('Alarm', deactivate(AlarmType.CORRUPT))
    expect((await expectAgreement(root)).keys).toContain('protected')
  })

  test('agrees on invalid permissions', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    await root.call('RoleAdd', { name: 'invalid' })
    for (const perm of [undefined, {}, { key: bytes('b'), range_end: bytes('a') }]) {
      expect(await root.outcome('RoleGrantPermission', { name: 'invalid', perm })).not.toBe('ok')
    }
    await expectAgreement(root)
  })

  test('agrees on empty and hashed passwords', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    const hashedPassword = Buffer.from(hashOfNew).toString('base64')
    await root.call('UserAdd', { name: 'empty' })
    for (const name of ['locked', 'hashed']) await root.call('UserAdd', { name, password: 'old' })
    await root.call('UserChangePassword', { name: 'locked' })
    const change = (hash: string) =>
      root.outcome('UserChangePassword', { name: 'hashed', hashedPassword: hash })
    expect(await change('$not base64')).toMatch(/not valid base64/)
    expect(await change(hashedPassword)).toMatch(minorVersion < 5 ? /version is 3\.4/ : /^ok$/)
    const logins = ['empty', 'locked', 'hashed'].flatMap((name) =>
      ['', 'old', 'new'].map((password) => ({ name, password })),
    )
    const { accepted } = await expectAgreement(root, logins)
    expect(accepted).toEqual(['empty:', minorVersion < 5 ? 'hashed:old' : 'hashed:new'])
  })

  test('agrees on learners', async () => {
    const root = await openSession(memberAt(0), rootLogin)
    const urls = (await freePorts(3)).map((port) => [`http://127.0.0.1:${port}`])
    const [first = [], second = [], third = []] = urls
    const { member } = await root.call('MemberAdd', { peerURLs: first, isLearner: true })
    const ID = member?.ID ?? ''
    await root.call('MemberUpdate', { ID, peerURLs: second })
    // Newer versions accept a second learner if all members have the same `--max-learners`.
    if (minorVersion < 6) {
      const outcome = await root.outcome('MemberAdd', { peerURLs: third, isLearner: true })
      expect(outcome).toMatch(/second learner/)
    }
    const { members } = await expectAgreement(root)
    expect(members.filter(({ isLearner }) => isLearner)).toMatchObject([{ ID }])
    await root.call('MemberRemove', { ID })
  })
})
