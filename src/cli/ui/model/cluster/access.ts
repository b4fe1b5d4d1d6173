// This module loads what the UIs' access view shows about a cluster: its users, its roles with
// their permissions, and its leases with their keys.

import type { Connection } from '../../../../connection/connect.js'
import type { CallOptions } from '../../../../connection/contracts/calls.js'
import { effectiveRoles } from '../../../../data/access/access-state.js'
import { errorMessage } from '../../../../platform/error-message.js'
import { type Permission, Permission_Type } from '../../../../protocol/etcd/gen/auth.js'
import { hexId } from '../../../../protocol/etcd/ids.js'
import { isOpenEnd } from '../../../../protocol/etcd/key-order.js'
import { isEtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import { bytesToArg } from '../../../framework/arguments/argument.js'
import { isPrefixPermission } from '../../../output/formats/response-text.js'
import type { AccessOverview, Grant, LeaseSummary } from '../protocol.js'

/** The maximum number of users, of roles and of leases to load. Each one takes a separate RPC. */
const maxItems = 500
const maxKeysPerLease = 20

/**
 * Loads users, roles and leases. A failure to read users or roles is reported in `problem` instead
 * of being thrown.
 */
export async function loadAccessOverview(
  connection: Connection,
  callOptions: CallOptions,
): Promise<AccessOverview> {
  const [authOverview, leases] = await Promise.all([
    loadAuthOverview(connection, callOptions),
    loadLeases(connection, callOptions),
  ])
  return { ...authOverview, ...leases, isTruncated: authOverview.isTruncated || leases.isTruncated }
}

type AuthOverview = Omit<AccessOverview, 'leases'>

async function loadAuthOverview(
  { auth }: Connection,
  callOptions: CallOptions,
): Promise<AuthOverview> {
  const emptyOverview = { users: [], roles: [], isTruncated: false }
  try {
    // etcd 3.4 has no AuthStatus RPC, so errors other than a denied permission are ignored and
    // `isEnabled` stays undefined.
    const status = await auth.authStatus(callOptions).catch((error) => {
      if (isEtcdError(error, 'permissionDenied')) throw error
      return undefined
    })
    const [{ users }, { roles }] = await Promise.all([
      auth.userList(callOptions),
      auth.roleList(callOptions),
    ])
    const listedUsers = users.slice(0, maxItems)
    const rolesOfUsers = await Promise.all(
      listedUsers.map((name) => auth.userGet({ name }, callOptions)),
    )
    const stored = await Promise.all(
      roles
        .slice(0, maxItems)
        .map(async (role) => [role, (await auth.roleGet({ role }, callOptions)).perm] as const),
    )
    const grantedRoles = rolesOfUsers.flatMap((user) => user.roles)
    return {
      isEnabled: status?.enabled,
      problem: undefined,
      users: listedUsers.map((name, index) => ({ name, roles: rolesOfUsers[index]?.roles ?? [] })),
      roles: Array.from(effectiveRoles(new Map(stored), grantedRoles), ([name, permissions]) => ({
        name,
        grants: permissions.map(toGrant),
      })),
      isTruncated: users.length > maxItems || roles.length > maxItems,
    }
  } catch (error) {
    const isDenied = isEtcdError(error, 'permissionDenied')
    const message = errorMessage(error)
    const problem = isDenied
      ? 'Viewing users and their permissions requires the root role'
      : message
    return { ...emptyOverview, isEnabled: undefined, problem }
  }
}

function toGrant(permission: Permission): Grant {
  const { key, range_end: end, permType } = permission
  const coversAllKeys = isOpenEnd(end) && (key.length === 0 || isOpenEnd(key))
  const [from, to] = [bytesToArg(key), bytesToArg(end)]
  const intervalText = isOpenEnd(end) ? `${from} and later` : `${from} to ${to}`
  const range = end.length === 0 || isPrefixPermission(permission) ? from : intervalText
  return {
    canRead: permType !== Permission_Type.WRITE,
    canWrite: permType !== Permission_Type.READ,
    range: coversAllKeys ? '' : range,
    key: from,
    end: to,
  }
}

async function loadLeases({ lease }: Connection, callOptions: CallOptions) {
  const { leases } = await lease.leaseLeases(callOptions).catch(() => ({ leases: [] }))
  const summaries = await Promise.all(
    leases.slice(0, maxItems).map(async ({ ID }): Promise<LeaseSummary | undefined> => {
      const { TTL, grantedTTL, keys } = await lease.leaseTimeToLive({ ID, keys: true }, callOptions)
      if (Number(TTL) <= 0) return undefined
      return {
        id: hexId(ID),
        secondsLeft: Number(TTL),
        secondsGranted: Number(grantedTTL),
        keys: keys.slice(0, maxKeysPerLease).map(bytesToArg),
        isTruncated: keys.length > maxKeysPerLease,
      }
    }),
  )
  const activeLeases = summaries.filter((summary) => summary !== undefined)
  activeLeases.sort((summary, other) => summary.secondsLeft - other.secondsLeft)
  return { leases: activeLeases, isTruncated: leases.length > maxItems }
}
