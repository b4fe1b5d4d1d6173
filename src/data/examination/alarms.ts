// This module derives from a stopped member's files which alarms are active after its next start.
import { AlarmRequest_AlarmAction as AlarmAction } from '../../protocol/etcd/gen/rpc.js'
import { Alarms } from '../../storage/apply/alarm.js'
import type { AlarmRecord } from '../../storage/schema.js'
import type { DatabaseInfo, WalInfo } from '../snapshot/checks/examine.js'
import type { MembershipFacts } from './membership.js'

export function examineAlarms(
  database: DatabaseInfo,
  wal: WalInfo,
  { members }: MembershipFacts,
): AlarmRecord[] {
  // The only voter commits all of its entries when it starts.
  const isOnlyVoter = members.every(({ id, isLearner }) => isLearner || id === wal.memberId)
  const commitIndex = isOnlyVoter ? wal.lastIndex : wal.commitIndex
  const alarms = new Alarms()
  alarms.restore(database.alarms)
  for (const { index, request } of wal.alarmRequests) {
    if (index <= database.consistentIndex || index > commitIndex) continue
    const alarm = { memberId: BigInt(request.memberID), alarm: request.alarm }
    if (request.action === AlarmAction.ACTIVATE) alarms.activate(alarm)
    else if (request.action === AlarmAction.DEACTIVATE) alarms.deactivate(alarm)
  }
  return alarms.list()
}
