// This module decides, without I/O, what state a mirror is in, whether a command may continue,
// which cluster has data at risk, and what the operator can do next. Every `mirror` command and the
// agent pass through `assessMirror`.

import { formatDuration } from '../../platform/time/durations.js'
import { maxClockStepMs } from '../backup/chain/clock-jumps.js'
import { maxClockSkewMs } from '../backup/read/timeline.js'
import { isInDirectory } from '../keyspace/key-directory.js'
import { formatLocalTime } from '../keyspace/sources/time-spec.js'
import { MirrorError, type MirrorSettings } from './mirror.js'
import { describeReplacement, findSourceChange, type Position, takeoverMs } from './position.js'

/** `useCopy` asks whether applications can use a copy that `forcePromote` has just promoted. */
export type MirrorAction = 'follow' | 'status' | 'promote' | 'forcePromote' | 'useCopy' | 'reset'

export interface ClusterIdentity {
  readonly name: string
  readonly clusterId: string
  /** It must be read after the positions, which an agent may advance. */
  readonly revision: number
}

export interface KeyedPosition {
  readonly key: Buffer
  readonly position: Position
}

/** The revisions of two clusters with Kubernetes keys, if old watches would miss changes. */
export interface RevisionGap {
  readonly sourceRevision: number
  readonly destinationRevision: number
}

export interface ClusterPair {
  readonly source: ClusterIdentity
  readonly destination: ClusterIdentity
  /** The positions in the source, which describe the mirrors that write to it. */
  readonly sourcePositions: readonly KeyedPosition[]
}

/** What a command knows. A rule whose facts are missing does not apply. */
export interface MirrorFacts {
  /** The position in the destination. */
  readonly position: Position | undefined
  readonly settings?: MirrorSettings
  readonly clusters?: ClusterPair | undefined
  /** The other mirrors that write, or once wrote, to keys of this copy. */
  readonly overlapping?: readonly Position[]
  /** What has happened to the copy since the last write of the mirror. */
  readonly copy?: 'intact' | 'changed' | 'compacted' | 'denied' | undefined
  /** The number of keys in the copy. */
  readonly keyCount?: number | undefined
  /** Set if the source has no keys to mirror, but the copy has keys. */
  readonly wouldEmptyCopy?: boolean
  /** What this command has found in the keys or revisions, in the form of a recorded stop. */
  readonly finding?: Pick<Position, 'cause' | 'reason'>
  /** Set if `finding` comes from a source whose name is not the recorded one. */
  readonly hasOtherName?: boolean
  readonly revisionGap?: RevisionGap | undefined
  readonly lagLimit?: { readonly nowMs: number; readonly maxLagMs: number } | undefined
}

export type NextStep =
  | { readonly name: 'followRecorded'; readonly position: Position }
  | { readonly name: 'swapClusters' | 'keepSource'; readonly reverse: KeyedPosition }
  | { readonly name: 'raiseRevision'; readonly gap: RevisionGap }
  | { readonly name: 'keepCopy' | 'overwriteCopy' | 'copyBack' | 'removePosition' | 'deleteCopy' }

export interface Assessment {
  readonly state: Position['state'] | 'none' | 'reversed' | 'otherSource' | 'otherSettings'
  /** The cluster that may have changes which the other lacks. */
  readonly atRisk?: 'source' | 'destination' | 'both'
  /** Why the command must fail. It is undefined if the command may continue. */
  readonly problem?: string | undefined
  /** What the operator must know although the command may continue. */
  readonly warning?: string | undefined
  /** What a reset must confirm even if it changes no key, as a verb phrase. */
  readonly confirmation?: string | undefined
  readonly next: readonly NextStep[]
}

export function assessMirror(action: MirrorAction, facts: MirrorFacts): Assessment {
  const { position, finding, revisionGap } = facts
  // An active mirror must keep running even if the opposite one was never promoted.
  const isActive = position !== undefined && position.state !== 'promoted'
  const reverse = action === 'reset' || !isActive ? findReverseMirror(facts) : undefined
  if (reverse !== undefined) {
    return action === 'status' && position
      ? assessReplaced(position)
      : assessReversed(reverse, facts)
  }
  if (action === 'reset') return assessReset(facts)
  if (position === undefined) return assessMissing(action, facts)
  const { state } = position
  if (action === 'useCopy') return assessForcedCopy(position, revisionGap)
  const mismatch = findOtherSettings(position, facts)
  if (mismatch !== undefined) return mismatch
  if (state === 'promoted' && (action !== 'promote' || finding !== undefined)) {
    const isOnlyListed = action === 'status' && facts.lagLimit === undefined
    const assessment = assessPromoted(position, facts)
    return isOnlyListed ? { ...assessment, problem: undefined } : assessment
  }
  if (action === 'forcePromote') return { state, atRisk: 'source', next: [] }
  if (state === 'stopped') {
    const reason = `${nameOf(position)} has stopped: ${position.reason}`
    return assessStop(position, { reason, cause: position.cause })
  }
  const otherSource = findOtherSource(position, facts)
  if (otherSource !== undefined) return otherSource
  if (finding !== undefined) return assessStop(position, finding)
  if (facts.copy === 'changed') {
    const reason = `another client has changed the copy since the last write of ${nameOf(position)}`
    return assessStop(position, { reason, cause: 'foreignWrite' })
  }
  if (revisionGap !== undefined) return { state, ...describeGap(revisionGap) }
  const problem = findLagProblem(position, facts)
  return { state, problem, warning: findWarning(action, position, facts), next: [] }
}

