// This module starts the three members on which a scenario runs, and reads their state over
// connections that bypass the route. m1 is the leader.

import { isAccessRefused } from '../../../src/connection/auth/login.js'
import type { Connection } from '../../../src/connection/connect.js'
import { connected } from '../../support/clients/connecting.js'
import { freePorts } from '../../support/network/free-ports.js'
import { serverTlsFiles, serverTlsFlags, tlsFixture } from '../../support/network/tls-fixture.js'
import {
  type ClusterMember,
  type ClusterOptions,
  eventually,
  longElectionTimeoutFlag,
  type ProcessCluster,
  type Program,
} from '../../support/servers/cluster.js'
import { createEmbeddedCluster } from '../../support/servers/embedded-cluster.js'
import { type Login, noLogin, root, usesTls } from './logins.js'

export interface Member {
  readonly name: string
  /** The decimal ID, as in API messages. */
  readonly id: string
  /** The address at which the member listens without TLS. */
  readonly endpoint: string
  /** The address for commands. It requires TLS if the login has a certificate. */
  readonly clientEndpoint: string
  readonly advertisedUrl: string
  readonly process: ClusterMember
  connection: Connection
}

export interface Members extends AsyncDisposable {
  readonly all: readonly [Member, Member, Member]
  readonly cluster: ProcessCluster
  /** Makes the connections log in as root, which they need once authentication is enabled. */
  logIn(): Promise<void>
}

/** The strict check would reject changes of the membership for the first five seconds. */
const commonFlags = ['--strict-reconfig-check=false']

/** An embedded member counts a stall of the machine as one tick, so it can elect quickly. */
const timingFlags = {
  bundledFlags: ['--heartbeat-interval=50', '--election-timeout=500'],
  etcdFlags: [longElectionTimeoutFlag, '--unsafe-no-fsync'],
}

/** HS256 accepts any file as its secret. */
const jwtFlag = (ttl: string): string =>
  `--auth-token=jwt,sign-method=HS256,priv-key=${tlsFixture('server.key')},ttl=${ttl}`

interface MembersOptions {
  readonly server: Program
  readonly login: Login
  /** Whether the members advertise the URLs at which they listen. */
  readonly isOpen: boolean
  /** Whether the scenario creates root and enables authentication itself. */
  readonly enablesAuth: boolean
  readonly overrides?: Partial<ClusterOptions>
}

