// This module ties an undo command to the history in which it was printed. A restored cluster may
// keep its ID and uses its revisions again, so neither identifies a change. The fingerprint of a
// set of changes is the sum of a hash of each key with its old and new value, which does not depend
// on their order. A write of an unchanged value adds nothing, even if it changes the key's lease.
import { createHash } from 'node:crypto'
import { lookUpKeys } from '../sources/key-lookup.js'
import { type Source, SourceError } from '../sources/source.js'

/** The value of a key on both sides of a change. It is undefined if the key does not exist. */
type ChangedValues = Readonly<Record<'before' | 'after', Buffer | undefined>>

export function hashChange(key: Buffer, { before, after }: ChangedValues): number {
  if (after !== undefined && before?.equals(after)) return 0
  const hash = createHash('sha256').update(`${key.length} ${before?.length} ${after?.length} `)
  for (const bytes of [key, before, after]) if (bytes !== undefined) hash.update(bytes)
  return hash.digest().readUInt32BE()
}

export const addHash = (sum: number, hash: number): number => (sum + hash) >>> 0

export const formatFingerprint = (sum: number): string => sum.toString(16).padStart(8, '0')

/** A change that an undo is about to revert. */
export interface RecordedChange {
  readonly key: Buffer
  readonly before: Buffer | undefined
  readonly hash: number
  /** The revision of a write. For a deletion, any revision at which the key was missing. */
  readonly revision: number
}

/**
 * Throws SourceError unless `changes` have the fingerprint. Pass `cluster` if they were read from
 * elsewhere, such as a backup: none of its keys may then contradict them.
 */
export async function verifyFingerprint(
  changes: AsyncIterable<readonly RecordedChange[]>,
  { fingerprint, cluster }: { fingerprint: string; cluster: Source | undefined },
): Promise<void> {
  let sum = 0
  for await (const batch of changes) {
    for (const { hash } of batch) sum = addHash(sum, hash)
    if (cluster !== undefined && (await isContradicted(batch, cluster))) throw otherHistoryError()
  }
  if (formatFingerprint(sum) !== fingerprint) throw otherHistoryError()
}

/** After a change, a key is missing, has been written again, or is as the change left it. */
async function isContradicted(changes: readonly RecordedChange[], cluster: Source) {
  const keys = changes.map(({ key }) => key)
  let index = 0
  for await (const kvs of lookUpKeys(cluster, keys)) {
    for (const kv of kvs) {
      const change = changes[index++]
      if (kv === undefined || change === undefined || kv.modRevision > change.revision) continue
      const hash = hashChange(kv.key, { before: change.before, after: kv.value })
      if (kv.modRevision < change.revision || hash !== change.hash) return true
    }
  }
  return false
}

const otherHistoryError = (): Error =>
  new SourceError(
    'nothing written: these revisions hold other changes than --fingerprint describes, so the ' +
      'cluster was restored or replaced since the command was printed, or the command was ' +
      'edited; to see what they hold, use --dry-run without --fingerprint',
  )
