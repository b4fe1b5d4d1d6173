// This module sends requests to single members of a cluster with explicit tokens, and reads all
// replicated state from them. No call is retried, so a test sees what each member responds.
import { expect } from 'vitest'
import { bytes } from '../../support/bytes.js'
import { type Fields, type Method, TokenClient } from '../../support/clients/token-client.js'
import type { ClusterMember } from '../../support/servers/cluster.js'

export const rootLogin = { name: 'root', password: 'secret' }

export interface Login {
  name: string
  password: string
}

export class MemberClients implements AsyncDisposable {
  readonly #clients = new Map<ClusterMember, TokenClient>()

  constructor(members: readonly ClusterMember[]) {
    for (const member of members) {
      this.#clients.set(member, new TokenClient(Number(member.endpoint.split(':')[1])))
    }
  }

  of(member: ClusterMember): TokenClient {
    const client = this.#clients.get(member)
    if (client === undefined) throw new Error(`${member.name} has no client`)
    return client
  }

  /** Logs in on one member, and returns the token when all members have applied the login. */
  async logIn(member: ClusterMember, login: Login): Promise<string> {
    const { token } = await this.of(member).call('Authenticate', login)
    await this.catchUp()
    return token
  }

  /** Waits until all members are up to date. A read does so before it checks the permission. */
  async catchUp(): Promise<void> {
    await this.outcomes('Range', { key: bytes('any') })
  }

  /** Makes the same call on every member. */
  outcomes<M extends Method>(method: M, fields: Fields<M>, token?: string): Promise<string[]> {
    const clients = [...this.#clients.values()]
    return Promise.all(clients.map((client) => client.outcome(method, fields, token)))
  }

  /** Checks that all members have the same state, and returns it. */
  async expectSameState(token: string, logins: readonly Login[]) {
    await this.catchUp()
    const clients = [...this.#clients.values()]
    const [first, ...others] = await Promise.all(
      clients.map((client) => readState(client, token, logins)),
    )
    if (first === undefined) throw new Error('the cluster has no members')
    for (const other of others) expect(other).toEqual(first)
    return first
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) await client[Symbol.asyncDispose]()
  }
}

async function readState(client: TokenClient, token: string, logins: readonly Login[]) {
  const call = <M extends Method>(method: M, fields: Fields<M>) =>
    client.call(method, fields, token)
  const { header, kvs } = await call('Range', { key: bytes('\0'), range_end: bytes('\0') })
  const { hash, compact_revision: compactRevision } = await call('HashKV', {})
  const { leases } = await call('LeaseLeases', {})
  const { users } = await call('UserList', {})
  const { roles } = await call('RoleList', {})
  const { alarms } = await call('Alarm', {})
  const { members } = await call('MemberList', {})
  const accepted: string[] = []
  for (const login of logins) {
    const isAccepted = (await client.outcome('Authenticate', login)) === 'ok'
    if (isAccepted) accepted.push(`${login.name}:${login.password}`)
  }
  return {
    revision: header?.revision,
    keys: kvs.map(({ key }) => String(key)),
    kvs,
    hash,
    compactRevision,
    leases: leases.map(({ ID }) => ID).sort(),
    users: await Promise.all(
      users.map(async (name) => [name, (await call('UserGet', { name })).roles]),
    ),
    roles: await Promise.all(
      roles.map(async (role) => [role, (await call('RoleGet', { role })).perm]),
    ),
    alarms: alarms.map(({ memberID, alarm }) => `${memberID} ${alarm}`).sort(),
    members,
    accepted,
  }
}
