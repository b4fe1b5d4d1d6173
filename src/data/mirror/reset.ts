// This module resets a mirror: it plans the changes that make the copy equal to the source,
// whatever the copy contains. The caller executes the plan between `begin` and `finish`. The mirror
// is stopped meanwhile, so no agent writes. A reset that fails leaves it stopped, unless it is
// certain that no key was changed.
import { GuardError } from '../../connection/contracts/guard.js'
import { formatCount } from '../../platform/plural.js'
import { displayText } from '../../protocol/etcd/quote.js'
import { KeySample } from '../keyspace/key-sample.js'
import { isSkipped, type PlanItem, planChange } from '../keyspace/plans/plan.js'
import { SourceError } from '../keyspace/sources/source.js'
import {
  type ComparedRevisions,
  compareKeys,
  fetchHeader,
  findDifference,
  isCopyEmpty,
} from './comparison.js'
import { ignoreDenial } from './lookup.js'
import { describeOversizedValue, type Mirror, MirrorError } from './mirror.js'
import { initialPosition, type Position, withoutAgent } from './position.js'
import {
  commitPosition,
  deletePosition,
  isTooLarge,
  lastWriteRevision,
  probeWrite,
  readPosition,
  type StoredPosition,
  updatePosition,
} from './position-store.js'
import { checkClusters, createPosition, sampleSource } from './source-checks.js'
import { type Assessment, assessMirror } from './state.js'

export interface Reset {
  readonly sourceRevision: number
  readonly assessment: Assessment
  /** Why the plan may only be previewed. */
  readonly obstacle: Assessment | undefined
  changes(): AsyncIterable<readonly PlanItem[]>
  /** Throws if the destination would reject the largest value that `changes` has yielded. */
  checkSize(): Promise<void>
  /** Stops the mirror. It must precede the first write of the plan. */
  begin(): Promise<void>
  /** Verifies the copy, and stores a position from which an agent can follow. */
  finish(): Promise<void>
  /**
   * Ends a failed reset, and returns whether it leaves the mirror stopped. The previous position is
   * restored unless a transaction of the plan was, or may still be, committed.
   */
  abandon(options: { mayHaveWritten: boolean }): Promise<boolean>
}

interface Stop {
  readonly stored: StoredPosition
  readonly replaced: StoredPosition | undefined
}

/** A position has about this size, so a destination that can store one accepts such a value. */
const safeValueBytes = 512

/** A reset competes with a running agent for the position, and gives up after so many attempts. */
const maxAttempts = 100

/** `previous` is the position that the user has agreed to replace. */
export async function planReset(
  mirror: Mirror,
  previous: StoredPosition | undefined,
): Promise<Reset> {
  const { destination } = mirror
  const assessment = await checkClusters(mirror, 'reset', previous)
  const { identity, timeMs: reachedMs } = await sampleSource(mirror)
  const sourceRevision = identity.seenRevision
  const planned: ComparedRevisions = {
    sourceRevision,
    destinationRevision: (await fetchHeader(mirror, destination)).revision,
    checkSource: () => sampleSource(mirror, identity),
  }
  const initial = initialPosition(mirror, identity)
  let largest = { key: Buffer.alloc(0), sizeBytes: 0 }
  let hasBegun = false
  let stop: Stop | undefined
  const begin = (): Promise<Stop> => {
    hasBegun = true
    return stopMirror(mirror, { initial, previous })
  }
  return {
    sourceRevision,
    assessment,
    obstacle: await findObstacle(mirror, planned, previous?.position),
    async *changes() {
      for await (const items of planChanges(mirror, planned)) {
        for (const item of items) {
          const sizeBytes = isSkipped(item) ? 0 : (item.value?.length ?? 0)
          if (sizeBytes > largest.sizeBytes) largest = { key: Buffer.from(item.key), sizeBytes }
        }
        yield items
      }
    },
    checkSize: () => checkSize(mirror, largest),
    async begin() {
      await checkSize(mirror, largest)
      stop = await begin()
    },
    async finish() {
      stop ??= await begin()
      // The writes of the plan do not change the position. This write does, so the last transaction
      // fails if the destination is restored to the middle of the plan.
      const expected = await updatePosition(mirror, stop.stored, {})
      if (expected === undefined) throw changedError('the progress record of the mirror')
      stop = { ...stop, stored: expected }
      const revisions = { ...planned, destinationRevision: expected.modRevision }
      const result = await findDifference(mirror, revisions)
      if ('quotedKey' in result) throw changedError(`the key ${result.quotedKey}`)
      const next: Position = {
        ...initial,
        state: 'following',
        revision: sourceRevision,
        partial: false,
        reachedMs,
        checkedRevision: revisions.destinationRevision,
      }
      const commit = await commitPosition(mirror, { expected, next })
      if (commit === undefined) throw changedError('the progress record of the mirror')
    },
    async abandon({ mayHaveWritten }) {
      if (!hasBegun) return false
      if (stop !== undefined && !mayHaveWritten) await undoStop(mirror, stop)
      const position = (await readPosition(mirror))?.position
      return position?.state === 'stopped' && position.cause === 'unfinishedReset'
    },
  }
}

