// This simulated client watches one key or all keys. When its member crashes or stays silent for a
// while, it moves to another member and resumes after the last revision that it received. It checks
// that every event arrives once, in order and in whole revisions. Only a compaction may skip
// events, and the server must then report where to resume.
import assert from 'node:assert/strict'
import { type Event, Event_EventType } from '../../src/protocol/etcd/gen/kv.js'
import { WatchRequest, WatchResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { callStream } from './calls.js'
import type { RunningMember, SimulatedMember } from './simulated-member.js'
import type { VirtualTime } from './virtual-time.js'
import type { WatchedEvent, WatchLog } from './watch-log.js'

type RandomNumber = (limit: number) => number

export interface WatcherDeps {
  name: string
  time: VirtualTime
  random: RandomNumber
  log: WatchLog
  /** The key to watch, or undefined for all keys. */
  key: string | undefined
  members(): readonly SimulatedMember[]
  note(line: () => string): void
}

/** The watcher moves to another member after a silence of this length, or up to twice as long. */
const idleTimeoutMs = 1_500
/** The times spent processing a response: usually none, occasionally long. */
const workMs = [0, 0, 0, 5, 50, 1_000]

/** An empty store is at revision 1, so the first change has revision 2. */
const firstRevision = 2

const all = Buffer.alloc(1)

export class Watcher {
  readonly #deps: WatcherDeps
  /** The next expected revision. All earlier ones have been received. */
  #next = firstRevision
  /** The revision ranges that were missed because of compactions. */
  readonly #gaps: { from: number; to: number }[] = []
  readonly #received: WatchedEvent[] = []
  readonly counts = { events: 0, resumed: 0, compacted: 0 }

  constructor(deps: WatcherDeps) {
    this.#deps = deps
  }

  start(): void {
    const { time, random } = this.#deps
    time.after(random(100), () => this.#open())
  }

  /** Returns whether all events up to `revision` have been received. */
  isCurrent(revision: number): boolean {
    const { key, log } = this.#deps
    if (key === undefined) return this.#next > revision
    return this.#missing(log.eventsOfKey(key)).length === 0
  }

  #missing(events: readonly WatchedEvent[]): WatchedEvent[] {
    const received = new Set(this.#received.map(({ revision }) => revision))
    return events.filter(({ revision }) => !received.has(revision) && !this.#isInGap(revision))
  }

  #isInGap(revision: number): boolean {
    return this.#gaps.some(({ from, to }) => from <= revision && revision <= to)
  }

  #open(): void {
    const { members, random, note, name, time } = this.#deps
    const up = members().flatMap(({ running }) => running ?? [])
    const running = up[random(up.length)]
    if (running === undefined) {
      this.start()
      return
    }
    note(() => `${name} watches from ${this.#next} at ${running.service.memberId}`)
    const hangUp = new AbortController()
    const stream = { running, hangUp, isOver: false, heardMs: time.now }
    const end = (): void => this.#end(stream)
    running.life.onEnd(end)
    this.#scheduleIdleCheck(stream)
    callStream(running.service, 'Watch/Watch', {
      request: this.#request(),
      halfCloses: false,
      signal: hangUp.signal,
      onMessage: (message) => this.#receive(stream, message),
    }).then(
      () => running.life.after(1, end),
      () => running.life.after(1, end),
    )
  }

  #request(): Uint8Array {
    const { key } = this.#deps
    const range = key === undefined ? { key: all, range_end: all } : { key: Buffer.from(key) }
    return WatchRequest.encode(
      WatchRequest.fromPartial({
        create_request: { ...range, start_revision: String(this.#next) },
      }),
    ).finish()
  }

  /**
   * Ends a stream that has been silent for too long, because another member may be further ahead.
   */
  #scheduleIdleCheck(stream: Stream): void {
    const { time, random } = this.#deps
    time.after(idleTimeoutMs + random(idleTimeoutMs), () => {
      if (stream.isOver) return
      if (time.now - stream.heardMs >= idleTimeoutMs) this.#end(stream)
      else this.#scheduleIdleCheck(stream)
    })
  }

  #end(stream: Stream): void {
    if (stream.isOver) return
    stream.isOver = true
    stream.hangUp.abort()
    this.counts.resumed++
    this.start()
  }

  /** Processes a message after a delay, during which the member sends nothing more. */
  #receive(stream: Stream, message: Buffer): Promise<void> {
    const { random, time } = this.#deps
    const delayMs = 1 + random(3) + (workMs[random(workMs.length)] ?? 0)
    return new Promise((resolve) => {
      stream.running.life.after(delayMs, () => {
        if (stream.isOver) return
        stream.heardMs = time.now
        this.#onResponse(stream, WatchResponse.decode(message))
        resolve()
      })
    })
  }

  #onResponse(stream: Stream, { canceled, compact_revision, events }: WatchResponse): void {
    const { name, note } = this.#deps
    const compacted = Number(compact_revision)
    if (compacted > 0) {
      assert(compacted > this.#next, `${name} is refused ${this.#next}, compacted at ${compacted}`)
      note(() => `${name} missed what was before ${compacted}`)
      this.#gaps.push({ from: this.#next, to: compacted - 1 })
      this.#next = compacted
      this.counts.compacted++
    }
    if (canceled) this.#end(stream)
    else this.#onEvents(events.map(toWatchedEvent))
  }

  #onEvents(events: readonly WatchedEvent[]): void {
    const { key, log, name } = this.#deps
    this.counts.events += events.length
    for (const [revision, revisionEvents] of groupByRevision(events)) {
      const isNext = key === undefined ? revision === this.#next : revision >= this.#next
      assert(isNext, `${name} received revision ${revision} but expected ${this.#next}`)
      this.#next = revision + 1
      if (key === undefined) log.recordRevision(revision, revisionEvents, name)
      else for (const event of revisionEvents) this.#onEvent(event)
    }
  }

  #onEvent(event: WatchedEvent): void {
    const { log, name } = this.#deps
    this.#received.push(event)
    log.recordKeyEvent(event, name)
  }
}

interface Stream {
  readonly running: RunningMember
  readonly hangUp: AbortController
  heardMs: number
  isOver: boolean
}

function toWatchedEvent({ type, kv }: Event): WatchedEvent {
  const key = kv?.key.toString() ?? ''
  const value = type === Event_EventType.DELETE ? undefined : kv?.value.toString()
  const revision = Number(kv?.mod_revision)
  const rest = `${kv?.create_revision} ${kv?.version} ${kv?.lease}`
  return { key, value, revision, text: `${revision} ${key} ${value} ${rest}` }
}

/** Groups consecutive events by revision. A revision that is delivered twice appears twice. */
function groupByRevision(events: readonly WatchedEvent[]): [number, WatchedEvent[]][] {
  const groups: [number, WatchedEvent[]][] = []
  for (const event of events) {
    const last = groups.at(-1)
    if (last?.[0] === event.revision) last[1].push(event)
    else groups.push([event.revision, [event]])
  }
  return groups
}
