// This module decides, without I/O, what state a mirror is in, whether a command may continue,
// which cluster has data at risk, and what the operator can do next. Every `mirror` command and the
// agent pass through `assessMirror`.

import { formatDuration } from '../../platform/durations.js'
import { isInDirectory } from '../keyspace/key-directory.js'
import { formatLocalTime } from '../keyspace/sources/time-spec.js'
import { MirrorError, type MirrorSettings } from './mirror.js'
import type { Position } from './position.js'

/** `useCopy` asks whether applications can use a copy that `forcePromote` has just promoted. */
export type MirrorAction = 'follow' | 'status' | 'promote' | 'forcePromote' | 'useCopy' | 'reset'

export interface ClusterIdentity {
  readonly name: string
  readonly clusterId: string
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

/** What a command knows. A rule whose facts are missing does not apply. */
export interface MirrorFacts {
  /** The position in the destination. */
  readonly position: Position | undefined
  readonly settings?: MirrorSettings
  readonly clusters?: {
    readonly source: ClusterIdentity
    readonly destination: ClusterIdentity
    /** The positions in the source, which describe the mirrors that write to it. */
    readonly sourcePositions: readonly KeyedPosition[]
  }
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
  | { readonly name: 'keepCopy' | 'overwriteCopy' | 'copyBack' | 'removePosition' }

export interface Assessment {
  readonly state: Position['state'] | 'none' | 'reversed' | 'otherSource' | 'otherSettings'
  /** The cluster that may have changes which the other lacks. */
  readonly atRisk?: 'source' | 'destination' | 'both'
  /** Why the command must fail. It is undefined if the command may continue. */
  readonly problem?: string | undefined
  readonly next: readonly NextStep[]
}

export function assessMirror(action: MirrorAction, facts: MirrorFacts): Assessment {
  const { position, finding, revisionGap } = facts
  // An active mirror must keep running even if the opposite one was never promoted.
  const isActive = position !== undefined && position.state !== 'promoted'
  const reverse = action === 'reset' || !isActive ? findReverseMirror(facts) : undefined
  if (reverse !== undefined) return assessReversed(reverse)
  if (position === undefined) return assessMissing(action, facts)
  const { state } = position
  if (action === 'useCopy') return assessForcedCopy(position, revisionGap)
  if (action === 'reset') return { ...assessMirror('status', { position }), problem: undefined }
  const mismatch = findOtherSettings(position, facts)
  if (mismatch !== undefined) return mismatch
  if (state === 'promoted' && (action !== 'promote' || finding !== undefined)) {
    const isOnlyListed = action === 'status' && facts.lagLimit === undefined
    const assessment = assessPromoted(position, finding?.reason)
    return isOnlyListed ? { ...assessment, problem: undefined } : assessment
  }
  if (action === 'forcePromote') return { state, atRisk: 'source', next: [] }
  if (state === 'stopped') {
    return assessStop(`${nameOf(position)} has stopped: ${position.reason}`, position.cause)
  }
  const otherSource = findOtherSource(position, facts)
  if (otherSource !== undefined) return otherSource
  if (finding !== undefined) return assessStop(`${finding.reason}`, finding.cause)
  if (revisionGap !== undefined) return { state, ...describeGap(revisionGap) }
  return { state, problem: findLagProblem(position, facts), next: [] }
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

const assessReversed = (reverse: KeyedPosition): Assessment => ({
  state: 'reversed',
  atRisk: 'destination',
  problem:
    'the clusters may be swapped: the source is itself a copy of the destination, ' +
    'and has not been promoted',
  next: [
    { name: 'swapClusters', reverse },
    { name: 'keepSource', reverse },
  ],
})

function assessMissing(action: MirrorAction, { finding }: MirrorFacts): Assessment {
  const state = 'none'
  if (finding !== undefined) {
    const next = [{ name: 'overwriteCopy' }] as const
    return { state, atRisk: 'destination', problem: finding.reason, next }
  }
  const createsMirror = action === 'follow' || action === 'reset'
  return { state, problem: createsMirror ? undefined : 'there is no such mirror', next: [] }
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

function findOtherSource(position: Position, facts: MirrorFacts): Assessment | undefined {
  const source = facts.clusters?.source
  const recorded = `the source of ${nameOf(position)} is ${position.source}`
  const refuse = (problem: string): Assessment => ({
    state: 'otherSource',
    atRisk: 'destination',
    problem,
    next: [{ name: 'followRecorded', position }, { name: 'keepCopy' }, { name: 'overwriteCopy' }],
  })
  if (facts.hasOtherName) {
    return refuse(`${recorded}, and this source does not match the copy: ${facts.finding?.reason}`)
  }
  if (source === undefined || source.clusterId === position.clusterId) return undefined
  const ids = `from ${position.clusterId} to ${source.clusterId}`
  return source.name === position.source
    ? assessStop(`the source was replaced: its cluster ID has changed ${ids}`, 'sourceHistory')
    : refuse(`${recorded}, but ${source.name} has another cluster ID`)
}

/** An unknown cause gets the advice that loses nothing. */
function assessStop(problem: string, cause: Position['cause']): Assessment {
  const state = 'stopped'
  if (cause === 'valueSize' || cause === 'unfinishedReset') {
    return { state, atRisk: 'source', problem, next: [{ name: 'overwriteCopy' }] }
  }
  const next = [{ name: 'keepCopy' }, { name: 'overwriteCopy' }] as const
  return { state, atRisk: 'destination', problem, next }
}

function assessPromoted(position: Position, difference: string | undefined): Assessment {
  const { reachedMs } = position
  const since = reachedMs === undefined ? '' : ` after ${formatLocalTime(reachedMs)}`
  const details = [
    `${nameOf(position)} was promoted earlier, and copies no change made${since || ' since'}`,
    findIncompleteness(position),
    difference,
  ]
  return {
    state: 'promoted',
    atRisk: 'both',
    problem: details.filter((detail) => detail !== undefined).join('; '),
    next: [{ name: 'overwriteCopy' }, { name: 'copyBack' }, { name: 'removePosition' }],
  }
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

function findLagProblem(position: Position, { lagLimit }: MirrorFacts): string | undefined {
  if (lagLimit === undefined) return undefined
  const name = nameOf(position)
  if (position.reachedMs === undefined) return `${name} has not finished its first copy`
  const lagMs = lagLimit.nowMs - position.reachedMs
  if (Math.abs(lagMs) <= lagLimit.maxLagMs) return undefined
  return lagMs < 0
    ? `${name} was last updated at a time in the future: ` +
        'check the clocks of this machine and of the one that runs `mirror follow`'
    : `${name} is ${formatLag(lagMs)} behind, more than --max-lag: ` +
        'check that `mirror follow` is running, and read its log'
}