/** A command was refused because of the state of the mirror. */
export class MirrorStateError extends MirrorError {
  readonly assessment: Assessment

  constructor(assessment: Assessment) {
    super(assessment.problem)
    this.assessment = assessment
  }
}

/** @throws MirrorStateError if the command must fail */
export function requireAllowed(action: MirrorAction, facts: MirrorFacts): Assessment {
  const assessment = assessMirror(action, facts)
  if (assessment.problem !== undefined) throw new MirrorStateError(assessment)
  return assessment
}

export const formatLag = (lagMs: number): string =>
  formatDuration(Math.round(Math.max(0, lagMs) / 1000))

const nameOf = ({ destinationPrefix }: Position): string =>
  `the mirror ${destinationPrefix || '""'}`

/** Returns the unpromoted mirror that copies the keys of this one in the opposite direction. */
function findReverseMirror({ settings, clusters }: MirrorFacts): KeyedPosition | undefined {
  if (settings === undefined || clusters === undefined) return undefined
  const { source, destination, sourcePositions } = clusters
  // Separate clusters can have equal IDs, and the ID then does not show the direction.
  const hasOwnId = destination.clusterId !== source.clusterId
  return sourcePositions.find(
    ({ position }) =>
      position.state !== 'promoted' &&
      (position.source === destination.name ||
        (hasOwnId && position.clusterId === destination.clusterId)) &&
      overlaps(position.destinationPrefix, settings.sourcePrefix, position) &&
      overlaps(position.sourcePrefix, settings.destinationPrefix, position),
  )
}

function overlaps(first: string, second: string, { separator }: Position): boolean {
  const contains = (prefix: string, key: string): boolean =>
    isInDirectory(Buffer.from(key), {
      prefix: Buffer.from(prefix),
      separator: Buffer.from(separator),
    })
  return contains(first, second) || contains(second, first)
}

/** Returns whether the source of a position is known to have been restored, wiped or replaced. */
function hasLostHistory(position: Position, source: ClusterIdentity | undefined): boolean {
  if (position.cause === 'sourceHistory') return true
  if (source?.name !== position.source) return false
  return findSourceChange(position, source) !== undefined
}

function assessReversed(reverse: KeyedPosition, { clusters }: MirrorFacts): Assessment {
  const state = 'reversed'
  const unpromoted = 'the source is itself a copy of the destination, and has not been promoted'
  const keepSource = { name: 'keepSource', reverse } as const
  if (hasLostHistory(reverse.position, clusters?.destination)) {
    const problem =
      `${unpromoted}; it may have the only newer data, ` +
      'because the destination was restored, wiped or replaced'
    return { state, problem, next: [keepSource] }
  }
  const problem = `the clusters may be swapped: ${unpromoted}`
  const next = [{ name: 'swapClusters', reverse }, keepSource] as const
  return { state, atRisk: 'destination', problem, next }
}

/** Neither direction needs a reset, because the opposite mirror has taken over from this one. */
function assessReplaced(position: Position): Assessment {
  const successor = `a mirror in the opposite direction, to ${position.source}, has replaced it`
  const problem = `${nameOf(position)} was promoted earlier, and ${successor}`
  return { state: 'promoted', problem, next: position.partial ? [] : [{ name: 'removePosition' }] }
}

function assessReset(facts: MirrorFacts): Assessment {
  const { position } = facts
  const state = position?.state ?? 'none'
  const warning = findIncompleteSource(facts)
  if (facts.wouldEmptyCopy) {
    const problem = 'the source has no keys to mirror, so a reset would delete the whole copy'
    const next = [...listFailbackSteps(position), { name: 'deleteCopy' }] as const
    return { state, atRisk: 'destination', problem, warning, next }
  }
  const overlap = findPromotedOverlap(facts)
  const confirmations = [
    state === 'promoted' && 'discard what was written to the destination since `mirror promote`',
    overlap && `take over keys of ${nameOf(overlap)}, which was promoted for the applications`,
  ].filter(Boolean)
  return { state, warning, confirmation: confirmations.join(', and ') || undefined, next: [] }
}

