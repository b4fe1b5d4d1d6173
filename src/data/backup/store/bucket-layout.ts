// This module defines how the files of a backup map to S3 objects. Objects cannot be appended to,
// so each addition to a segment (a file of changes) is a separate part object whose name ends with
// its offset:
//
//     …/00000012-20261223T140501Z.db                      a snapshot
//     …/00000013-20261223T140503Z.changes                 the first part of a segment
//     …/00000013-20261223T140503Z.changes.000000004096    the part with bytes 4096 to 4999
//     …/00000013-20261223T140503Z.changes.000000005000    the end marker: names the next segment
//
// Later parts are merged into the first one, so a finished file is a single object, just as it is a
// single file in a local backup. Every byte is always in at least one object, and during a merge it
// is in two.
//
// The end marker takes the name that the next part would have. Parts and end markers are written
// only if no object of that name exists. Nothing can therefore be appended after the marker, not
// even by a backup agent that was suspended or that lost a race with another agent.

import { isBucketPath } from '../../../platform/files/url-scheme.js'
import { fileKindOf, type StoredFile } from './file-names.js'

/** One S3 object that holds `size` bytes of a file, starting at `offset`. */
export interface ObjectPart {
  readonly objectName: string
  readonly offset: number
  readonly size: number
}

export interface BucketFile extends StoredFile {
  /**
   * The parts that make up the file, ordered by offset and without gaps. During a merge they may
   * overlap.
   */
  readonly parts: readonly ObjectPart[]
  /**
   * All objects of the file, including the end marker and parts that were already merged into
   * others.
   */
  readonly objects: readonly ObjectPart[]
  readonly hasEndMarker: boolean
}

/**
 * The size of an end marker, whose content is the name of a segment. A marker is recognized by this
 * size: segment data consists of frames (checksummed blocks), and their sizes never add up to it.
 */
export const endMarkerSize = '00000000-00000000T000000Z.changes'.length

/**
 * The name of a placeholder segment that has no data, only an end marker. That marker names the
 * first real segment of the backup.
 */
export const placeholderSegmentName = 'follow'

/** Returns the object name of the part of `file` that starts at offset `start`. */
export const partName = (file: string, start: number): string =>
  start === 0 && file !== placeholderSegmentName
    ? file
    : `${file}.${String(start).padStart(12, '0')}`

function parsePartName(relativeName: string): { name: string; offset: number } {
  const [, name = relativeName, digits = '0'] = /^(.*)\.(\d{12})$/.exec(relativeName) ?? []
  return { name, offset: Number(digits) }
}

/** Returns whether the object is a file of the backup at `keyPrefix`, or a part of one. */
export const isBackupObject = (objectName: string, keyPrefix: string): boolean =>
  objectName.startsWith(keyPrefix) &&
  fileKindOf(parsePartName(objectName.slice(keyPrefix.length)).name) !== undefined

/** Returns the object name of the end marker of `segment`, whether or not the marker exists yet. */
export function endMarkerName(segment: BucketFile | undefined): string {
  if (segment === undefined) return partName(placeholderSegmentName, 0)
  // The highest of these offsets is the segment's size, unless a part is missing or truncated. A
  // part that was truncated to nothing still occupies the name of its offset.
  const ends = segment.objects.map(
    (part) => part.offset + (isEndMarker(part, segment.name) ? 0 : Math.max(part.size, 1)),
  )
  const minOffset = segment.name === placeholderSegmentName ? 0 : 1
  return partName(segment.name, Math.max(minOffset, ...ends))
}

const isEndMarker = ({ size, offset }: ObjectPart, file: string): boolean =>
  size === endMarkerSize && (offset > 0 || file === placeholderSegmentName)

/**
 * Returns the phrase that reports an unexpectedly missing file, with a likely cause if `location`
 * is in a bucket.
 */
export const missingFileText = (location: string): string =>
  isBucketPath(location)
    ? 'is missing (a lifecycle rule of the bucket may have deleted it)'
    : 'is missing'

/**
 * Groups objects into the files that they are parts of. `keyPrefix` is empty or ends with a slash.
 */
export function groupObjectsByFile(
  listing: readonly StoredFile[],
  keyPrefix: string,
): BucketFile[] {
  const partsByFile = new Map<string, ObjectPart[]>()
  for (const { name: object, size } of listing) {
    const { name, offset } = parsePartName(object.slice(keyPrefix.length))
    const parts = partsByFile.get(name) ?? []
    partsByFile.set(name, parts)
    parts.push({ objectName: object, offset, size })
  }
  return [...partsByFile].map(([name, parts]) => assembleFile(name, parts))
}

function assembleFile(name: string, objects: readonly ObjectPart[]): BucketFile {
  // If there are several end markers, the one with the lowest offset counts. An outdated one may
  // remain at a higher offset, after a part that was deleted.
  const endMarker = objects.find((part) => isEndMarker(part, name))
  const parts: ObjectPart[] = []
  let size = 0
  for (const part of objects) {
    if (part.offset > size) {
      return {
        name,
        size,
        parts,
        objects,
        hasEndMarker: endMarker !== undefined,
        missingPartName: partName(name, size),
        lacksFirstPart: parts.length === 0,
      }
    }
    if (part === endMarker) break
    parts.push(part)
    size = Math.max(size, part.offset + part.size)
  }
  return { name, size, parts, objects, hasEndMarker: endMarker !== undefined }
}
