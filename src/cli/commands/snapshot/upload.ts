// upload.ts: a snapshot that goes to a bucket instead of a file. The object is there when all of it
// has arrived and was found right, and not before; until then an older one of that name stays.
import { tmpdir } from 'node:os'
import path from 'node:path'
import { type BucketPlace, bucketPlace } from '../../../data/s3/place.js'
import type { SnapshotTarget } from '../../../data/snapshot/save.js'
import { type CommandContext, CommandError, UsageError } from '../../framework/context.js'

/** Throws UsageError for what can name no object. */
export function objectNamed(file: string): BucketPlace | undefined {
  const place = bucketPlace(file)
  if (place === undefined || (place.name !== '' && !file.endsWith('/'))) return place
  throw new UsageError(`${file} needs a name for the snapshot: s3://BUCKET/NAME`)
}

export async function uploaded<T>(
  ctx: CommandContext,
  place: BucketPlace,
  work: (target: SnapshotTarget) => Promise<T>,
): Promise<T> {
  const bucket = await ctx.bucket(place.bucket, place.endpoint)
  const { name } = place
  // The object would hide the backup. Whoever may only write cannot look.
  const others = await bucket.list(`${name}/`).catch(unlessDenied)
  if (others.length > 0) {
    const problem = `${bucket.name}/${name} is a folder, with ${others[0]?.name} in it`
    throw new CommandError(`${problem}: choose another name`, { exitCode: 1 })
  }
  const upload = bucket.upload(name)
  try {
    const result = await work({ write: (data) => upload.append([data]) })
    await upload.finish()
    return result
  } catch (error) {
    // What was wrong first counts.
    await upload.abandon().catch(() => undefined)
    throw error
  }
}

function unlessDenied(error: { code?: string }): [] {
  if (error.code === 'AccessDenied') return []
  throw error
}

const pieceSize = 8 * 1024 * 1024

/** For what has to be a file first. `make` writes it. */
export async function uploadedFile<T>(
  ctx: CommandContext,
  place: BucketPlace,
  make: (file: string) => Promise<T>,
): Promise<T> {
  const { files, random } = ctx
  const file = path.join(tmpdir(), `tsctl-snapshot-${random.bytes(8).toString('hex')}`)
  try {
    const made = await make(file)
    const handle = await files.open(file, 'read')
    try {
      await uploaded(ctx, place, async ({ write }) => {
        const piece = Buffer.allocUnsafe(pieceSize)
        for (let at = 0, size = 1; size > 0; at += size) {
          size = await handle.read(piece, at)
          await write(piece.subarray(0, size))
        }
      })
    } finally {
      await handle.close()
    }
    return made
  } finally {
    await files.remove(file)
  }
}
