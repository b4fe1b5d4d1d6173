// source-word.ts: what --from and --to name.
//
//     1800                      the cluster at that revision
//     backup.db, ./dir          a file or a directory; backup.db@1800 at an older revision
//     /backup/prod@14:05        a backup that follows a cluster, at a time: see time-word.ts
//     s3://BUCKET/prod@14:05    the same in a bucket: see bucket/place.ts
//     @20m                      the backup of the cluster, 20 minutes ago
//     https://10.0.0.7:2379     another cluster; several endpoints are separated by commas
//     staging, staging@1800     the cluster of that context. It looks like a path here: only who
//                               knows the contexts can tell, and calls it a context then
import { parseS3Location } from '../s3/location.js'
import { isTimeSpec } from './time-spec.js'

/** Not both. */
interface MomentSuffix {
  readonly revision?: number
  /** As typed. */
  readonly time?: string
}

export type SourceSpec =
  | ({
      readonly kind: 'cluster'
      readonly endpoints?: readonly string[]
      readonly context?: string
    } & MomentSuffix)
  | ({ readonly kind: 'path'; readonly path: string } & MomentSuffix)

/** A cluster beside the one that the flags name. */
export type OtherCluster = { readonly endpoints: readonly string[] } | { readonly context: string }

/** Undefined: the cluster that the flags name, or no cluster. */
export function otherClusterOf(spec: SourceSpec | undefined): OtherCluster | undefined {
  if (spec?.kind !== 'cluster') return undefined
  const { endpoints, context } = spec
  if (context !== undefined) return { context }
  return endpoints && { endpoints }
}

/** Throws RangeError, with the reason for a person, for a word that names nothing. */
export function parseSourceSpec(text: string): SourceSpec {
  if (text === '') throw new RangeError('it is empty')
  if (/^[+-]?\d+$/.test(text)) return { kind: 'cluster', revision: parseRevision(text) }
  const { location, ...moment } = splitMoment(text)
  if (location === '') return { kind: 'cluster', ...moment }
  const isCluster = parseS3Location(location) === undefined && isEndpoint(location)
  if (isCluster) return { kind: 'cluster', endpoints: location.split(','), ...moment }
  return { kind: 'path', path: location, ...moment }
}

/** What stands in front of the last `@`, if a moment stands behind it. */
function splitMoment(text: string): MomentSuffix & { location: string } {
  const atIndex = text.lastIndexOf('@')
  const moment = atIndex < 0 ? '' : text.slice(atIndex + 1)
  const location = text.slice(0, atIndex)
  if (/^\d+$/.test(moment)) return { location, revision: parseRevision(moment) }
  return isTimeSpec(moment) ? { location, time: moment } : { location: text }
}

/** A URL, a socket, or what etcdctl takes without a scheme: `10.0.0.7:2379`. */
const isEndpoint = (text: string): boolean =>
  /^([a-z]+:\/\/|unixs?:)/i.test(text) || /^[^/\\]+:\d+$/.test(text)

function parseRevision(digits: string): number {
  const revision = Number(digits)
  if (revision >= 1 && Number.isSafeInteger(revision)) return revision
  throw new RangeError(`revisions are numbers from 1 on, and ${digits} is not`)
}
