// watch-answer.ts: an answer of a watch with its events read in place, as pair.ts reads keys.

import { changeIn } from './change.js'
import { type Event, Event_EventType, KeyValue } from './gen/kv.js'
import { WatchResponse } from './gen/rpc.js'
import type { Change, Pair } from './pair.js'
import { type FieldSpan, fieldAt } from './wire.js'

const eventsTag = 0x5a

export interface WatchAnswer {
  /** Everything but the events. */
  readonly rest: WatchResponse
  readonly changes: readonly Change[]
}

/** Throws RangeError on a damaged message. */
export function watchAnswer(message: Buffer): WatchAnswer {
  const { rest, events } = eventsIn(message, changeIn)
  return { rest, changes: events }
}

function eventsIn<T>(message: Buffer, eventIn: (message: Buffer, from: number, to: number) => T) {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const others: Buffer[] = []
  const events: T[] = []
  for (let at = 0; at < message.length; at = field.to) {
    fieldAt(message, at, message.length, field)
    if (field.tag === eventsTag) events.push(eventIn(message, field.from, field.to))
    else others.push(message.subarray(at, field.to))
  }
  return { rest: WatchResponse.decode(Buffer.concat(others)), events }
}

/** An event as messages have it, which is read only where somebody looks at it. */
export class LateEvent implements Event {
  readonly #message: Buffer
  readonly #from: number
  readonly #to: number

  constructor(message: Buffer, from: number, to: number) {
    this.#message = message
    this.#from = from
    this.#to = to
  }

  /** Read anew each time: thousands of them would be a load for the garbage collection. */
  get change(): Change {
    return changeIn(this.#message, this.#from, this.#to)
  }

  get type(): Event_EventType {
    return this.change.isDeletion ? Event_EventType.DELETE : Event_EventType.PUT
  }

  get kv(): KeyValue {
    return decoded(this.change.pair)
  }

  get prev_kv(): KeyValue | undefined {
    return this.change.previous && decoded(this.change.previous)
  }
}

const decoded = ({ bytes, from, to }: Pair): KeyValue => KeyValue.decode(bytes.subarray(from, to))

/** The answer as a message, with a LateEvent for each event. */
export function lateWatchResponse(message: Buffer): WatchResponse {
  const { rest, events } = eventsIn(message, (...at) => new LateEvent(...at))
  return { ...rest, events }
}