/** The user root also exists without a login, so that the users are the same with every login. */
export async function startMembers(options: MembersOptions): Promise<Members> {
  const { server, login, isOpen, enablesAuth, overrides } = options
  // A scenario that enables authentication prints a token and uses it, and cannot renew it.
  const tokenFlags = login.hasShortTokens ? [jwtFlag(enablesAuth ? '10m' : '3s')] : []
  const flags = [...commonFlags, ...tokenFlags]
  const programs = [server, server, server]
  const cluster = await createEmbeddedCluster({ programs, flags, ...timingFlags, ...overrides })
  const members: Member[] = []
  async function close(): Promise<void> {
    await Promise.all(members.map(({ connection }) => connection.close()))
    await cluster[Symbol.asyncDispose]()
  }
  async function start(process: ClusterMember): Promise<void> {
    const { name, endpoint, clientUrl } = process
    const hasTls = usesTls(login)
    const clientEndpoint = hasTls ? await freeEndpoint() : endpoint
    const advertisedEndpoint = isOpen ? clientEndpoint : await freeEndpoint()
    const advertisedUrl = `${hasTls ? 'https' : 'http'}://${advertisedEndpoint}`
    const tlsFlags = [
      `--listen-client-urls=${clientUrl},https://${clientEndpoint}`,
      '--client-cert-auth',
      ...serverTlsFlags(serverTlsFiles),
    ]
    await process.start([
      `--initial-cluster=${cluster.initialCluster()}`,
      `--advertise-client-urls=${advertisedUrl}`,
      ...(hasTls ? tlsFlags : []),
    ])
    const connection = await connected(endpoint)
    const id = (await connection.maintenance.status()).header?.member_id ?? ''
    members.push({ name, id, endpoint, clientEndpoint, advertisedUrl, process, connection })
  }
  try {
    await Promise.all(cluster.members.map(start))
    const [m1, m2, m3] = members.sort((a, b) => a.name.localeCompare(b.name))
    if (m1 === undefined || m2 === undefined || m3 === undefined) throw new Error('too few members')
    await makeLeader(members, m1)
    await waitForClusterVersion(members)
    const logIn = async (): Promise<void> => {
      for (const member of members) {
        await member.connection.close()
        member.connection = await connected(member.endpoint, { user: root })
      }
    }
    if (!enablesAuth) {
      await addRoot(m1.connection)
      if (login !== noLogin) {
        await m1.connection.auth.authEnable()
        await logIn()
      }
    }
    return { all: [m1, m2, m3], cluster, logIn, [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}

const freeEndpoint = async (): Promise<string> => `127.0.0.1:${await freePorts(1)}`

async function addRoot({ auth }: Connection): Promise<void> {
  await auth.userAdd(root)
  await auth.roleAdd({ name: 'root' })
  await auth.userGrantRole({ user: root.name, role: 'root' })
}

/** Waits until the members reject every token that they have issued so far. */
export async function waitForTokenExpiry({ connection, endpoint }: Member): Promise<void> {
  const { token } = await connection.auth.authenticate(root)
  await using probe = await connected(endpoint, { token })
  await eventually('the expiry of a token', () =>
    probe.kv.range({ key: Buffer.from('k'), serializable: true }).then(
      () => undefined,
      (error) => isAccessRefused(error) || undefined,
    ),
  )
}

export const findLeader = (members: readonly Member[]): Promise<Member> =>
  eventually('a leader that all members agree on', async () => {
    const statuses = await Promise.all(members.map((it) => it.connection.maintenance.status()))
    return members.find(({ id }) => statuses.every(({ leader }) => leader === id))
  })

export async function makeLeader(members: readonly Member[], target: Member): Promise<void> {
  const leader = await findLeader(members)
  if (leader === target) return
  await leader.connection.maintenance.moveLeader({ targetID: target.id })
  await findLeader(members)
}

/** Until the members have agreed on a version, they reject requests that 3.0 did not have. */
async function waitForClusterVersion(members: readonly Member[]): Promise<void> {
  for (const { endpoint } of members) {
    await eventually('the version of the cluster', async () => {
      const versions = await (await fetch(`http://${endpoint}/version`)).text()
      return /"etcdcluster":"3\.[1-9]/.test(versions) || undefined
    })
  }
}

/** Returns `key=value` for every key, except those in which agents keep their position. */
export async function readKeys({ kv }: Connection): Promise<string[]> {
  const { kvs } = await kv.range({ key: Buffer.of(0), range_end: Buffer.of(0) })
  return kvs
    .filter(({ key }) => !key.includes('.tsctl'))
    .map(({ key, value, version, lease }) => {
      const text = value.length > 100 ? `${value.length} bytes` : value
      return `${key}=${text}, version ${version}${lease === '0' ? '' : ', leased'}`
    })
}

/** Returns what commands can change on a member. */
export async function readState({ connection }: Member) {
  const { lease, cluster, maintenance, auth } = connection
  // This read is linearizable, so the later ones see everything that was committed before it.
  const keys = await readKeys(connection)
  const [{ leases }, { members }, { alarms }, { users }, { roles }] = await Promise.all([
    lease.leaseLeases(),
    cluster.memberList({}),
    maintenance.alarm({}),
    auth.userList(),
    auth.roleList(),
  ])
  const describeUser = async (name: string) => `${name}: ${(await auth.userGet({ name })).roles}`
  const describeRole = async (role: string) => {
    const { perm } = await auth.roleGet({ role })
    return `${role}: ${perm.map(({ permType, key }) => `${permType} ${key}`)}`
  }
  return {
    keys,
    leaseCount: leases.length,
    members: members.map(({ name, isLearner }) => `${name}${isLearner ? ' (learner)' : ''}`).sort(),
    alarms: alarms.map(({ alarm }) => alarm),
    users: await Promise.all(users.map(describeUser)),
    roles: await Promise.all(roles.map(describeRole)),
  }
}
