// This module reads and changes the data of `fillEverything()` after its directory has moved to
// another server.
import type { Connection } from '../../src/connection/connect.js'
import { connected } from '../support/clients/connecting.js'
import { credentials, readWholeState, type WholeState } from './whole-state.js'

export async function asRoot<T>(
  endpoint: string,
  work: (to: Connection) => Promise<T>,
): Promise<T> {
  await using connection = await connected(endpoint, { user: credentials })
  return await work(connection)
}

export const stateOf = (endpoint: string): Promise<WholeState> =>
  asRoot(endpoint, (connection) => readWholeState(connection, { revisionsMax: 3, isHashed: true }))

export async function changeMore({ kv, lease, auth }: Connection): Promise<void> {
  await kv.put({ key: Buffer.from('more'), value: Buffer.from('1') })
  await kv.deleteRange({ key: Buffer.from('writer/1/'), range_end: Buffer.from('writer/2/') })
  await lease.leaseRevoke({ ID: '-5' })
  await lease.leaseGrant({ ID: '99', TTL: '9000' })
  await auth.userAdd({ name: 'later', password: 'x' })
}
