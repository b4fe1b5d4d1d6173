// `MirrorChecks` judges every revision that a command of the mirror creates in the destination.
//
// - In the states `following` and `promoted`, the copy equals the source at the position's
//   revision.
// - A restored or empty source has not changed the copy, except in the undetectable cases.
// - No agent writes outside the prefix, or after a stop or a promotion.
// - A put of another client is overwritten at most by the transaction that directly follows it.
//
// The simulation also requires that the lag is not understated, that an agent stops only if a fault
// explains it, and that at the end the copy catches up and can be promoted.
import assert from 'node:assert'
import type { MirrorSettings } from '../../../src/data/mirror/mirror.js'
import type { Position } from '../../../src/data/mirror/position.js'
import type { ModelCluster } from '../etcd-model/cluster.js'
import { type History, isPut, type Revision, type State } from '../etcd-model/history.js'

/** The values of a prefix, by the suffixes of their keys. */
type Values = Map<string, string>

export type Role = 'agent' | 'reset' | 'promote'

function suffixOf(key: string, prefix: string): string | undefined {
  const isBelow = prefix === '' || key === prefix || key.startsWith(`${prefix}/`)
  return isBelow && !key.startsWith('/.tsctl/mirror/') ? key.slice(prefix.length) : undefined
}

const differingKeys = (a: Values, b: Values): string[] =>
  [...a.keys(), ...b.keys()].filter((key) => a.get(key) !== b.get(key))

export class MirrorChecks {
  readonly positionKey: string
  undetectableRestoreCount = 0
  readonly #settings: MirrorSettings
  readonly #destination: ModelCluster
  /** For each position, the history of the source that its revision belongs to. */
  readonly #histories = new Map<string, History>()

  constructor(settings: MirrorSettings, destination: ModelCluster) {
    this.#settings = settings
    this.#destination = destination
    this.positionKey = `/.tsctl/mirror/${settings.destinationPrefix}`
  }

  positionIn(state: State): Position | undefined {
    const value = state.get(this.positionKey)?.value
    return value && JSON.parse(value)
  }

  /** Returns what the copy of a state of the source should contain. */
  expectedValues(state: State): Values {
    const { sourcePrefix, leases } = this.#settings
    const kept = [...state].filter(([, { lease }]) => lease === 0 || leases === 'drop')
    return valuesOf(new Map(kept), sourcePrefix)
  }

  copiedValues(state: State): Values {
    return valuesOf(state, this.#settings.destinationPrefix)
  }

  /** Checks the newest revision. `read` is the history that its writer has read last. */
  checkCommit({ role, startMs }: { role: Role; startMs: number }, read: History): void {
    const [before, after] = this.#destination.history.revisions.slice(-2)
    assert(before && after)
    const previous = this.positionIn(before.state)
    const position = this.positionIn(after.state)
    assert(position && position.writeId !== previous?.writeId, 'a write lacks its position')
    let history = this.#histories.get(previous?.writeId ?? '') ?? read
    const hasAdvanced = after.events.length > 1 || position.revision !== previous?.revision
    if (role === 'agent' && previous !== undefined) {
      assert(['copying', 'following'].includes(previous.state), `a write after ${previous.state}`)
      assert(position.revision >= previous.revision, 'the position has moved back')
      this.#checkWrittenKeys(before, after)
      if (hasAdvanced && read !== history) {
        const isExcused = this.#isUndetectable({ old: history, restored: read }, before.state)
        assert(isExcused, 'a restored source has changed the copy')
        this.undetectableRestoreCount++
      }
    }
    const hasCompleted = previous?.partial && !position.partial
    if (hasAdvanced || hasCompleted || role !== 'agent') history = read
    this.#histories.set(position.writeId, history)
    if (position.state === 'following' || position.state === 'promoted') {
      // A promotion must notice the writes of other clients that precede it.
      this.#checkInvariant(position, { history, excusedAfterMs: role === 'promote' ? startMs : 0 })
    }
    if (position.reachedMs !== previous?.reachedMs) {
      const missedAtMs = read.revisions[position.revision + 1]?.timeMs ?? Number.POSITIVE_INFINITY
      assert((position.reachedMs ?? 0) <= missedAtMs, 'the lag is understated')
    }
  }

  #checkInvariant(
    { revision }: Position,
    { history, excusedAfterMs }: { history: History; excusedAfterMs: number },
  ): void {
    const expected = history.revisions[revision]?.state
    assert(expected, `the source has no revision ${revision}`)
    const copied = this.copiedValues(this.#destination.history.state)
    const [key] = differingKeys(this.expectedValues(expected), copied).filter(
      (suffix) => (this.#findForeignWrite(suffix)?.timeMs ?? 0) <= excusedAfterMs,
    )
    assert(key === undefined, `the key ${key} differs from source revision ${revision}`)
  }

  /** Returns the last change of a key before the index `end`, if another client made it. */
  #findForeignWrite(suffix: string, end?: number): Revision | undefined {
    const key = this.#settings.destinationPrefix + suffix
    const revisions = this.#destination.history.revisions.slice(0, end)
    const last = revisions.findLast(({ events }) => events.some((event) => event.key === key))
    return last?.isForeign ? last : undefined
  }

  /** Only the transaction that directly follows a put of another client may overwrite it. */
  #checkWrittenKeys(before: Revision, after: Revision): void {
    const { revisions } = this.#destination.history
    const { agentId } = this.positionIn(after.state) ?? {}
    for (const { key } of after.events.slice(0, -1)) {
      const suffix = suffixOf(key, this.#settings.destinationPrefix)
      assert(suffix !== undefined, `the key ${key} is outside the mirror`)
      const since = revisions.slice(before.state.get(key)?.revision ?? 0, -1)
      if (!since[0]?.isForeign) continue
      const wasNoticeable = since.some(
        ({ events, state }) =>
          events.filter(isPut).length > 1 || this.positionIn(state)?.agentId !== agentId,
      )
      assert(!wasNoticeable, `the key ${key} of another client was overwritten`)
    }
  }

  /** These are the missed restores that docs/internals/storage-formats.md describes. */
  #isUndetectable({ old, restored }: { old: History; restored: History }, copy: State): boolean {
    const { revision = 0, partial } = this.positionIn(copy) ?? {}
    const atPosition = restored.revisions[revision]?.state
    if (atPosition === undefined || restored.clusterId !== old.clusterId) return false
    if (restored.logOffset < old.logOffset) return false
    const copied = this.copiedValues(copy)
    const differences = (state: State) =>
      differingKeys(this.expectedValues(state), copied).filter(
        (key) => !this.#findForeignWrite(key, -1),
      )
    if (differences(atPosition).length === 0) return true
    if (!partial && restored.compactRevision <= revision) return false
    return restored.revisions.slice(revision).some(({ state }) => {
      const isOld = (suffix: string): boolean =>
        Number(state.get(this.#settings.sourcePrefix + suffix)?.revision) <= revision
      const keys = differences(state)
      return keys.length === 0 || (this.expectedValues(state).size > 0 && !keys.some(isOld))
    })
  }
}

function valuesOf(state: State, prefix: string): Values {
  const values: Values = new Map()
  for (const [key, { value = '' }] of state) {
    const suffix = suffixOf(key, prefix)
    if (suffix !== undefined) values.set(suffix, value)
  }
  return values
}