async function checkSize(
  mirror: Mirror,
  { key, sizeBytes }: { key: Buffer; sizeBytes: number },
): Promise<void> {
  if (sizeBytes <= safeValueBytes) return
  // A transaction of the plan has the key in its comparison and in its put.
  await probeWrite(mirror, 2 * key.length + sizeBytes).catch((error) => {
    if (isTooLarge(error)) {
      throw new SourceError(`nothing written: ${describeOversizedValue(key, sizeBytes)}`)
    }
    // A preview needs no permission to write.
    if (!(error instanceof GuardError)) ignoreDenial(error)
  })
}

/** Changes nothing if another command has replaced the position since the stop. */
async function undoStop(mirror: Mirror, { stored, replaced }: Stop): Promise<void> {
  if (replaced === undefined) return deletePosition(mirror, stored)
  // The agent may have exited because of the stop, and its successor should not wait for it.
  const next = { ...replaced.position, ...withoutAgent, writeRevision: lastWriteRevision(replaced) }
  await commitPosition(mirror, { expected: stored, next })
}

const changedError = (subject: string): Error =>
  new MirrorError(`${subject} changed in the destination during the reset; run the command again`)

async function* planChanges(mirror: Mirror, revisions: ComparedRevisions) {
  const rules = { prune: true, onlyNew: false, leases: mirror.settings.leases }
  for await (const batch of compareKeys(mirror, revisions)) {
    yield batch
      .filter(({ isEqual }) => !isEqual)
      .map(({ suffix, value, original, copy: before }) => {
        const key = mirror.destination.keyOf(suffix)
        return planChange({ key, before, after: value === undefined ? undefined : original }, rules)
      })
  }
}

/** Returns why the plan must not be executed, if there is a reason. */
async function findObstacle(
  mirror: Mirror,
  revisions: ComparedRevisions,
  position: Position | undefined,
): Promise<Assessment | undefined> {
  if (await isCopyEmpty(mirror, revisions.destinationRevision)) return undefined
  if (await isSourceEmpty(mirror, revisions)) {
    return assessMirror('reset', { position, wouldEmptyCopy: true })
  }
  // A key that the plan leaves alone would stop the mirror again.
  const leased = new KeySample()
  for await (const items of planChanges(mirror, revisions)) {
    for (const { key } of items.filter(isSkipped)) leased.add(key)
  }
  if (leased.count === 0) return undefined
  const keys = formatCount(leased.count, 'key has a lease', 'keys have a lease')
  const problem =
    `a program may still be using the destination, where ${keys}: ${leased.format(displayText)}; ` +
    'stop it, and then delete these keys or wait until they expire'
  return { state: position?.state ?? 'none', problem, next: [] }
}

async function isSourceEmpty(mirror: Mirror, revisions: ComparedRevisions): Promise<boolean> {
  for await (const batch of compareKeys(mirror, revisions)) {
    if (batch.some(({ value }) => value !== undefined)) return false
  }
  return true
}

async function stopMirror(
  mirror: Mirror,
  { initial, previous }: { initial: Position; previous: StoredPosition | undefined },
): Promise<Stop> {
  const reason = '`mirror reset` has started and not yet finished'
  const next: Position = { ...initial, state: 'stopped', reason, cause: 'unfinishedReset' }
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const expected = await readPosition(mirror)
    if (expected?.position.state === 'promoted' && previous?.position.state !== 'promoted') {
      throw new MirrorError('nothing written: the mirror was promoted after the reset was planned')
    }
    const stored = await (expected === undefined
      ? createPosition(mirror, next)
      : commitPosition(mirror, { expected, next }))
    if (stored !== undefined) return { stored, replaced: expected }
  }
  throw new MirrorError('nothing written: an agent is still copying changes; stop it first')
}
