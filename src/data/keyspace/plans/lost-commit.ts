// This module finds the revision at which a transaction of a plan was committed, after its response
// was lost. An undo names revisions, so it cannot cover the transaction without that number.
//
// A transaction changes all its keys at one revision. It was committed at revision R if every key
// had its expected mod revision at R - 1, and has its planned value and lease at R.
//
// The mod revision of a written key usually shows R. If R cannot be found, because the cluster is
// unreachable or has compacted it, a warning names the keys that the undo may not cover.

import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { DeepPartial, TxnRequest, TxnResponse } from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { PlannedChange } from './plan.js'

/** The cluster and the revision at which a transaction was committed. */
export interface CommitInfo {
  /** The cluster ID in decimal, as the API returns it. */
  readonly clusterId: string
  readonly revision: number
}

export const toCommitInfo = ({ header }: TxnResponse): CommitInfo => ({
  clusterId: header?.cluster_id ?? '0',
  revision: Number(header?.revision ?? 0),
})

type SendTxn = (request: DeepPartial<TxnRequest>) => Promise<TxnResponse>

/** The stored state of each key of a transaction, or undefined for a key that does not exist. */
type KeyStates = readonly (KeyValue | undefined)[]

/**
 * Returns the commit that made `changes`, or undefined if there was none. Each change must have the
 * lease that was sent.
 * @throws EtcdError compacted, if the history that would decide it is gone
 */
export async function findLostCommit(
  txn: SendTxn,
  changes: readonly PlannedChange[],
): Promise<CommitInfo | undefined> {
  const { states, head } = await readKeys(txn, changes)
  // Usually no key has changed again, and the mod revision of a written key decides it.
  const written = states.find((kv) => kv !== undefined)
  if (written !== undefined && isResultOf(changes, states, modRevision(written)))
    return { ...head, revision: modRevision(written) }
  const existing = changes.find(({ expectedModRevision }) => expectedModRevision !== 0)
  const candidates =
    existing === undefined
      ? new Set(states.flatMap((kv) => (kv === undefined ? [] : [Number(kv.create_revision)])))
      : [await findNextChange(txn, existing, head.revision)]
  for (const revision of candidates) {
    if (await wasCommittedAt(txn, changes, revision)) return { ...head, revision }
  }
  return undefined
}

async function wasCommittedAt(
  txn: SendTxn,
  changes: readonly PlannedChange[],
  revision: number,
): Promise<boolean> {
  const { states: after } = await readKeys(txn, changes, revision)
  if (!isResultOf(changes, after, revision)) return false
  const { states: before } = await readKeys(txn, changes, revision - 1)
  return changes.every((change, index) => modRevision(before[index]) === change.expectedModRevision)
}

const isResultOf = (changes: readonly PlannedChange[], states: KeyStates, revision: number) =>
  changes.every(({ value, lease }, index) => {
    const kv = states[index]
    return value === undefined
      ? kv === undefined
      : modRevision(kv) === revision && kv?.value.equals(value) && BigInt(kv.lease) === lease
  })

/**
 * Bisects the history for the first revision at which a key no longer had its expected mod
 * revision. A deleted key leaves no other trace of that revision. Returns `headRevision` if the key
 * is unchanged, and the oldest readable revision if the change was compacted.
 */
async function findNextChange(
  txn: SendTxn,
  change: PlannedChange,
  headRevision: number,
): Promise<number> {
  const hasChangedAt = async (revision: number): Promise<boolean> => {
    try {
      const { states } = await readKeys(txn, [change], revision)
      return modRevision(states[0]) !== change.expectedModRevision
    } catch (error) {
      if (isEtcdError(error, 'compacted')) return false
      throw error
    }
  }
  let [low, high] = [change.expectedModRevision + 1, headRevision]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (await hasChangedAt(middle)) high = middle
    else low = middle + 1
  }
  return high
}

/** Reads the keys of `changes` at `revision`, which is the newest by default. */
async function readKeys(
  txn: SendTxn,
  changes: readonly PlannedChange[],
  revision = 0,
): Promise<{ states: KeyStates; head: CommitInfo }> {
  const success = changes.map(({ key }) => ({ request_range: { key, revision: String(revision) } }))
  const response = await txn({ success })
  const states = response.responses.map(({ response_range: range }) => range?.kvs[0])
  return { states, head: toCommitInfo(response) }
}

const modRevision = (kv: KeyValue | undefined): number => Number(kv?.mod_revision ?? 0)
