// This module parses a watch event directly from the bytes of its protobuf `Event` and without
// copying them, into its fields or into a `Change` (one put or deletion of a key).
import { type Change, type EventView, KeyValueView } from './key-value-view.js'
import { readVarint } from './varint.js'
import { type FieldSpan, locateField } from './wire.js'

export const eventTag = { type: 0x08, kv: 0x12, previous: 0x1a } as const
const deleteEventType = 1

/**
 * Parses the encoded `Event` that lies between the offsets `from` and `to` of `message`.
 * @throws InvalidDataError if the bytes are not a valid `Event`.
 */
export function parseEvent(message: Buffer, from: number, to: number): EventView {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let type = 0
  let kv: KeyValueView | undefined
  let previous: KeyValueView | undefined
  for (let at = from; at < to; at = field.to) {
    locateField(message, at, to, field)
    if (field.tag === eventTag.type) type = readVarint(message, field.from, field.to)
    else if (field.tag === eventTag.kv) kv = new KeyValueView(message, field.from, field.to)
    else if (field.tag === eventTag.previous)
      previous = new KeyValueView(message, field.from, field.to)
  }
  // The cast is that of the generated codec, which also keeps a type that it does not know.
  return { type: type as EventView['type'], kv, prev_kv: previous }
}

/** Like `parseEvent()`, but returns the event as a `Change`. */
export function parseChange(message: Buffer, from: number, to: number): Change {
  const {
    type,
    kv = new KeyValueView(message, from, from),
    prev_kv,
  } = parseEvent(message, from, to)
  return new EventChange(type === deleteEventType, kv, prev_kv)
}

class EventChange implements Change {
  readonly isDeletion: boolean
  readonly pair: KeyValueView
  readonly previous: KeyValueView | undefined
  #revision = 0

  constructor(isDeletion: boolean, kv: KeyValueView, previous: KeyValueView | undefined) {
    this.isDeletion = isDeletion
    this.pair = kv
    this.previous = previous
  }

  /** The revision is decoded at its first use. Each layer of a reader of changes tests it. */
  get revision(): number {
    this.#revision ||= this.pair.modRevision
    return this.#revision
  }
}
