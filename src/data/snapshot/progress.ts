// This module reports the progress of a pass over a snapshot file.
import type { Files } from '../../platform/files/files.js'
import type { Leaf } from '../../storage/bbolt/leaf.js'

export type Progress = (amount: { doneBytes: number; totalBytes: number }) => void

/**
 * Returns a function to call with each leaf page, which reports the progress. Branch and free pages
 * are few and are not counted.
 */
export async function createLeafCounter(
  file: string,
  { files, progress }: { files: Pick<Files, 'stat'>; progress?: Progress | undefined },
): Promise<(leaf: Leaf) => void> {
  if (progress === undefined) return () => {}
  const totalBytes = (await files.stat(file))?.size ?? 0
  let doneBytes = 0
  return (leaf) => {
    doneBytes += leaf.bytes.length
    progress({ doneBytes, totalBytes })
  }
}
