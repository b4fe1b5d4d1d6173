// `Transaction` builds an etcd transaction: conditions, and the operations to apply atomically
// depending on whether they all hold.

import { prefixRange } from '../../connection/key-range.js'
import type { Compare, DeepPartial, RequestOp, TxnResponse } from '../../protocol/etcd/gen/rpc.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import { afterWrite, type CallSettings, type ClientLink } from './link.js'

/**
 * The field of a key that a condition compares. `version` and `createRevision` are 0 for a key that
 * does not exist.
 */
export type ComparedField = 'value' | 'version' | 'createRevision' | 'modRevision'
/** The comparison operator of a condition. */
export type ComparedBy = '=' | '!=' | '<' | '>'

/**
 * A builder for the operations of one branch of a transaction. They run in the order in which they
 * are added.
 */
export interface Operations {
  put(key: Data, value: Data, options?: { lease?: Lease | string }): Operations
  get(key: Data): Operations
  getPrefix(prefix: Data): Operations
  delete(key: Data): Operations
  deletePrefix(prefix: Data): Operations
}

/** The result of a committed transaction. */
export interface TransactionResult {
  /** Whether all conditions held, so that the `then` branch ran rather than the `else` branch. */
  readonly succeeded: boolean
  /** The revision that the transaction created or, if it wrote nothing, at which it read. */
  readonly revision: number
  /** One result for each operation of the branch that ran, in order. */
  readonly results: readonly OperationResult[]
}

/** The result of one operation of a transaction. */
export interface OperationResult {
  /** The entries that a `get` or `getPrefix` found. */
  readonly entries: readonly Entry[]
  /** The number of keys that a `delete` or `deletePrefix` deleted. */
  readonly deleted: number
}

/** The values of etcd's Compare.CompareTarget enum. */
const compareTargets = { version: 0, createRevision: 1, modRevision: 2, value: 3 } as const
/** The values of etcd's Compare.CompareResult enum. */
const compareResults = { '=': 0, '>': 1, '<': 2, '!=': 3 } as const

/**
 * A transaction builder. Add conditions with `if()` and operations with `then()` and `else()`, and
 * send it with `commit()`.
 */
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

  /**
   * Adds a condition; all conditions must hold. Values are compared as bytes, and the other fields
   * as numbers.
   */
  if(key: Data, field: ComparedField, operator: ComparedBy, value: Data | number): this {
    const operand =
      typeof value === 'number'
        ? field === 'value'
          ? { value: toBuffer(String(value)) }
          : numberOperand(field, String(toRevisionNumber(value)))
        : field === 'value'
          ? { value: toBuffer(value) }
          : undefined
    if (operand === undefined) throw new TypeError(`${field} must be compared with a number`)
    const target = {
      key: this.#fullKey(key),
      target: compareTargets[field],
      result: compareResults[operator],
    }
    this.#compare.push({ ...target, ...operand })
    return this
  }

  /** Adds the operations to run if all conditions hold. */
  // biome-ignore lint/suspicious/noThenProperty: the body detects an accidental `await`.
  then(add: (operations: Operations) => unknown, rejected?: unknown): this {
    // `await` calls then() with two functions. A second argument therefore means that the caller
    // awaited the transaction without calling commit().
    if (rejected !== undefined) {
      throw new TypeError('the transaction was awaited but never sent; call commit() on it')
    }
    add(this.#builderFor(this.#success))
    return this
  }

  /** Adds the operations to run if any condition fails. */
  else(add: (operations: Operations) => unknown): this {
    add(this.#builderFor(this.#failure))
    return this
  }

  /** Sends the transaction to etcd. Nothing is sent before this call. */
  async commit(settings: CallSettings = {}): Promise<TransactionResult> {
    const request = { compare: this.#compare, success: this.#success, failure: this.#failure }
    return this.#link.call('transaction', settings, async ({ kv }, options) => {
      // A transaction that only reads has no outcome that could be unknown.
      const isRead = [...this.#success, ...this.#failure].every((op) => 'request_range' in op)
      const callOptions = isRead ? { ...options, onUnknownOutcome: undefined } : options
      const response = await kv.txn(request, callOptions)
      return afterWrite(callOptions, () => this.#toResult(response, settings))
    })
  }

  #toResult(txnResponse: TxnResponse, settings: CallSettings): TransactionResult {
    this.#link.recordHeader(txnResponse.header, settings)
    return {
      succeeded: txnResponse.succeeded,
      revision: toRevisionNumber(txnResponse.header?.revision),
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
