// This module writes a plan (a list of puts and deletes that was computed earlier) to a cluster,
// many changes in each transaction. It never overwrites another client's work: each key must still
// have the mod revision that it had when the plan was made.
//
// A transaction whose comparisons fail has written nothing. It is bisected until the conflicting
// keys are isolated; those are left unchanged and reported. A transaction that got no response may
// or may not have been executed, so it is sent again. Its own comparisons keep it from taking
// effect twice. If they then fail, `findLostCommit` determines whether and at which revision an
// earlier attempt was committed. A key that another client gave the planned value and lease
// counts as written. The write and the deletion of a moved key are always in the same transaction.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { isOutcomeUnknown } from '../../../connection/errors.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { ifModRevision } from '../../../protocol/etcd/comparisons.js'
import type {
  Compare,
  DeepPartial,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
} from '../../../protocol/etcd/gen/rpc_kv.js'
import { EtcdError, isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommitInfo, findLostCommit, toCommitInfo } from './lost-commit.js'
import { changesByKey, type PlannedChange } from './plan.js'

interface ApplyOptions {
  call: CallOptions
  /** Stops the plan with the signal's reason, once the transactions in flight have ended. */
  signal?: AbortSignal
  /**
   * Maps the ID of a lease in the source that is being copied to the ID (in decimal) of the lease
   * to use in the target cluster.
   */
  leaseFor(lease: bigint): Promise<string>
  /** Reports progress: called with the number of keys that were just applied or skipped. */
  onProgress(count: number): void
  /**
   * Called with a change for each key of a committed transaction. The transaction counts toward
   * `inFlightMax` until the returned promise resolves.
   */
  onWritten(changes: readonly PlannedChange[], commit: CommitInfo): Promise<void>
  /** Called for a transaction that may have been committed at an unknown revision. */
  onUnconfirmed(changes: readonly PlannedChange[]): void
  /** If it is set, a key whose lease has ended is passed to it and skipped, instead of failing. */
  onLeaseEnded?(key: Buffer): void
}

export interface ApplyResult {
  writtenCount: number
  deletedCount: number
  /** The keys that were skipped because another client changed them after the plan was made. */
  conflictingKeys: Buffer[]
  /** The keys that were skipped because this user may not write them. */
  deniedKeys: Buffer[]
}

/**
 * The maximum number of operations in a transaction, which is etcd's default limit. A transaction
 * is split further if the server's limit is lower.
 */
const operationsMax = 128
/**
 * The maximum size of the keys and values in a transaction, well below etcd's default request limit
 * of 1.5 MiB.
 */
const transactionBytesMax = 512 * 1024
/**
 * The maximum number of transactions in flight. Concurrent transactions share the server's fsync
 * calls.
 */
const inFlightMax = 8
/** The maximum number of attempts for a transaction that gets no response. */
const attemptsMax = 5

/**
 * Writes `changes` to the cluster, and returns how many were applied and which keys were skipped.
 * Even if it fails, every transaction has ended and been reported to `options` by then.
 */
export async function applyChanges(
  connection: Pick<Connection, 'kv' | 'abilities'>,
  changes: AsyncIterable<readonly PlannedChange[]>,
  options: ApplyOptions,
): Promise<ApplyResult> {
  const result: ApplyResult = {
    writtenCount: 0,
    deletedCount: 0,
    conflictingKeys: [],
    deniedKeys: [],
  }
  const writer = new ChangeWriter(connection, options, result)
  const countMax = (await connection.abilities.has('transactions', options.call))
    ? operationsMax
    : 1
  const inFlight = new Set<Promise<void>>()
  let failure: { error: unknown } | undefined
  try {
    for await (const txnBatch of splitIntoTransactions(changes, countMax)) {
      options.signal?.throwIfAborted()
      const writing = writer.write(txnBatch).then(
        () => void inFlight.delete(writing),
        (error: unknown) => {
          failure ??= { error }
          inFlight.delete(writing)
        },
      )
      inFlight.add(writing)
      if (inFlight.size >= inFlightMax) await Promise.race(inFlight)
      if (failure !== undefined) break
    }
  } finally {
    await Promise.all(inFlight)
  }
  if (failure !== undefined) throw failure.error
  return result
}

/**
 * Returns the first key that this user may not write, or undefined if all are allowed. etcd checks
 * the permissions of a whole transaction before executing it. A transaction whose comparison is
 * always false therefore tests the permissions without changing anything.
 */
