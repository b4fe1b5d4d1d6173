// A session is the work of an agent between two interruptions. It takes over the position, verifies
// the copy, writes the differences if changes were missed, and then follows the source. A watch of
// each cluster is open from its start, so a restore of either cluster ends the session.

import type { Log } from '../../../platform/log.js'
import { ClockJumps } from '../../../platform/time/clock-jumps.js'
import { pause } from '../../../platform/time/pause.js'
import { WatchCreateRequest_FilterType as Filter } from '../../../protocol/etcd/gen/rpc.js'
import {
  type ComparedRevisions,
  compareKeys,
  countKeysAt,
  fetchHeader,
  findDifference,
  isCopyEmpty,
} from '../comparison.js'
import { type KeyChange, type Mirror, ResetRequiredError, warnOfEmptySource } from '../mirror.js'
import { initialPosition, type Position } from '../position.js'
import { type StoredPosition, updatePosition } from '../position-store.js'
import { findRevisionGap } from '../revision-gap.js'
import { checkClusters, createPosition, rejectOtherName, sampleSource } from '../source-checks.js'
import { BatchWriter } from './batch-writer.js'
import { DestinationWatch } from './destination-watch.js'
import { PositionWriter, positionChangedError } from './position-writer.js'
import type { ReachedTimes } from './reached-times.js'
import { SessionScope } from './session-scope.js'
import { SourceFeed } from './source-feed.js'
import { SourceMonitor } from './source-monitor.js'
import { verifyCopy } from './verify-copy.js'

export interface SessionDeps {
  readonly mirror: Mirror
  readonly log: Log
  readonly owner: { readonly agent: string; readonly agentId: string }
  readonly times: ReachedTimes
  /** Receives each position that the agent has read or written. */
  onPosition(position: Position): void
}

/** The interval between samples of the source, and thus the resolution of the lag. */
const sampleIntervalMs = 250
const heartbeatCheckIntervalMs = 1000

/** Runs until it is interrupted, and throws the cause. */
export async function runSession(
  deps: SessionDeps,
  stored: StoredPosition | undefined,
): Promise<never> {
  const scope = new SessionScope(deps.mirror)
  await follow({ ...deps, mirror: scope.mirror }, scope, stored).catch((error) => scope.fail(error))
  throw scope.signal.reason
}

async function follow(
  deps: SessionDeps,
  scope: SessionScope,
  previous: StoredPosition | undefined,
): Promise<never> {
  const { mirror, log, times, onPosition } = deps
  const watch = new DestinationWatch(scope)
  // These filters leave a watch that only reports a broken connection.
  const filters = [Filter.NOPUT, Filter.NODELETE]
  await Promise.all([scope.watch('source', { filters }, () => {}), watch.open()])
  const stored = await takeOver(deps, previous)
  onPosition(stored.position)
  watch.checkAfter(stored.modRevision)
  const monitor = new SourceMonitor(deps, stored.position)
  const writer = new PositionWriter({ scope, monitor, watch, times, onPosition }, stored)
  scope.start(() => repeat(mirror, sampleIntervalMs, () => monitor.sample()))
  scope.start(() => repeat(mirror, heartbeatCheckIntervalMs, () => writer.sendHeartbeatIfDue()))
  const unsubscribe = ClockJumps.of(mirror.clock).subscribe(() =>
    scope.start(async () => {
      // A step back is corrected without the source, whereas a jump forward needs a new sample.
      await writer.sendHeartbeatIfDue()
      await monitor.sample()
      await writer.sendHeartbeatIfDue()
    }),
  )
  if (scope.signal.aborted) unsubscribe()
  else scope.signal.addEventListener('abort', unsubscribe)

  if (previous) log.info('verifying the copy', { revision: stored.position.revision })
  const { revisions, isEqual } = await verifyCopy(mirror, stored, monitor).catch((error) => {
    // A new agent with the wrong source fails without stopping the mirror.
    if (previous?.position.agentId !== deps.owner.agentId) {
      rejectOtherName(mirror, error, { action: 'follow', position: stored.position })
    }
    throw error
  })
  writer.markVerified()
  const revision = revisions.sourceRevision
  await warnOfRevisionGap(mirror, monitor.identity.seenRevision)
  const batchWriter = new BatchWriter(writer, mirror.destination)
  if (!isEqual) log.info('copying the keys that differ', { revision })
  await batchWriter.writeInParts(isEqual ? [] : readDifferences(mirror, revisions), revision)

  if ((await countKeysAt(mirror, mirror.source, revision)) === 0) warnOfEmptySource(mirror)
  const feed = new SourceFeed(scope, monitor, revision)
  await feed.open()
  await monitor.sample()
  log.info('following the source', { 'after-revision': revision })
  for (;;) await batchWriter.writeRevisions(await feed.take())
}

async function warnOfRevisionGap(mirror: Mirror, sourceRevision: number): Promise<void> {
  if (!(await findRevisionGap(mirror, { keysIn: mirror.source, sourceRevision }))) return
  mirror.warn(
    'these keys belong to Kubernetes, so the promotion will be refused until the revision of the ' +
      'destination is raised with `snapshot restore --replace --start-revision clock`',
  )
}

async function repeat(mirror: Mirror, intervalMs: number, task: () => Promise<unknown>) {
  for (;;) {
    await pause(mirror, intervalMs, mirror.call)
    await task()
  }
}

/** Rewrites the position, after which no earlier transaction of any agent can succeed. */
async function takeOver(
  { mirror, owner, times }: SessionDeps,
  previous: StoredPosition | undefined,
): Promise<StoredPosition> {
  // An agent that was started with the wrong source must not stop a healthy mirror.
  if (previous?.position.agentId !== owner.agentId) await checkClusters(mirror, 'follow', previous)
  const stored =
    previous === undefined
      ? await createPosition(mirror, { ...(await findFirstPosition(mirror)), ...owner })
      : await updatePosition(mirror, previous, { ...owner, ...times.correct(previous.position) })
  if (stored === undefined) throw positionChangedError()
  return stored
}

/** A new mirror needs a destination prefix that is empty or equal to the source. */
async function findFirstPosition(mirror: Mirror): Promise<Position> {
  const { identity } = await sampleSource(mirror)
  const { revision: destinationRevision } = await fetchHeader(mirror, mirror.destination)
  const position = { ...initialPosition(mirror, identity), checkedRevision: destinationRevision }
  if (await isCopyEmpty(mirror, destinationRevision)) return position
  const sourceRevision = identity.seenRevision
  const result = await findDifference(mirror, { sourceRevision, destinationRevision })
  if ('keyCount' in result) return { ...position, revision: sourceRevision }
  throw new ResetRequiredError(
    `the destination prefix is not empty, and the key ${result.quotedKey} differs from the source`,
  )
}

async function* readDifferences(
  mirror: Mirror,
  revisions: ComparedRevisions,
): AsyncGenerator<KeyChange[]> {
  for await (const batch of compareKeys(mirror, revisions)) {
    // The bytes are copied, because a few pending changes would otherwise retain many pages.
    yield batch
      .filter(({ isEqual }) => !isEqual)
      .map(({ suffix, value }) => ({
        suffix: Buffer.from(suffix),
        value: value && Buffer.from(value),
      }))
  }
}
