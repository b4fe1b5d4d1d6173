// state.ts: what requests out of the log change: keys, leases, users and alarms, and how these know
// each other. A member holds all of them; whoever reads the directory of a stopped one holds as
// much as the requests at the end of its log are about.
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

/** Nothing has been applied yet. */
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

/** One transaction, so that all keys of a lease go at one revision. */
function deleteInOneTxn(store: Store, keys: readonly Buffer[]): void {
  const txn = store.begin()
  for (const key of keys) txn.deleteRange(key, undefined)
  txn.end()
}
