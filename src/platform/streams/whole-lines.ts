// This module regroups chunks of bytes at line ends, in time that is linear in the input.

/** This limit keeps an input that is not text from exhausting memory. */
export const lineBytesMax = 64 * 1024 * 1024

const lineFeed = 0x0a

/**
 * Yields buffers that each end with a line feed, and last the bytes after the final line feed, if
 * there are any. `checkLength` receives the length of an unfinished line, and throws to refuse it.
 */
export async function* readWholeLines(
  chunks: AsyncIterable<Uint8Array>,
  checkLength: (lineBytes: number) => void,
): AsyncGenerator<Buffer, void, undefined> {
  let parts: Uint8Array[] = []
  let lineBytes = 0
  for await (const chunk of chunks) {
    // The bytes are copied, because the source may reuse its buffer.
    const bytes = Buffer.from(chunk)
    const end = bytes.lastIndexOf(lineFeed) + 1
    if (end > 0) {
      yield Buffer.concat([...parts, bytes.subarray(0, end)])
      parts = []
      lineBytes = 0
    }
    parts.push(bytes.subarray(end))
    lineBytes += bytes.length - end
    checkLength(lineBytes)
  }
  if (lineBytes > 0) yield Buffer.concat(parts)
}
