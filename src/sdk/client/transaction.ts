// `Transaction` builds an etcd transaction: conditions, and the operations to apply atomically
// depending on whether they all hold.

import { isPromise } from 'node:util/types'
import type { Compare, DeepPartial, RequestOp, TxnResponse } from '../../protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../protocol/etcd/key-range.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import { afterWrite, type CallSettings, type ClientLink } from './link.js'
import { type Keys, toDeletedRange } from './list.js'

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
  deletePrefix(keys: Keys): Operations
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
/** etcd3's spellings, which JavaScript programs pass although the types do not allow them. */
const etcd3Spellings: ReadonlyMap<string, string> = new Map([
  ['Value', 'value'],
  ['Version', 'version'],
  ['Create', 'createRevision'],
  ['Mod', 'modRevision'],
  ['==', '='],
  ['===', '='],
  ['!==', '!='],
])

/** Returns the key of `choices` that `text` names. etcd would use a default for any other. */
function toChoice<Name extends string>(text: string, choices: Record<Name, number>): Name {
  const name = etcd3Spellings.get(text) ?? text
  // The cast is safe, because `name` is a key of `choices`.
  if (Object.hasOwn(choices, name)) return name as Name
  const names = Object.keys(choices).map((choice) => `'${choice}'`)
  throw new TypeError(`if() needs one of ${names.join(', ')} in place of '${text}'`)
}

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
  /** The results of async functions of `then()` and `else()`, which may still add operations. */
  readonly #builders: Promise<unknown>[] = []

  constructor(link: ClientLink, prefix: Buffer) {
    this.#link = link
    this.#prefix = prefix
  }

  /**
   * Adds a condition; all conditions must hold. Values are compared as bytes, and the other fields
   * as numbers.
   */
  if(key: Data, field: ComparedField, operator: ComparedBy, value: Data | number): this {
    const name = toChoice(field, compareTargets)
    const result = compareResults[toChoice(operator, compareResults)]
    const operand =
      typeof value === 'number'
        ? name === 'value'
          ? { value: toBuffer(String(value)) }
          : numberOperand(name, String(toRevisionNumber(value)))
        : name === 'value'
          ? { value: toBuffer(value) }
          : undefined
    if (operand === undefined) throw new TypeError(`${field} must be compared with a number`)
    const target = { key: this.#fullKey(key), target: compareTargets[name], result }
    this.#compare.push({ ...target, ...operand })
    return this
  }

  /** Adds the operations to run if all conditions hold. */
  // biome-ignore lint/suspicious/noThenProperty: the body detects an accidental `await`.
  then(add: (operations: Operations) => unknown, rejected?: unknown): this {
    // `await` calls then() with two functions, so the caller may have forgotten commit().
    if (rejected !== undefined) {
      const advice = 'call commit() before you await it, and give then() only one function'
      throw new TypeError(`the transaction was not sent; ${advice}`)
    }
    return this.#build(this.#success, [add])
  }

  /** Adds the operations to run if any condition fails. */
  else(add: (operations: Operations) => unknown): this
  // JavaScript programs may pass several functions, as they pass several operations to etcd3.
  else(...adds: ((operations: Operations) => unknown)[]): this {
    return this.#build(this.#failure, adds)
  }

  #build(list: DeepPartial<RequestOp>[], adds: readonly ((ops: Operations) => unknown)[]): this {
    for (const add of adds) {
      if (typeof add !== 'function')
        throw new TypeError("then() and else() need a function, such as (t) => t.put('a', '1')")
      const result = add(this.#builderFor(list))
      if (!isPromise(result)) continue
      result.catch(() => {}) // `commit()` throws the error.
      this.#builders.push(result)
    }
    return this
  }

  /** Sends the transaction to etcd. Nothing is sent before this call. */
  async commit(settings: CallSettings = {}): Promise<TransactionResult> {
    if (this.#builders.length > 0) await Promise.all(this.#builders)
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
      put: (key, value, options = {}) => {
        refuseIgnoredCallOptions(options)
        const { lease } = options
        const leaseField = lease === undefined ? {} : { lease: leaseIdToDecimal(lease) }
        return add({
          request_put: { key: this.#fullKey(key), value: toBuffer(value), ...leaseField },
        })
      },
      get: (key) => add({ request_range: { key: this.#fullKey(key) } }),
      getPrefix: (prefix) => add({ request_range: prefixRange(this.#fullKey(prefix)) }),
      delete: (key, options: object = {}) => {
        refuseIgnoredCallOptions(options)
        return add({ request_delete_range: { key: this.#fullKey(key) } })
      },
      deletePrefix: (keys, options: object = {}) => {
        refuseIgnoredCallOptions(options)
        return add({ request_delete_range: toDeletedRange(this.#prefix, keys) })
      },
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
