// This module makes the events of kine equal to those of etcd. kine ignores the filters of a watch
// and always sends the previous value, and its older releases send the value of a deleted key.

import { Event, Event_EventType, KeyValue } from '../../protocol/etcd/gen/kv.js'
import { LazyEvent } from '../../protocol/etcd/watch-response.js'
import type { WatchCreate } from '../connection.js'

export function correctKineEvents(events: readonly Event[], request: WatchCreate): Event[] {
  // The filters NOPUT and NODELETE have the numbers of the types that they exclude.
  const excludedTypes: readonly number[] = request.filters ?? []
  return events.flatMap((event) => {
    const { type, kv, prev_kv } = event
    if (excludedTypes.includes(type)) return []
    const tombstone = kv && KeyValue.fromPartial({ key: kv.key, mod_revision: kv.mod_revision })
    const corrected = {
      type,
      kv: type === Event_EventType.DELETE ? tombstone : kv,
      prev_kv: request.prev_kv ? prev_kv : undefined,
    }
    if (!(event instanceof LazyEvent)) return corrected
    const message = Buffer.from(Event.encode(corrected).finish())
    return new LazyEvent(message, 0, message.length)
  })
}
