// `MergeGuard` protects a watch that catches up behind etcd's gRPC proxy. The proxy takes the
// revision in a response's header for the position of the watch, and then merges the watch with any
// other one of the same range that has reached that position. The rest of the backlog is lost:
//
//     the store is at revision 5000, and the watch starts at 1
//     response: header 5000, events 1 … 1000      the proxy continues with revision 5001
//
// A watch is therefore created again after each response that may have left a backlog.

/** etcd sends a watch that catches up the events of at most this many revisions at a time. */
export const revisionsPerBatch = 1000

interface EventBatch {
  /** The first revision that the watch had not received before the response. */
  readonly from: number
  /** The revision of the last event. */
  readonly last: number
  /** The revision in the header. */
  readonly revision: number
}

export class MergeGuard {
  /** The store's revision when the watch was last found to have a backlog. */
  #backlogEnd: number | undefined

  /**
   * Records a response with events, and returns whether the watch must be created again. The number
   * of events cannot decide that, because the proxy filters them, and the bundled server also
   * limits their size. On a busy cluster, the first response of every new watch ends before its
   * header's revision, so that alone would cause endless restarts.
   */
  needsRestart({ from, last, revision }: EventBatch): boolean {
    if (last >= revision) return false
    if (this.#backlogEnd === undefined || revision - from >= revisionsPerBatch)
      this.#backlogEnd = revision
    return last < this.#backlogEnd
  }
}
