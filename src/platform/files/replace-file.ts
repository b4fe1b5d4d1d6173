// This module replaces a file so that a crash leaves either the old or the new content.
import path from 'node:path'
import type { Files } from './files.js'

export interface ReplaceOptions {
  readonly files: Files
  /** Where the new content is written first. It must be in the directory of the target. */
  readonly tempFile: string
}

/**
 * Lets `write` create and sync `tempFile`, and renames that to `target`. When this resolves, the
 * new file survives a power failure. When it rejects, `tempFile` has been removed.
 */
export async function replaceFile<T>(
  target: string,
  { files, tempFile }: ReplaceOptions,
  write: () => Promise<T>,
): Promise<T> {
  await files.remove(tempFile)
  try {
    const result = await write()
    await files.rename(tempFile, target)
    await files.syncDir(path.dirname(target))
    return result
  } catch (error) {
    // The first error names the cause, also if the file cannot be removed either.
    await files.remove(tempFile).catch(() => undefined)
    throw error
  }
}

/** Like `replaceFile()`, for content that is in memory. */
export const replaceFileWith = (
  target: string,
  content: Buffer,
  options: ReplaceOptions,
): Promise<void> =>
  replaceFile(target, options, async () => {
    await using handle = await options.files.open(options.tempFile, 'create')
    await handle.write([content], 0)
    await handle.sync()
  })
