// `WatchLog` records the events that simulated watchers received and checks that they agree with
// each other and with the acknowledged writes. A watcher of all keys sees every revision, except
// those that were compacted before it reached them.
import assert from 'node:assert/strict'
import type { AcknowledgedWrite } from './history.js'

export interface WatchedEvent {
  key: string
  /** Undefined if the key was deleted. */
  value: string | undefined
  revision: number
  /** All fields of the event as text, for comparison. */
  text: string
}

export class WatchLog {
  /** The events of each revision, as first received by a watcher of all keys. */
  readonly #events = new Map<number, readonly WatchedEvent[]>()
  /** Events keyed by `key revision`, as first received by a single-key watcher. */
  readonly #singleKeyEvents = new Map<string, WatchedEvent>()

  /** Records all events of a revision, as received by a watcher of all keys. */
  recordRevision(revision: number, events: readonly WatchedEvent[], watcherName: string): void {
    const known = this.#events.get(revision)
    if (known === undefined) this.#events.set(revision, events)
    else
      assert.equal(
        formatEvents(events),
        formatEvents(known),
        `${watcherName} received different events`,
      )
  }

  /** Records an event received by a single-key watcher. */
  recordKeyEvent(event: WatchedEvent, watcherName: string): void {
    const name = `${event.key} ${event.revision}`
    const known = this.#singleKeyEvents.get(name)
    if (known === undefined) this.#singleKeyEvents.set(name, event)
    else assert.equal(event.text, known.text, `${watcherName} received different events`)
  }

  /** Returns the events of `key` that watchers of all keys have received. */
  eventsOfKey(key: string): WatchedEvent[] {
    return [...this.#events.values()].flat().filter((event) => event.key === key)
  }

  /** Asserts that the acknowledged writes and the events of all watchers are consistent. */
  check(acknowledged: readonly AcknowledgedWrite[]): void {
    for (const { key, value, revision } of acknowledged) {
      const events = this.#events.get(revision)
      if (events === undefined) continue
      const match = events.find((event) => event.key === key)
      assert(
        match !== undefined && match.value === value,
        `${key} became ${value} at ${revision}, watchers received ${formatEvents(events)}`,
      )
    }
    for (const event of this.#singleKeyEvents.values()) {
      const all = this.#events.get(event.revision)
      if (all === undefined) continue
      const match = all.find(({ key }) => key === event.key)
      assert.equal(
        event.text,
        match?.text,
        'single-key and all-key watchers received different events',
      )
    }
  }
}

const formatEvents = (events: readonly WatchedEvent[]): string =>
  events.map(({ text }) => text).join(', ')
