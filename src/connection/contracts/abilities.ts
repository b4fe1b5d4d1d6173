// This module declares the features that etcd has and that another server of its API may lack.
import type { CallOptions } from './calls.js'

export type Ability =
  | 'transactions'
  | 'rangeDeletion'
  | 'partialPuts'
  | 'leases'
  | 'snapshots'
  | 'keyVersions'
  | 'rangeFilters'
  | 'keyRanges'
  | 'alarms'
  | 'auth'
  | 'administration'

export interface Abilities {
  /** Throws only if the cluster is unavailable, in which case the next call tries again. */
  has(ability: Ability, options?: CallOptions): Promise<boolean>
  /** Throws an UnsupportedError unless the server has the ability. */
  require(ability: Ability, options?: CallOptions): Promise<void>
  /**
   * A key that the server lists in ranges although it is the server's own record, and not data. It
   * is known once a range has been read.
   */
  readonly internalKey: Buffer | undefined
}
