// This module ends a mirror. The state `promoted` makes every later transaction of an agent fail,
// so applications may then write to the copy.
import { pause } from '../../connection/retry.js'
import { findDifference, isUnchanged } from './comparison.js'
import { type Mirror, MirrorError, type PositionDeps, Side } from './mirror.js'
import { type Position, withoutAgent } from './position.js'
import { readPosition, type StoredPosition, updatePosition } from './position-store.js'
import { requireRecordedSource, sampleSource } from './source-checks.js'

const pollIntervalMs = 100
/** A promotion competes with the agent for the position, and gives up after so many attempts. */
const maxAttempts = 100

const promoted = { state: 'promoted', ...withoutAgent } as const

/** Promotes the copy once it equals the source. `timeoutMs` limits the wait for the agent. */
export async function promoteMirror(
  mirror: Mirror,
  timeoutMs: number,
): Promise<{ keyCount: number; revision: number }> {
  const { source, destination } = mirror
  const first = await readActivePosition(mirror)
  await requireRecordedSource(mirror, first)
  const { identity, timeMs: reachedMs } = await sampleSource(mirror, first.position)
  const revision = identity.seenRevision
  const { readRevision } = await waitForRevision(mirror, { revision, timeoutMs })
  const revisions = { sourceRevision: revision, destinationRevision: readRevision }
  const result = await findDifference(mirror, revisions)
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const { seenRevision } = (await sampleSource(mirror, identity)).identity
    requireIdle('source', await isUnchanged(mirror, source, { from: revision, to: seenRevision }))
    if ('quotedKey' in result) {
      throw new MirrorError(`the key ${result.quotedKey} differs between the source and the copy`)
    }
    const stored = await readActivePosition(mirror)
    const span = { from: readRevision, to: stored.readRevision }
    requireIdle('destination', await isUnchanged(mirror, destination, span))
    const fields = { ...promoted, revision, partial: false, reachedMs }
    if (await updatePosition(mirror, stored, fields)) return { ...result, revision }
  }
  throw contentionError()
}

/**
 * Promotes the copy as it is, without the source. Returns the position before the promotion, and
 * whether the copy is unchanged since that was written, unless a compaction hides it.
 */
export async function forcePromotion(
  deps: PositionDeps,
): Promise<{ position: Position; isIntact: boolean | undefined }> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const stored = await readExistingPosition(deps)
    const commit = await updatePosition(deps, stored, promoted)
    if (commit === undefined) continue
    const { position } = stored
    const { destinationPrefix: prefix, separator } = position
    const copy = new Side(deps.destination.connection, {
      prefix,
      separator,
      positionKey: deps.positionKey,
    })
    const span = { from: stored.modRevision, to: commit.modRevision - 1 }
    return { position, isIntact: await isUnchanged(deps, copy, span) }
  }
  throw contentionError()
}

const contentionError = (): Error =>
  new MirrorError('the agent is still copying changes; stop it, and run the command again')

function requireIdle(side: 'source' | 'destination', isIdle: boolean | undefined): void {
  if (isIdle) return
  throw new MirrorError(
    isIdle === undefined
      ? `the ${side} was compacted during the comparison; run the command again`
      : `keys in the ${side} are still changing; stop their writers, and run the command again`,
  )
}

async function readExistingPosition(deps: PositionDeps): Promise<StoredPosition> {
  const stored = await readPosition(deps)
  if (stored === undefined) throw new MirrorError('the progress record of the mirror was deleted')
  return stored
}

async function readActivePosition(deps: PositionDeps): Promise<StoredPosition> {
  const stored = await readExistingPosition(deps)
  const { state, reason } = stored.position
  if (state === 'promoted') throw new MirrorError('the mirror has already been promoted')
  if (state !== 'stopped') return stored
  throw new MirrorError(`the mirror has stopped (${reason}); --force promotes the copy as it is`)
}

/** Waits until the copy has all changes up to a revision of the source. */
async function waitForRevision(
  mirror: Mirror,
  { revision, timeoutMs }: { revision: number; timeoutMs: number },
): Promise<StoredPosition> {
  const { clock, source, call } = mirror
  const deadline = clock.now() + timeoutMs
  let testedRevision: number | undefined
  for (;;) {
    const stored = await readActivePosition(mirror)
    const { revision: from, partial } = stored.position
    // An agent records revisions that do not change the prefix only with its next heartbeat.
    if (!partial && from !== testedRevision) {
      if (await isUnchanged(mirror, source, { from, to: revision })) return stored
      testedRevision = from
    }
    if (clock.now() >= deadline) {
      const problem = `the copy is at source revision ${from}, and did not reach ${revision}`
      throw new MirrorError(`${problem} within --timeout; check that \`mirror follow\` is running`)
    }
    await pause(mirror, pollIntervalMs, call)
  }
}
