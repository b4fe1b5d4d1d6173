// This module reads the alarms of a cluster for `top`.

import type { Connection } from '../../../connection/connect.js'
import { writeBlockersOf } from '../../../connection/diagnosis/cluster-health.js'
import { AlarmRequest_AlarmAction, AlarmType } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'

/** NOSPACE and CORRUPT, and `diskFull` or `memoryFull` if the queried member reports that. */
export type Alarms = readonly string[]

/**
 * Returns undefined if the alarms cannot be read. A member serves its status from memory, even
 * without a leader. The list of alarms goes through the log, so it is only the fallback for the
 * versions of etcd that show the status to root alone.
 */
export async function readAlarms(
  { maintenance }: Connection,
  options: { deadlineMs: number },
): Promise<Alarms | undefined> {
  try {
    return writeBlockersOf(await maintenance.status(options))
  } catch (error) {
    if (!(error instanceof EtcdError && error.code === 'permissionDenied')) return undefined
    const response = await maintenance
      .alarm({ action: AlarmRequest_AlarmAction.GET }, options)
      .catch(() => undefined)
    return response?.alarms.map(({ alarm }) =>
      alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE',
    )
  }
}
