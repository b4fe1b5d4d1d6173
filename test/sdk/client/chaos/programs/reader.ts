// A `Reader` follows a ledger's keys with `Etcd.watch()`, and checks every change against the
// ledger. After an error it continues from its position, or lists the keys again if that is gone.
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { type Change, type Etcd, EtcdError } from '../../../../../src/sdk/client/client.js'
import {
  checkDelivery,
  type Delivery,
  formatChange,
  isSameChange,
  type KeyChange,
  positionOf,
} from '../records/history.js'
import type { Ledger } from '../records/ledger.js'
import type { Scene } from '../scene.js'

const restartDelayMs = 100

export class Reader implements AsyncDisposable {
  readonly name: string
  /** The reader awaits this after each change, so a fault can slow it down. */
  pause: Promise<unknown> | undefined
  readonly #scene: Scene
  readonly #ledger: Ledger
  readonly #stop = new AbortController()
  readonly #loop: Promise<void>
  /** The deliveries that have ended with an error and are not checked yet. */
  readonly #ended: Delivery[] = []
  #delivery = createDelivery()
  #position: string | undefined
  #last: KeyChange | undefined

  constructor(name: string, { scene, etcd, ledger }: { scene: Scene; etcd: Etcd; ledger: Ledger }) {
    this.name = name
    this.#scene = scene
    this.#ledger = ledger
    this.#loop = this.#follow(etcd).catch(scene.journal.fail)
  }

  get isUpToDate(): boolean {
    return isSameChange(this.#last, this.#ledger.history.at(-1))
  }

  /** Waits for the ledger's last change, which must be a marker, and checks all before it. */
  async verify(): Promise<void> {
    await this.#scene.journal.waitFor(`${this.name} to catch up`, () => this.isUpToDate)
    const { history, histories } = this.#ledger
    for (const ended of this.#ended.splice(0)) checkDelivery(this.name, ended, histories)
    checkDelivery(this.name, this.#delivery, [history])
  }

  describe(): string {
    return `${this.name} last received ${formatChange(this.#last)}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #follow(etcd: Etcd): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted) {
      const { restoreCount } = this.#ledger
      try {
        const settings = { initial: true, after: this.#position, signal }
        for await (const change of etcd.watch(this.#ledger.prefix, settings)) {
          this.#record(change)
          if (this.pause !== undefined) await this.pause
        }
      } catch (error) {
        this.#handleError(error, { isRestored: this.#ledger.restoreCount > restoreCount })
        await delay(restartDelayMs)
        continue
      }
      assert(signal.aborted, `${this.name} ended without an error`)
    }
  }

  #record({ type, key, value, modRevision: revision, isInitial, position }: Change): void {
    this.#last = { revision, key, value: type === 'put' ? value : undefined }
    this.#position = position
    this.#scene.journal.count('changes checked')
    if (isInitial) {
      assert(this.#delivery.changes.length === 0, `${this.name} lists ${key} after a change`)
      this.#delivery.afterRevision = Number.parseInt(position, 10)
      this.#delivery.listing?.push(this.#last)
    } else this.#delivery.changes.push(this.#last)
  }

  #handleError(error: unknown, { isRestored }: { isRestored: boolean }): void {
    // A watch can time out only while it starts.
    this.#scene.journal.reportError(this.name, error, ['timeout'])
    const code = error instanceof EtcdError ? error.code : undefined
    const position = positionOf(this.#delivery)
    if (code === 'compacted') {
      const problem = `${this.name} was refused, although it can continue after ${position}`
      assert(this.#scene.isCompactedAfter(position), problem)
    }
    // A position is only a revision, so a new watch cannot tell that it is from before a restore.
    if (code !== 'compacted' && code !== 'historyChanged' && !isRestored) return
    this.#ended.push(this.#delivery)
    this.#delivery = createDelivery()
    this.#position = undefined
  }
}

const createDelivery = (): Delivery => ({ afterRevision: 0, listing: [], changes: [] })
