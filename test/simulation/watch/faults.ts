// This module is what happens to the cluster in a simulation of watches: the writes of its other
// clients, and its faults.
import type { Clock } from '../../../src/platform/time/clock.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import type { ModelChannel } from '../etcd-model/channel.js'
import type { ModelCluster } from '../etcd-model/cluster.js'
import { describeEvent, type History, type Write } from '../etcd-model/history.js'
import { watchedKeys, watchedRange } from './consumer.js'

export interface FaultDeps {
  readonly cluster: ModelCluster
  readonly channels: readonly ModelChannel[]
  readonly clock: Clock
  readonly random: (limit: number) => number
  log(line: string): void
}

const allKeys = prefixRange(Buffer.alloc(0))

export class Faults {
  readonly #deps: FaultDeps
  readonly #snapshots: History[] = []
  #valueCount = 0

  constructor(deps: FaultDeps) {
    this.#deps = deps
  }

  /** Commits one transaction, in which `watchedPercent` of the keys are watched ones. */
  write(watchedPercent: number): void {
    const { cluster, random, log } = this.#deps
    const { history } = cluster
    if (!cluster.isUp) return
    const live = history.keysAt(allKeys, history.revision)
    const names = random(100) < watchedPercent ? watchedKeys : ['other/a', 'other/b']
    const [key, otherKey] = [names[random(names.length)], names[random(names.length)]]
    const put = (name: string): Write => {
      return { key: name, value: `v${++this.#valueCount}`, lease: random(3) === 0 ? 1 : 0 }
    }
    const remove = (name: string): Write => ({ key: name })
    const removeIfLive = (name: string) =>
      live.some((it) => it.key === name) ? [remove(name)] : []
    const transactions = [
      () => [put(key)],
      () => [put(key)],
      () => [...new Set([key, otherKey])].map(put),
      () => removeIfLive(key),
      // A move, in either order. If both keys are the same, the second write undoes the first.
      () => [put(key), ...(key === otherKey ? [remove(key)] : removeIfLive(otherKey))],
      () => [...removeIfLive(otherKey), put(key)],
      // A lease expires.
      () => live.filter((it) => it.lease > 0 && names.includes(it.key)).map((it) => remove(it.key)),
    ]
    const before = history.revision
    cluster.commit(transactions[random(transactions.length)]())
    if (history.revision === before) return
    log(history.between(allKeys, before, history.revision).map(describeEvent).join(' '))
    this.#snapshots.push(history.copy())
  }

  /** Compacts one of the last revisions, because the faults of watches are at their position. */
  compact(): void {
    const { cluster, random } = this.#deps
    this.#compactAt(cluster.revisionOf(1) - random(random(2) > 0 ? 3 : 12))
  }

  #compactAt(revision: number): void {
    const { cluster, log } = this.#deps
    const { compactRevision } = cluster.history
    if (!cluster.isUp || revision <= compactRevision || revision > cluster.revisionOf(1)) return
    cluster.history.compactRevision = revision
    cluster.history.logOffset++
    log(`compaction ${revision}`)
  }

  cutConnection(): void {
    const { channels, random } = this.#deps
    channels[random(channels.length)]?.cut(random(2) * random(2000))
  }

  lag(): void {
    const { cluster, clock, random, log } = this.#deps
    if (cluster.laggingRevision !== undefined) return
    cluster.laggingRevision = cluster.history.revision
    log('the second member lags')
    clock.after(random(1500), () => (cluster.laggingRevision = undefined))
  }

  /** Restores a recent snapshot. Other clients write before most consumers have reconnected. */
  restore(watchedPercent: number): void {
    const { cluster, channels, clock, random, log } = this.#deps
    const lostCount = random(Math.min(this.#snapshots.length, random(2) > 0 ? 4 : 12))
    const history = this.#snapshots.at(-1 - lostCount)?.copy() ?? cluster.history.copy()
    const isRaised = random(5) === 0
    cluster.downUntilMs = Number.POSITIVE_INFINITY
    for (const channel of channels) channel.cut(500 + random(4) * random(1500))
    clock.after(400, () => {
      const lostRevision = cluster.history.revision
      const lastWatched = cluster.history.between(watchedRange, 0, lostRevision).at(-1)
      if (isRaised) history.bump(1000)
      history.logOffset = cluster.history.logOffset
      Object.assign(cluster, { history, downUntilMs: 0, laggingRevision: undefined })
      // A directory that was copied back keeps all three.
      if (random(10) === 0) history.clusterId++
      if (random(10) === 0) cluster.raftTerm--
      if (isRaised || random(5) === 0) history.logOffset = 3 - history.revision
      log(`restore to revision ${history.revision}`)
      const passedRevision = random(5) > 0 ? lostRevision + random(3) : 0
      while (history.revision < passedRevision) this.write(watchedPercent)
      if (random(4) === 0) this.compact()
      else if (random(3) === 0) this.#compactAt(lastWatched?.revision ?? 0)
    })
  }
}
