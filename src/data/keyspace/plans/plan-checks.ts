// This module counts the changes of a plan, and finds the reasons to refuse it before any write.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { Guard, GuardError } from '../../../connection/contracts/guard.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { displayText, quoteGoString } from '../../../protocol/etcd/quote.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { belongsToKubernetes, isStoredByApiServer } from '../../kubernetes/recognize.js'
import { fetchTtls } from '../export/lease-ttls.js'
import { directoryRanges, type KeyDirectory } from '../key-directory.js'
import { KeySample } from '../key-sample.js'
import { requireIntendedSource, type Source, SourceError } from '../sources/source.js'
import { findDeniedKey } from './apply.js'
import {
  changesByKey,
  isSkipped,
  type PlanItem,
  type PlannedChange,
  type SkippedKey,
  type SkipReason,
} from './plan.js'

export interface PlannedChanges {
  /**
   * Yields the planned changes in batches, with a `SkippedKey` in place of each key that is
   * skipped. It is called several times and must yield the same items each time.
   */
  changes(): AsyncIterable<readonly PlanItem[]>
  /**
   * Returns the TTL in seconds of a lease in the source (the cluster or file that the keys come
   * from), or undefined if the TTL is unknown. The TTL is used to grant an equivalent lease in the
   * target.
   *
   * The field itself is undefined if the leases already belong to the target. The keys then keep
   * their leases.
   */
  fetchLeaseTtl: ((lease: bigint) => Promise<number | undefined>) | undefined
}

export interface KubernetesKeys {
  readonly firstKey: Buffer
  count: number
}

export interface PlanSummary {
  written: number
  /** The written keys that already exist. */
  replaced: KeySample
  deleted: KeySample
  skipped: Map<SkipReason, KeySample>
  /** The leased keys that are deleted or lose their lease, apart from the old names of a move. */
  losingLease: KeySample
  /** The changed keys that only the Kubernetes API server should write, if there are any. */
  kubernetesKeys?: KubernetesKeys
  /** The Kubernetes objects that are replaced with a value that is none. */
  lostObjects: KeySample
  /**
   * The error from the guard (the read-only and protected-prefix rules of a context), if the guard
   * forbids the plan.
   */
  guardError: GuardError | undefined
}

/** The default request size limit of an etcd server. */
const requestBytesMax = 1.5 * 1024 * 1024

/** Yields the batches of a plan without the skipped keys, which are passed to `onSkipped`. */
export async function* effectiveChanges(
  plan: Pick<PlannedChanges, 'changes'>,
  onSkipped: (skipped: SkippedKey) => void = () => undefined,
): AsyncGenerator<readonly PlannedChange[], void, undefined> {
  for await (const batch of plan.changes()) {
    const changes: PlannedChange[] = []
    for (const change of batch) {
      if (isSkipped(change)) onSkipped(change)
      else changes.push(change)
    }
    if (changes.length > 0) yield changes
  }
}

/**
 * Counts the changes. It throws, before anything is written, if a key and its value exceed the
 * request size limit or the TTL of a lease is unknown.
 */
export async function summarizePlan(
  plan: PlannedChanges,
  { limit: requestedLimit, guard }: { limit: number; guard: Guard | undefined },
  onProgress: (changeCount: number) => void,
): Promise<PlanSummary> {
  const summary: PlanSummary = {
    written: 0,
    replaced: new KeySample(),
    deleted: new KeySample(),
    skipped: new Map(),
    losingLease: new KeySample(),
    lostObjects: new KeySample(),
    guardError: undefined,
  }
  const limit = requestedLimit > 0 ? requestedLimit : requestBytesMax
  const leases = new Map<bigint, Buffer>()
  const onSkipped = ({ key, skipReason }: SkippedKey): void => {
    const keys = summary.skipped.get(skipReason) ?? new KeySample()
    summary.skipped.set(skipReason, keys)
    keys.add(key)
  }
  for await (const changes of effectiveChanges(plan, onSkipped)) {
    onProgress(changes.length)
    for (const change of changes) if (losesLease(change, plan)) summary.losingLease.add(change.key)
    for (const change of changesByKey(changes)) {
      requireWithinLimit(change, limit)
      summary.guardError = findGuardRefusal(change, guard, summary.guardError)
      countChange(summary, change)
      if (change.lease !== 0n && !leases.has(change.lease)) leases.set(change.lease, change.key)
    }
  }
  await requireKnownTtls(leases, plan)
  return summary
}

function losesLease({ before, lease }: PlannedChange, { fetchLeaseTtl }: PlannedChanges): boolean {
  if (before === undefined || before.lease === 0n) return false
  // With `fetchLeaseTtl`, the target grants new leases, so even the same ID is another lease.
  return lease !== before.lease || fetchLeaseTtl !== undefined
}

