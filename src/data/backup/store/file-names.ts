// This module names the files of a backup. A name consists of a sequence number, so that names sort
// in order of creation, and a timestamp for people who browse the directory.
//
//     00000012-20261223T140501Z.db           a snapshot, as written by `snapshot save`
//     00000013-20261223T140503Z.changes      a segment: the changes from that time on
//     00000012-20261223T140501Z.db.keys      a key index: the sorted keys of a finished file
import { formatTimestamp } from '../../../platform/time/file-timestamp.js'

/** A file in the listing of a backup. */
export interface StoredFile {
  readonly name: string
  readonly size: number
  /**
   * The name of a missing part in the middle of the file. In a bucket, and in a copy of one, a file
   * consists of several parts. This field is set if the part that should follow the first `size`
   * bytes is missing although later ones exist.
   */
  readonly missingPartName?: string
  /** Whether the missing part is the first one. */
  readonly lacksFirstPart?: boolean
}

const fileNamePattern = /^(\d{8})-\d{8}T\d{6}Z\.(db|changes|(?:db|changes)\.(keys))$/

export type FileKind = 'db' | 'changes' | 'keys'

export const formatFileName = (sequenceNumber: number, timeMs: number, kind: FileKind): string =>
  `${String(sequenceNumber).padStart(8, '0')}-${formatTimestamp(timeMs)}.${kind}`

/** Returns the sequence number of a backup file, or undefined for any other name. */
export function sequenceNumberOf(name: string): number | undefined {
  const [, digits] = fileNamePattern.exec(name) ?? []
  return digits === undefined ? undefined : Number(digits)
}

/** Returns the time in the name of a backup file, in milliseconds since the Unix epoch. */
export const creationTimeOf = (name: string): number =>
  Date.parse(name.replace(/^\d+-(....)(..)(..)T(..)(..)(..)Z.*/, '$1-$2-$3T$4:$5:$6Z'))

/** Returns the kind of a backup file, or undefined for any other name. */
export function fileKindOf(name: string): FileKind | undefined {
  const [, , kind, keys = kind] = fileNamePattern.exec(name) ?? []
  return keys as FileKind | undefined
}

/** Returns the name of the key index for the file `name`. */
export const indexFileName = (name: string): string => `${name}.keys`

/**
 * Returns the name of the file that a key index belongs to. Any other name is returned unchanged.
 */
export const indexedFileName = (name: string): string => name.replace(/\.keys$/, '')

export const nextSequenceNumber = (files: readonly StoredFile[]): number =>
  1 + Math.max(0, ...files.map(({ name }) => sequenceNumberOf(name) ?? 0))

/** The file with which an agent locks a backup in a folder. */
export const lockFileName = 'follow.lock'