export async function findDeniedKey(
  connection: Pick<Connection, 'kv' | 'abilities'>,
  changes: AsyncIterable<readonly PlannedChange[]>,
  call: CallOptions,
): Promise<Buffer | undefined> {
  const { abilities } = connection
  if (!(await abilities.has('auth', call))) {
    // Such a server denies no key, but it may lack the transaction that a move needs.
    for await (const batch of changes)
      if (batch.some(({ movedFrom }) => movedFrom)) await abilities.require('transactions', call)
    return undefined
  }
  const findDeniedIn = async (batch: readonly PlannedChange[]): Promise<Buffer | undefined> => {
    const [first] = batch
    if (first === undefined) return undefined
    try {
      const success = batch.map(({ key, value }) =>
        value === undefined ? { request_delete_range: { key } } : { request_put: { key } },
      )
      await sendWithRetry(connection.kv, { compare: [alwaysFalse(first.key)], success }, { call })
      return undefined
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : undefined
      if (code !== 'permissionDenied' && code !== 'tooManyOps') throw error
      if (batch.length === 1) return first.key
      const half = batch.length >> 1
      return (await findDeniedIn(batch.slice(0, half))) ?? findDeniedIn(batch.slice(half))
    }
  }
  const pending: (readonly PlannedChange[])[] = []
  const checkPending = async (): Promise<Buffer | undefined> =>
    (await Promise.all(pending.splice(0).map(findDeniedIn))).find((key) => key !== undefined)
  for await (const txnBatch of splitIntoTransactions(changes)) {
    if (pending.push(changesByKey(txnBatch)) < inFlightMax) continue
    const denied = await checkPending()
    if (denied !== undefined) return denied
  }
  return checkPending()
}

/** Returns a comparison that is always false, because no version is less than 0. */
const alwaysFalse = (key: Buffer): DeepPartial<Compare> => ({
  key,
  target: Target.VERSION,
  result: Result.LESS,
  version: '0',
})

/**
 * Regroups `changes` into batches that each fit in one transaction. With one call per key, most of
 * the time would be spent waiting for round trips.
 */
export async function* splitIntoTransactions<
  Change extends Pick<PlannedChange, 'key' | 'value' | 'movedFrom'>,
>(
  changes: AsyncIterable<readonly Change[]> | Iterable<readonly Change[]>,
  countMax = operationsMax,
): AsyncGenerator<Change[], void, undefined> {
  let txnBatch: Change[] = []
  let bytes = 0
  let count = 0
  for await (const batch of changes) {
    for (const change of batch) {
      const { key, value, movedFrom } = change
      const changeBytes = (key.length + (movedFrom?.key.length ?? 0)) * 2 + (value?.length ?? 0)
      const changeCount = movedFrom === undefined ? 1 : 2
      const isFull = count + changeCount > countMax || bytes + changeBytes > transactionBytesMax
      if (isFull && txnBatch.length > 0) {
        yield txnBatch
        txnBatch = []
        bytes = 0
        count = 0
      }
      txnBatch.push(change)
      bytes += changeBytes
      count += changeCount
    }
  }
  if (txnBatch.length > 0) yield txnBatch
}

/** Why a transaction has written nothing. */
type TxnFailure = 'changed' | 'denied' | 'tooLarge' | 'leaseEnded'

class ChangeWriter {
  readonly #kv: Connection['kv']
  readonly #options: ApplyOptions
  readonly #result: ApplyResult

  constructor({ kv }: Pick<Connection, 'kv'>, options: ApplyOptions, result: ApplyResult) {
    this.#kv = kv
    this.#options = options
    this.#result = result
  }

  async write(changes: readonly PlannedChange[]): Promise<void> {
    const outcome = await this.#send(changesByKey(changes))
    if (outcome === 'done') return
    const [change] = changes
    if (changes.length > 1) {
      const half = changes.length >> 1
      await this.write(changes.slice(0, half))
      await this.write(changes.slice(half))
    } else if (change !== undefined) {
      await this.#handleFailedChange(change, outcome)
    }
  }