const findPromotedOverlap = ({ overlapping }: MirrorFacts): Position | undefined =>
  overlapping?.find(({ state }) => state === 'promoted')

function findIncompleteSource({ settings, clusters }: MirrorFacts): string | undefined {
  if (settings === undefined) return undefined
  const copy = clusters?.sourcePositions.find(
    ({ position }) =>
      position.state === 'promoted' &&
      position.partial &&
      overlaps(position.destinationPrefix, settings.sourcePrefix, position),
  )
  if (copy === undefined) return undefined
  return (
    `the source was promoted as an incomplete copy of ${copy.position.source}, so unless it has ` +
    'been completed since, this reset deletes or reverts the keys that it never received'
  )
}

/** An incomplete copy must not be offered as a replacement for the source. */
function listFailbackSteps(position: Position | undefined): NextStep[] {
  const steps: NextStep[] = []
  if (position !== undefined && position.state !== 'promoted') steps.push({ name: 'keepCopy' })
  if (!position?.partial) steps.push({ name: 'copyBack' })
  return steps
}

function assessMissing(action: MirrorAction, facts: MirrorFacts): Assessment {
  const state = 'none'
  if (action !== 'follow') return { state, problem: 'there is no such mirror', next: [] }
  const overlap = findPromotedOverlap(facts)
  const problem = overlap
    ? `the destination prefix overlaps ${nameOf(overlap)}, which was promoted earlier`
    : facts.finding?.reason
  if (problem === undefined) return { state, next: [] }
  return { state, atRisk: 'destination', problem, next: [{ name: 'overwriteCopy' }] }
}

const settingNames = [
  ['sourcePrefix', 'the source prefix'],
  ['destinationPrefix', 'the destination prefix'],
  ['separator', '--separator'],
  ['leases', '--leases'],
] as const

function findOtherSettings(position: Position, { settings }: MirrorFacts): Assessment | undefined {
  const mismatch = settings && settingNames.find(([field]) => position[field] !== settings[field])
  if (settings === undefined || mismatch === undefined) return undefined
  const [field, name] = mismatch
  const values = `${JSON.stringify(position[field])}, not ${JSON.stringify(settings[field])}`
  return {
    state: 'otherSettings',
    problem: `${nameOf(position)} has ${name} ${values}`,
    next: [{ name: 'followRecorded', position }, { name: 'overwriteCopy' }],
  }
}

const describeSource = (position: Position): string =>
  `the source of ${nameOf(position)} is ${position.source}`

const describeFinding = (position: Position, { finding, hasOtherName }: MirrorFacts) =>
  hasOtherName
    ? `${describeSource(position)}, and this source does not match the copy: ${finding?.reason}`
    : finding?.reason

function findOtherSource(position: Position, facts: MirrorFacts): Assessment | undefined {
  const source = facts.clusters?.source
  const refuse = (problem: string | undefined): Assessment => ({
    state: 'otherSource',
    atRisk: 'destination',
    problem,
    next: [{ name: 'followRecorded', position }, { name: 'keepCopy' }, { name: 'overwriteCopy' }],
  })
  if (facts.hasOtherName) return refuse(describeFinding(position, facts))
  if (source === undefined || source.clusterId === position.clusterId) return undefined
  const reason = describeReplacement(position, source)
  return source.name === position.source
    ? assessStop(position, { reason, cause: 'sourceHistory' })
    : refuse(`${describeSource(position)}, but ${source.name} has another cluster ID`)
}

/** An unknown cause gets the advice that loses nothing. */
function assessStop(
  position: Position,
  { reason, cause }: Pick<Position, 'cause' | 'reason'>,
): Assessment {
  const stop = { state: 'stopped', problem: `${reason}` } as const
  const keep = { name: 'keepCopy' } as const
  const overwrite = { name: 'overwriteCopy' } as const
  switch (cause) {
    case 'valueSize':
      return { ...stop, atRisk: 'source', next: [overwrite] }
    case 'unfinishedReset':
      // The reset may not yet have reached the keys that exist only in the copy.
      return { ...stop, atRisk: 'both', next: [overwrite, keep] }
    case 'sourceHistory':
      return { ...stop, atRisk: 'destination', next: [...listFailbackSteps(position), overwrite] }
    default:
      return { ...stop, atRisk: 'destination', next: [keep, overwrite] }
  }
}

