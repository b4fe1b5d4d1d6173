// This module disarms alarms. etcd has only a request for one alarm of one member.

import type { Connection } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { AlarmMember } from '../../../protocol/etcd/gen/rpc.js'
import { AlarmRequest_AlarmAction as Action } from '../../../protocol/etcd/gen/rpc_maintenance.js'

/** Returns those of `alarms` that were still active. */
export async function disarmAlarms(
  maintenance: Connection['maintenance'],
  alarms: readonly AlarmMember[],
  budget: () => CallOptions,
): Promise<AlarmMember[]> {
  const disarmed: AlarmMember[] = []
  for (const { memberID, alarm } of alarms) {
    const result = await maintenance.alarm({ action: Action.DEACTIVATE, memberID, alarm }, budget())
    disarmed.push(...result.alarms)
  }
  return disarmed
}
