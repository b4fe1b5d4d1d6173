// This module reads all frames of a segment (a file of changes), to find how far it is intact and
// which samples it holds.

import { isUnreadableError, type Store } from '../store/store.js'
import {
  type FrameChunk,
  frameKind,
  inspectInvalidBytes,
  readFrameChunksUntilInvalid,
} from './frames.js'
import { isChangesFrame, lastRevisionIn, type SeekPoint } from './records.js'
import { decodeSample } from './samples.js'
import type { RevisionSample } from './segment-header.js'

export interface StoredSample extends RevisionSample {
  /** The file offset at which the sample's frame ends. */
  readonly endOffset: number
}

export interface SegmentScan {
  /** The number of intact bytes, excluding the frames of an incomplete revision at the end. */
  readonly validSize: number
  /** The last complete revision in those bytes, or 0 if they have no changes. */
  readonly lastRevision: number
  readonly samples: readonly StoredSample[]
  readonly seekPoints: readonly SeekPoint[]
  /**
   * The damage found. It is absent if the segment is intact or only ends with an interrupted write.
   */
  readonly damage?: SegmentDamage
}

interface SegmentDamage {
  /** The file offset of the first invalid frame. */
  readonly offset: number
  /** The highest revision in the valid frames after that one, or 0 if they have no changes. */
  readonly lastRevision: number
}

/** Scans the first `maxBytes` of a segment. */
export async function scanSegment(
  store: Store,
  name: string,
  maxBytes = Number.POSITIVE_INFINITY,
): Promise<SegmentScan> {
  await using handle = await store.open(name)
  const end = Math.min(await handle.size(), maxBytes)
  const scanner = new Scanner()
  try {
    for await (const chunk of readFrameChunksUntilInvalid(handle, { end })) scanner.add(chunk)
    const { offset } = scanner
    const rest = Buffer.allocUnsafeSlow(end - offset)
    const tail = inspectInvalidBytes(rest.subarray(0, await handle.read(rest, offset)))
    if (!tail.isDamaged) return scanner.result
    const lastRevision = tail.laterChunks.reduce(
      (highest, chunk) => Math.max(highest, lastRevisionOfChunk(chunk)),
      0,
    )
    return { ...scanner.result, damage: { offset, lastRevision } }
  } catch (error) {
    if (!isUnreadableError(error)) throw error
    return { ...scanner.result, damage: { offset: scanner.offset, lastRevision: 0 } }
  }
}

/** Keeps only the first and last sample of each sequence in which the time does not go back. */
export function withoutOrderedSamples(scan: SegmentScan): SegmentScan {
  const samples = scan.samples.filter(({ time }, index, all) => {
    const [before, after] = [all[index - 1], all[index + 1]]
    return before === undefined || after === undefined || before.time > time || time > after.time
  })
  return { ...scan, samples }
}

function lastRevisionOfChunk(chunk: FrameChunk): number {
  const frame = chunk.frames.findLast(isChangesFrame)
  return frame === undefined ? 0 : lastRevisionIn(chunk, frame)
}

class Scanner {
  /** The file offset after the last valid frame. */
  offset = 0
  #validSize = 0
  #lastRevision = 0
  readonly #samples: StoredSample[] = []
  readonly #seekPoints: SeekPoint[] = []

  add(chunk: FrameChunk): void {
    const { position, bytes, frames } = chunk
    // A reader can start at this chunk only if no revision continues from the previous one.
    if (this.#validSize === position) {
      this.#seekPoints.push({ position, lastRevision: this.#lastRevision })
    }
    for (const frame of frames) {
      this.offset = position + frame.to
      if (frame.kind !== frameKind.partialChanges) this.#validSize = this.offset
      if (frame.kind === frameKind.sample) {
        this.#samples.push({ ...decodeSample(bytes, frame), endOffset: this.offset })
      }
    }
    const lastComplete = frames.findLast(({ kind }) => kind === frameKind.changes)
    if (lastComplete !== undefined) this.#lastRevision = lastRevisionIn(chunk, lastComplete)
  }

  get result(): SegmentScan {
    return {
      validSize: this.#validSize,
      lastRevision: this.#lastRevision,
      samples: this.#samples,
      seekPoints: this.#seekPoints,
    }
  }
}
