// This module compares the free space of a member's file systems with what etcd allocates there.
//
// At every start, etcd extends its last WAL segment to 64 MB, and concurrently allocates the next
// one as 0.tmp. It exits if the first allocation fails, and after a failure of the second one it
// exits when the current segment is full.
import path from 'node:path'
import type { Files } from '../../platform/files/files.js'
import { defaultSegmentBytes, segmentPaths, tempSegmentName } from '../../storage/wal/segment.js'

export interface VolumeSpace {
  readonly mountPoint: string
  readonly freeBytes: number
  readonly neededBytes: number
  readonly lacksInodes: boolean
  readonly isReadOnly: boolean
}

/** The space for the first commits of the database, and for a .snap file. */
const databaseGrowthBytes = 1_000_000

/** etcd creates 0.tmp, a .snap file, and a file with which it tests each directory. */
const inodesMin = 3

export async function examineSpace(
  { dataDir, walDir }: { dataDir: string; walDir: string },
  files: Files,
): Promise<VolumeSpace[]> {
  const unallocated = async (file: string | undefined): Promise<number> => {
    const stat = file === undefined ? undefined : await files.stat(file)
    return Math.max(0, defaultSegmentBytes - (stat?.posix?.allocatedBytes ?? stat?.size ?? 0))
  }
  const walBytes =
    (await unallocated((await segmentPaths(walDir, files)).at(-1))) +
    (await unallocated(`${walDir}/${tempSegmentName}`))
  const needs = [
    { dir: `${dataDir}/member/snap`, sizeBytes: databaseGrowthBytes },
    { dir: walDir, sizeBytes: walBytes },
  ]
  const volumes = new Map<string, VolumeSpace>()
  for (const { dir, sizeBytes } of needs) {
    const stat = await files.stat(dir)
    const fileSystem = stat && (await files.statFileSystem?.(dir))
    if (stat === undefined || fileSystem === undefined) continue
    const mountPoint = await findMountPoint(dir, files)
    volumes.set(mountPoint, {
      mountPoint,
      freeBytes: stat.posix?.uid === 0 ? fileSystem.freeBytes : fileSystem.availableBytes,
      neededBytes: sizeBytes + (volumes.get(mountPoint)?.neededBytes ?? 0),
      lacksInodes: (fileSystem.freeInodes ?? inodesMin) < inodesMin,
      isReadOnly: fileSystem.isReadOnly,
    })
  }
  return [...volumes.values()]
}

/** Returns the highest directory above `dir` that is on the same device, and as writable. */
async function findMountPoint(dir: string, files: Files): Promise<string> {
  const identify = async (name: string): Promise<string> =>
    `${(await files.stat(name))?.posix?.device} ${(await files.statFileSystem?.(name))?.isReadOnly}`
  let current = await files.realPath(dir)
  const identity = await identify(current)
  for (;;) {
    const parent = path.dirname(current)
    if (parent === current || (await identify(parent)) !== identity) return current
    current = parent
  }
}
