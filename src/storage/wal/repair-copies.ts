// This module writes and finds the copies of what a repair cuts from a WAL segment.
//
//     NAME.wal.broken                    the whole segment before its first repair, as in etcd
//     NAME.wal.OFFSET-CHECKSUM.broken    only the bytes from OFFSET on
//
// Later repairs use the second form, so that repeated crashes do not fill the disk, and so does a
// first repair that has no space for the whole segment. No copy is replaced with other bytes.
import path from 'node:path'
import type { Files } from '../../platform/files/files.js'
import { replaceFile, replaceFileWith } from '../../platform/files/replace-file.js'
import { isDiskFullError } from '../../platform/system-error.js'
import { crc32c } from '../crc32c.js'
import { CorruptionError } from '../errors.js'
import { type SegmentEnd, scanSegment } from './scan.js'
import { tempSegmentName } from './segment.js'
import { findDataEnd, type WalTail } from './tail.js'

export const copyNamePattern = /^(.+\.wal)(?:\.(\d+)-[0-9a-f]+)?\.broken$/

/** A record can end in zeros, so a copy includes this many of those that follow the tail. */
const trailingZeroBytes = 512

/** Durably copies the tail, unless an interrupted repair has, and returns the path of the copy. */
export async function copyTail({ file, start, end }: WalTail, files: Files): Promise<string> {
  const options = { files, tempFile: `${path.dirname(file)}/${tempSegmentName}` }
  const range = { start, end: end + trailingZeroBytes }
  const bytes = await readRange(file, range, files)
  const wholeCopy = `${file}.broken`
  if (!(await files.exists(wholeCopy))) {
    try {
      await replaceFile(wholeCopy, options, async () => {
        await using source = await files.open(file, 'read')
        await using copy = await files.open(options.tempFile, 'create')
        await copy.write([await readRange(file, { start: 0, end }, files)], 0)
        await copy.truncate(await source.size())
        await copy.sync()
      })
      return wholeCopy
    } catch (error) {
      if (!isDiskFullError(error)) throw error
    }
  } else if (bytes.equals(await readRange(wholeCopy, range, files))) {
    await files.syncDir(path.dirname(file))
    return wholeCopy
  }
  const partialCopy = `${file}.${start}-${crc32c(bytes).toString(16)}.broken`
  await replaceFileWith(partialCopy, bytes, options)
  return partialCopy
}

async function readRange(
  file: string,
  { start, end }: { start: number; end: number },
  files: Files,
): Promise<Buffer> {
  await using handle = await files.open(file, 'read')
  const bytes = Buffer.allocUnsafeSlow(end - start)
  return bytes.subarray(0, await handle.read(bytes, start))
}

export interface RepairCopy {
  readonly file: string
  /** The path of the segment that was repaired. */
  readonly segment: string
  /** The position of the copy's first byte in that segment. */
  readonly offset: number
}

export async function listRepairCopies(dir: string, files: Files): Promise<RepairCopy[]> {
  return (await files.list(dir)).flatMap((name) => {
    const [, segmentName, offset = 0] = copyNamePattern.exec(name) ?? []
    if (segmentName === undefined) return []
    return { file: `${dir}/${name}`, segment: `${dir}/${segmentName}`, offset: Number(offset) }
  })
}

/**
 * Returns the copy that continues `lastSegment`, if the member has appended nothing since the cut.
 * The entries of any other copy are stale: the member has used their indexes again.
 */
export async function findCurrentCopy(
  lastSegment: string,
  copies: readonly RepairCopy[],
  files: Files,
): Promise<RepairCopy | undefined> {
  const candidates = copies.filter(({ segment }) => segment === lastSegment)
  if (candidates.length === 0) return undefined
  const cut = await findRecordsEnd(lastSegment, files)
  if (cut === undefined || (await findDataEnd(lastSegment, files)) > cut.offset) return undefined
  const matches: RepairCopy[] = []
  for (const copy of candidates) if (await wasCutAt(cut, copy, files)) matches.push(copy)
  // Two cuts at one offset show that the member has written in between.
  return matches.length === 1 ? matches[0] : undefined
}

async function wasCutAt(cut: SegmentEnd, copy: RepairCopy, files: Files): Promise<boolean> {
  if (copy.offset > 0) return copy.offset === cut.offset
  const end = await findRecordsEnd(copy.file, files)
  return end?.offset === cut.offset && end.crc === cut.crc
}

/** Returns undefined if the file has damage at which no repair cuts. */
async function findRecordsEnd(file: string, files: Files): Promise<SegmentEnd | undefined> {
  await using handle = await files.open(file, 'read')
  return await scanSegment({ handle, file, isLast: true }, 0, () => {}).catch((error: unknown) => {
    if (error instanceof CorruptionError) return undefined
    throw error
  })
}
