// This module parses a watch event into a `Change` (one put or deletion of a key), directly from
// the bytes of its protobuf `Event` and without copying them.
import { type Change, KeyValueView } from './key-value-view.js'
import { type FieldSpan, locateField } from './wire.js'

const eventTag = { type: 0x08, kv: 0x12, previous: 0x1a } as const
const deleteEventType = 1

/**
 * Parses the encoded `Event` that lies between the offsets `from` and `to` of `message`.
 * @throws InvalidDataError if the bytes are not a valid `Event`.
 */
export function parseChange(message: Buffer, from: number, to: number): Change {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let isDeletion = false
  let kv: KeyValueView | undefined
  let previous: KeyValueView | undefined
  for (let at = from; at < to; at = field.to) {
    locateField(message, at, to, field)
    if (field.tag === eventTag.type) isDeletion = message[field.from] === deleteEventType
    else if (field.tag === eventTag.kv) kv = new KeyValueView(message, field.from, field.to)
    else if (field.tag === eventTag.previous)
      previous = new KeyValueView(message, field.from, field.to)
  }
  return new EventChange(isDeletion, kv ?? new KeyValueView(message, from, from), previous)
}

class EventChange implements Change {
  readonly isDeletion: boolean
  readonly pair: KeyValueView
  readonly previous: KeyValueView | undefined

  constructor(isDeletion: boolean, kv: KeyValueView, previous: KeyValueView | undefined) {
    this.isDeletion = isDeletion
    this.pair = kv
    this.previous = previous
  }

  /** The revision of the change. Like all numeric fields of `pair`, it is decoded on access. */
  get revision(): number {
    return this.pair.modRevision
  }
}
