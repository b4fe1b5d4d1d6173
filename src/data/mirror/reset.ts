// This module resets a mirror: it plans the changes that make the copy equal to the source,
// whatever the copy contains. The caller executes the plan between `begin` and `finish`. The mirror
// is stopped meanwhile, so no agent writes, and an interrupted reset leaves it stopped.
import type { PlannedChange } from '../keyspace/plans/plan.js'
import {
  type ComparedRevisions,
  compareKeys,
  fetchHeader,
  findDifference,
  isCopyEmpty,
} from './comparison.js'
import { type Mirror, MirrorError } from './mirror.js'
import { initialPosition, type Position } from './position.js'
import {
  commitPosition,
  readPosition,
  type StoredPosition,
  updatePosition,
} from './position-store.js'
import { createPosition, requireSeparateSource, sampleSource } from './source-checks.js'

export interface Reset {
  readonly sourceRevision: number
  changes(): AsyncIterable<readonly PlannedChange[]>
  /** Stops the mirror. It must precede the first write of the plan. */
  begin(): Promise<void>
  /** Verifies the copy, and stores a position from which an agent can follow. */
  finish(): Promise<void>
}

/** A reset competes with a running agent for the position, and gives up after so many attempts. */
const maxAttempts = 100

/** `previous` is the position that the user has agreed to replace. */
export async function planReset(
  mirror: Mirror,
  previous: StoredPosition | undefined,
): Promise<Reset> {
  const { destination } = mirror
  if (previous !== undefined) await requireSeparateSource(mirror, previous)
  const { identity, timeMs: reachedMs } = await sampleSource(mirror)
  const sourceRevision = identity.seenRevision
  const planned: ComparedRevisions = {
    sourceRevision,
    destinationRevision: (await fetchHeader(mirror, destination)).revision,
    checkSource: () => sampleSource(mirror, identity),
  }
  await requireNonEmptySource(mirror, planned)
  const initial = initialPosition(mirror, identity)
  let stopped: StoredPosition | undefined
  return {
    sourceRevision,
    changes: () => planChanges(mirror, planned),
    async begin() {
      stopped = await stopMirror(mirror, { initial, previous })
    },
    async finish() {
      stopped ??= await stopMirror(mirror, { initial, previous })
      // The writes of the plan do not change the position. This write does, so the last transaction
      // fails if the destination is restored to the middle of the plan.
      const expected = await updatePosition(mirror, stopped, {})
      if (expected === undefined) throw changedError('the progress record of the mirror')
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
  }
}

const changedError = (subject: string): Error =>
  new MirrorError(`${subject} changed in the destination during the reset; run the command again`)

async function* planChanges(mirror: Mirror, revisions: ComparedRevisions) {
  for await (const batch of compareKeys(mirror, revisions)) {
    yield batch
      .filter(({ isEqual }) => !isEqual)
      .map(({ suffix, value, copy }) => ({
        key: mirror.destination.keyOf(suffix),
        before: copy,
        expectedModRevision: copy?.modRevision ?? 0,
        value,
        lease: 0n,
      }))
  }
}

async function requireNonEmptySource(mirror: Mirror, revisions: ComparedRevisions): Promise<void> {
  if (await isCopyEmpty(mirror, revisions.destinationRevision)) return
  for await (const batch of compareKeys(mirror, revisions)) {
    if (batch.some(({ value }) => value !== undefined)) return
  }
  throw new MirrorError(
    'nothing written: the source has no keys to mirror, so a reset would delete the whole copy; ' +
      'if that is intended, delete the copy with `tsctl del` first',
  )
}

async function stopMirror(
  mirror: Mirror,
  { initial, previous }: { initial: Position; previous: StoredPosition | undefined },
): Promise<StoredPosition> {
  const reason = '`mirror reset` has started and not yet finished'
  const next: Position = { ...initial, state: 'stopped', reason }
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const expected = await readPosition(mirror)
    if (expected?.position.state === 'promoted' && previous?.position.state !== 'promoted') {
      throw new MirrorError('nothing written: the mirror was promoted after the reset was planned')
    }
    const stored = await (expected === undefined
      ? createPosition(mirror, next)
      : commitPosition(mirror, { expected, next }))
    if (stored !== undefined) return stored
  }
  throw new MirrorError('nothing written: an agent is still copying changes; stop it first')
}
