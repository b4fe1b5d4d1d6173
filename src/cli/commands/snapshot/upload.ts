// This module saves a snapshot to an S3 bucket instead of a local file. The object appears only
// after the whole snapshot has been received and verified. Until then, an existing object of the
// same name is left unchanged.

import { tmpdir } from 'node:os'
import path from 'node:path'
import { ignoreDenial } from '../../../data/s3/errors.js'
import { parseS3Location, type S3Location } from '../../../data/s3/location.js'
import type { SnapshotTarget } from '../../../data/snapshot/file/save.js'
import { type CommandContext, CommandError, UsageError } from '../../command.js'

export type UploadDeps = Pick<CommandContext, 'files' | 'random' | 'openBucket'>

/**
 * Returns the location that an `s3://` URL names, or undefined for a local path.
 * @throws UsageError if the URL has no object name
 */
export function parseObjectLocation(file: string): S3Location | undefined {
  const location = parseS3Location(file)
  if (location === undefined || (location.objectName !== '' && !file.endsWith('/'))) return location
  throw new UsageError(`${file} needs a name for the snapshot: s3://BUCKET/NAME`)
}

/**
 * Uploads the data that `work` writes. The upload completes if `work` succeeds and is aborted
 * otherwise.
 */
export async function withUpload<T>(
  ctx: UploadDeps,
  location: S3Location,
  work: (target: SnapshotTarget) => Promise<T>,
): Promise<T> {
  const bucket = await ctx.openBucket(location.bucket, location.endpoint)
  const { objectName } = location
  // Reject a name that is already a folder in the bucket (a prefix that contains objects), because
  // the new object would hide a backup in that folder. Write-only credentials cannot list objects,
  // so this check is skipped for them.
  const children = (await bucket.list(`${objectName}/`).catch(ignoreDenial)) ?? []
  if (children.length > 0) {
    const problem = `${bucket.name}/${objectName} is a folder that contains ${children[0]?.name}`
    throw new CommandError(`${problem}: choose another name`)
  }
  const upload = bucket.createUpload(objectName)
  try {
    const result = await work({ write: (data) => upload.append([data]) })
    await upload.finish()
    return result
  } catch (error) {
    // Report the original error, not a failure of the cleanup.
    await upload.abort().catch(() => undefined)
    throw error
  }
}

const chunkSizeBytes = 8 * 1024 * 1024

/**
 * Saves a snapshot that must be built as a local file, which `writeFile` does. If `target` is an
 * `s3://` URL, that is a temporary file, which is then uploaded.
 */
export async function writeOrUpload<T>(
  ctx: UploadDeps,
  target: string,
  writeFile: (file: string) => Promise<T>,
): Promise<T> {
  const location = parseObjectLocation(target)
  if (location === undefined) return writeFile(target)
  const { files, random } = ctx
  const file = path.join(tmpdir(), `tsctl-snapshot-${random.bytes(8).toString('hex')}`)
  try {
    const result = await writeFile(file)
    const handle = await files.open(file, 'read')
    try {
      await withUpload(ctx, location, async ({ write }) => {
        const chunk = Buffer.allocUnsafe(chunkSizeBytes)
        for (let offset = 0, bytesRead = 1; bytesRead > 0; offset += bytesRead) {
          bytesRead = await handle.read(chunk, offset)
          await write(chunk.subarray(0, bytesRead))
        }
      })
    } finally {
      await handle.close()
    }
    return result
  } finally {
    await files.remove(file)
  }
}
