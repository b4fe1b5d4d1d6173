// This module opens standard input. A file is read from its current position, because a script may
// have read the first lines itself.
import fs from 'node:fs'
import { Readable } from 'node:stream'
import { rethrowWithPath } from '../system-error.js'
import { readStdinPipe } from './standard-streams.js'

export type InputStream = Readable & {
  readonly isTTY?: boolean
  setRawMode?(isRaw: boolean): unknown
}

/**
 * Returns whether a read never waits for a writer. `process.stdin` is not used for such an input:
 * Bun's ignores the file position, and Node's is empty for a directory or a block device.
 */
const isStored = (stats: fs.Stats): boolean =>
  stats.isFile() || stats.isDirectory() || stats.isBlockDevice()

let stdin: InputStream | undefined

export function openStdin(): InputStream {
  stdin ??= isStored(fs.fstatSync(0))
    ? Readable.from(readStoredInput(), { objectMode: false })
    : process.stdin
  return stdin
}

/** Returns the chunks of standard input, or undefined if that is no faster than `openStdin`. */
export function readStdinChunks(): AsyncIterable<Uint8Array> | undefined {
  const stats = fs.fstatSync(0)
  if (isStored(stats)) return readStoredInput()
  return stats.isFIFO() || stats.isSocket() ? readStdinPipe?.() : undefined
}

const chunkBytes = 64 * 1024

async function* readStoredInput(): AsyncGenerator<Buffer> {
  for (let chunk = await readChunk(); chunk.length > 0; chunk = await readChunk()) yield chunk
}

/** The read is asynchronous, so that signals and timers are handled during a large file. */
const readChunk = (): Promise<Buffer> =>
  new Promise<Buffer>((resolve, reject) => {
    fs.read(0, Buffer.allocUnsafe(chunkBytes), 0, chunkBytes, null, (error, size, buffer) =>
      error === null ? resolve(buffer.subarray(0, size)) : reject(error),
    )
  }).catch(rethrowWithPath('/dev/stdin'))
