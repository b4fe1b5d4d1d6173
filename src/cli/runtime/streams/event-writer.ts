// This module writes the responses of a watch to standard output.
//
// A reader such as `grep -m1` closes the pipe after a line. `pipe-reader.ts` detects that for an
// anonymous pipe on Linux, but for any other output only a further write does. More writes then end
// a pipeline sooner, but a write costs more than all other work for a response. Their number
// depends on how long the stream has been running without a pause:
//
//     at first    each response takes several writes (`writeLines`)
//     then        each response takes one, so the rest of a short burst detects a closed pipe
//     when busy   responses that have already been received share one; none waits for a later one

import type { Clock } from '../../../platform/time/clock.js'
import { OutputBuffer } from '../../output/output-buffer.js'
import type { EventPrinter, ResultOf } from '../../output/result.js'
import type { OutputWriter } from './output-writer.js'

/** These count the responses since the last pause of `quietAfterMs`. */
export const splitResponsesMax = 100
export const busyAfterResponses = 2000
export const quietAfterMs = 100

/** This is half the capacity of a Linux pipe, so the write rarely has to wait for the reader. */
const combinedBytesMax = 32 * 1024

interface EventWriterDeps {
  readonly writer: OutputWriter
  readonly clock: Pick<Clock, 'now'>
  readonly format: EventPrinter
  /** Whether the format's lines can be written separately. */
  readonly hasLines: boolean
  hasNotices(): boolean
  printNotices(): void
}

export interface WriteOptions {
  /** Omits the additional writes, whose failure would hide that earlier events were delivered. */
  readonly keepsResponsesWhole?: boolean | undefined
}

export class EventWriter {
  readonly #deps: EventWriterDeps
  readonly #combined = new OutputBuffer({ hex: false })
  /** The number of responses since the last pause. */
  #responseCount = 0
  #lastWrittenAtMs = 0

  constructor(deps: EventWriterDeps) {
    this.#deps = deps
  }

  /** Resolves when all results have been written. Only one call may be pending. */
  async write(results: Iterable<ResultOf<'watch'>>, options: WriteOptions = {}): Promise<void> {
    const { writer, clock, format, hasNotices, printNotices } = this.#deps
    const combined = this.#combined
    const nowMs = clock.now()
    if (nowMs - this.#lastWrittenAtMs > quietAfterMs) this.#responseCount = 0
    this.#lastWrittenAtMs = nowMs
    try {
      for (const result of results) {
        if (++this.#responseCount <= busyAfterResponses) {
          await this.#writeAlone(result, options)
          continue
        }
        for (const chunk of format(result)) {
          const isFull = combined.sizeBytes + chunk.length > combinedBytesMax
          if (combined.sizeBytes > 0 && (isFull || hasNotices()))
            await writer.writeThrough(combined.take())
          printNotices()
          if (typeof chunk !== 'string' && chunk.length <= combinedBytesMax) combined.bytes(chunk)
          else await writer.writeThrough(chunk)
        }
      }
    } finally {
      // The responses before one that has failed are printed too.
      if (combined.sizeBytes > 0) await writer.writeThrough(combined.take())
    }
    printNotices()
  }

  async #writeAlone(
    result: ResultOf<'watch'>,
    { keepsResponsesWhole }: WriteOptions,
  ): Promise<void> {
    const { writer, format, hasLines, printNotices } = this.#deps
    const isSplit = hasLines && !keepsResponsesWhole && this.#responseCount <= splitResponsesMax
    let write = isSplit ? writer.writeLines : writer.writeThrough
    for (const chunk of format(result)) {
      // More rows will follow, so the hint about a growing table goes above its header.
      printNotices()
      await write(chunk)
      // Any further write detects a closed pipe, so only the first chunk needs to be split.
      write = writer.writeThrough
    }
    printNotices()
  }
}
