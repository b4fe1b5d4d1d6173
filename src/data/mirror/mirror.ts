// This module describes a mirror: its two clusters, which keys it covers, and its errors.
//
// The other modules name a key by its suffix, which is the part after the prefix and therefore the
// same in both clusters.

import type { Connection } from '../../connection/connection.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { OperatingError } from '../../platform/operating-error.js'
import type { Random } from '../../platform/random.js'
import type { Clock } from '../../platform/time/clock.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { childPrefix, directoryRanges, startsWith } from '../keyspace/key-directory.js'

/** The directory of the positions. It is never mirrored or pruned. */
export const positionDirectory = Buffer.from('/.tsctl/mirror/')

export interface MirrorSettings {
  readonly sourcePrefix: string
  readonly destinationPrefix: string
  readonly separator: string
  readonly leases: 'skip' | 'drop'
}

export type MirrorConnection = Pick<
  Connection,
  'kv' | 'rangeRaw' | 'maintenance' | 'watch' | 'abilities'
>

/** What is needed to read and write a position. */
export interface PositionDeps {
  readonly destination: { readonly connection: MirrorConnection }
  readonly positionKey: Buffer
  readonly random: Random
  readonly call: CallOptions
}

export interface Mirror extends PositionDeps {
  readonly settings: MirrorSettings
  readonly source: Side
  readonly destination: Side
  /** The context or the endpoints of the source. */
  readonly sourceName: string
  readonly destinationName: string
  readonly clock: Clock
  /** Reports what is skipped or cannot be checked. The same message may be reported repeatedly. */
  warn(message: string, topic?: 'leases'): void
}

/** A put, or a deletion if `value` is undefined. */
export interface KeyChange {
  readonly suffix: Buffer
  readonly value: Buffer | undefined
}

/** The prefix of a mirror in one of its clusters. */
export class Side {
  readonly connection: MirrorConnection
  readonly prefix: Buffer
  readonly ranges: readonly KeyRange[]
  /** One range that covers `ranges`. Two watches would deliver a transaction in two parts. */
  readonly watchRange: KeyRange
  /** If this is false, the side includes every key of `ranges`. */
  readonly mayHavePositions: boolean
  readonly #childPrefix: Buffer
  readonly #positionKey: Buffer | undefined

  constructor(
    connection: MirrorConnection,
    options: { prefix: string; separator: string; positionKey?: Buffer },
  ) {
    this.connection = connection
    this.prefix = Buffer.from(options.prefix)
    const directory = { prefix: this.prefix, separator: Buffer.from(options.separator) }
    this.ranges = directoryRanges(directory)
    this.#childPrefix = childPrefix(directory)
    this.watchRange = { ...prefixRange(this.#childPrefix), key: prefixRange(this.prefix).key }
    this.#positionKey = options.positionKey
    this.mayHavePositions = [positionDirectory, options.positionKey].some(
      (key) => key !== undefined && startsWith(key, this.prefix),
    )
  }

  /** Returns whether the key is at or below the prefix, and is data rather than a position. */
  includes(key: Buffer): boolean {
    const isBelowPrefix = startsWith(key, this.#childPrefix) || key.equals(this.prefix)
    if (this.connection.abilities.internalKey?.equals(key)) return false
    return isBelowPrefix && !startsWith(key, positionDirectory) && !this.#positionKey?.equals(key)
  }

  keyOf(suffix: Buffer): Buffer {
    return Buffer.concat([this.prefix, suffix])
  }

  quoteKey(suffix: Buffer): string {
    return quoteGoString(this.keyOf(suffix))
  }
}

/** Returns the side of the destination. */
export const openCopy = (
  connection: MirrorConnection,
  { destinationPrefix: prefix, separator }: MirrorSettings,
  positionKey: Buffer,
): Side => new Side(connection, { prefix, separator, positionKey })

export function createMirror(
  options: Omit<Mirror, 'source' | 'destination'>,
  connections: { source: MirrorConnection; destination: MirrorConnection },
): Mirror {
  const { positionKey, settings } = options
  const { sourcePrefix, separator } = settings
  return {
    ...options,
    source: new Side(connections.source, { prefix: sourcePrefix, separator }),
    destination: openCopy(connections.destination, settings, positionKey),
  }
}

/** Returns whether a key of the source belongs to the mirror, regardless of its lease. */
export function isMirroredKey({ source, destination, warn }: Mirror, key: Buffer): boolean {
  if (!source.includes(key)) return false
  if (destination.includes(destination.keyOf(key.subarray(source.prefix.length)))) return true
  warn('source keys that would overwrite the position of a mirror are skipped')
  return false
}

const skippedLeasesWarning =
  'source keys that have a lease are skipped, because the mirror uses --leases skip'

/** Returns whether keys with a lease are left out, and warns if they are. */
export function skipsLeasedKey({ settings, warn }: Mirror): boolean {
  if (settings.leases === 'skip') warn(skippedLeasesWarning, 'leases')
  return settings.leases === 'skip'
}

/** Unlike in `make-mirror`, the prefix /svc does not match /svc-a, which is easy to overlook. */
export function warnOfEmptySource({ source, warn }: Mirror): void {
  const prefix = quoteGoString(source.prefix)
  warn(`the source has no keys to mirror under ${prefix}; a prefix matches whole path segments`)
}

/** An operation was refused because of the state of the mirror or of its clusters. */
export class MirrorError extends OperatingError {
  readonly code: string = 'mirrorRefused'
}

/** Persisted format: why a mirror has stopped. */
export type StopCause = 'sourceHistory' | 'foreignWrite' | 'valueSize' | 'unfinishedReset'

/** The mirror cannot continue without `mirror reset`. An agent stores the message as the reason. */
export class ResetRequiredError extends MirrorError {
  override readonly code = 'mirrorResetRequired'
  /** It is undefined if either cluster may be the cause. */
  readonly stopCause: StopCause | undefined

  constructor(message: string, stopCause?: StopCause) {
    super(message)
    this.stopCause = stopCause
  }
}

/** The work of an agent was interrupted, and can resume from the stored position. */
export class InterruptedError extends OperatingError {
  readonly code = 'mirrorInterrupted'
}

export const describeOversizedValue = (key: Buffer, sizeBytes: number): string =>
  `the key ${quoteGoString(key)} with its value of ${sizeBytes} bytes exceeds ` +
  "--max-request-bytes; raise that limit on the destination's members " +
  '(a value over 2 MiB also needs that flag on tsctl)'

export const foreignWriteError = (key: Buffer): ResetRequiredError =>
  new ResetRequiredError(
    `another client changed the key ${quoteGoString(key)} in the destination`,
    'foreignWrite',
  )
