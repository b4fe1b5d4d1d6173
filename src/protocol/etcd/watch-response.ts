// This module parses an encoded `WatchResponse` without copying or fully decoding its events, which
// remain views of the message bytes.

import { parseChange, parseEvent } from './change.js'
import { Event, type Event_EventType, KeyValue } from './gen/kv.js'
import { WatchResponse } from './gen/rpc.js'
import type { Change, EncodedEvent, EventView, KeyValueView } from './key-value-view.js'
import { type FieldSpan, locateField } from './wire.js'

const eventsTag = 0x5a

export interface ParsedWatchResponse {
  /** All fields of the response except the events. */
  readonly rest: WatchResponse
  readonly changes: readonly Change[]
}

/**
 * Parses a `WatchResponse` and returns its events as `Change` objects.
 * @throws InvalidDataError if the message is malformed.
 */
export function parseWatchResponse(message: Buffer): ParsedWatchResponse {
  const { rest, events } = splitEvents(message, parseChange)
  return { rest, changes: events }
}

/**
 * A response can have a hundred thousand events. If they were parsed at once, they would take as
 * much memory as the response, and would outlive several garbage collections.
 */
const changesPerBatch = 2000

export interface BatchedWatchResponse extends ParsedWatchResponse {
  /** Returns the same response with its next changes. It is undefined for the last of them. */
  readonly next: (() => BatchedWatchResponse) | undefined
}

/** Like `parseWatchResponse()`, but parses one batch of whole revisions at a time. */
export function parseWatchResponseInBatches(message: Buffer): BatchedWatchResponse {
  const { rest } = splitEvents(message)
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  function parseBatch(from: number): BatchedWatchResponse {
    const changes: Change[] = []
    for (let offset = from; offset < message.length; offset = field.to) {
      locateField(message, offset, message.length, field)
      if (field.tag !== eventsTag) continue
      const change = parseChange(message, field.from, field.to)
      if (changes.length >= changesPerBatch && change.revision !== changes.at(-1)?.revision)
        return { rest: { ...rest, fragment: false }, changes, next: () => parseBatch(offset) }
      changes.push(change)
    }
    return { rest, changes, next: undefined }
  }
  return parseBatch(0)
}

/** Without `parseEvent`, it skips the events. */
function splitEvents<T>(
  message: Buffer,
  parseEvent?: (message: Buffer, from: number, to: number) => T,
) {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const events: T[] = []
  /** The other fields before this offset are decoded in place. Servers send the events last. */
  let eventsFrom = message.length
  const laterFields: Buffer[] = []
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag === eventsTag) {
      if (offset < eventsFrom) eventsFrom = offset
      if (parseEvent) events.push(parseEvent(message, field.from, field.to))
    } else if (offset > eventsFrom) laterFields.push(message.subarray(offset, field.to))
  }
  const rest =
    laterFields.length === 0
      ? WatchResponse.decode(message, eventsFrom)
      : WatchResponse.decode(Buffer.concat([message.subarray(0, eventsFrom), ...laterFields]))
  return { rest, events }
}

/** A protobuf `Event` that is decoded only when one of its properties is read. */
export class LazyEvent implements EncodedEvent {
  readonly #message: Buffer
  readonly #from: number
  readonly #to: number
  /** Only the last event of a message keeps its view, because a watch reads that one repeatedly. */
  #view: EventView | undefined

  constructor(message: Buffer, from: number, to: number) {
    this.#message = message
    this.#from = from
    this.#to = to
  }

  /**
   * The event as a `Change`. It is parsed on every access, because caching it for thousands of
   * events would put pressure on the garbage collector.
   */
  get change(): Change {
    return parseChange(this.#message, this.#from, this.#to)
  }

  view(): EventView {
    const view = this.#view ?? parseEvent(this.#message, this.#from, this.#to)
    if (this.#to === this.#message.length) this.#view = view
    return view
  }

  /** Returns the event as a plain object. */
  decode(): Event {
    return Event.decode(this.#message.subarray(this.#from, this.#to))
  }

  get type(): Event_EventType {
    return this.view().type
  }

  get kv(): KeyValue | undefined {
    return decodeKeyValue(this.view().kv)
  }

  get prev_kv(): KeyValue | undefined {
    return decodeKeyValue(this.view().prev_kv)
  }
}

const decodeKeyValue = (kv: KeyValueView | undefined): KeyValue | undefined =>
  kv && KeyValue.decode(kv.bytes.subarray(kv.from, kv.to))

const toLazyEvent = (message: Buffer, from: number, to: number): LazyEvent =>
  new LazyEvent(message, from, to)

/** Decodes a `WatchResponse` whose events are `LazyEvent` objects. */
export function decodeLazyWatchResponse(message: Buffer): WatchResponse {
  const { rest, events } = splitEvents(message, toLazyEvent)
  rest.events = events
  return rest
}
