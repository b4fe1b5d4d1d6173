// `DestinationWatch` detects writes of other clients to the copy: every change must have the
// revision of one of the agent's transactions. An event can arrive before the response that tells
// the agent that revision, so events are judged only while no transaction is in flight.
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { foreignWriteError } from '../mirror.js'
import type { SessionScope } from './session-scope.js'

/** A transaction that deletes only missing keys has no event, so old revisions must be dropped. */
const maxOwnRevisions = 10_000

export class DestinationWatch {
  readonly #scope: SessionScope
  /** One changed key for each revision that has not been judged. */
  readonly #changedKeys = new Map<number, Buffer>()
  #ownRevisions: number[] = []
  #isPaused = true
  #checkedRevision = 0

  constructor(scope: SessionScope) {
    this.#scope = scope
  }

  /** No other client has changed the copy between the start of the checks and this revision. */
  get checkedRevision(): number {
    return this.#checkedRevision
  }

  async open(): Promise<void> {
    await this.#scope.watch('destination', {}, (response) => this.#receive(response))
  }

  /** Starts to check the changes after a revision. The watch must have been open by then. */
  checkAfter(revision: number): void {
    this.#checkedRevision = revision
    this.resume(undefined)
  }

  pause(): void {
    this.#isPaused = true
  }

  /** `ownRevision` is the revision of the agent's transaction, unless that was rejected. */
  resume(ownRevision: number | undefined): void {
    if (ownRevision !== undefined) this.#ownRevisions.push(ownRevision)
    if (this.#ownRevisions.length > maxOwnRevisions) this.#ownRevisions.shift()
    this.#isPaused = false
    this.#judge()
  }

  /** Waits until the changes of a revision, and therefore all earlier ones, have been checked. */
  waitFor(revision: number): Promise<void> {
    return this.#scope.waitForWatch('destination', () => this.#checkedRevision >= revision)
  }

  #receive({ events }: WatchResponse): void {
    const { destination } = this.#scope.mirror
    // Most responses have one revision, for which one key is enough.
    const isOneRevision = events[0]?.kv?.mod_revision === events.at(-1)?.kv?.mod_revision
    for (const { kv } of events) {
      if (kv === undefined || !destination.includes(kv.key)) continue
      this.#changedKeys.set(Number(kv.mod_revision), Buffer.from(kv.key))
      if (isOneRevision) break
    }
    if (!this.#isPaused) this.#judge()
  }

  #judge(): void {
    for (const [revision, key] of this.#changedKeys) {
      if (revision <= this.#checkedRevision) continue
      if (!this.#ownRevisions.includes(revision)) throw foreignWriteError(key)
      this.#checkedRevision = revision
      this.#ownRevisions = this.#ownRevisions.filter((own) => own > revision)
    }
    this.#changedKeys.clear()
  }
}
