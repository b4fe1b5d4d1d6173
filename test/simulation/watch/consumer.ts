// This module declares what the simulation and its consumers need of each other.
import type { Clock } from '../../../src/platform/time/clock.js'
import { type KeyRange, prefixRange } from '../../../src/protocol/etcd/key-range.js'
import type { ModelCluster } from '../etcd-model/cluster.js'
import type { Ledger } from './ledger.js'

export const prefix = 'w/'
export const watchedRange = prefixRange(Buffer.from(prefix))
export const watchedKeys = [...'abcde'].map((name) => `${prefix}${name}`)

export interface ConsumerDeps {
  readonly cluster: ModelCluster
  readonly clock: Clock
  readonly random: (limit: number) => number
  createLedger(range: KeyRange, only?: 'put' | 'delete'): Ledger
  /** Returns an endpoint for one process. What the cluster sends there is recorded in `ledger`. */
  createEndpoint(ledger: Ledger, description?: string): { endpoint: string; close(): void }
  /** Whether the faults have ended, so that consumers no longer stop by themselves. */
  isSettling(): boolean
  fail(problem: string): void
}

export interface Consumer {
  /** Stops the consumer, if it can resume, and starts it again later. */
  restart?(): void
  /** Checks the consumer's result, once the cluster has been quiet for a while. */
  check(): void
  close?(): Promise<void>
}

export type StartConsumer = (deps: ConsumerDeps) => Consumer

/** Passes on what a message for people says about missed events. Returns whether it says any. */
export function reportMessage(ledger: Ledger, text: string): boolean {
  if (/restored|no longer exists|does not exist yet/.test(text)) ledger.reportLoss('restore')
  else if (/compacted/.test(text)) ledger.reportLoss('compaction')
  else return false
  return true
}
