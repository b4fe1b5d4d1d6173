// This module reads the alarms of a cluster for `top`.

import type { Connection } from '../../../connection/connect.js'
import { listAlarms } from '../../../health/list-alarms.js'
import { alarmsIn, shortageOf } from '../../../health/member-status.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'

/** NOSPACE and CORRUPT, and the shortage that the queried member reports, such as `diskFull`. */
export type Alarms = readonly string[]

/**
 * Returns undefined if the alarms cannot be read. A member serves its status from memory, even
 * without a leader. The list of alarms goes through the log, so it is only the fallback for the
 * versions of etcd that show the status to root alone.
 */
export async function readAlarms(
  connection: Connection,
  options: { deadlineMs: number },
): Promise<Alarms | undefined> {
  try {
    const status = await connection.maintenance.status(options)
    return [alarmsIn(status).map(({ type }) => type), shortageOf(status) ?? []].flat()
  } catch (error) {
    if (!isEtcdError(error, 'permissionDenied')) return undefined
    const alarms = await listAlarms(connection, options).catch(() => undefined)
    return alarms?.map(({ type }) => type)
  }
}
