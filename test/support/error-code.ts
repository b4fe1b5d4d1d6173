// This module lets a test find out which etcd error a function throws.
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'

/**
 * Returns the code of the `EtcdError` that `act` throws, or undefined if it throws nothing. Other
 * errors are rethrown.
 */
export function thrownErrorCode(act: () => unknown): string | undefined {
  try {
    act()
    return undefined
  } catch (error) {
    if (error instanceof EtcdError) return error.code
    throw error
  }
}
