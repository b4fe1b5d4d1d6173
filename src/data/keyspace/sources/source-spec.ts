// This module parses the argument of --from and --to, which names a source of keys:
//
//     1800                      the cluster at that revision
//     backup.db, ./dir          a file or a directory; backup.db@1800 is an older revision of it
//     /backup/prod@14:05        a continuous backup at a time (see `parseTime`)
//     /backup/prod@h1:1423      a revision in its first history; @h1 is the end of that history
//     s3://BUCKET/prod@14:05    a continuous backup in an S3 bucket
//     @20m, 20m                 the cluster's backup, 20 minutes ago
//     https://10.0.0.7:2379     another cluster; several endpoints are separated by commas
//     staging, staging@1800     the cluster of that context (a saved set of connection settings)
//
// A context name, and a time without its `@`, are parsed as paths here. The caller, which knows the
// contexts and the files, converts them to a cluster (`resolveLocation`).

import { InvalidDataError } from '../../../platform/operating-error.js'
import { listWithoutUserInfo } from '../../../platform/user-info.js'
import { revisionTooLargeError } from '../../../protocol/etcd/revision-number.js'
import { isAwsWebUrl, parseS3Location } from '../../s3/location.js'
import type { BackupOwner } from '../backups/backup-identity.js'
import { isTimeSpec } from './time-syntax.js'

/** A point in a source's history. If `time` is set, the other fields are not. */
export interface MomentSuffix {
  /** The number of a history of a continuous backup. */
  readonly history?: number
  readonly revision?: number
  /** The time as the user typed it. */
  readonly time?: string
}

/** A parsed source argument: a cluster or a path, optionally at a revision or time. */
export type SourceSpec =
  | ({ readonly kind: 'cluster'; readonly endpoints?: readonly string[] } & MomentSuffix)
  | ({
      readonly kind: 'path'
      readonly path: string
      /** Set if the path is the backup that a context names: the cluster of that context. */
      readonly owner?: BackupOwner
    } & MomentSuffix)

/**
 * Parses a source argument. Throws InvalidDataError, with a reason to show to the user, if it is
 * invalid.
 */
export function parseSourceSpec(text: string): SourceSpec {
  if (text === '') throw new InvalidDataError('it is empty')
  if (/^[+-]?\d+$/.test(text)) return { kind: 'cluster', revision: parseRevision(text) }
  if (isTimeSpec(text)) return { kind: 'path', path: text }
  const { location, ...moment } = splitMoment(text)
  if (location === '') return { kind: 'cluster', ...moment }
  const isCluster = isEndpointUrl(location) || (!parseS3Location(location) && isAddress(location))
  if (isCluster)
    return { kind: 'cluster', endpoints: listWithoutUserInfo(location).split(','), ...moment }
  return { kind: 'path', path: location, ...moment }
}

/** Returns the text after the `@` that names the moment, or undefined if there is none. */
export function formatMoment({ history, revision, time }: MomentSuffix): string | undefined {
  if (history === undefined) return time ?? revision?.toString()
  return revision === undefined ? `h${history}` : `h${history}:${revision}`
}

/**
 * Parses a moment: a revision, a time, or a history of a backup. Returns undefined if `text` is
 * none of these. Throws InvalidDataError for an impossible revision.
 */
export function parseMoment(text: string): MomentSuffix | undefined {
  if (/^\d+$/.test(text)) return { revision: parseRevision(text) }
  const [, history, revision] = /^h([1-9]\d{0,8})(?::(\d+))?$/.exec(text) ?? []
  if (history === undefined) return isTimeSpec(text) ? { time: text } : undefined
  return { history: Number(history), ...(revision && { revision: parseRevision(revision) }) }
}

export const notAMomentMessage = (text: string): string =>
  `${JSON.stringify(text)} is neither a revision nor a time such as 20m, 14:05, ` +
  'yesterday or "2026-12-23 14:05 UTC"'

/** Splits `text` at its last `@` if a moment follows it. */
function splitMoment(text: string): MomentSuffix & { location: string } {
  const atIndex = text.lastIndexOf('@')
  const moment = atIndex < 0 ? undefined : parseMoment(text.slice(atIndex + 1))
  return moment === undefined ? { location: text } : { location: text.slice(0, atIndex), ...moment }
}

/** A web address of S3 is no endpoint: `parseS3Location` rejects it with advice. */
const isEndpointUrl = (text: string): boolean =>
  /^(https?:\/\/|unixs?:)/i.test(text) && !isAwsWebUrl(text)

/** Returns whether `text` is an address without a scheme, such as `10.0.0.7:2379`. */
const isAddress = (text: string): boolean => /^[^/\\]+:\d+$/.test(text)

function parseRevision(digits: string): number {
  const revision = Number(digits)
  if (revision >= 1 && Number.isSafeInteger(revision)) return revision
  if (revision > Number.MAX_SAFE_INTEGER)
    throw new InvalidDataError(revisionTooLargeError(digits).message)
  throw new InvalidDataError(`a revision must be a positive integer, and ${digits} is not`)
}
