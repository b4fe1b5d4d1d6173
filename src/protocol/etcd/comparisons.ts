// This module builds the comparisons that guard a transaction. A key that does not exist has the
// version, revisions and lease 0, and no comparison of its value is true.
import {
  type Compare,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
} from './gen/rpc_kv.js'

type Integer = string | number | bigint

const isEqual = (fields: Partial<Compare>): Partial<Compare> => ({
  result: Result.EQUAL,
  ...fields,
})

export const ifCreateRevision = (key: Buffer, revision: Integer): Partial<Compare> =>
  isEqual({ key, target: Target.CREATE, create_revision: String(revision) })

export const ifModRevision = (key: Buffer, revision: Integer): Partial<Compare> =>
  isEqual({ key, target: Target.MOD, mod_revision: String(revision) })

export const ifValue = (key: Buffer, value: Buffer): Partial<Compare> =>
  isEqual({ key, target: Target.VALUE, value })

export const ifLease = (key: Buffer, lease: Integer): Partial<Compare> =>
  isEqual({ key, target: Target.LEASE, lease: String(lease) })

export const ifAbsent = (key: Buffer): Partial<Compare> => ifCreateRevision(key, 0)

/** The conditions of `put --if-…` and of the client library's `put()`. All of them must hold. */
interface PutConditions {
  readonly isAbsent?: boolean | undefined
  readonly revision?: Integer | undefined
  readonly value?: Buffer | undefined
}

export function putConditions(key: Buffer, condition: PutConditions): Partial<Compare>[] {
  const comparisons = condition.isAbsent ? [ifAbsent(key)] : []
  if (condition.revision !== undefined) comparisons.push(ifModRevision(key, condition.revision))
  if (condition.value !== undefined) comparisons.push(ifValue(key, condition.value))
  return comparisons
}
