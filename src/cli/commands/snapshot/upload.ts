// upload.ts: a snapshot that goes to a bucket instead of a file. The object is there when all of it
// has arrived and was found right, and not before; until then an older one of that name stays.
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseS3Location, type S3Location } from '../../../data/s3/location.js'
import type { SnapshotTarget } from '../../../data/snapshot/save.js'
import { type CommandContext, CommandError, UsageError } from '../../framework/command.js'

/** Throws UsageError for what can name no object. */
export function parseObjectLocation(file: string): S3Location | undefined {
  const location = parseS3Location(file)
  if (location === undefined || (location.name !== '' && !file.endsWith('/'))) return location
  throw new UsageError(`${file} needs a name for the snapshot: s3://BUCKET/NAME`)
}

export async function withUpload<T>(
  ctx: CommandContext,
  location: S3Location,
  work: (target: SnapshotTarget) => Promise<T>,
): Promise<T> {
  const bucket = await ctx.bucket(location.bucket, location.endpoint)
  const { name } = location
  // The object would hide the backup. Whoever may only write cannot look.
  const children = await bucket.list(`${name}/`).catch(ignoreAccessDenied)
  if (children.length > 0) {
    const problem = `${bucket.name}/${name} is a folder, with ${children[0]?.name} in it`
    throw new CommandError(`${problem}: choose another name`, { exitCode: 1 })
  }
  const upload = bucket.upload(name)
  try {
    const result = await work({ write: (data) => upload.append([data]) })
    await upload.finish()
    return result
  } catch (error) {
    // What was wrong first counts.
    await upload.abort().catch(() => undefined)
    throw error
  }
}

function ignoreAccessDenied(error: { code?: string }): [] {
  if (error.code === 'AccessDenied') return []
  throw error
}

const chunkSizeBytes = 8 * 1024 * 1024

/** For what has to be a file first. `make` writes it. */
export async function uploadViaTempFile<T>(
  ctx: CommandContext,
  location: S3Location,
  writeFile: (file: string) => Promise<T>,
): Promise<T> {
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