function assessPromoted(position: Position, facts: MirrorFacts): Assessment {
  const { reachedMs } = position
  const changes =
    reachedMs === undefined ? 'more changes' : `change made after ${formatLocalTime(reachedMs)}`
  const details = [
    `${nameOf(position)} was promoted earlier, and copies no ${changes}`,
    findIncompleteness(position),
    describeFinding(position, facts),
  ]
  return {
    state: 'promoted',
    atRisk: 'both',
    problem: details.filter((detail) => detail !== undefined).join('; '),
    next: listPromotedSteps(position, facts),
  }
}

function listPromotedSteps(position: Position, { finding, clusters }: MirrorFacts): NextStep[] {
  // Only the position records that the copy is incomplete, so it should not be removed either.
  if (position.partial) return [{ name: 'overwriteCopy' }]
  return finding?.cause === 'sourceHistory' || hasLostHistory(position, clusters?.source)
    ? [{ name: 'copyBack' }, { name: 'overwriteCopy' }, { name: 'removePosition' }]
    : [{ name: 'overwriteCopy' }, { name: 'copyBack' }, { name: 'removePosition' }]
}

function assessForcedCopy(position: Position, gap: RevisionGap | undefined): Assessment {
  const incompleteness = findIncompleteness(position)
  const raising = gap && describeGap(gap)
  const problems = [
    incompleteness && `${incompleteness}; complete it from the source or from a backup`,
    raising?.problem,
  ].filter((problem) => problem !== undefined)
  const problem = problems.join('; ') || undefined
  return { state: 'promoted', problem, next: raising?.next ?? [] }
}

function findIncompleteness({ partial, revision }: Position): string | undefined {
  if (!partial) return undefined
  const detail =
    revision === 0
      ? 'the first full copy or `mirror reset` had not finished'
      : `it has only some of the changes after source revision ${revision}`
  return `its data is incomplete: ${detail}`
}

const describeGap = (gap: RevisionGap): Pick<Assessment, 'problem' | 'next'> => ({
  problem:
    'the watches of Kubernetes would miss changes without an error, because the destination ' +
    `(at revision ${gap.destinationRevision}) is not compacted beyond ` +
    `revision ${gap.sourceRevision} of the source`,
  next: [{ name: 'raiseRevision', gap }],
})

function findWarning(
  action: MirrorAction,
  position: Position,
  { clusters, lagLimit, keyCount, copy }: MirrorFacts,
): string | undefined {
  // A position cannot distinguish a clone of the source from a source with new endpoints.
  if (action === 'promote' && clusters !== undefined && clusters.source.name !== position.source) {
    return (
      `${describeSource(position)}, but the copy is compared with ${clusters.source.name}; ` +
      'if that is another cluster with the same ID, the copy may lack changes'
    )
  }
  if (copy === 'denied') {
    return 'a copy that this user may not read could not be checked for changes by other clients'
  }
  if (copy === 'compacted') {
    const cause = 'the destination was compacted after its last write'
    return `${nameOf(position)} could not be checked for deletions by other clients: ${cause}`
  }
  if (lagLimit === undefined || keyCount !== 0 || position.partial) return undefined
  const advice = `check its source prefix "${position.sourcePrefix}"`
  return `${nameOf(position)} has no keys; ${advice}, which matches whole path segments`
}

const clockAdvice = 'check the clocks of this machine and of the one that runs `mirror follow`'

function findLagProblem(position: Position, { lagLimit }: MirrorFacts): string | undefined {
  if (lagLimit === undefined) return undefined
  const name = nameOf(position)
  if (position.reachedMs === undefined) return `${name} has not finished its first copy`
  const lagMs = lagLimit.nowMs - position.reachedMs
  const limitMs = lagMs < 0 ? Math.min(lagLimit.maxLagMs, maxClockSkewMs) : lagLimit.maxLagMs
  if (Math.abs(lagMs) <= limitMs) return undefined
  return lagMs < 0
    ? `${name} was last updated at a time in the future: ${clockAdvice}`
    : `${name} is ${formatLag(lagMs)} behind, more than --max-lag: ` +
        'check that `mirror follow` is running, and read its log'
}

/**
 * Returns a warning if a lag that is within the limit may be too small. Only a running agent can
 * correct `reachedMs` after its clock was set back.
 */
export function findLagDoubt(position: Position, nowMs: number): string | undefined {
  const { reachedMs = nowMs, agentId } = position
  const lagMs = nowMs - reachedMs
  const doubt = `${nameOf(position)} may be further behind than it seems`
  if (lagMs < -maxClockStepMs)
    return `${doubt}, because its last update is ${formatLag(-lagMs)} in the future: ${clockAdvice}`
  if (agentId !== undefined && lagMs <= takeoverMs) return undefined
  const activity = agentId === undefined ? 'no agent is running' : 'its agent may have stopped'
  return `${doubt} if a clock was set back, because ${activity}: check \`mirror follow\``
}
