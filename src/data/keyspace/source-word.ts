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
import { bucketPlace } from '../s3/place.js'
import { isTimeWord } from './time-word.js'

/** Not both. */
interface Moment {
  readonly revision?: number
  /** As typed. */
  readonly time?: string
}

export type SourceWord =
  | ({
      readonly kind: 'cluster'
      readonly endpoints?: readonly string[]
      readonly context?: string
    } & Moment)
  | ({ readonly kind: 'path'; readonly path: string } & Moment)

/** A cluster beside the one that the flags name. */
export type OtherCluster = { readonly endpoints: readonly string[] } | { readonly context: string }

/** Undefined: the cluster that the flags name, or no cluster. */
export function otherClusterIn(word: SourceWord | undefined): OtherCluster | undefined {
  if (word?.kind !== 'cluster') return undefined
  const { endpoints, context } = word
  if (context !== undefined) return { context }
  return endpoints && { endpoints }
}

/** Throws RangeError, with the reason for a person, for a word that names nothing. */
export function parseSource(word: string): SourceWord {
  if (word === '') throw new RangeError('it is empty')
  if (/^[+-]?\d+$/.test(word)) return { kind: 'cluster', revision: revisionOf(word) }
  const { place, ...at } = parted(word)
  if (place === '') return { kind: 'cluster', ...at }
  const isOnNetwork = bucketPlace(place) === undefined && isEndpoint(place)
  if (isOnNetwork) return { kind: 'cluster', endpoints: place.split(','), ...at }
  return { kind: 'path', path: place, ...at }
}

/** What stands in front of the last `@`, if a moment stands behind it. */
function parted(word: string): Moment & { place: string } {
  const at = word.lastIndexOf('@')
  const moment = at < 0 ? '' : word.slice(at + 1)
  const place = word.slice(0, at)
  if (/^\d+$/.test(moment)) return { place, revision: revisionOf(moment) }
  return isTimeWord(moment) ? { place, time: moment } : { place: word }
}

/** A URL, a socket, or what etcdctl takes without a scheme: `10.0.0.7:2379`. */
const isEndpoint = (text: string): boolean =>
  /^([a-z]+:\/\/|unixs?:)/i.test(text) || /^[^/\\]+:\d+$/.test(text)

function revisionOf(digits: string): number {
  const revision = Number(digits)
  if (revision >= 1 && Number.isSafeInteger(revision)) return revision
  throw new RangeError(`revisions are numbers from 1 on, and ${digits} is not`)
}
