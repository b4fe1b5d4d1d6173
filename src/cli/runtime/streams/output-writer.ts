// This module writes to standard output with backpressure: a write waits until the stream can
// accept more, so data is neither dropped nor buffered without limit. Once the reader goes away (`|
// head -1`), every write throws `OutputClosed`, which ends the command silently.

import { OperatingError } from '../../../platform/operating-error.js'
import type { OutputStream } from '../../../platform/streams/descriptor-output.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { argToBytes } from '../../command-line/arguments/argument.js'
import { CommandError } from '../../errors.js'

export class OutputClosed extends OperatingError {
  readonly code = 'outputClosed'
}

/** Standard output cannot be written, for example because its disk is full. */
export class OutputError extends CommandError {}

export interface OutputWriter {
  /**
   * Writes data and resolves when the stream can accept more. The stream may still reference `data`
   * at that point.
   */
  write(data: string | Uint8Array): Promise<void>
  /**
   * Writes `data` in up to three writes: the first line, the middle lines and the last line. A
   * reader such as `head -1` closes the pipe after the first line, and only a further write detects
   * that the pipe is closed. etcdctl detects it in the same way, because it writes an event line by
   * line.
   *
   * Use this method for results that arrive far apart in time, where waiting for the next result
   * would delay the detection.
   */
  writeLines(data: string | Uint8Array): Promise<void>
  /** Writes data and resolves once it has been written, so that the caller can reuse the buffer. */
  writeThrough(data: string | Uint8Array): Promise<void>
  /** Queues a copy of the data, and never waits for the reader. The caller must `flush`. */
  enqueue(data: Uint8Array): Promise<void>
  /** Resolves when all data has been written or the reader has gone away. */
  flush(): Promise<void>
  /**
   * Aborted when nothing more can be written, because the reader has gone away or the disk is full.
   */
  readonly closedSignal: AbortSignal
  /** Returns whether the reader has closed the pipe, which is not treated as a failure. */
  isReaderGone(): boolean
  /**
   * Aborts `closedSignal` because the pipe has no reader, and makes the next write fail even if it
   * is empty. `isReaderGone` stays false until then, so that it does not hide an unrelated error.
   */
  markClosed(): void
}

interface OutputWriterOptions {
  /** Whether a closed pipe only discards the output, so that the command continues. */
  readonly outlastsReader?: boolean
  readonly beforeWrite?: () => void
}

export function createOutputWriter(
  stream: OutputStream,
  { outlastsReader = false, beforeWrite }: OutputWriterOptions = {},
): OutputWriter {
  const closed = new AbortController()
  let failure: NodeJS.ErrnoException | undefined
  let isMarkedClosed = false
  let pendingWrites = 0
  let onIdle: (() => void) | undefined

  const isDiscarding = (): boolean => outlastsReader && failure?.code === 'EPIPE'

  stream.on('error', (error: NodeJS.ErrnoException) => {
    failure ??= error
    if (!isDiscarding()) closed.abort()
  })

  function throwIfFailed(): void {
    if (isMarkedClosed) failure ??= Object.assign(new Error('broken pipe'), { code: 'EPIPE' })
    if (failure === undefined || isDiscarding()) return
    if (failure.code === 'EPIPE') throw new OutputClosed('standard output is closed')
    const message = `write to standard output: ${systemErrorText(failure) ?? failure.message}`
    throw new OutputError(message, { code: 'ioFailure', cause: failure })
  }

  /**
   * Passes data to the stream and calls `done` when the write has completed or failed. Returns
   * false if the stream's buffer is full.
   */
  function startWrite(data: string | Uint8Array, done?: () => void): boolean {
    beforeWrite?.()
    pendingWrites++
    return stream.write(typeof data === 'string' ? argToBytes(data) : data, (error) => {
      failure ??= error ?? undefined
      pendingWrites--
      done?.()
      if (pendingWrites === 0) onIdle?.()
    })
  }

  async function write(data: string | Uint8Array): Promise<void> {
    throwIfFailed()
    if (data.length === 0 || isDiscarding() || startWrite(data)) return
    await new Promise<void>((resolve) => {
      const settle = (): void => {
        stream.off('drain', settle)
        stream.off('error', settle)
        resolve()
      }
      stream.on('drain', settle)
      stream.on('error', settle)
    })
    throwIfFailed()
  }

  async function writeThrough(data: string | Uint8Array): Promise<void> {
    throwIfFailed()
    if (isDiscarding()) return
    await new Promise<void>((resolve) => startWrite(data, resolve))
    throwIfFailed()
  }

  return {
    closedSignal: closed.signal,
    isReaderGone: () => !outlastsReader && failure?.code === 'EPIPE',
    markClosed() {
      isMarkedClosed = true
      if (!outlastsReader) closed.abort()
    },
    write,
    async writeLines(data) {
      for (const chunk of splitFirstAndLastLine(typeof data === 'string' ? argToBytes(data) : data))
        await writeThrough(chunk)
    },
    writeThrough,
    async enqueue(data) {
      throwIfFailed()
      if (isDiscarding()) return
      await new Promise<void>((resolve) => {
        startWrite(Buffer.from(data), resolve)
        // One turn of the event loop for each chunk keeps the queue of a fast reader short.
        setImmediate(resolve)
      })
    },
    async flush() {
      if (pendingWrites > 0) await new Promise<void>((resolve) => (onIdle = resolve))
      if (failure !== undefined && failure.code !== 'EPIPE') throwIfFailed()
    },
  }
}

const lineFeed = 0x0a

/** Splits text into its first line, its middle lines and its last line, omitting empty parts. */
export function splitFirstAndLastLine(text: Uint8Array): Uint8Array[] {
  const first = text.indexOf(lineFeed) + 1
  const last = Math.max(first, text.lastIndexOf(lineFeed, -2) + 1)
  const chunks = [text.subarray(0, first), text.subarray(first, last), text.subarray(last)]
  return chunks.filter(({ length }) => length > 0)
}
