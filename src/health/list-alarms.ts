// This module requests the list of a cluster's alarms. Unlike a status, the request goes through
// the log, so it needs a leader. Any user may send it, whereas some versions of etcd show their
// status only to root.

import type { Connection } from '../connection/connection.js'
import { AlarmRequest_AlarmAction, AlarmType } from '../protocol/etcd/gen/rpc.js'
import type { Alarm } from './member-status.js'

export async function listAlarms(
  { maintenance }: Connection,
  options: { deadlineMs: number; isRepeatable?: boolean },
): Promise<Alarm[]> {
  const request = { action: AlarmRequest_AlarmAction.GET }
  const { alarms } = await maintenance.alarm(request, { isRepeatable: true, ...options })
  return alarms
    .filter(({ alarm }) => alarm !== AlarmType.NONE)
    .map(({ memberID, alarm }) => ({
      memberId: memberID,
      type: alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE',
    }))
}
