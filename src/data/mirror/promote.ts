// This module ends a mirror. The state `promoted` makes every later transaction of an agent fail,
// so applications may then write to the copy.
import { pause } from '../../platform/time/pause.js'
import { findDifference, isUnchanged, type KeyCounts } from './comparison.js'
import {
  type Mirror,
  MirrorError,
  type MirrorSettings,
  openCopy,
  type PositionDeps,
  ResetRequiredError,
} from './mirror.js'
import { type Position, withoutAgent } from './position.js'
import {
  lastWriteRevision,
  probeWrite,
  readPosition,
  type StoredPosition,
  updatePosition,
} from './position-store.js'
import { findRevisionGap } from './revision-gap.js'
import { checkClusters, rejectOtherName, sampleSource } from './source-checks.js'
import { type RevisionGap, requireAllowed } from './state.js'

const pollIntervalMs = 100
/** A promotion competes with the agent for the position, and gives up after so many attempts. */
const maxAttempts = 100

export interface PromotionOptions {
  readonly timeoutMs: number
  readonly dryRun: boolean
}

export type Promotion = KeyCounts & { readonly revision: number }

const promoted = { state: 'promoted', ...withoutAgent } as const

/**
 * Promotes the copy once it equals the source. A copy that is already promoted is compared again.
 * `timeoutMs` limits the wait for the agent.
 */
export async function promoteMirror(mirror: Mirror, options: PromotionOptions): Promise<Promotion> {
  const first = await readPromotable(mirror, 'promote')
  await checkClusters(mirror, 'promote', first)
  if (options.dryRun && first.position.state !== 'promoted') await probeWrite(mirror)
  return compareAndPromote(mirror, first, options).catch((error) => {
    rejectOtherName(mirror, error, { action: 'promote', position: first.position })
    throw error
  })
}

async function compareAndPromote(
  mirror: Mirror,
  first: StoredPosition,
  { timeoutMs, dryRun }: PromotionOptions,
): Promise<Promotion> {
  const { source, destination } = mirror
  const { identity, timeMs: reachedMs } = await sampleSource(mirror, first.position)
  const revision = identity.seenRevision
  const requireNoGap = async (sourceRevision: number): Promise<void> => {
    const revisionGap = await findRevisionGap(mirror, { keysIn: source, sourceRevision })
    requireAllowed('promote', { position: first.position, revisionGap })
  }
  // This comes first so that a dry run reports it while the writers of the source are running.
  await requireNoGap(revision)
  const { readRevision } = await waitForRevision(mirror, { revision, timeoutMs })
  const revisions = { sourceRevision: revision, destinationRevision: readRevision }
  const result = await findDifference(mirror, revisions)
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const { seenRevision } = (await sampleSource(mirror, identity)).identity
    const isSourceIdle = await isUnchanged(mirror, source, { from: revision, to: seenRevision })
    // An agent may already have copied a later change, which then explains a difference.
    if (first.position.state !== 'promoted') requireIdle('source', isSourceIdle)
    if ('quotedKey' in result) {
      throw new ResetRequiredError(
        `the key ${result.quotedKey} differs between the source and the copy`,
      )
    }
    requireIdle('source', isSourceIdle)
    if (result.keyCount === 0) throw emptyError(mirror)
    if (seenRevision > revision) await requireNoGap(seenRevision)
    const stored = await readPromotable(mirror, 'promote')
    const span = { from: readRevision, to: stored.readRevision }
    requireIdle('destination', await isUnchanged(mirror, destination, span))
    const fields = { ...promoted, revision, partial: false, reachedMs }
    const needsWrite = !dryRun && stored.position.state !== 'promoted'
    if (!needsWrite || (await updatePosition(mirror, stored, fields)))
      return { ...result, revision }
  }
  throw contentionError()
}

export interface ForcedPromotion {
  /** The position before the promotion. */
  readonly position: Position
  /** Whether the copy is unchanged since that was written, unless a compaction hides it. */
  readonly isIntact: boolean | undefined
  readonly revisionGap: RevisionGap | undefined
}

/** Promotes the copy as it is, without the source. */
export async function forcePromotion(
  deps: PositionDeps & { readonly settings: MirrorSettings },
  { dryRun }: { dryRun: boolean },
): Promise<ForcedPromotion> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const stored = await readPromotable(deps, 'forcePromote')
    const { position } = stored
    const copy = openCopy(deps.destination.connection, position, deps.positionKey)
    const revisionGap = await findRevisionGap(
      { ...deps, destination: copy },
      { keysIn: copy, sourceRevision: position.seenRevision },
    )
    if (dryRun) await probeWrite(deps)
    const commit = dryRun ? undefined : await updatePosition(deps, stored, promoted)
    if (commit === undefined && !dryRun) continue
    const to = commit === undefined ? stored.readRevision : commit.modRevision - 1
    const isIntact = await isUnchanged(deps, copy, { from: lastWriteRevision(stored), to })
    return { position, isIntact, revisionGap }
  }
  throw contentionError()
}

const contentionError = (): Error =>
  new MirrorError('the agent is still copying changes; stop it, and run the command again')

const emptyError = ({ settings: { sourcePrefix, separator } }: Mirror): Error =>
  new MirrorError(
    `the source has no keys to mirror under "${sourcePrefix}", which matches whole segments up ` +
      `to the separator "${separator}"; --force promotes the empty copy`,
  )

function requireIdle(side: 'source' | 'destination', isIdle: boolean | undefined): void {
  if (isIdle) return
  throw new MirrorError(
    isIdle === undefined
      ? `the ${side} was compacted during the comparison; run the command again`
      : `keys in the ${side} are still changing; stop their writers, and run the command again`,
  )
}

async function readPromotable(
  deps: PositionDeps & { readonly settings: MirrorSettings },
  action: 'promote' | 'forcePromote',
): Promise<StoredPosition> {
  const stored = await readPosition(deps)
  if (stored === undefined) throw new MirrorError('the progress record of the mirror was deleted')
  requireAllowed(action, { position: stored.position, settings: deps.settings })
  return stored
}

/** Waits until the copy has all changes up to a revision of the source, or no agent can copy. */
async function waitForRevision(
  mirror: Mirror,
  { revision, timeoutMs }: { revision: number; timeoutMs: number },
): Promise<StoredPosition> {
  const { clock, source, call } = mirror
  const deadline = clock.now() + timeoutMs
  let testedRevision: number | undefined
  for (;;) {
    const stored = await readPromotable(mirror, 'promote')
    const { revision: from, partial, state } = stored.position
    if (state === 'promoted') return stored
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