  /** Handles a single change whose transaction failed and cannot be split further. */
  async #handleFailedChange(change: PlannedChange, outcome: TxnFailure): Promise<void> {
    const keyChanges = changesByKey([change])
    if (outcome === 'denied') this.#result.deniedKeys.push(change.key)
    else if (outcome === 'leaseEnded')
      this.#options.onLeaseEnded?.((change.movedFrom ?? change).key)
    else if (outcome === 'tooLarge') throw new EtcdError('requestTooLarge')
    else {
      const states = await Promise.all(keyChanges.map((keyChange) => this.#readState(keyChange)))
      if (states.every(({ hasPlannedValue }) => hasPlannedValue)) this.#countApplied(keyChanges)
      else
        this.#result.conflictingKeys.push(
          (states.find(({ isModified }) => isModified) ?? change).key,
        )
    }
    this.#options.onProgress(keyChanges.length)
  }

  /** Compares the current state of a key with what the plan expected and intended. */
  async #readState(change: PlannedChange) {
    const { key, value, lease, expectedModRevision } = await this.#withTargetLease(change)
    const { kvs } = await this.#kv.range({ key }, this.#options.call)
    const [current] = kvs
    return {
      key,
      hasPlannedValue:
        value === undefined
          ? current === undefined
          : current?.lease === String(lease) && current.value.equals(value),
      isModified: Number(current?.mod_revision ?? 0) !== expectedModRevision,
    }
  }

  async #send(changes: readonly PlannedChange[]): Promise<'done' | TxnFailure> {
    const sent = await Promise.all(changes.map((change) => this.#withTargetLease(change)))
    const request = { compare: changes.map(compareModRevision), success: sent.map(toRequestOp) }
    const { call, onProgress, onWritten, onUnconfirmed } = this.#options
    let isResponseLost = false
    const onResponseLost = (): void => {
      isResponseLost = true
    }
    let commit: CommitInfo | undefined
    try {
      const response = await sendWithRetry(this.#kv, request, { call, onResponseLost })
      if (response.succeeded) commit = toCommitInfo(response)
      else if (isResponseLost) commit = await this.#findLostCommit(changes, sent)
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : undefined
      if (code === 'tooManyOps' || code === 'requestTooLarge') return 'tooLarge'
      // Only a rejection of the first attempt shows that nothing was written.
      if (isResponseLost || isOutcomeUnknown(error)) onUnconfirmed(changes)
      if (code === 'permissionDenied') return 'denied'
      if (code === 'leaseNotFound' && this.#options.onLeaseEnded) return 'leaseEnded'
      throw error
    }
    if (commit === undefined) return 'changed'
    this.#countApplied(changes)
    onProgress(changes.length)
    await onWritten(changes, commit)
    return 'done'
  }

  async #findLostCommit(
    changes: readonly PlannedChange[],
    sent: readonly PlannedChange[],
  ): Promise<CommitInfo | undefined> {
    const { call, onUnconfirmed } = this.#options
    try {
      return await findLostCommit((request) => sendWithRetry(this.#kv, request, { call }), sent)
    } catch (error) {
      if (!isEtcdError(error, 'compacted')) throw error
      onUnconfirmed(changes)
      return undefined
    }
  }

  #countApplied(changes: readonly PlannedChange[]): void {
    for (const { value } of changes)
      this.#result[value === undefined ? 'deletedCount' : 'writtenCount']++
  }

  /** Replaces the lease of the source by the one that the key gets in the cluster. */
  async #withTargetLease(change: PlannedChange): Promise<PlannedChange> {
    if (change.value === undefined || change.lease === 0n) return change
    return { ...change, lease: BigInt(await this.#options.leaseFor(change.lease)) }
  }
}

function toRequestOp({ key, value, lease }: PlannedChange): DeepPartial<RequestOp> {
  if (value === undefined) return { request_delete_range: { key } }
  return { request_put: { key, value, ...(lease !== 0n && { lease: String(lease) }) } }
}

const compareModRevision = ({ key, expectedModRevision }: PlannedChange): DeepPartial<Compare> =>
  ifModRevision(key, expectedModRevision)

/** Sends a transaction that is safe to repeat, until it gets a response or `attemptsMax` fail. */
async function sendWithRetry(
  kv: Connection['kv'],
  request: DeepPartial<TxnRequest>,
  { call, onResponseLost }: { call: CallOptions; onResponseLost?: () => void },
): Promise<TxnResponse> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await kv.txn(request, call)
    } catch (error) {
      if (attempt === attemptsMax || !isTransientFailure(error)) throw error
      if (isOutcomeUnknown(error)) onResponseLost?.()
    }
  }
}
