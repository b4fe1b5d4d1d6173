// authors.ts: who wrote which revision, by the log of a stopped member: with authentication on,
// each request there names its user. The log does not say which revision a request made, and some
// made none: the user was not permitted (refusals.ts), or a condition did not hold. But requests
// and revisions have one order, and a request can only have made one with just its keys and values:
//
//     log          put a 1 (ann)   put a 2 (bob)   put a 2 (eve)   del b (ann)
//     revisions    5: a = 1                        6: a = 2        7: b deleted
//
// From the end backwards 6 is eve's, from the beginning bob's: so both are told.

import type { Files } from '../../platform/files.js'
import { silentLog } from '../../platform/log.js'
import { type Entry, EntryType } from '../../protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import type { TxnRequest } from '../../protocol/etcd/gen/rpc.js'
import { decodeV2Request } from '../../storage/v2-request.js'
import { readLog, walSnapshots } from '../../storage/wal/reader.js'
import { keyAt, pairAt, revisionAt } from './history.js'
import { type Interval, isInside } from './interval.js'
import type { Records } from './records.js'
import { refusedAmong } from './refusals.js'
import type { LoggedRequest } from './replay.js'

interface Authors {
  /** The first revision that the log tells of; undefined: none. */
  readonly firstRevision: number | undefined
  /** Whether any request names a user. */
  readonly hasUsers: boolean
  /** One of these; undefined: the log does not tell, or nobody had logged in. */
  of(revision: number): readonly string[] | undefined
}

/** Throws CorruptionError for a damaged log. */
export async function authorsIn(
  dataDir: string,
  records: Records,
  { files }: { files: Files },
): Promise<Authors> {
  const walDir = `${dataDir}/member/wal`
  const options = { files, log: silentLog }
  const [oldest = { index: 0, term: 0 }] = await walSnapshots(walDir, options)
  const { entries } = await readLog(walDir, oldest, options)
  const requests = entries.flatMap(requestIn)
  const refused = await refusedAmong(requests, { dataDir, files })
  const writes = requests.flatMap((each) => (refused.has(each) ? [] : writeOf(each)))
  const revisions = await lastRevisions(records, writes.length)
  return assigned(writes, revisions, records.lastRevision)
}

/** A request that may have written something. */
interface Write {
  readonly user: string
  readonly puts: readonly { key: Buffer; value: Buffer | undefined }[]
  readonly deletions: readonly Interval[]
  readonly lease: bigint | undefined
}

function requestIn({ Type, Data, Index: index }: Entry): LoggedRequest[] {
  if (Type !== EntryType.EntryNormal || !Data?.length || decodeV2Request(Data)) return []
  return [{ request: InternalRaftRequest.decode(Data), index }]
}

function writeOf({ request }: LoggedRequest): Write[] {
  const { header, put, delete_range, txn, lease_revoke } = request
  const user = header?.username ?? ''
  if (lease_revoke) return [{ user, puts: [], deletions: [], lease: BigInt(lease_revoke.ID) }]
  const write = { user, puts: [], deletions: [], lease: undefined }
  if (put) addOperation({ request_put: put }, write)
  if (delete_range) addOperation({ request_delete_range: delete_range }, write)
  if (txn) addTxn(txn, write)
  return write.puts.length + write.deletions.length > 0 ? [write] : []
}

type Operation = Partial<TxnRequest['success'][number]>
interface Growing {
  readonly puts: { key: Buffer; value: Buffer | undefined }[]
  readonly deletions: Interval[]
}

function addTxn({ success, failure }: TxnRequest, write: Growing): void {
  for (const operation of [...success, ...failure]) addOperation(operation, write)
}

function addOperation(operation: Operation, write: Growing): void {
  const { request_put: put, request_delete_range: deletion, request_txn: txn } = operation
  if (put) write.puts.push({ key: put.key, value: put.ignore_value ? undefined : put.value })
  if (txn) addTxn(txn, write)
  if (!deletion) return
  const { key, range_end: end } = deletion
  const isOpen = end.length === 1 && end[0] === 0
  const after = end.length === 0 ? Buffer.concat([key, Buffer.of(0)]) : end
  write.deletions.push({ from: key, end: isOpen ? undefined : after })
}

interface Revision {
  readonly main: number
  readonly changes: { key: Buffer; value: Buffer | undefined; lease: bigint }[]
}

/** Each request makes one revision at most, so older ones are of requests that are gone. */
async function lastRevisions(records: Records, count: number): Promise<readonly Revision[]> {
  const oldest = records.lastRevision - count
  const revisions: Revision[] = []
  const leases = new Map<string, bigint>()
  for await (const block of records.blocks()) {
    for (let at = 0; at < block.count; at++) {
      const { main, tombstone } = revisionAt(records, block, at)
      const { start, end } = keyAt(records, block, at)
      const name = block.bytes.toString('latin1', start, end)
      const pair = tombstone ? undefined : pairAt(records, block, at)
      const lease = pair?.lease ?? leases.get(name) ?? 0n
      if (pair === undefined || lease === 0n) leases.delete(name)
      else leases.set(name, lease)
      if (main <= oldest) continue
      if (revisions.at(-1)?.main !== main) revisions.push({ main, changes: [] })
      const key = Buffer.from(block.bytes.subarray(start, end))
      const value = pair && Buffer.from(pair.value)
      revisions.at(-1)?.changes.push({ key, value, lease })
    }
  }
  return revisions
}

function couldMake({ puts, deletions, lease: revoked }: Write, { changes }: Revision): boolean {
  return changes.every(({ key, value, lease }) => {
    if (value !== undefined) {
      return puts.some((put) => put.key.equals(key) && (put.value?.equals(value) ?? true))
    }
    if (revoked !== undefined) return revoked === lease
    return deletions.some((each) => isInside(key, { start: 0, end: key.length }, each))
  })
}

function assigned(
  writes: readonly Write[],
  revisions: readonly Revision[],
  lastRevision: number,
): Authors {
  const latest = new Map<number, number>()
  let at = writes.length
  for (const revision of revisions.toReversed()) {
    // Those that come later were made by requests behind this one.
    at = Math.min(at, writes.length - (lastRevision - revision.main)) - 1
    while (at >= 0 && !isBy(writes[at], revision)) at--
    if (at < 0) break
    latest.set(revision.main, at)
  }
  const users = new Map<number, readonly string[]>()
  let next = 0
  for (const revision of revisions) {
    const last = latest.get(revision.main)
    if (last === undefined) continue
    while (next < last && !isBy(writes[next], revision)) next++
    const possible = writes.slice(next, last + 1).filter((write) => isBy(write, revision))
    users.set(revision.main, [...new Set(possible.map(({ user }) => user))])
    next++
  }
  const [firstRevision] = users.keys()
  return {
    firstRevision,
    hasUsers: writes.some(({ user }) => user !== ''),
    of: (revision) => {
      const named = users.get(revision)
      return named?.some((user) => user !== '') ? named : undefined
    },
  }
}

const isBy = (write: Write | undefined, revision: Revision): boolean =>
  write !== undefined && couldMake(write, revision)
