// This module checks, without reading the keys, that the source is the cluster that a position
// describes. It uses the same evidence as the backup agent: the cluster ID, the revision and the
// applied Raft index. A mirror records them continuously and stops for good on a mismatch, so it
// records only lower bounds, and believes only a member that is known to be up to date.

import { appliedIndexOffsetOf } from '../../connection/cluster-position.js'
import { pause } from '../../platform/time/pause.js'
import { rangesOverlap } from '../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { fetchHeader } from './comparison.js'
import { ignoreDenial, listPositions, readSourcePositions } from './lookup.js'
import {
  InterruptedError,
  type Mirror,
  MirrorError,
  ResetRequiredError,
  type Side,
} from './mirror.js'
import { findOverlapping } from './overlap.js'
import {
  describeReplacement,
  findSourceChange,
  type Position,
  type SourceHeader,
  type SourceIdentity,
} from './position.js'
import { commitPosition, deletePosition, type StoredPosition } from './position-store.js'
import { type Assessment, type ClusterPair, type MirrorAction, requireAllowed } from './state.js'

/** The source had no revision above `identity.seenRevision` at the Unix time `timeMs`. */
export interface Sample {
  readonly identity: SourceIdentity
  readonly timeMs: number
}

const maxAttempts = 20
const retryIntervalMs = 100

/** @throws ResetRequiredError if the source cannot have the history that `known` identifies */
export async function sampleSource(mirror: Mirror, known?: SourceIdentity): Promise<Sample> {
  const { source, clock, call } = mirror
  const knownOffset = known?.appliedIndexOffset ?? Number.NEGATIVE_INFINITY
  const upToDateMembers = new Set<string | undefined>()
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const status = await fetchStatus(mirror)
    const timeMs = Math.floor(clock.wall())
    const { clusterId, revision, memberId } = await fetchHeader(mirror, source)
    const identity = { clusterId, seenRevision: revision }
    if (known !== undefined) requireContinuation(known, { clusterId, revision })
    if (status === undefined) return { identity, timeMs }
    if (appliedIndexOffsetOf(status) >= knownOffset) {
      // The revision was read after the index, so the difference is a lower bound. It is lowered by
      // one, because a member raises its revision before its applied index.
      const lowerBound = Number(status.raftAppliedIndex) - revision - 1
      const appliedIndexOffset = Math.max(knownOffset, lowerBound)
      return { identity: { ...identity, appliedIndexOffset }, timeMs }
    }
    if (upToDateMembers.has(status.header?.member_id)) {
      throw restoredError('its Raft index is too low for its revision')
    }
    upToDateMembers.add(memberId)
    await pause(mirror, retryIntervalMs, call)
  }
  throw new InterruptedError('no up-to-date member of the source reported its status')
}

async function fetchStatus({ source, call, warn }: Mirror) {
  try {
    return await source.connection.maintenance.status(call)
  } catch (error) {
    if (!isEtcdError(error, 'permissionDenied')) throw error
    warn('the user may not read the status of the source, so fewer restores can be detected')
    return undefined
  }
}

const restoredError = (evidence: string): Error =>
  new ResetRequiredError(
    `the source was restored from a snapshot or wiped: ${evidence}`,
    'sourceHistory',
  )

function requireContinuation(known: SourceIdentity, current: SourceHeader): void {
  const change = findSourceChange(known, current)
  if (change === 'clusterId')
    throw new ResetRequiredError(describeReplacement(known, current), 'sourceHistory')
  if (change !== undefined)
    throw restoredError(`its revision fell from ${known.seenRevision} to ${current.revision}`)
}

export async function readClusters(mirror: Mirror): Promise<ClusterPair> {
  const identify = async (side: Side, name: string) => ({
    name,
    ...(await fetchHeader(mirror, side)),
  })
  return {
    sourcePositions: await readSourcePositions(mirror),
    source: await identify(mirror.source, mirror.sourceName),
    destination: await identify(mirror.destination, mirror.destinationName),
  }
}

/**
 * Reads the identities of both clusters and their other positions, and assesses the mirror.
 * @throws MirrorError if the command line names the wrong clusters, or `action` is not allowed
 */
export async function checkClusters(
  mirror: Mirror,
  action: MirrorAction,
  stored: StoredPosition | undefined,
): Promise<Assessment> {
  const { destination, settings, call } = mirror
  if (stored !== undefined) await requireSeparateSource(mirror, stored)
  const clusters = await readClusters(mirror)
  const startsMirror = action === 'reset' || stored === undefined
  // `requireNoOverlap` has warned if the user may not list the positions.
  const list = startsMirror
    ? await listPositions(destination.connection, call).catch(ignoreDenial)
    : undefined
  const overlapping = findOverlapping(mirror, list?.positions ?? [])
  const facts = { position: stored?.position, settings, clusters, overlapping }
  const assessment = requireAllowed(action, facts)
  if (assessment.warning !== undefined) mirror.warn(assessment.warning)
  return assessment
}

/**
 * Clusters can have equal IDs. If `error` says that the copy does not match a source that has
 * another name than the recorded one, this throws an error that names the recorded source instead.
 */
export function rejectOtherName(
  mirror: Mirror,
  error: unknown,
  { action, position }: { action: MirrorAction; position: Position },
): void {
  if (!(error instanceof ResetRequiredError) || error.stopCause === 'foreignWrite') return
  if (mirror.sourceName === position.source) return
  requireAllowed(action, { position, finding: { reason: error.message }, hasOtherName: true })
}

/**
 * Throws if the mirror would write to its own source. Separate clusters often have the same ID, so
 * the test is whether the source contains the position.
 */
async function requireSeparateSource(mirror: Mirror, stored: StoredPosition): Promise<void> {
  const { source, destination, positionKey: key, call } = mirror
  const overlaps = source.ranges.some((range) =>
    destination.ranges.some((other) => rangesOverlap(range, other)),
  )
  if (!overlaps) return
  try {
    const revision = String(stored.readRevision)
    const { kvs } = await source.connection.kv.range({ key, revision }, call)
    if (!kvs[0]?.value.equals(stored.value)) return
  } catch (error) {
    if (isEtcdError(error, 'permissionDenied', 'compacted', 'futureRevision')) return
    throw error
  }
  throw new MirrorError('the source and --to are the same cluster, and the prefixes overlap')
}

/** Stores the first position of a mirror. Returns undefined if there is one already. */
export async function createPosition(
  mirror: Mirror,
  next: Position,
): Promise<StoredPosition | undefined> {
  const stored = await commitPosition(mirror, { expected: undefined, next })
  if (stored === undefined) return undefined
  await requireSeparateSource(mirror, stored).catch(async (error) => {
    if (error instanceof MirrorError) await deletePosition(mirror, stored)
    throw error
  })
  return stored
}
