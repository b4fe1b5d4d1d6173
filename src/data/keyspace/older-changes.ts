// older-changes.ts: what the backup of a running cluster knows of some keys: changes that the
// cluster has compacted, and the times of all. A backup of weeks would take minutes to read, so
// only its newest part is asked; all of it is a source of its own.

import type { Connection } from '../../connection/connection.js'
import type { KeyRange } from '../../connection/key-range.js'
import type { Clock } from '../../platform/clock.js'
import type { Change } from '../../protocol/etcd/pair.js'
import { lastFile, readChain } from '../backup/chain.js'
import { followedIn, otherHistory, positionOf } from '../backup/cluster.js'
import { pastOf, recentPart } from '../backup/past.js'
import { type Surroundings, storeAt } from '../backup/place.js'
import { isBackup } from './backup.js'
import { intervalOf } from './file.js'
import { SourceError } from './source.js'
import { localText } from './time-word.js'

export interface OlderChanges {
  readonly changes: AsyncIterable<readonly Change[]>
  /** The last revision that they reach to. */
  readonly last: number
}

export interface ClusterBackup {
  /** Its folder. */
  readonly path: string
  /** Tells a person why something is missing. */
  tell(text: string): void
}

interface Parts extends ClusterBackup, Surroundings {
  readonly connection: Pick<Connection, 'maintenance'>
  readonly clock: Clock
}

/** What is read in about a second. */
const readBytesMax = 512 * 1024 * 1024

/** Undefined: the backup is not there, or is of another history. `revision` is the last wanted. */
export async function olderChanges(
  parts: Parts,
  range: KeyRange,
  revision: number,
): Promise<OlderChanges | undefined> {
  const { path, connection, clock, tell } = parts
  const lacks = 'times and compacted changes are missing'
  // Damage, a newer format, a bucket that does not answer: the cluster still tells what it has.
  const found = await backupAt(path, parts).catch((error) => {
    tell(`${error.message}: ${lacks}`)
    return undefined
  })
  if (found === undefined) return undefined
  const { store, chain } = found
  const newest = lastFile(chain)
  if (newest === undefined) return undefined
  const { history } = newest.begin
  const known = followedIn(newest)
  const other = otherHistory(known, await positionOf({ connection, clock }, { revision, known }))
  if (other !== undefined) {
    tell(`the backup in ${path} is of another history, for ${other}: ${lacks}`)
    return undefined
  }
  const runs = chain.runs.filter(({ files: [first] }) => first?.begin.history === history)
  const { part, since } = recentPart(runs, readBytesMax)
  if (since !== undefined) tell(`changes before ${localText(since)} are in --from ${path}`)
  return {
    changes: pastOf(store, part, { interval: intervalOf(range), revision }),
    last: newest.last,
  }
}

async function backupAt(path: string, around: Surroundings) {
  if (!(await isBackup(path, around.files))) throw new SourceError(`there is no backup in ${path}`)
  const store = await storeAt(path, around)
  return { store, chain: await readChain(store) }
}
