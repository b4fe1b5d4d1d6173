// This module judges the operator's commands by the histories of the clusters: what they write, and
// what their exit code 0 claims.
//
// - Exit code 0 from `promote` without `--force`, or from `status --max-lag`, means that the copy
//   was current.
// - Without `--yes`, only an agent overwrites or deletes keys, and only values that came from its
//   source, apart from a transaction in flight.
// - `status` and dry runs write nothing, and no command writes to its source.
import assert from 'node:assert'
import type { Position } from '../../../../src/data/mirror/position.js'
import type { ModelCluster } from '../../etcd-model/cluster.js'
import type { Revision, State } from '../../etcd-model/history.js'

export type Clusters = ReadonlyMap<string, ModelCluster>

export interface Invocation {
  readonly argv: readonly string[]
  readonly source: ModelCluster
  readonly destination: ModelCluster
  readonly startMs: number
}

/** The --max-lag of every `status`. */
export const maxLagMs = 20_000
/** The watch of a destination may be this late in reporting the write of another client. */
const watchDelayMs = 10_000

const isPositionKey = (key: string): boolean => key.startsWith('/.tsctl/mirror/')

export const positionsIn = (state: State): Position[] =>
  [...state].filter(([key]) => isPositionKey(key)).map(([, put]) => JSON.parse(`${put.value}`))

/** Returns the revisions that were the newest at some time since `sinceMs`. */
function revisionsSince({ history: { revisions } }: ModelCluster, sinceMs: number): Revision[] {
  return revisions.slice(revisions.findLastIndex(({ timeMs }) => timeMs < sinceMs))
}

/** Returns the values that a mirror covers on one side, by the suffixes of their keys. */
function valuesOf(state: State, position: Position, side: 'source' | 'destination') {
  const { separator, leases } = position
  const prefix = position[`${side}Prefix`]
  const childPrefix = prefix.endsWith(separator) ? prefix : prefix + separator
  const entries = [...state]
    .filter(([key]) => key === prefix || key.startsWith(childPrefix))
    .filter(([, { lease }]) => lease === 0 || leases === 'drop' || side === 'destination')
  return new Map(entries.map(([key, { value }]) => [key.slice(prefix.length), `${value}`]))
}

/** Checks the newest revision of `cluster`, which `invocation` has created. */
export function checkWrite({ argv, source, destination }: Invocation, cluster: ModelCluster): void {
  assert(cluster === destination, 'a command has written to its source')
  assert(!argv.includes('--dry-run') && !argv.includes('status'), 'a read-only command has written')
  const { revisions } = cluster.history
  const [before, after] = revisions.slice(-2)
  assert(before && after)
  for (const { key } of after.events) {
    const lost = before.state.get(key)
    if (lost === undefined || isPositionKey(key) || argv.includes('--yes')) continue
    const problem = `the key ${key} was overwritten or deleted without --yes`
    const agentId = positionsIn(after.state).find(({ writeId }) =>
      after.events.some(({ value }) => value?.includes(`"writeId":"${writeId}"`)),
    )?.agentId
    const owns = ({ state }: Revision) => positionsIn(state).some((it) => it.agentId === agentId)
    assert(argv.includes('follow') && agentId !== undefined && owns(before), problem)
    // Every value is unique, so normal copying replaces only what the source has had. A transaction
    // that the agent is already sending can also overwrite the write of another client.
    const wasCopied = source.history.events.some(({ value }) => value === lost.value)
    const write = revisions[lost.revision]
    assert(wasCopied || (write && owns(write)), problem)
  }
}

/** After `promote` without --force, the copy was equal to the source while the command ran. */
export function checkPromotion({ argv, source, destination, startMs }: Invocation): void {
  const sourceRevisions = revisionsSince(source, startMs)
  const isCurrent = (copy: State, position: Position): boolean => {
    const copied = valuesOf(copy, position, 'destination')
    return sourceRevisions.some(({ state }) => {
      const expected = valuesOf(state, position, 'source')
      const hasAll = [...expected].every(([suffix, value]) => copied.get(suffix) === value)
      return expected.size > 0 && expected.size === copied.size && hasAll
    })
  }
  const revisions = revisionsSince(destination, startMs)
  const positions = revisions
    .flatMap(({ state }) => positionsIn(state))
    .filter(({ state }) => state === 'promoted' || argv.includes('--dry-run'))
  assert(
    positions.some((position) => revisions.some(({ state }) => isCurrent(state, position))),
    'promote has exited with 0, but the copy was not current',
  )
}

/** After `status --max-lag`, no key of a listed mirror was older than that limit. */
export function checkStatus({ destination, startMs }: Invocation, clusters: Clusters): void {
  const oldestMs = startMs - maxLagMs
  // The copy cannot be blamed for a recent write of an application.
  const excused = revisionsSince(destination, oldestMs - watchDelayMs)
    .filter(({ isForeign }) => isForeign)
    .flatMap(({ events }) => events.map(({ key }) => key))
  const isCurrent = (copy: State, position: Position): boolean => {
    const source = clusters.get(position.source) ?? assert.fail()
    const copied = valuesOf(copy, position, 'destination')
    const recent = revisionsSince(source, oldestMs).map(({ state }) =>
      valuesOf(state, position, 'source'),
    )
    const isRecent = (suffix: string): boolean =>
      excused.includes(position.destinationPrefix + suffix) ||
      recent.some((values) => values.get(suffix) === copied.get(suffix))
    const isActive = position.state === 'following' || position.state === 'copying'
    return isActive && [copied, ...recent].every((values) => [...values.keys()].every(isRecent))
  }
  assert(
    revisionsSince(destination, startMs).some(({ state }) => {
      const positions = positionsIn(state)
      return positions.length > 0 && positions.every((position) => isCurrent(state, position))
    }),
    'status has exited with 0, but the copy was not current',
  )
}
