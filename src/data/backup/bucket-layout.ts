// objects.ts: how the files of a backup are kept in a bucket. Objects cannot grow, so what is added
// to a file is another object, whose name says where in the file it begins:
//
//     …/00000012-20261223T140501Z.db                      a snapshot file
//     …/00000013-20261223T140503Z.changes                 the beginning of a file of changes
//     …/00000013-20261223T140503Z.changes.000000004096    more of it: bytes 4096 to 5000
//     …/00000013-20261223T140503Z.changes.000000005000    its end: names the next file
//
// Parts are merged into the first of them, and a file that is finished is one object, as in a
// folder. There is always an object that has a byte, and sometimes there are two.
//
// The end is an object where the next part would be. Both are only made where there is none, so
// nobody adds anything behind it: neither a follower that was asleep, nor one that lost a race.
import type { StoredObject } from '../s3/bucket.js'
import type { StoredFile } from './store.js'

export interface ObjectPart {
  readonly object: string
  readonly start: number
  readonly size: number
}

export interface BucketFile extends StoredFile {
  /** In the order of their beginnings, without a hole between them. */
  readonly parts: readonly ObjectPart[]
  /** With those that were merged into others, and its end. */
  readonly objects: readonly ObjectPart[]
  readonly hasEndMarker: boolean
}

/** That long is a name of a file of changes. Nothing else is: frames.ts. */
export const endMarkerSize = '00000000-00000000T000000Z.changes'.length

/** What comes first names the first file, and stands behind a file that is never there. */
export const originName = 'follow'

export const partName = (file: string, start: number): string =>
  start === 0 && file !== originName ? file : `${file}.${String(start).padStart(12, '0')}`

/** Of what is not there although nobody removed it, in a folder or a bucket. */
export const missingFileText = (location: string): string =>
  /^s3:/i.test(location)
    ? 'is missing (a lifecycle rule of the bucket may have deleted it)'
    : 'is missing'

/** `folder` ends with a slash, unless it is the whole bucket. */
export function groupObjectsByFile(
  listing: readonly StoredObject[],
  keyPrefix: string,
): BucketFile[] {
  const partsByFile = new Map<string, ObjectPart[]>()
  for (const { name: object, size } of listing) {
    const relativeName = object.slice(keyPrefix.length)
    const [, name = relativeName, digits = '0'] = /^(.*)\.(\d{12})$/.exec(relativeName) ?? []
    const parts = partsByFile.get(name) ?? []
    partsByFile.set(name, parts)
    parts.push({ object, start: Number(digits), size })
  }
  return [...partsByFile].map(([name, parts]) => assembleFile(name, parts))
}

function assembleFile(name: string, objects: readonly ObjectPart[]): BucketFile {
  // The first one: behind a part that is gone there may be an older one.
  const endMarker = objects.find(
    (part) => part.size === endMarkerSize && (part.start > 0 || name === originName),
  )
  const parts: ObjectPart[] = []
  let size = 0
  for (const part of objects) {
    if (part.start > size) {
      return {
        name,
        size,
        parts,
        objects,
        hasEndMarker: endMarker !== undefined,
        missing: partName(name, size),
      }
    }
    if (part === endMarker) break
    parts.push(part)
    size = Math.max(size, part.start + part.size)
  }
  return { name, size, parts, objects, hasEndMarker: endMarker !== undefined }
}
