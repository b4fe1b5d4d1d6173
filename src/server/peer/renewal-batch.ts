// This module defines the one peer request that etcd does not have. POST /leases/batch renews many
// leases at once, because an HTTP exchange costs far more than a renewal. Both bodies are arrays of
// big-endian 64-bit integers, in the same order:
//
//     request    the IDs of the leases
//     response   for each ID: the TTL in seconds, 0 if the lease does not exist, or -1
//
// The leader never waits for one lease of a batch. It returns -1 for such a lease, and the follower
// renews it with etcd's POST /leases. Errors of the whole batch have the form of that request's.
import { InvalidDataError } from '../../platform/operating-error.js'
import type { RenewalAttempt } from '../../storage/lease/lessor.js'

export const renewalBatchPath = '/leases/batch'

/** The limit of leases in a batch. It keeps the body within the peer port's limit of 64 KiB. */
export const batchRenewalsMax = 4096

const integerBytes = 8
const notFound = 0n
const mustWait = -1n

/** Public format: the body of a request. */
export function encodeIntegers(integers: readonly bigint[]): Buffer {
  const bytes = Buffer.allocUnsafe(integers.length * integerBytes)
  for (const [index, value] of integers.entries()) {
    bytes.writeBigInt64BE(value, index * integerBytes)
  }
  return bytes
}

/** @throws InvalidDataError */
export function decodeIntegers(bytes: Buffer): bigint[] {
  if (bytes.length % integerBytes !== 0)
    throw new InvalidDataError('the length of the body is not a multiple of 8')
  const length = bytes.length / integerBytes
  return Array.from({ length }, (_, index) => bytes.readBigInt64BE(index * integerBytes))
}

/** Public format: the body of a response. */
export const encodeAttempts = (attempts: readonly RenewalAttempt[]): Buffer =>
  encodeIntegers(attempts.map((it) => (it === 'mustWait' ? mustWait : BigInt(it ?? notFound))))

/** @throws InvalidDataError unless the body has exactly `count` results */
export function decodeAttempts(bytes: Buffer, count: number): RenewalAttempt[] {
  const values = decodeIntegers(bytes)
  if (values.length !== count)
    throw new InvalidDataError(
      `expected the results of ${count} renewals, received ${values.length}`,
    )
  return values.map((value) => {
    if (value === notFound) return undefined
    return value < 0n ? 'mustWait' : Number(value)
  })
}
