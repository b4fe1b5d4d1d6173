// This module finds keys that a user with limited permissions may read. etcd checks permissions
// before revisions, so even a read that only tests a revision has to name such a key.
import type { CallOptions } from '../../../connection/calls.js'
import type { Connection } from '../../../connection/connection.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { buildPermittedKeys } from '../../../storage/auth/permission-range.js'

/**
 * Returns the ranges that the user's roles allow to read, in key order. Every user may read their
 * own roles, but the name of a user with a certificate or a token is not known: the result is then
 * empty.
 */
export async function fetchPermittedRanges(
  { auth, userName: name }: Pick<Connection, 'auth' | 'userName'>,
  call: CallOptions,
): Promise<readonly KeyRange[]> {
  if (name === undefined) return []
  const { roles } = await auth.userGet({ name }, call)
  const grants = await Promise.all(roles.map((role) => auth.roleGet({ role }, call)))
  return buildPermittedKeys(grants.flatMap(({ perm }) => perm)).read.partsOf(openEnd, openEnd)
}
