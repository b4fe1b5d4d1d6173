// access.ts: who may do what, and which keys go by themselves: users, roles and leases.

import type { CallOptions } from '../../../connection/calls.js'
import type { Connection } from '../../../connection/connect.js'
import { type Permission, Permission_Type } from '../../../protocol/etcd/gen/auth.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { argument } from '../../framework/argument.js'
import { isOpenEnd, isPrefix, permissionsOf } from '../../output/answer-parts.js'
import { hexId } from '../../output/numbers.js'
import type { Access, Grant, Lease } from './protocol.js'

/** Each user, role and lease is a call of its own. */
const callsMax = 500
const leaseKeysMax = 20

export async function accessOf(connection: Connection, call: CallOptions): Promise<Access> {
  const [rights, leases] = await Promise.all([
    rightsOf(connection, call),
    leasesOf(connection, call),
  ])
  return { ...rights, ...leases, isCut: rights.isCut || leases.isCut }
}

/** It may do everything, and a user can have it although it is in no list of roles. */
const rootRole = {
  name: 'root',
  grants: [{ canRead: true, canWrite: true, range: '', key: '', end: '\0' }],
}

type Rights = Omit<Access, 'leases'>

async function rightsOf({ auth }: Connection, call: CallOptions): Promise<Rights> {
  const nothing = { users: [], roles: [], isCut: false }
  try {
    // etcd 3.4 cannot tell whether authentication is on.
    const status = await auth.authStatus(call).catch((error) => {
      if (error instanceof EtcdError && error.code === 'permissionDenied') throw error
      return undefined
    })
    const [{ users }, { roles }] = await Promise.all([auth.userList(call), auth.roleList(call)])
    const shown = users.slice(0, callsMax)
    const rolesOfUsers = await Promise.all(shown.map((name) => auth.userGet({ name }, call)))
    const grants = await Promise.all(
      roles.slice(0, callsMax).map(async (role) => {
        return permissionsOf(role, await auth.roleGet({ role }, call)).map(grantOf)
      }),
    )
    const named = grants.map((all, at) => ({ name: roles[at] ?? '', grants: all }))
    const isHidden =
      !roles.includes('root') && rolesOfUsers.some((one) => one.roles.includes('root'))
    return {
      isEnabled: status?.enabled,
      problem: undefined,
      users: shown.map((name, at) => ({ name, roles: rolesOfUsers[at]?.roles ?? [] })),
      roles: isHidden ? [...named, rootRole] : named,
      isCut: users.length > callsMax || roles.length > callsMax,
    }
  } catch (error) {
    const isRefused = error instanceof EtcdError && error.code === 'permissionDenied'
    const text = error instanceof Error ? error.message : String(error)
    const problem = isRefused ? 'Only the role root may see what users may do' : text
    return { ...nothing, isEnabled: undefined, problem }
  }
}

function grantOf(permission: Permission): Grant {
  const { key, range_end: end, permType } = permission
  const isAll = isOpenEnd(end) && (key.length === 0 || isOpenEnd(key))
  const [from, to] = [argument(key), argument(end)]
  const open = isOpenEnd(end) ? `${from} and later` : `${from} to ${to}`
  const range = end.length === 0 || isPrefix(permission) ? from : open
  return {
    canRead: permType !== Permission_Type.WRITE,
    canWrite: permType !== Permission_Type.READ,
    range: isAll ? '' : range,
    key: from,
    end: to,
  }
}

async function leasesOf({ lease }: Connection, call: CallOptions) {
  const { leases } = await lease.leaseLeases(call).catch(() => ({ leases: [] }))
  const found = await Promise.all(
    leases.slice(0, callsMax).map(async ({ ID }): Promise<Lease | undefined> => {
      const { TTL, grantedTTL, keys } = await lease.leaseTimeToLive({ ID, keys: true }, call)
      if (Number(TTL) <= 0) return undefined
      return {
        id: hexId(ID),
        secondsLeft: Number(TTL),
        secondsGranted: Number(grantedTTL),
        keys: keys.slice(0, leaseKeysMax).map(argument),
        isCut: keys.length > leaseKeysMax,
      }
    }),
  )
  const alive = found.filter((one) => one !== undefined)
  alive.sort((one, other) => one.secondsLeft - other.secondsLeft)
  return { leases: alive, isCut: leases.length > callsMax }
}
