// `Alarms` holds the active alarms of the cluster, which are raised and cleared through the Raft
// log. An active alarm makes every member reject requests: NOSPACE rejects those that grow the
// store, and CORRUPT rejects all that modify it.
import { AlarmType } from '../../protocol/etcd/gen/rpc.js'
import { type AlarmRecord, encodeAlarmKey } from '../schema.js'

export class Alarms {
  readonly #active = new Map<string, AlarmRecord>()

  restore(alarms: Iterable<AlarmRecord>): void {
    this.#active.clear()
    for (const alarm of alarms) this.#active.set(mapKey(alarm), alarm)
  }

  isActive(type: AlarmType): boolean {
    for (const { alarm } of this.#active.values()) if (alarm === type) return true
    return false
  }

  /**
   * Returns the active alarms of one type, in the order in which the `alarm` bucket stores them.
   * NONE selects all types.
   */
  list(type: AlarmType = AlarmType.NONE): AlarmRecord[] {
    return [...this.#active.values()]
      .filter(({ alarm }) => type === AlarmType.NONE || alarm === type)
      .sort((a, b) => Buffer.compare(encodeAlarmKey(a), encodeAlarmKey(b)))
  }

  /**
   * Raises an alarm and returns it in an array. An alarm of type NONE is ignored, and the array is
   * then empty.
   */
  activate(alarm: AlarmRecord): AlarmRecord[] {
    if (alarm.alarm === AlarmType.NONE) return []
    this.#active.set(mapKey(alarm), alarm)
    return [alarm]
  }

  /**
   * Clears the alarm with exactly this member and type, and returns it in an array. If it was not
   * active, the array is empty.
   */
  deactivate(alarm: AlarmRecord): AlarmRecord[] {
    return this.#active.delete(mapKey(alarm)) ? [alarm] : []
  }
}

function mapKey({ memberId, alarm }: AlarmRecord): string {
  return `${memberId} ${alarm}`
}
