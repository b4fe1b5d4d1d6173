// This module lists the restores that a watch may miss. Each predicate is one row of the table in
// docs/internals/simulation.md, "Restores that a watch can miss". Any other missed restore fails
// the simulation.
import type { KeyRange } from '../../../src/protocol/etcd/key-range.js'
import { areSame, type History, isPut, type ModelEvent } from '../etcd-model/history.js'

/** A consumer that has followed one history, and has continued in the other. */
export interface Resumption {
  readonly lost: History
  readonly restored: History
  /** The keys that the consumer knows. During a listing, these are the ones listed so far. */
  readonly range: KeyRange
  /** The revision of the consumer's listing, or else the one after which it began. */
  readonly startRevision: number
  readonly hasListed: boolean
  /** The revision up to which it has followed the lost history. */
  readonly revision: number
  readonly only: 'put' | 'delete' | undefined
  readonly wasKilledBeforeSaving: boolean
  /** Whether the library has resumed from a stored position, and has received no put since. */
  readonly hasOnlyPosition: boolean
}

/** Derives what the consumer has seen from the lost history. */
function examine(resumption: Resumption) {
  const { lost, restored, range, startRevision, hasListed, revision } = resumption
  const events = lost.between(range, startRevision, revision)
  const listed = hasListed ? lost.keysAt(range, startRevision) : []
  const puts = [
    ...listed.sort((a, b) => a.revision - b.revision),
    ...events.filter((event) => lost.keysAt(range, event.revision).includes(event)),
  ]
  const isKept = (event: ModelEvent): boolean =>
    restored
      .between(range, event.revision - 1, event.revision)
      .some(({ key, value }) => key === event.key && value === event.value)
  const keys = { lost: lost.keysAt(range, revision), restored: restored.keysAt(range, revision) }
  return { ...resumption, events, lastPut: puts.at(-1), isKept, keys }
}

type Facts = ReturnType<typeof examine>

function leavesKeysUnchanged({ keys }: Facts): boolean {
  return areSame(keys.lost, keys.restored)
}

function differsOnlyBeforeTheStart(facts: Facts): boolean {
  const { hasListed, events, restored, range, startRevision, keys } = facts
  if (hasListed || events.length > 0) return false
  return areSame(restored.keysAt(range, startRevision), keys.restored)
}

/** The same last put and last event remain, and the same number of keys, but not the same keys. */
function differsOnlyInEarlierDeletions(facts: Facts): boolean {
  const { lastPut, events, isKept, keys, restored, range } = facts
  const last = events.at(-1)
  if ((lastPut && !isKept(lastPut)) || (last && !isKept(last))) return false
  const newest = Math.max(lastPut?.revision ?? 0, facts.hasListed ? 0 : facts.startRevision)
  if (keys.restored.some(({ revision }) => revision > newest)) return false
  const expected = last ? restored.keysAt(range, last.revision) : keys.lost
  return expected.length === keys.restored.length
}

/**
 * A compaction hides the keys at the consumer's revision, or when a key was deleted. It does not
 * hide that the consumer's newest key is gone, or that there are newer keys.
 */
function isHiddenByCompaction(facts: Facts): boolean {
  const { restored, revision, events, lastPut, isKept, keys, hasListed, startRevision } = facts
  if (restored.compactRevision > revision) return true
  const last = events.at(-1)
  const newest = Math.max(lastPut?.revision ?? 0, hasListed ? 0 : startRevision)
  if (keys.restored.some((put) => put.revision > newest)) return false
  if (last === undefined && hasListed) return false
  if (last === undefined) return restored.compactRevision > startRevision
  if (isPut(last)) return isKept(last) && restored.compactRevision > last.revision
  if (lastPut && !isKept(lastPut)) return restored.compactRevision > lastPut.revision
  return restored.compactRevision >= last.revision
}

function keepsTheLastDeletionOfOnlyDelete({ only, events, isKept, restored }: Facts): boolean {
  const last = events.findLast((event) => !isPut(event))
  if (only !== 'delete') return false
  // The check replays from the revision before the deletion. On a server that hides compactions, a
  // replay from the compacted revision itself proves nothing.
  return !last || isKept(last) || restored.compactRevision >= last.revision - 1
}

function followsAKill({ wasKilledBeforeSaving }: Facts): boolean {
  return wasKilledBeforeSaving
}

function followsAStoredPosition({ hasOnlyPosition }: Facts): boolean {
  return hasOnlyPosition
}

const exceptions = [
  leavesKeysUnchanged,
  differsOnlyBeforeTheStart,
  differsOnlyInEarlierDeletions,
  isHiddenByCompaction,
  keepsTheLastDeletionOfOnlyDelete,
  followsAKill,
  followsAStoredPosition,
]

/** Returns the name of the exception that allows the consumer to miss the restore, if any does. */
export function findException(resumption: Resumption): string | undefined {
  const facts = examine(resumption)
  return exceptions.find((applies) => applies(facts))?.name
}
