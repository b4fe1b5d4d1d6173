// transaction.ts: several reads and writes at one revision, if all conditions hold.

import { prefixRange } from '../../connection/key-range.js'
import type { Compare, DeepPartial, RequestOp, TxnResponse } from '../../protocol/etcd/gen/rpc.js'
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import type { CallSettings, ClientLink } from './link.js'

/**
 * What of a key is compared. `version` and `createRevision` are 0 for a key that does not exist.
 */
export type ComparedField = 'value' | 'version' | 'createRevision' | 'modRevision'
/** How a condition compares. */
export type ComparedBy = '=' | '!=' | '<' | '>'

/** Operations of a transaction, in their order. */
export interface Operations {
  put(key: Data, value: Data, options?: { lease?: Lease | string }): Operations
  get(key: Data): Operations
  getPrefix(prefix: Data): Operations
  delete(key: Data): Operations
  deletePrefix(prefix: Data): Operations
}

/** What a transaction did. */
export interface TransactionResult {
  /** Whether the conditions held. */
  readonly succeeded: boolean
  /** The revision that it made, or that its reads are of. */
  readonly revision: number
  /** One for each operation that was run: what a get found, how many keys a delete deleted. */
  readonly results: readonly OperationResult[]
}

/** What one operation of a transaction did. */
export interface OperationResult {
  /** What a get found. */
  readonly entries: readonly Entry[]
  /** How many keys a delete deleted. */
  readonly deleted: number
}

const compareTargets = { version: 0, createRevision: 1, modRevision: 2, value: 3 } as const
const compareResults = { '=': 0, '>': 1, '<': 2, '!=': 3 } as const

/** Conditions, and what to do when they hold or not; commit() sends it. */
export class Transaction {
  readonly #link: ClientLink
  readonly #prefix: Buffer
  readonly #compare: DeepPartial<Compare>[] = []
  readonly #success: DeepPartial<RequestOp>[] = []
  readonly #failure: DeepPartial<RequestOp>[] = []

  constructor(link: ClientLink, prefix: Buffer) {
    this.#link = link
    this.#prefix = prefix
  }

  /** All conditions have to hold. Values are compared as bytes, the rest as numbers. */
  if(key: Data, field: ComparedField, operator: ComparedBy, value: Data | number): this {
    const operand =
      typeof value === 'number'
        ? field === 'value'
          ? { value: toBuffer(String(value)) }
          : numberOperand(field, String(value))
        : field === 'value'
          ? { value: toBuffer(value) }
          : undefined
    if (operand === undefined) throw new TypeError(`${field} is compared with a number`)
    const target = {
      key: this.#fullKey(key),
      target: compareTargets[field],
      result: compareResults[operator],
    }
    this.#compare.push({ ...target, ...operand })
    return this
  }

  /** What to do when the conditions hold. */
  // biome-ignore lint/suspicious/noThenProperty: see below how an `await` is told apart.
  then(add: (operations: Operations) => unknown, rejected?: unknown): this {
    // `await` calls then() with two functions: somebody has forgotten commit().
    if (rejected !== undefined) {
      throw new TypeError('a transaction does nothing before commit()')
    }
    add(this.#builderFor(this.#success))
    return this
  }

  /** What to do when one does not. */
  else(add: (operations: Operations) => unknown): this {
    add(this.#builderFor(this.#failure))
    return this
  }

  /** Sends it. Nothing has happened before. */
  async commit(settings: CallSettings = {}): Promise<TransactionResult> {
    const request = { compare: this.#compare, success: this.#success, failure: this.#failure }
    const txnResponse = await this.#link.call('transaction', settings, ({ kv }, options) =>
      kv.txn(request, options),
    )
    this.#link.recordHeader(txnResponse.header, settings)
    return {
      succeeded: txnResponse.succeeded,
      revision: Number(txnResponse.header?.revision ?? 0),
      results: txnResponse.responses.map((response) => this.#toOperationResult(response)),
    }
  }

  #toOperationResult({
    response_range: range,
    response_delete_range: deleted,
  }: TxnResponse['responses'][number]): OperationResult {
    const entries = (range?.kvs ?? []).map((kv) => new Entry(toStoredKey(kv), this.#prefix.length))
    return { entries, deleted: Number(deleted?.deleted ?? 0) }
  }

  #builderFor(list: DeepPartial<RequestOp>[]): Operations {
    const add = (operation: DeepPartial<RequestOp>): Operations => {
      list.push(operation)
      return operations
    }
    const operations: Operations = {
      put: (key, value, { lease } = {}) => {
        const leaseField = lease === undefined ? {} : { lease: leaseIdToDecimal(lease) }
        return add({
          request_put: { key: this.#fullKey(key), value: toBuffer(value), ...leaseField },
        })
      },
      get: (key) => add({ request_range: { key: this.#fullKey(key) } }),
      getPrefix: (prefix) => add({ request_range: prefixRange(this.#fullKey(prefix)) }),
      delete: (key) => add({ request_delete_range: { key: this.#fullKey(key) } }),
      deletePrefix: (prefix) => add({ request_delete_range: prefixRange(this.#fullKey(prefix)) }),
    }
    return operations
  }

  #fullKey(key: Data): Buffer {
    return this.#link.fullKey(this.#prefix, key)
  }
}

function numberOperand(field: Exclude<ComparedField, 'value'>, value: string) {
  if (field === 'version') return { version: value }
  return field === 'createRevision' ? { create_revision: value } : { mod_revision: value }
}
