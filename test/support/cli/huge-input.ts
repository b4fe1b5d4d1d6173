// This helper produces a standard input that a command must refuse before it has read all of it.
import { Readable } from 'node:stream'

/** Returns a stream of `start` and then `sizeMiB` of one letter, and how much of that was read. */
export function hugeInput(start: string, sizeMiB: number) {
  const chunk = Buffer.alloc(1024 * 1024, 'x')
  let readMiB = 0
  function* chunks(): Generator<Buffer> {
    if (start !== '') yield Buffer.from(start)
    for (; readMiB < sizeMiB; readMiB++) yield chunk
  }
  return { stdin: Readable.from(chunks(), { objectMode: false }), countReadMiB: () => readMiB }
}
