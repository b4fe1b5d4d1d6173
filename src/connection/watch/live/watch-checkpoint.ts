// This module defines a `Checkpoint` and its text, which has three forms:
//
//     1835             all events up to revision 1835 were handled
//     1835+2           two events of the next revision were also handled
//     1835/1700/a2V5   the keys at revision 1835 that were modified after revision 1700 are being
//                      listed, and the last one handled is a2V5 (base64)
//
// Before the first key of a listing, the third form has a placeholder: see `beforeKeys()`.

import type { Baseline } from '../../contracts/watch.js'
import { type ListedKey, withKeys } from '../restore/baseline.js'

export interface Checkpoint {
  /**
   * All events up to this revision were handled. If `list` is set, this is the revision of the
   * unfinished listing instead.
   */
  revision: bigint
  /**
   * The number of events of the next revision that were also handled. It is nonzero if the
   * consumer stopped partway through the events of one transaction.
   */
  extraEvents: number
  /** The progress of an unfinished listing of the keys that existed at `revision`. */
  list?: Listing | undefined
  /** It is not part of the text, so a checkpoint that was parsed has none. */
  baseline?: Baseline | undefined
}

interface Listing {
  /** The listing includes only keys modified after this revision, or all keys if it is 0n. */
  since: bigint
  /** The last key that was handled, or undefined if there is none yet. */
  after: Buffer | undefined
}

/** Returns the checkpoint before a listing at `revision`, or at the current one if that is 0. */
export function startOfListing(since = 0n, revision = 0n): Checkpoint {
  const baseline = { revision, keyCount: 0, completeAfter: 0n }
  return { revision, extraEvents: 0, list: { since, after: undefined }, baseline }
}

const lowestKey = Buffer.of(0)

/**
 * Returns a checkpoint before the next keys of a listing, from which another process can resume.
 * The text of a listing needs a last key. If there is none yet, a key that precedes all of `keys`
 * takes its place: the lowest key, or the empty one if the listing begins with the lowest.
 */
export function beforeKeys(checkpoint: Checkpoint, keys: readonly ListedKey[]): Checkpoint {
  const { revision, list } = checkpoint
  if (list === undefined || list.after !== undefined) return checkpoint
  const hasLowestKey = keys[0]?.key.equals(lowestKey) === true
  const after = hasLowestKey ? Buffer.alloc(0) : lowestKey
  // The consumer may see any of `keys`, so the loss of the newest one is evidence of a restore.
  // The baseline is compared with the whole range if that is a single key, or if `after` is empty.
  // It therefore has no count. In the second case it is not complete either, because a newer key in
  // a later batch would then look like a restore.
  const { newestKey } = withKeys({ revision }, keys)
  const baseline = { revision, newestKey, completeAfter: hasLowestKey ? revision : 0n }
  return { ...checkpoint, list: { ...list, after }, baseline }
}

/** Returns the checkpoint after the next keys of a listing. */
export function afterKeys(checkpoint: Checkpoint, keys: readonly ListedKey[]): Checkpoint {
  const { list, baseline } = checkpoint
  const after = keys.at(-1)?.key
  if (list === undefined || baseline === undefined || after === undefined) return checkpoint
  return { ...checkpoint, list: { ...list, after }, baseline: withKeys(baseline, keys) }
}

/** Returns undefined if the text is not a checkpoint. */
export function parseCheckpoint(text: string): Checkpoint | undefined {
  const [, revision, extraEvents = '0', since, key = ''] =
    /^(\d{1,19})(?:\+(\d{1,9})|\/(\d{1,19})\/([\w+/]+=*))?$/.exec(text) ?? []
  if (revision === undefined) return undefined
  const after = Buffer.from(key, 'base64')
  const list = since === undefined ? undefined : { since: BigInt(since), after }
  return { revision: BigInt(revision), extraEvents: Number(extraEvents), list }
}

/** Persisted format: the contents of a `--state` file, and the `position` of a change. */
export function formatCheckpoint({ revision, extraEvents, list }: Checkpoint): string {
  // The format requires a character for the key, and a single one decodes as the empty key.
  if (list?.after !== undefined)
    return `${revision}/${list.since}/${list.after.toString('base64') || 'A'}`
  return extraEvents > 0 ? `${revision}+${extraEvents}` : String(revision)
}
