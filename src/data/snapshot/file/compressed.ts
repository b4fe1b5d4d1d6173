// This module makes a compressed snapshot readable like a plain one. A database is read at random
// offsets and in several passes, so it is first unpacked into a temporary file.
import type { FileHandle, Files } from '../../../platform/files/files.js'
import type { ArchiveFormat } from './extract.js'

/** Recognizes an archive by its first bytes. A database starts with zeros, so it never matches. */
export function archiveFormatOf(start: Buffer): ArchiveFormat | undefined {
  const magic = start.toString('hex', 0, 4)
  if (magic.startsWith('1f8b')) return 'gzip'
  // The second one starts an archive without entries.
  return magic === '504b0304' || magic === '504b0506' ? 'zip' : undefined
}

interface UnpackDeps {
  readonly files: Files
  readonly signal?: AbortSignal | undefined
}

export interface UnpackedSnapshot extends AsyncDisposable {
  /** The same files, except that the snapshot has its uncompressed content. */
  readonly files: Files
}

/**
 * Unpacks `file` if it is compressed. Any other path is left to the caller, also one that cannot be
 * opened. Throws SnapshotError if the archive is damaged or does not contain one snapshot.
 */
export async function unpackSnapshot(file: string, deps: UnpackDeps): Promise<UnpackedSnapshot> {
  const { files } = deps
  const handle = await files.open(file, 'read').catch(ignoreUnreadable)
  // A plain snapshot stays open too, so that an object in a bucket is downloaded only once.
  const plain = { files, [Symbol.asyncDispose]: async () => handle?.close() }
  if (handle === undefined) return plain
  let content: FileHandle
  try {
    const start = Buffer.alloc(4)
    await handle.read(start, 0).catch(ignoreUnreadable)
    const format = archiveFormatOf(start)
    if (format === undefined) return plain
    const { extractToTempFile } = await import('./extract.js')
    content = await extractToTempFile({ file, handle, format }, deps)
  } catch (error) {
    await handle.close()
    throw error
  }
  await handle.close()
  return { files: withContent(files, file, content), [Symbol.asyncDispose]: () => content.close() }
}

/** Calls `work` with files in which the snapshot `file` is not compressed. */
export async function withUnpackedSnapshot<T>(
  file: string,
  deps: UnpackDeps,
  work: (files: Files) => Promise<T>,
): Promise<T> {
  await using unpacked = await unpackSnapshot(file, deps)
  return await work(unpacked.files)
}

/** The caller meets the same error when it opens the path, and reports it in etcd's words. */
function ignoreUnreadable(error: NodeJS.ErrnoException): undefined {
  if (error.syscall !== undefined || error.code === 'ENOENT') return undefined
  throw error
}

/** Returns `files` with `content` in the place of `file`. Its readers cannot close `content`. */
function withContent(files: Files, file: string, content: FileHandle): Files {
  const keepOpen = async (): Promise<void> => {}
  const shared = { ...content, close: keepOpen, [Symbol.asyncDispose]: keepOpen }
  return {
    ...files,
    open: async (name, mode) =>
      name === file && mode === 'read' ? shared : files.open(name, mode),
    async stat(name) {
      const stats = await files.stat(name)
      return name === file && stats ? { ...stats, size: await content.size() } : stats
    },
  }
}
