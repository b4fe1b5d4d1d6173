// This module reads and writes the position. Every write is one transaction: if the position still
// has the expected value, apply the changes and put the next position. A crash therefore cannot
// separate the data from the position, and a repeated or late transaction changes nothing. The
// value is compared instead of the mod revision, because a restored cluster reuses revisions.

import { ifAbsent, ifValue } from '../../protocol/etcd/comparisons.js'
import type { DeepPartial, RequestOp, ResponseOp } from '../../protocol/etcd/gen/rpc.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { PositionDeps } from './mirror.js'
import { type Position, parsePosition } from './position.js'

export type Operation = DeepPartial<RequestOp>

export interface StoredPosition {
  readonly position: Position
  readonly value: Buffer
  readonly modRevision: number
  /** A recent revision of the destination at which the position had this value. */
  readonly readRevision: number
}

export interface Commit extends StoredPosition {
  /** Whether the transaction is known to have deleted a key. */
  readonly hasDeleted: boolean
}

export async function readPosition(deps: PositionDeps): Promise<StoredPosition | undefined> {
  const { destination, positionKey: key, call } = deps
  const { kvs, header } = await destination.connection.kv.range({ key }, call)
  await destination.connection.abilities.require('transactions', call)
  const [kv] = kvs
  return kv && toStoredPosition(kv, toRevisionNumber(header?.revision))
}

/** @throws PositionFormatError */
export const toStoredPosition = (
  kv: { key: Buffer; value: Buffer; mod_revision: string },
  readRevision: number,
): StoredPosition => ({
  position: parsePosition(kv),
  value: kv.value,
  modRevision: toRevisionNumber(kv.mod_revision),
  readRevision,
})

/** Returns the last revision of the destination in which the mirror may have changed the copy. */
export const lastWriteRevision = ({ position, modRevision }: StoredPosition): number =>
  position.writeRevision ?? modRevision

/** Replaces `expected` by `next`. Returns undefined if the position has another value. */
export async function commitPosition(
  { destination, positionKey: key, call, random }: PositionDeps,
  { expected, next }: { expected: StoredPosition | undefined; next: Position },
  operations: readonly Operation[] = [],
): Promise<Commit | undefined> {
  const position = { ...next, writeId: random.bytes(8).toString('hex') }
  const value = Buffer.from(JSON.stringify(position))
  const { succeeded, header, responses } = await destination.connection.kv.txn(
    {
      compare: [compareWith(key, expected)],
      success: [...nest(operations), { request_put: { key, value } }],
      failure: [{ request_range: { key } }],
    },
    { ...call, isRepeatable: true },
  )
  const readRevision = toRevisionNumber(header?.revision)
  const commit = { position, value, readRevision, hasDeleted: responses.some(hasDeleted) }
  if (succeeded) return { ...commit, modRevision: readRevision }
  // The comparison also fails if an earlier attempt was applied and its response was lost.
  const current = responses[0]?.response_range?.kvs[0]
  if (!current?.value.equals(value)) return undefined
  return { ...commit, modRevision: Number(current.mod_revision) }
}

/** Changes fields of the position without writing keys. */
export function updatePosition(
  deps: PositionDeps,
  expected: StoredPosition,
  fields: Partial<Position>,
): Promise<Commit | undefined> {
  const next = { ...expected.position, writeRevision: lastWriteRevision(expected), ...fields }
  return commitPosition(deps, { expected, next })
}

export async function deletePosition(deps: PositionDeps, expected: StoredPosition): Promise<void> {
  const { destination, positionKey: key, call } = deps
  const success = [{ request_delete_range: { key } }]
  await destination.connection.kv.txn({ compare: [compareWith(key, expected)], success }, call)
}

/**
 * Sends a write of the position whose comparison is always false. It changes nothing, but is
 * refused as a real one would be: for a read-only context, a permission, an alarm, or its size.
 */
export async function probeWrite(deps: PositionDeps, sizeBytes = 1): Promise<void> {
  const { destination, positionKey: key, call } = deps
  const compare = [ifValue(key, Buffer.alloc(sizeBytes))]
  const request = { compare, success: [{ request_put: { key } }] }
  await destination.connection.kv.txn(request, { ...call, isRepeatable: true })
}

export const isTooLarge = (error: unknown): boolean =>
  isEtcdError(error, 'tooManyOps', 'requestTooLarge') ||
  (error instanceof RpcError && error.code === Status.resourceExhausted)

const compareWith = (key: Buffer, expected: StoredPosition | undefined) =>
  expected === undefined ? ifAbsent(key) : ifValue(key, expected.value)

/**
 * Groups operations into nested transactions. etcd applies --max-txn-ops to the number of groups
 * plus the size of one group, so the square root is the best size for any limit. The default limit
 * of 128 then allows 4,032 changes beside the position.
 */
function nest(operations: readonly Operation[]): readonly Operation[] {
  const size = Math.ceil(Math.sqrt(operations.length))
  if (size <= 2) return operations
  return Array.from({ length: Math.ceil(operations.length / size) }, (_, index) => ({
    request_txn: { success: operations.slice(index * size, (index + 1) * size) },
  }))
}

const hasDeleted = ({ response_delete_range: deletion, response_txn: txn }: ResponseOp): boolean =>
  Number(deletion?.deleted) > 0 || (txn?.responses.some(hasDeleted) ?? false)
