// This module defines and wires together the replicated state machine that committed requests
// modify: keys, leases, users and alarms. A running member holds all of this state. A tool that
// reads a stopped member's data directory holds only the part that the requests at the end of its
// log affect.
import type { PasswordHasher } from '../auth/password.js'
import { AuthStore } from '../auth/store.js'
import type { TokenProvider } from '../auth/token.js'
import { Lessor, type LessorOptions } from '../lease/lessor.js'
import { Store } from '../mvcc/store.js'
import { Alarms } from './alarm.js'

export interface AppliedState {
  readonly store: Store
  readonly lessor: Lessor
  readonly auth: AuthStore
  readonly alarms: Alarms
}

interface AppliedStateDeps extends Pick<LessorOptions, 'clock' | 'minTtlSeconds'> {
  tokens: TokenProvider
  passwords: PasswordHasher
}

/** Creates an empty state, to which no request has been applied. */
export function createAppliedState({
  clock,
  minTtlSeconds,
  ...authDeps
}: AppliedStateDeps): AppliedState {
  const store = new Store()
  const deleteKeys = (keys: readonly Buffer[]): void => deleteInOneTxn(store, keys)
  const lessor = new Lessor({ clock, minTtlSeconds, deleteKeys })
  return { store, lessor, auth: new AuthStore(authDeps), alarms: new Alarms() }
}

/**
 * Deletes the keys in one transaction, so that all keys of a lease are deleted at the same
 * revision.
 */
function deleteInOneTxn(store: Store, keys: readonly Buffer[]): void {
  const txn = store.begin()
  for (const key of keys) txn.deleteRange(key, undefined)
  txn.end()
}
