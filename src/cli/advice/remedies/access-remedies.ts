// This module fits the remedies for errors about users and roles to the rejected request.

import {
  AuthRoleAddRequest,
  AuthRoleGetRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
} from '../../../protocol/etcd/gen/rpc.js'
import { describeRange, rangeArgs } from '../../runtime/suggested/range-notation.js'
import type { Failure, Refinement } from './remedy.js'

export const suggestPasswd: Refinement = ({ call, format }) => {
  if (call?.method !== 'UserAdd') return undefined
  const { name, options } = AuthUserAddRequest.decode(call.request)
  return options?.no_password
    ? { text: 'the user is unchanged; to see its roles', command: format(['user', 'get'], [name]) }
    : {
        text: 'the user is unchanged; to replace its password',
        command: format(['user', 'passwd'], [name]),
      }
}

export const suggestUserAdd: Refinement = async ({ call, ctx, callOptions, format }) => {
  if (call?.method !== 'UserGrantRole') return undefined
  const { user, role } = AuthUserGrantRoleRequest.decode(call.request)
  const { auth } = await ctx.connect()
  const [{ users }, { roles }] = await Promise.all([
    auth.userList(callOptions),
    auth.roleList(callOptions),
  ])
  if (users.includes(role) && roles.includes(user)) {
    const text = `the user comes first; to grant the role ${user} to the user ${role}`
    return { text, command: format(['user', 'grant-role'], [role, user]) }
  }
  return {
    text: 'check the name, or first create the user',
    command: format(['user', 'add'], [user]),
  }
}

export const suggestRoleGet: Refinement = ({ call, format }) => {
  if (call?.method !== 'RoleAdd') return undefined
  const { name } = AuthRoleAddRequest.decode(call.request)
  const text = 'the role is unchanged; to see its permissions'
  return { text, command: format(['role', 'get'], [name]) }
}

export const suggestRoleAdd: Refinement = ({ call, format }) => {
  if (call?.method === 'RoleGet' && AuthRoleGetRequest.decode(call.request).role === 'root') {
    const text = 'the role root allows everything, but it can be shown only after it is created'
    return { text, command: format(['role', 'add'], ['root']) }
  }
  const role = grantedRoleOf(call)
  if (!role) return undefined
  return {
    text: 'check the name, or first create the role',
    command: format(['role', 'add'], [role]),
  }
}

function grantedRoleOf(call: Failure['call']): string | undefined {
  if (call?.method === 'UserGrantRole') return AuthUserGrantRoleRequest.decode(call.request).role
  if (call?.method !== 'RoleGrantPermission') return undefined
  return AuthRoleGrantPermissionRequest.decode(call.request).name
}

export const findRolesOfUser: Refinement = async ({ call, ctx, callOptions }) => {
  if (call?.method !== 'UserRevokeRole') return undefined
  const { name } = AuthUserRevokeRoleRequest.decode(call.request)
  const { roles } = await (await ctx.connect()).auth.userGet({ name }, callOptions)
  const what = roles.length === 1 ? 'the role' : 'the roles'
  return {
    text: `user ${name} has ${roles.length === 0 ? 'no role' : `${what} ${roles.join(', ')}`}`,
  }
}

export const findGrantedRange: Refinement = async ({ call, ctx, callOptions, format }) => {
  if (call?.method !== 'RoleRevokePermission') return undefined
  const { role, key } = AuthRoleRevokePermissionRequest.decode(call.request)
  const { perm } = await (await ctx.connect()).auth.roleGet({ role }, callOptions)
  if (perm.length === 0) return { text: `role ${role} has no permissions` }
  const [match, ...others] = perm.filter((it) => it.key.equals(key))
  if (match === undefined || others.length > 0) {
    const text = 'a permission is revoked only as a whole, with the keys that it was granted for'
    return { text: `${text}; to see them`, command: format(['role', 'get'], [role]) }
  }
  return {
    text: `role ${role} has a permission for ${describeRange(match)} instead; to revoke that`,
    command: format(rangeArgs(['role', 'revoke-permission'], [role], match)),
  }
}

export const explainInvalidRange: Refinement = ({ call }) =>
  call?.method === 'RoleGrantPermission'
    ? { text: 'the end of a range must sort after its key; for the keys under one, use --prefix' }
    : undefined
