// change.ts: an event of a watch, read in place from the bytes of its Event.
import { type Change, Pair } from './pair.js'
import { type FieldSpan, fieldAt } from './wire.js'

const eventTag = { type: 0x08, kv: 0x12, previous: 0x1a } as const
const deletion = 1

/** Throws RangeError for bytes that are no Event. */
export function changeIn(message: Buffer, from: number, to: number): Change {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let isDeletion = false
  let pair: Pair | undefined
  let previous: Pair | undefined
  for (let at = from; at < to; at = field.to) {
    fieldAt(message, at, to, field)
    if (field.tag === eventTag.type) isDeletion = message[field.from] === deletion
    else if (field.tag === eventTag.kv) pair = new Pair(message, field.from, field.to)
    else if (field.tag === eventTag.previous) previous = new Pair(message, field.from, field.to)
  }
  return new EventChange(isDeletion, pair ?? new Pair(message, from, from), previous)
}

class EventChange implements Change {
  readonly isDeletion: boolean
  readonly pair: Pair
  readonly previous: Pair | undefined

  constructor(isDeletion: boolean, pair: Pair, previous: Pair | undefined) {
    this.isDeletion = isDeletion
    this.pair = pair
    this.previous = previous
  }

  /** Looked for when it is asked for, as all numbers of the pair. */
  get revision(): number {
    return this.pair.modRevision
  }
}
