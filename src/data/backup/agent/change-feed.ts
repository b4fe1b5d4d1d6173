// `ChangeFeed` delivers every change of a cluster in order, from one revision on. It never
// reconnects, so all of its changes come from the server process that accepted the watch, and
// belong to one history.

import type { ChangeStream } from '../../../connection/contracts/watch.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import { waitAtMost } from '../../../platform/time/pause.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import type { BackupConnection } from '../cluster/cluster-queries.js'
import { type ChangeBatch, WatchLanes } from './watch-lanes.js'

export interface ChangeFeedDeps {
  readonly connection: Pick<BackupConnection, 'changeStream'>
  readonly clock: Clock
  /** Aborting it closes the feed. */
  readonly signal: AbortSignal
  /**
   * Whether the watch asks etcd to split large responses into fragments. Otherwise a response above
   * `maxResponseBytes` ends the feed with a LargeAnswerError.
   */
  readonly isFragmented: boolean
}

export interface ChangeFeed {
  /** Yields the changes until the stream fails. It can be iterated only once. */
  batches(): AsyncGenerator<ChangeBatch, void, undefined>
  /** Names the server that sends the changes, for a message. */
  describeSender(): string
  close(): void
}

const maxResponseBytes = 64 * 1024 * 1024
/** A member that does not accept a watch within this time is taken to be partitioned. */
const acceptTimeoutMs = 10_000
/** The time for receiving one past revision, which can be a deletion of millions of keys. */
const revisionTimeoutMs = 5 * 60_000

/** Resolves once a member has accepted a watch from revision `from`. */
export async function openChangeFeed(deps: ChangeFeedDeps, from: number): Promise<ChangeFeed> {
  const { connection, clock, isFragmented } = deps
  const controller = new LinkedAbortController(deps.signal)
  const { signal } = controller
  try {
    const options = { signal, isFragmented, answerMaxBytes: maxResponseBytes }
    const stream = await connection.changeStream(options)
    const responses = readResponses(stream, from)
    const first = await waitAtMost(responses.next(), { clock, ms: acceptTimeoutMs, signal })
    if (first?.value === undefined) throw new GeneralError('the member did not accept the watch')
    const firstBatches = first.value
    return {
      async *batches() {
        yield* firstBatches
        for await (const batches of responses) yield* batches
      },
      describeSender: () => (stream.isGrpcProxy ? "etcd's gRPC proxy" : 'the member'),
      close: () => controller.abort(),
    }
  } catch (error) {
    controller.abort()
    throw error
  }
}

/** Yields, for each response of the stream, the batches that can be delivered after it. */
async function* readResponses(
  stream: ChangeStream,
  from: number,
): AsyncGenerator<ChangeBatch[], void, undefined> {
  const lanes = new WatchLanes(from)
  stream.watch(1, from)
  for await (const { rest, changes } of stream.answers()) {
    yield lanes.accept(Number(rest.watch_id), changes, rest.fragment)
    for (const id of lanes.finishedIds.splice(0)) stream.cancel(id)
    // The proxy would merge the lanes, and lose changes.
    if (stream.isGrpcProxy !== false) continue
    for (const lane of lanes.addLanes(Number(rest.header?.revision))) {
      stream.watch(lane.id, lane.from)
    }
  }
}

/** Returns the changes of one revision, which the cluster must have reached. */
export async function fetchChangesOf(deps: ChangeFeedDeps, revision: number): Promise<Change[]> {
  const feed = await openChangeFeed(deps, revision)
  const collect = async (): Promise<Change[]> => {
    const found: Change[][] = []
    for await (const { changes, isComplete } of feed.batches()) {
      found.push(changes.filter((change) => change.revision === revision))
      if (isComplete || changes.at(-1)?.revision !== revision) break
    }
    return found.flat()
  }
  try {
    const changes = await waitAtMost(collect(), { ...deps, ms: revisionTimeoutMs })
    if (changes === undefined)
      throw new GeneralError(`the member did not send revision ${revision}`)
    return changes
  } finally {
    feed.close()
  }
}
