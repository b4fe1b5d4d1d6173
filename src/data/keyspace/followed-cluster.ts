// followed-cluster.ts: the cluster that a backup follows, as the backup sees it when both are
// compared: is this still the cluster whose changes it has, and what came behind them?
//
//     backup     moment ─── changes ─── last
//     watch                             last ─── now      unless the last change differs

import { openEnd } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import type { Clock } from '../../platform/clock.js'
import type { Change } from '../../protocol/etcd/pair.js'
import { type Chain, lastFile } from '../backup/chain.js'
import { followedIn, otherHistory, positionOf } from '../backup/cluster.js'
import { isSame, seamAfter, seamOf } from '../backup/seam.js'
import type { Store } from '../backup/store.js'
import type { KeyTexts, Running } from './source.js'
import { touchedKeys } from './touched-keys.js'

/** Of what came since, with its values. */
const bytesMax = 16 * 1024 * 1024

/** To ask a restored cluster more often would take longer than to compare all its keys. */
const samplesMax = 3

/** A member that says nothing can be read all the same. */
const call = { deadlineMs: 2000 }

interface Followed {
  store: Store
  chain: Chain
  history: string
  clock: Clock
}

/**
 * Keys that were changed since the backup ends, up to the revision of the cluster. Undefined: there
 * are more than `keysMax` changes, or nothing says that this is the cluster that was followed.
 */
export async function changedSince(
  { store, chain, history, clock }: Followed,
  running: Running,
  keysMax: number,
): Promise<KeyTexts | undefined> {
  const newest = lastFile(chain)
  const seam = newest?.begin.history === history ? await seamOf(store, chain) : undefined
  if (newest === undefined || seam === undefined) return undefined
  const { connection } = running
  const revision = await running.revision()
  const known = followedIn(newest)
  const asked = positionOf({ connection, clock }, { revision, known, samplesMax })
  // Whoever may not ask for it may read the keys all the same.
  const position = await asked.catch(() => undefined)
  if (position === undefined || otherHistory(known, position) !== undefined) return undefined
  const again: Change[] = []
  async function* past(span: PastSpan) {
    // Behind a compaction a deletion may be gone, and a watch would wait for it.
    await connection.rangeRaw({ key: openEnd, revision: String(span.from - 1) }, call)
    for await (const changes of connection.pastEvents(span, call)) {
      again.push(...changes.filter((change) => change.revision === span.from))
      yield changes
    }
  }
  const span = { first: seam.revision, last: Math.max(seam.revision, revision) }
  const limits = { newest: position.revision, changesMax: keysMax, bytesMax }
  const all = { key: openEnd, range_end: openEnd }
  const touched = await touchedKeys(past, { ranges: [all], span, ...limits })
  return isSame(seam, seamAfter(undefined, again)) ? touched : undefined
}
