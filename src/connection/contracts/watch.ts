// This module declares the arguments and results of the watch methods of `Connection`, which the
// folder `watch/` implements.
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'
import type { ParsedWatchResponse } from '../../protocol/etcd/watch-response.js'

export interface KeyState extends Pick<KeyValue, 'key' | 'value' | 'mod_revision'> {
  /** @internal Replaces the comparison with `value`, if that is unknown or only its digest is. */
  readonly matchesValue?: ((value: Buffer) => boolean) | undefined
}

/** What a consumer knows about the watched keys at the revision before the start of its watch. */
export interface Baseline {
  readonly revision: bigint
  /** The number of keys, if it is known. */
  readonly keyCount?: number | undefined
  /** The most recently modified key, if it is known. */
  readonly newestKey?: KeyState | undefined
  /**
   * Returns whether the consumer's own copy, with all delivered events, equals the cluster's keys
   * at a revision.
   */
  readonly matchesAt?: (revision: bigint) => Promise<boolean>
  /** @internal The last event, if it is a deletion. `newestKey` may have been deleted too then. */
  readonly lastDeletion?: KeyState | undefined
  /** @internal The consumer knows the result of all changes after this revision. A listing: 0. */
  readonly completeAfter?: bigint | undefined
}

export interface ServerBugs {
  /** The response to a progress request can overtake earlier events (etcd#15220). */
  readonly sendsEarlyProgress: boolean
  /**
   * A progress request that arrives while a watch catches up suspends all responses to progress
   * requests until the next event (etcd#17557).
   */
  readonly withholdsProgress: boolean
  /**
   * A watch that catches up can lose changes to a compaction without an error: the deletions of the
   * compaction revision (etcd#18089, etcd#19179), or all compacted changes if the server's queue
   * for the stream is full (etcd#17529, which was fixed earlier, in 3.4.31 and 3.5.13).
   */
  readonly hidesCompaction: boolean
  /**
   * The endpoint is etcd's gRPC proxy, which ignores progress requests, and can lose the backlog of
   * a watch by merging it with another one (see `merge-guard.ts`).
   */
  readonly isGrpcProxy?: boolean
}

export interface PastSpan {
  range: KeyRange
  /**
   * The first revision. Both `from` and `to` are inclusive, and `to` must not be less than `from`.
   */
  from: number
  to: number
  /**
   * Set this if the range is known to have an event at or after `to`. That event then marks the
   * end, so no progress requests or probes are needed.
   */
  isLastKnown?: boolean
  /**
   * Applies when the end of the span cannot be confirmed, because the user may not create probe
   * watches. If true, a `permissionDenied` error is then thrown. If false, an idle stream counts as
   * the end, and events might be missing.
   */
  needsEnd?: boolean
  /**
   * Called before events are yielded if the caller must not continue with other spans instead of
   * this one: etcd's gRPC proxy would merge their watches, and a fragment may end within a
   * revision.
   */
  onIndivisible?: () => void
  /** Called before events are yielded if more of them have already been received. */
  onPartialResponse?: () => void
}

export interface PastOptions {
  /** The longest time to wait for more data from the server. */
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
}

export interface ChangeStreamOptions {
  signal?: AbortSignal | undefined
  /**
   * Lets the server split large responses into fragments. Otherwise a response above
   * `answerMaxBytes` ends the stream with a `LargeAnswerError`. Use it only when needed, because
   * etcd's fragmenting takes quadratic time in the number of events.
   */
  isFragmented: boolean
  /** The size limit of one watch response. It is ignored if `isFragmented` is set. */
  answerMaxBytes: number
}

/** One gRPC stream that carries any number of watches, each of which covers all keys. */
export interface ChangeStream {
  /** Starts a watch at revision `from`. Its responses have `id` as their `watch_id`. */
  watch(id: number, from: number): void
  cancel(id: number): void
  /** Whether the endpoint is etcd's gRPC proxy. It is undefined until a watch has to catch up. */
  readonly isGrpcProxy: boolean | undefined
  /**
   * Yields the responses of all watches. Throws if the stream breaks or a watch is rejected, with a
   * CompactedError if its start revision has been compacted.
   */
  answers(): AsyncGenerator<ParsedWatchResponse, void, undefined>
}
