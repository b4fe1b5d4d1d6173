// This module works out which user wrote each revision, from the WAL of a stopped member. With
// authentication enabled, each request in the WAL names its user. The WAL does not record which
// revision a request created, and some requests created none, because permission was denied
// (`findDeniedRequests`) or a comparison failed. But requests and revisions are in the same order,
// and a request can only have created a revision whose keys and values it contains:
//
//     WAL          put a 1 (ann)   put a 2 (bob)   put a 2 (eve)   del b (ann)
//     revisions    5: a = 1                        6: a = 2        7: b deleted
//
// The two sequences are matched twice. In this example, matching from the end attributes revision 6
// to eve, and matching from the start attributes it to bob, so both are reported as possible
// authors.

import type { Files } from '../../../platform/files/files.js'
import { silentLog } from '../../../platform/log.js'
import { readWal, readWalSnapshots } from '../../../storage/wal/reader.js'
import { type Interval, isInInterval, toInterval } from '../keys/interval.js'
import { keyAt, keyValueAt, revisionAt } from '../keys/key-bucket.js'
import type { Records } from '../keys/records.js'
import { findDeniedRequests } from './denied-requests.js'
import { visitOperations } from './operations.js'
import { type LoggedRequest, toLoggedRequests } from './replay.js'

interface Authors {
  /** The first revision that the WAL accounts for, or undefined if there is none. */
  readonly firstRevision: number | undefined
  /** Whether any request names a user. */
  readonly hasUsers: boolean
  /**
   * Returns the users who may have written `revision`, or undefined if the WAL does not cover it or
   * the request had no user.
   */
  findUsers(revision: number): readonly string[] | undefined
}

/**
 * Reads the WAL in `dataDir` and matches its requests to the revisions in `records`. Throws
 * CorruptionError if the WAL is damaged.
 */
export async function readAuthors(
  dataDir: string,
  records: Records,
  { files }: { files: Files },
): Promise<Authors> {
  const walDir = `${dataDir}/member/wal`
  const options = { files, log: silentLog }
  const [oldest = { index: 0, term: 0 }] = await readWalSnapshots(walDir, options)
  const { entries } = await readWal(walDir, oldest, options)
  const requests = toLoggedRequests(entries)
  const denied = await findDeniedRequests(requests, { dataDir, files })
  const writes = requests.flatMap((request) => (denied.has(request) ? [] : toWrites(request)))
  const revisions = await readLastRevisions(records, writes.length)
  return matchAuthors(writes, revisions, records.lastRevision)
}

/** A request that may have written something. */
interface WriteRequest {
  readonly user: string
  readonly puts: readonly { key: Buffer; value: Buffer | undefined }[]
  readonly deletions: readonly Interval[]
  readonly revokedLeaseId: bigint | undefined
}

function toWrites({ request }: LoggedRequest): WriteRequest[] {
  const { header, lease_revoke } = request
  const user = header?.username ?? ''
  if (lease_revoke)
    return [{ user, puts: [], deletions: [], revokedLeaseId: BigInt(lease_revoke.ID) }]
  const puts: { key: Buffer; value: Buffer | undefined }[] = []
  const deletions: Interval[] = []
  visitOperations(request, {
    onPut: (put) => puts.push({ key: put.key, value: put.ignore_value ? undefined : put.value }),
    onDelete: (deletion) => deletions.push(toInterval(deletion)),
  })
  if (puts.length + deletions.length === 0) return []
  return [{ user, puts, deletions, revokedLeaseId: undefined }]
}

interface RevisionChanges {
  readonly main: number
  readonly changes: { key: Buffer; value: Buffer | undefined; lease: bigint }[]
}

/**
 * Returns the changes of the last `count` revisions. A request creates at most one revision, so
 * older ones come from requests that are no longer in the WAL.
 */
async function readLastRevisions(
  records: Records,
  count: number,
): Promise<readonly RevisionChanges[]> {
  const oldest = records.lastRevision - count
  const revisions: RevisionChanges[] = []
  const leases = new Map<string, bigint>()
  for await (const block of records.blocks()) {
    for (let index = 0; index < block.count; index++) {
      const { main, tombstone } = revisionAt(records, block, index)
      const { start, end } = keyAt(records, block, index)
      const keyText = block.bytes.toString('latin1', start, end)
      const kv = tombstone ? undefined : keyValueAt(records, block, index)
      const lease = kv?.lease ?? leases.get(keyText) ?? 0n
      if (kv === undefined || lease === 0n) leases.delete(keyText)
      else leases.set(keyText, lease)
      if (main <= oldest) continue
      if (revisions.at(-1)?.main !== main) revisions.push({ main, changes: [] })
      const key = Buffer.from(block.bytes.subarray(start, end))
      const value = kv && Buffer.from(kv.value)
      revisions.at(-1)?.changes.push({ key, value, lease })
    }
  }
  return revisions
}

function couldProduce(
  { puts, deletions, revokedLeaseId: revokedLease }: WriteRequest,
  { changes }: RevisionChanges,
): boolean {
  return changes.every(({ key, value, lease }) => {
    if (value !== undefined) {
      return puts.some((put) => put.key.equals(key) && (put.value?.equals(value) ?? true))
    }
    if (revokedLease !== undefined) return revokedLease === lease
    return deletions.some((interval) => isInInterval(key, { start: 0, end: key.length }, interval))
  })
}

function matchAuthors(
  writes: readonly WriteRequest[],
  revisions: readonly RevisionChanges[],
  lastRevision: number,
): Authors {
  const latestWriteIndex = new Map<number, number>()
  let index = writes.length
  for (const revision of revisions.toReversed()) {
    // Each later revision needs a later request of its own, which limits how late this revision's
    // request can be.
    index = Math.min(index, writes.length - (lastRevision - revision.main)) - 1
    while (index >= 0 && !isCandidate(writes[index], revision)) index--
    if (index < 0) break
    latestWriteIndex.set(revision.main, index)
  }
  const users = new Map<number, readonly string[]>()
  let next = 0
  for (const revision of revisions) {
    const last = latestWriteIndex.get(revision.main)
    if (last === undefined) continue
    while (next < last && !isCandidate(writes[next], revision)) next++
    const candidates = writes.slice(next, last + 1).filter((write) => isCandidate(write, revision))
    users.set(revision.main, [...new Set(candidates.map(({ user }) => user))])
    next++
  }
  const [firstRevision] = users.keys()
  return {
    firstRevision,
    hasUsers: writes.some(({ user }) => user !== ''),
    findUsers: (revision) => {
      const names = users.get(revision)
      return names?.some((user) => user !== '') ? names : undefined
    },
  }
}

const isCandidate = (write: WriteRequest | undefined, revision: RevisionChanges): boolean =>
  write !== undefined && couldProduce(write, revision)
