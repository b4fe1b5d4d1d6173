// This module writes a snapshot to FILE.part, as etcdctl does, and renames it to FILE when it is
// complete. A run replaces an existing FILE.part, because a killed or stalled run must not block
// later ones. If that run continues, it must neither rename nor remove the other's unfinished file.
import { fstatSync } from 'node:fs'
import path from 'node:path'
import type { FileHandle, Files } from '../../../platform/files.js'
import { formatSystemError } from '../../../platform/system-error.js'
import { SnapshotError } from '../errors.js'

/** Lets `write` fill and sync the partial file. If this rejects, that file has been removed. */
export async function writeThroughPartFile<T>(
  target: string,
  files: Files,
  write: (handle: FileHandle, partFile: string) => Promise<T>,
): Promise<T> {
  const partFile = `${target}.part`
  const handle = await openPartFile(files, partFile)
  // The inode identifies the file only while it is open, because it may be reused afterwards.
  const { descriptor } = handle
  const inode = descriptor === undefined ? undefined : fstatSync(descriptor, { bigint: true }).ino
  const isOwn = async () => inode === undefined || (await files.stat(partFile))?.inode === inode
  try {
    const result = await write(handle, partFile)
    if (!(await isOwn())) {
      const reason = `another process has replaced or removed ${partFile}`
      throw new SnapshotError(`nothing was saved: ${reason}; give each run its own file`)
    }
    await handle.close()
    await wrapErrors(files.rename(partFile, target), (error) => {
      const reason = formatSystemError('rename', `${partFile} ${target}`, error)
      return `could not rename ${partFile} to ${target} (${reason})`
    })
    await files.syncDir(path.dirname(target))
    return result
  } catch (error) {
    const isRemovable = await isOwn().catch(() => false)
    // The first error names the cause, also if the file cannot be closed or removed either.
    await handle.close().catch(() => undefined)
    if (isRemovable) await files.remove(partFile).catch(() => undefined)
    throw error
  }
}

/**
 * Creates the partial file. One that already exists is replaced instead of truncated, because it
 * may be a link to another file, or be readable by others.
 */
async function openPartFile(files: Files, partFile: string): Promise<FileHandle> {
  const opened = files.open(partFile, 'create').catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
    if ((await files.stat(partFile))?.isDirectory) throw Object.assign(error, { code: 'EISDIR' })
    await files.remove(partFile)
    return files.open(partFile, 'create')
  })
  return wrapErrors(
    opened,
    (error) => `could not open ${partFile} (${formatSystemError('open', partFile, error)})`,
  )
}

/** Rethrows a failure of `operation` as a SnapshotError. */
export async function wrapErrors<T>(
  operation: Promise<T>,
  message: (error: unknown) => string,
): Promise<T> {
  try {
    return await operation
  } catch (error) {
    throw new SnapshotError(message(error), { cause: error })
  }
}