function requireWithinLimit({ key, value }: PlannedChange, limit: number): void {
  if (value === undefined || key.length + value.length <= limit) return
  const size = `${key.length + value.length} bytes, but the request limit is ${limit}`
  const hint = 'raise --max-request-bytes on the client and the server'
  throw new SourceError(`nothing written: ${displayText(key)} has ${size} (${hint})`)
}

/** Returns the error with which `guard` would refuse the change. See `Guard` for `earlier`. */
export function findGuardRefusal(
  { key, before, value, lease }: PlannedChange,
  guard: Guard | undefined,
  earlier: GuardError | undefined,
): GuardError | undefined {
  if (value === undefined) return guard?.refusal({ key, range_end: Buffer.alloc(0) }, earlier)
  const gainsLease = before?.lease === 0n && lease !== 0n
  return gainsLease ? guard?.leaseRefusal(key, earlier) : guard?.refusal(undefined, earlier)
}

function countChange(summary: PlanSummary, { key, before, value }: PlannedChange): void {
  if (belongsToKubernetes(key, value) || (before && belongsToKubernetes(key, before.value))) {
    summary.kubernetesKeys ??= { firstKey: Buffer.from(key), count: 0 }
    summary.kubernetesKeys.count++
    const wasObject = before !== undefined && isStoredByApiServer(key, before.value)
    if (wasObject && value && !isStoredByApiServer(key, value)) summary.lostObjects.add(key)
  }
  if (value === undefined) summary.deleted.add(key)
  else {
    summary.written++
    if (before !== undefined) summary.replaced.add(key)
  }
}

/** `leases` has one key of each lease, for the message. */
async function requireKnownTtls(
  leases: ReadonlyMap<bigint, Buffer>,
  { fetchLeaseTtl }: PlannedChanges,
): Promise<void> {
  if (fetchLeaseTtl === undefined) return
  const ttls = await fetchTtls(new Map(), leases.keys(), fetchLeaseTtl)
  for (const [lease, key] of leases) {
    if (ttls.get(lease) !== undefined) continue
    const message = `nothing written: the TTL of the lease on ${displayText(key)} is unknown`
    throw new SourceError(
      `${message}; use --leases skip to leave out leased keys, ` +
        'or --leases drop to write them without a lease',
    )
  }
}

/**
 * Throws unless the user may write every key of the plan, so that a missing permission is found
 * before the first write.
 */
export async function requireWritePermission(
  plan: PlannedChanges,
  { connection, call }: { connection: Connection; call: CallOptions },
): Promise<void> {
  if (await mayWriteAllKeys(connection, call)) return
  const deniedKey = await findDeniedKey(connection, effectiveChanges(plan), call)
  if (deniedKey === undefined) return
  const message = `nothing written: this user has no write permission for ${displayText(deniedKey)}`
  throw new SourceError(message)
}

/** Returns false if that is not known. The keys of a plan must then be checked one by one. */
async function mayWriteAllKeys({ auth }: Connection, call: CallOptions): Promise<boolean> {
  try {
    return !(await auth.authStatus(call)).enabled
  } catch (error) {
    if (isEtcdError(error, 'permissionDenied')) return false
    // etcd 3.4 has no AuthStatus. It lists its users only without authentication, or for root.
    return (await auth.userList(call).catch(() => undefined)) !== undefined
  }
}

/**
 * Pins the revision of a source (a cluster or file to read keys from), so that every pass over a
 * plan sees the same state. A source keeps the revision of its first read, so any query pins that
 * revision. The query used here covers only `ranges`, because the user may not be allowed to read
 * other keys.
 */
export async function pinRevision(
  source: Pick<Source, 'countKeys'>,
  ranges: readonly KeyRange[],
): Promise<void> {
  await source.countKeys(ranges)
}

/** Returns a sentence if the source has no keys in `directory`. */
export async function describeEmptySource(
  source: Pick<Source, 'name' | 'countKeys'>,
  directory: KeyDirectory,
): Promise<string | undefined> {
  const counts = await source.countKeys(directoryRanges(directory))
  if (counts.some((count) => count > 0)) return undefined
  const location = directory.prefix.length === 0 ? '' : ` below ${quoteGoString(directory.prefix)}`
  return `${source.name} has no keys${location}`
}

/**
 * Throws if the source has no keys under the prefix. With --prune, an empty source (after a typo,
 * for example) would delete every key in the target.
 */
export async function requireNonEmptySource(
  source: Pick<Source, 'name' | 'countKeys' | 'writeRefusal'>,
  directory: KeyDirectory,
): Promise<void> {
  const emptiness = await describeEmptySource(source, directory)
  if (emptiness === undefined) return
  requireIntendedSource(source)
  const problem = `${emptiness}, so --prune could only delete keys`
  const advice = 'use `del PREFIX/ --prefix` in the destination, with the final separator'
  throw new SourceError(`nothing written: ${problem}; if that is intended, ${advice}`)
}
