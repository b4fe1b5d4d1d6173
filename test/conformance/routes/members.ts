// This module starts the three members on which a scenario runs, and reads their state over
// connections that bypass the route. m1 is the leader.
import type { Connection } from '../../../src/connection/connect.js'
import { connected } from '../../connection/connecting.js'
import {
  type ClusterMember,
  eventually,
  longElectionTimeoutFlag,
  type ProcessCluster,
  type Program,
  waitForLeader,
} from '../../support/cluster.js'
import { createEmbeddedCluster } from '../../support/embedded-cluster.js'
import { freePorts } from '../../support/free-ports.js'

export interface Member {
  readonly name: string
  /** The decimal ID, as in API messages. */
  readonly id: string
  /** The address at which the member listens. */
  readonly endpoint: string
  readonly advertisedUrl: string
  readonly process: ClusterMember
  connection: Connection
}

export interface Members extends AsyncDisposable {
  readonly all: readonly [Member, Member, Member]
  readonly cluster: ProcessCluster
  /** Makes the connections log in as root, which they need once authentication is enabled. */
  logIn(password: string): Promise<void>
}

/** The strict check would reject changes of the membership for the first five seconds. */
const flags = ['--strict-reconfig-check=false']

/** An embedded member counts a stall of the machine as one tick, so it can elect quickly. */
const timingFlags = {
  bundledFlags: ['--heartbeat-interval=50', '--election-timeout=500'],
  etcdFlags: [longElectionTimeoutFlag, '--unsafe-no-fsync'],
}

export async function startMembers(options: {
  server: Program
  isOpen: boolean
}): Promise<Members> {
  const { server, isOpen } = options
  const programs = [server, server, server]
  const cluster = await createEmbeddedCluster({ programs, flags, ...timingFlags })
  const members: Member[] = []
  async function close(): Promise<void> {
    await Promise.all(members.map(({ connection }) => connection.close()))
    await cluster[Symbol.asyncDispose]()
  }
  async function start(process: ClusterMember): Promise<void> {
    const { name, endpoint, clientUrl } = process
    const advertisedUrl = isOpen ? clientUrl : `http://127.0.0.1:${await freePorts(1)}`
    await process.start([
      `--initial-cluster=${cluster.initialCluster()}`,
      `--advertise-client-urls=${advertisedUrl}`,
    ])
    const connection = await connected(endpoint)
    const id = (await connection.maintenance.status()).header?.member_id ?? ''
    members.push({ name, id, endpoint, advertisedUrl, process, connection })
  }
  try {
    await Promise.all(cluster.members.map(start))
    const [m1, m2, m3] = members.sort((a, b) => a.name.localeCompare(b.name))
    if (m1 === undefined || m2 === undefined || m3 === undefined) throw new Error('too few members')
    await makeLeader(members, m1)
    await waitForClusterVersion(members)
    const logIn = async (password: string): Promise<void> => {
      const user = { name: 'root', password }
      for (const member of members) {
        await member.connection.close()
        member.connection = await connected(member.endpoint, { user })
      }
    }
    return { all: [m1, m2, m3], cluster, logIn, [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}

export async function findLeader(members: readonly Member[]): Promise<Member | undefined> {
  const leader = await waitForLeader(members.map(({ process }) => process))
  return members.find(({ process }) => process === leader)
}

export async function makeLeader(members: readonly Member[], target: Member): Promise<void> {
  const leader = await findLeader(members)
  if (leader === target) return
  await leader?.connection.maintenance.moveLeader({ targetID: target.id })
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
