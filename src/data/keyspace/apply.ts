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
  onWritten?(changes: readonly PlannedChange[], where: Written): Promise<void>
}

export interface Written {
  /** As the API has it, a decimal number. */
  readonly clusterId: string
  readonly revision: number
}

export interface Applied {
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
const underWayMax = 8
/** How often a transaction without an answer is sent again. */
const attemptsMax = 5

export async function applyChanges(
  connection: Pick<Connection, 'kv'>,
  changes: AsyncIterable<readonly PlannedChange[]>,
  options: ApplyOptions,
): Promise<Applied> {
  const applied: Applied = { written: 0, deleted: 0, conflicts: [], denied: [] }
  const writer = new Writer(connection, options, applied)
  const underWay = new Set<Promise<void>>()
  let failure: { error: unknown } | undefined
  for await (const portion of portions(changes)) {
    const writing = writer.write(portion).then(
      () => void underWay.delete(writing),
      (error: unknown) => {
        failure ??= { error }
        underWay.delete(writing)
      },
    )
    underWay.add(writing)
    if (underWay.size >= underWayMax) await Promise.race(underWay)
    if (failure !== undefined) break
  }
  await Promise.all(underWay)
  if (failure !== undefined) throw failure.error
  return applied
}

/**
 * The first key that this user may not write. Servers check the permissions of a transaction as a
 * whole, so one whose condition never holds finds out and changes nothing.
 */
export async function firstDenied(
  connection: Pick<Connection, 'kv'>,
  changes: AsyncIterable<readonly PlannedChange[]>,
  call: CallOptions,
): Promise<Buffer | undefined> {
  const among = async (some: readonly PlannedChange[]): Promise<Buffer | undefined> => {
    const [first] = some
    if (first === undefined) return undefined
    try {
      const success = some.map(({ key, value }) =>
        value === undefined ? { request_delete_range: { key } } : { request_put: { key } },
      )
      await connection.kv.txn({ compare: [never(first.key)], success }, call)
      return undefined
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : undefined
      if (code !== 'permissionDenied' && code !== 'tooManyOps') throw error
      if (some.length === 1) return first.key
      const half = some.length >> 1
      return (await among(some.slice(0, half))) ?? among(some.slice(half))
    }
  }
  const waiting: PlannedChange[][] = []
  const amongWaiting = async (): Promise<Buffer | undefined> =>
    (await Promise.all(waiting.splice(0).map(among))).find((key) => key !== undefined)
  for await (const portion of portions(changes)) {
    if (waiting.push(portion) < underWayMax) continue
    const denied = await amongWaiting()
    if (denied !== undefined) return denied
  }
  return amongWaiting()
}

/** No key has a version below 0. */
const never = (key: Buffer): DeepPartial<Compare> => ({ key, target: 0, result: 2, version: '0' })

/** As many changes at a time as make one transaction: one call a key would mostly be waiting. */
export async function* portions<Change extends Pick<PlannedChange, 'key' | 'value'>>(
  changes: AsyncIterable<readonly Change[]>,
  countMax = operationsMax,
): AsyncGenerator<Change[], void, undefined> {
  let portion: Change[] = []
  let bytes = 0
  for await (const batch of changes) {
    for (const change of batch) {
      const more = change.key.length * 2 + (change.value?.length ?? 0)
      const isFull = portion.length === countMax || bytes + more > transactionBytesMax
      if (isFull && portion.length > 0) {
        yield portion
        portion = []
        bytes = 0
      }
      portion.push(change)
      bytes += more
    }
  }
  if (portion.length > 0) yield portion
}

class Writer {
  readonly #kv: Connection['kv']
  readonly #options: ApplyOptions
  readonly #applied: Applied

  constructor({ kv }: Pick<Connection, 'kv'>, options: ApplyOptions, applied: Applied) {
    this.#kv = kv
    this.#options = options
    this.#applied = applied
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
      await this.#leave(change, outcome)
    }
  }

  /** One key that cannot be written as planned. */
  async #leave(change: PlannedChange, outcome: 'changed' | 'denied' | 'tooLarge'): Promise<void> {
    if (outcome === 'denied') this.#applied.denied.push(change.key)
    else if (outcome === 'tooLarge') throw new EtcdError('requestTooLarge')
    else if (await this.#isAsWanted(change)) this.#count([change])
    else this.#applied.conflicts.push(change.key)
    this.#options.onDone(1)
  }

  async #isAsWanted({ key, value }: PlannedChange): Promise<boolean> {
    const { kvs } = await this.#kv.range({ key }, this.#options.call)
    const found = kvs[0]?.value
    return value === undefined ? found === undefined : (found?.equals(value) ?? false)
  }

  async #send(
    changes: readonly PlannedChange[],
  ): Promise<'done' | 'changed' | 'denied' | 'tooLarge'> {
    const request = {
      compare: changes.map(condition),
      success: await Promise.all(changes.map((change) => this.#operation(change))),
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
        if (attempt === attemptsMax || !isWithoutAnswer(error)) throw error
      }
    }
  }

  #count(changes: readonly PlannedChange[]): void {
    for (const { value } of changes) this.#applied[value === undefined ? 'deleted' : 'written']++
  }

  async #operation({ key, value, lease }: PlannedChange): Promise<DeepPartial<RequestOp>> {
    if (value === undefined) return { request_delete_range: { key } }
    const given = lease === 0n ? {} : { lease: await this.#options.leaseFor(lease) }
    return { request_put: { key, value, ...given } }
  }
}

const condition = ({ key, expected }: PlannedChange): DeepPartial<Compare> => ({
  ...{ key, target: 2, result: 0, mod_revision: String(expected) },
})

/** The cluster may have done it all the same, or lacked a leader for a while. */
function isWithoutAnswer(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  if (error instanceof EtcdError) return error.status === 14
  const { code } = error as { code?: unknown }
  return code === 14 || code === 'deadlineExceeded'
}
