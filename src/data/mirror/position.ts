// The position of a mirror is one JSON key in the destination, which says what the copy contains.
// This module defines its format, of which docs/internals/storage-formats.md has an example.
//
// Invariant: in the state `following`, the destination prefix equals the source prefix at
// `revision`, apart from skipped keys and keys that another client wrote.

import { type ClusterPosition, findDiscontinuity } from '../../connection/cluster-position.js'
import { OperatingError } from '../../platform/operating-error.js'
import { listWithoutUserInfo } from '../../platform/user-info.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import type { Mirror } from './mirror.js'

export const mirrorStates = ['copying', 'following', 'stopped', 'promoted'] as const

/** Persisted format: the fields of a position that identify the history of the source. */
export interface SourceIdentity {
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  /** The highest revision that the source is known to have reached. */
  readonly seenRevision: number
  /** A lower bound of the applied Raft index minus the revision, which only a restore lowers. */
  readonly appliedIndexOffset?: number | undefined
}

/** What a linearizable read of the source reports. */
export type SourceHeader = Pick<ClusterPosition, 'clusterId' | 'revision'>

export const findSourceChange = ({ clusterId, seenRevision }: SourceIdentity, now: SourceHeader) =>
  findDiscontinuity({ clusterId, revision: seenRevision }, now)

export const describeReplacement = (known: SourceIdentity, now: SourceHeader): string =>
  `the source was replaced: its cluster ID has changed from ${known.clusterId} to ${now.clusterId}`

/** Persisted format: the value of the position key. */
export interface Position extends SourceIdentity {
  readonly version: 1
  /**
   * The context or the endpoints of the source at the first start or the last reset. Suggested
   * commands use it, and it helps to detect swapped clusters.
   */
  readonly source: string
  /** This and the next three settings must be the same for every agent. */
  readonly sourcePrefix: string
  readonly destinationPrefix: string
  readonly separator: string
  readonly leases: 'skip' | 'drop'
  readonly state: (typeof mirrorStates)[number]
  /** Why the mirror has stopped. */
  readonly reason?: string | undefined
  /** A `StopCause`. If it is missing or has another value, the cause is unknown. */
  readonly cause?: string | undefined
  /** The last source revision that was copied completely, or 0. */
  readonly revision: number
  /** Whether the copy may also contain a part of the changes after `revision`. */
  readonly partial: boolean
  /** The copy has every change that was acknowledged before this Unix time, in milliseconds. */
  readonly reachedMs?: number | undefined
  /** The destination revision up to which the copy was checked for writes of other clients. */
  readonly checkedRevision: number
  /**
   * The only destination revision after `checkedRevision` in which the mirror may have put keys.
   * The default is the mod revision of the position.
   */
  readonly writeRevision?: number | undefined
  /** The host name of the agent that owns the mirror, and the random ID of its process. */
  readonly agent?: string | undefined
  readonly agentId?: string | undefined
  /** A random text that makes each value unique, even after a restore of the destination. */
  readonly writeId: string
}

/** A standby takes over when the position has not changed for three heartbeats. */
export const takeoverMs = 30_000

/** Returns the position of a mirror that has copied nothing. */
export function initialPosition(mirror: Mirror, identity: SourceIdentity): Position {
  const { sourcePrefix, destinationPrefix, separator, leases } = mirror.settings
  return {
    version: 1,
    source: mirror.sourceName,
    sourcePrefix,
    destinationPrefix,
    separator,
    leases,
    state: 'copying',
    revision: 0,
    partial: true,
    ...identity,
    checkedRevision: 0,
    writeId: '',
  }
}

export const withoutAgent = { agent: undefined, agentId: undefined } as const

type Validator = (value: unknown) => boolean

const isText: Validator = (value) => typeof value === 'string'
const isNatural: Validator = (value) => Number.isSafeInteger(value) && Number(value) >= 0
const optional =
  (isValid: Validator): Validator =>
  (value) =>
    value === undefined || isValid(value)

const validators: Readonly<Record<keyof Position, Validator>> = {
  version: (value) => value === 1,
  source: isText,
  sourcePrefix: isText,
  destinationPrefix: isText,
  separator: (value) => isText(value) && value !== '',
  leases: (value) => value === 'skip' || value === 'drop',
  state: (value) => mirrorStates.some((state) => state === value),
  reason: optional(isText),
  cause: optional(isText),
  revision: isNatural,
  partial: (value) => typeof value === 'boolean',
  reachedMs: optional(isNatural),
  clusterId: isText,
  seenRevision: isNatural,
  appliedIndexOffset: optional(Number.isSafeInteger),
  checkedRevision: isNatural,
  writeRevision: optional(isNatural),
  agent: optional(isText),
  agentId: optional(isText),
  writeId: isText,
}

export class PositionFormatError extends OperatingError {
  readonly code = 'invalidMirrorPosition'
}

/** @throws PositionFormatError */
export function parsePosition({ key, value }: { key: Buffer; value: Buffer }): Position {
  const subject = `the key ${quoteGoString(key)}`
  const invalid = (problem: string): Error =>
    new PositionFormatError(`${subject} is not the position of a mirror: ${problem}`)
  let fields: Partial<Position>
  try {
    fields = { ...JSON.parse(value.toString()) }
  } catch {
    throw invalid('its value is not JSON')
  }
  if (Number(fields.version) > 1) {
    const problem = `${subject} has format version ${fields.version}, which needs a newer tsctl`
    throw new PositionFormatError(problem)
  }
  for (const [name, isValid] of Object.entries(validators)) {
    if (!isValid(Reflect.get(fields, name))) throw invalid(`"${name}" is missing or invalid`)
  }
  // Every field has been validated.
  const position = fields as Position
  // Earlier versions stored the URLs of the source with their user info.
  const source = listWithoutUserInfo(position.source)
  if (source === position.source) return position
  return { ...position, source, reason: position.reason?.split(position.source).join(source) }
}
