// printing.ts: standard output, as commands write to it. Nothing is dropped and nothing piles up:
// a write waits until the reader has room. When the reader goes away (`| head -1`) every write
// from then on throws OutputClosed, which ends the command quietly.
import type { OutputStream } from '../../platform/descriptor-output.js'
import { systemErrorText } from '../../platform/system-error.js'
import { argToBytes, CommandError } from './command.js'

export class OutputClosed extends Error {
  override readonly name = 'OutputClosed'
}

export interface OutputWriter {
  /** Resolves when there is room for more. The data may be kept until it is written. */
  write(data: string | Uint8Array): Promise<void>
  /**
   * Like write(), but line by line at both ends, as etcdctl prints a change. For answers with a
   * long time between them: `| head -1` closes the pipe, and only a further write notices.
   */
  writeLines(data: string | Uint8Array): Promise<void>
  /** Resolves when the data is not needed any more. */
  writeThrough(data: string | Uint8Array): Promise<void>
  /** Resolves when all is with the reader, or the reader is gone. */
  flush(): Promise<void>
  /** Aborted when nothing more can be written: the reader is gone, or the disk is full. */
  readonly closed: AbortSignal
  /** Whether the reader is gone: no failure, it has seen enough. */
  isReaderGone(): boolean
}

export function createOutputWriter(stream: OutputStream): OutputWriter {
  const closed = new AbortController()
  let failure: NodeJS.ErrnoException | undefined
  let pendingWrites = 0
  let onIdle: (() => void) | undefined

  stream.on('error', (error: NodeJS.ErrnoException) => {
    failure ??= error
    closed.abort()
  })

  function throwIfFailed(): void {
    if (failure === undefined) return
    if (failure.code === 'EPIPE') throw new OutputClosed('standard output is closed')
    const message = `write to standard output: ${systemErrorText(failure) ?? failure.message}`
    throw new CommandError(message, { exitCode: 6, cause: failure })
  }

  /** Hands data to the stream; `done` is called when it is written or lost. */
  function startWrite(data: string | Uint8Array, done?: () => void): boolean {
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
    if (data.length === 0 || startWrite(data)) return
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
    await new Promise<void>((resolve) => startWrite(data, resolve))
    throwIfFailed()
  }

  return {
    closed: closed.signal,
    isReaderGone: () => failure?.code === 'EPIPE',
    write,
    async writeLines(data) {
      for (const chunk of splitFirstAndLastLine(typeof data === 'string' ? argToBytes(data) : data))
        await writeThrough(chunk)
    },
    writeThrough,
    async flush() {
      if (pendingWrites > 0) await new Promise<void>((resolve) => (onIdle = resolve))
      if (failure?.code !== 'EPIPE') throwIfFailed()
    },
  }
}

const lineFeed = 0x0a

/** The first line, the lines between, the last line; what is not there is left out. */
export function splitFirstAndLastLine(text: Uint8Array): Uint8Array[] {
  const first = text.indexOf(lineFeed) + 1
  const last = Math.max(first, text.lastIndexOf(lineFeed, -2) + 1)
  const chunks = [text.subarray(0, first), text.subarray(first, last), text.subarray(last)]
  return chunks.filter(({ length }) => length > 0)
}
