// This module compares what a watch has delivered with the history that the administrator has
// written. It does no I/O.
import assert from 'node:assert/strict'

export interface KeyChange {
  revision: number
  key: string
  /** Undefined for a deletion. */
  value: string | undefined
}

/** All changes under one prefix, oldest first. */
export type History = readonly KeyChange[]

/** What a consumer has received without a gap being reported. */
export interface Delivery {
  /** The changes follow this revision. */
  afterRevision: number
  /** The keys at `afterRevision`, if the consumer has asked for them. */
  listing?: KeyChange[]
  changes: KeyChange[]
}

/** Returns the last put of each key that exists at `revision`, in key order. */
export function stateAt(history: History, revision = Number.POSITIVE_INFINITY): KeyChange[] {
  const state = new Map<string, KeyChange>()
  for (const change of history) if (change.revision <= revision) state.set(change.key, change)
  return [...state.values()]
    .filter(({ value }) => value !== undefined)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
}

export const changesAfter = (history: History, revision: number): KeyChange[] =>
  history.filter((change) => change.revision > revision)

/** Returns the revision up to which a delivery is known to be complete. */
export const positionOf = ({ afterRevision, changes }: Delivery): number =>
  changes.at(-1)?.revision ?? afterRevision

/**
 * Checks that a delivery follows one of the histories, with nothing lost, repeated or reordered. It
 * may end early. There are several histories if the cluster was restored.
 * @throws AssertionError with the first difference from each history
 */
export function checkDelivery(name: string, delivery: Delivery, histories: readonly History[]) {
  const { afterRevision, listing = [], changes } = delivery
  const differences = histories.map((history) => {
    const keys = delivery.listing === undefined ? [] : stateAt(history, afterRevision)
    const expected = [...keys, ...changesAfter(history, afterRevision)]
    return findDifference([...listing, ...changes], expected)
  })
  assert(differences.includes(undefined), `${name}: ${differences.join('; or ')}`)
}

function findDifference(received: History, expected: History): string | undefined {
  const index = received.findIndex((change, at) => !isSameChange(change, expected[at]))
  if (index < 0) return undefined
  const difference = `expected ${formatChange(expected[index])}`
  const last = formatChange(received[index - 1])
  return `${difference}, received ${formatChange(received[index])}, after ${last}`
}

export const isSameChange = (a: KeyChange | undefined, b: KeyChange | undefined): boolean =>
  a?.revision === b?.revision && a?.key === b?.key && a?.value === b?.value

export function formatChange(change: KeyChange | undefined): string {
  if (change === undefined) return 'nothing'
  const { revision, key, value } = change
  const operation = value === undefined ? `delete ${key}` : `put ${key}=${value.slice(0, 12)}`
  return `${operation} at revision ${revision}`
}
