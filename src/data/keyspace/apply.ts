// apply.ts: writes planned changes, many in a transaction, and never over somebody else's work:
// each key must still be as the plan found it.
//
// A transaction whose conditions fail has written nothing. It is split until the keys that stand in
// the way are alone; they are left as they are and reported. A transaction without an answer may
// have been carried out or not. It is sent again: its own conditions keep it from happening twice,
// and a key that has the wanted value by then counts as written.

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connection.js'
import type { Compare, DeepPartial, RequestOp } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { PlannedChange } from './plan.js'

interface ApplyOptions {
  call: CallOptions
  /** The lease to give instead of one of the source, as a decimal number. */
  leaseFor(lease: bigint): Promise<string>
  onDone(count: number): void
  /** Told what a transaction has changed, before more is sent than is under way already. */
  onWritten?(changes: readonly PlannedChange[], commit: CommitInfo): Promise<void>
}

export interface CommitInfo {
  /** As the API has it, a decimal number. */
  readonly clusterId: string
  readonly revision: number
}

export interface ApplyResult {
  written: number
  deleted: number
  /** Changed by somebody else since the plan was made. */
  conflicts: Buffer[]
  /** Not permitted to this user. */
  denied: Buffer[]
}

/** Of a transaction, unless the server takes fewer. */
const operationsMax = 128
/** Keys and values of a transaction: well below the 1.5 MiB that servers take by default. */
const transactionBytesMax = 512 * 1024
/** Transactions under way at once: their syncs are shared. */
const inFlightMax = 8
/** How often a transaction without an answer is sent again. */
const attemptsMax = 5

export async function applyChanges(
  connection: Pick<Connection, 'kv'>,
  changes: AsyncIterable<readonly PlannedChange[]>,
  options: ApplyOptions,
): Promise<ApplyResult> {
  const result: ApplyResult = { written: 0, deleted: 0, conflicts: [], denied: [] }
  const writer = new ChangeWriter(connection, options, result)
  const inFlight = new Set<Promise<void>>()
  let failure: { error: unknown } | undefined
  for await (const txnBatch of transactionBatches(changes)) {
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
  await Promise.all(inFlight)
  if (failure !== undefined) throw failure.error
  return result
}

/**
 * The first key that this user may not write. Servers check the permissions of a transaction as a
 * whole, so one whose condition never holds finds out and changes nothing.
 */
export async function findDeniedKey(
  connection: Pick<Connection, 'kv'>,
  changes: AsyncIterable<readonly PlannedChange[]>,
  call: CallOptions,
): Promise<Buffer | undefined> {
  const findDeniedIn = async (batch: readonly PlannedChange[]): Promise<Buffer | undefined> => {
    const [first] = batch
    if (first === undefined) return undefined
    try {
      const success = batch.map(({ key, value }) =>
        value === undefined ? { request_delete_range: { key } } : { request_put: { key } },
      )
      await connection.kv.txn({ compare: [alwaysFalse(first.key)], success }, call)
      return undefined
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : undefined
      if (code !== 'permissionDenied' && code !== 'tooManyOps') throw error
      if (batch.length === 1) return first.key
      const half = batch.length >> 1
      return (await findDeniedIn(batch.slice(0, half))) ?? findDeniedIn(batch.slice(half))
    }
  }
  const pending: PlannedChange[][] = []
  const checkPending = async (): Promise<Buffer | undefined> =>
    (await Promise.all(pending.splice(0).map(findDeniedIn))).find((key) => key !== undefined)
  for await (const txnBatch of transactionBatches(changes)) {
    if (pending.push(txnBatch) < inFlightMax) continue
    const denied = await checkPending()
    if (denied !== undefined) return denied
  }
  return checkPending()
}

/** No key has a version below 0. */
const alwaysFalse = (key: Buffer): DeepPartial<Compare> => ({
  key,
  target: 0,
  result: 2,
  version: '0',
})

/** As many changes at a time as make one transaction: one call a key would mostly be waiting. */
export async function* transactionBatches<Change extends Pick<PlannedChange, 'key' | 'value'>>(
  changes: AsyncIterable<readonly Change[]>,
  countMax = operationsMax,
): AsyncGenerator<Change[], void, undefined> {
  let txnBatch: Change[] = []
  let bytes = 0
  for await (const batch of changes) {
    for (const change of batch) {
      const changeBytes = change.key.length * 2 + (change.value?.length ?? 0)
      const isFull = txnBatch.length === countMax || bytes + changeBytes > transactionBytesMax
      if (isFull && txnBatch.length > 0) {
        yield txnBatch
        txnBatch = []
        bytes = 0
      }
      txnBatch.push(change)
      bytes += changeBytes
    }
  }
  if (txnBatch.length > 0) yield txnBatch
}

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
    const outcome = await this.#send(changes)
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

  /** One key that cannot be written as planned. */
  async #handleFailedChange(
    change: PlannedChange,
    outcome: 'changed' | 'denied' | 'tooLarge',
  ): Promise<void> {
    if (outcome === 'denied') this.#result.denied.push(change.key)
    else if (outcome === 'tooLarge') throw new EtcdError('requestTooLarge')
    else if (await this.#hasPlannedValue(change)) this.#count([change])
    else this.#result.conflicts.push(change.key)
    this.#options.onDone(1)
  }

  async #hasPlannedValue({ key, value }: PlannedChange): Promise<boolean> {
    const { kvs } = await this.#kv.range({ key }, this.#options.call)
    const currentValue = kvs[0]?.value
    return value === undefined ? currentValue === undefined : (currentValue?.equals(value) ?? false)
  }

  async #send(
    changes: readonly PlannedChange[],
  ): Promise<'done' | 'changed' | 'denied' | 'tooLarge'> {
    const request = {
      compare: changes.map(compareModRevision),
      success: await Promise.all(changes.map((change) => this.#toRequestOp(change))),
    }
    for (let attempt = 1; ; attempt++) {
      try {
        const { succeeded, header } = await this.#kv.txn(request, this.#options.call)
        if (!succeeded) return 'changed'
        this.#count(changes)
        this.#options.onDone(changes.length)
        const { cluster_id: clusterId = '0', revision = '0' } = header ?? {}
        await this.#options.onWritten?.(changes, { clusterId, revision: Number(revision) })
        return 'done'
      } catch (error) {
        const code = error instanceof EtcdError ? error.code : undefined
        if (code === 'permissionDenied') return 'denied'
        if (code === 'tooManyOps' || code === 'requestTooLarge') return 'tooLarge'
        if (attempt === attemptsMax || !isRetryable(error)) throw error
      }
    }
  }

  #count(changes: readonly PlannedChange[]): void {
    for (const { value } of changes) this.#result[value === undefined ? 'deleted' : 'written']++
  }

  async #toRequestOp({ key, value, lease }: PlannedChange): Promise<DeepPartial<RequestOp>> {
    if (value === undefined) return { request_delete_range: { key } }
    const leaseField = lease === 0n ? {} : { lease: await this.#options.leaseFor(lease) }
    return { request_put: { key, value, ...leaseField } }
  }
}

const compareModRevision = ({ key, expected }: PlannedChange): DeepPartial<Compare> => ({
  key,
  target: 2,
  result: 0,
  mod_revision: String(expected),
})

/** The cluster may have done it all the same, or lacked a leader for a while. */
function isRetryable(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  if (error instanceof EtcdError) return error.status === 14
  const { code } = error as { code?: unknown }
  return code === 14 || code === 'deadlineExceeded'
}
