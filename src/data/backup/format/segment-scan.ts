// This module reads all frames of a segment (a file of changes), to find how far it is intact and
// which times it covers. The size of the result does not depend on the number of samples, unless
// the reader requests all of them.

import type { FileHandle } from '../../../platform/files/files.js'
import { crc32c } from '../../../storage/crc32c.js'
import { isUnreadableError, type Store } from '../store/store.js'
import {
  defaultChunkSize,
  type FrameChunk,
  findLaterChunks,
  frameKind,
  isInterruptedWrite,
  readFrameChunksUntilInvalid,
} from './frames.js'
import { PackedSamples } from './packed-samples.js'
import { isChangesFrame, lastRevisionIn, type SeekPoint } from './records.js'
import { decodeSample } from './samples.js'
import type { RevisionSample } from './segment-header.js'

export interface SegmentScan {
  /** The number of intact bytes, excluding the frames of an incomplete revision at the end. */
  readonly validSize: number
  /** The CRC of those bytes. */
  readonly checksum: number
  /** The last complete revision in those bytes, or 0 if they have no changes. */
  readonly lastRevision: number
  /** The last sample of each revision, from one that the changes have reached to the end. */
  readonly lastSamples: readonly RevisionSample[]
  /** The file offset at which the last sample ends, or 0. */
  readonly samplesEnd: number
  readonly backwardSteps: readonly BackwardStep[]
  /** All samples, if `keepsSamples` was set. */
  readonly samples: PackedSamples | undefined
  readonly seekPoints: readonly SeekPoint[]
  /**
   * The damage found. It is absent if the segment is intact or only ends with an interrupted write.
   */
  readonly damage?: SegmentDamage
}

/** Two consecutive samples, of which the second has the earlier time. */
interface BackwardStep {
  readonly from: RevisionSample
  readonly to: RevisionSample
}

interface SegmentDamage {
  /** The file offset of the first invalid frame. */
  readonly offset: number
  /** The highest revision in the valid frames after that one, or 0 if they have no changes. */
  readonly lastRevision: number
}

export interface ScanOptions {
  /** The bytes after this many are ignored. */
  readonly maxBytes?: number | undefined
  readonly keepsSamples?: boolean | undefined
  /** An earlier scan. If its bytes still have its checksum, only the later ones are parsed. */
  readonly earlier?: SegmentScan | undefined
}

/** Returns whether `scan` has what a scan with these options would keep. */
export const isSufficient = (
  scan: SegmentScan | undefined,
  { keepsSamples }: Pick<ScanOptions, 'keepsSamples'>,
): scan is SegmentScan => scan !== undefined && (!keepsSamples || scan.samples !== undefined)

export async function scanSegment(
  store: Store,
  name: string,
  options: ScanOptions = {},
): Promise<SegmentScan> {
  const { maxBytes = Number.POSITIVE_INFINITY, earlier } = options
  await using handle = await store.open(name)
  const end = Math.min(await handle.size(), maxBytes)
  const isResumable =
    isSufficient(earlier, options) &&
    earlier.validSize <= end &&
    (await readChecksum(handle, earlier.validSize)) === earlier.checksum
  const scanner = new Scanner(isResumable ? earlier : emptyScan, options)
  try {
    const range = { start: scanner.offset, end, reusesBuffer: true }
    for await (const chunk of readFrameChunksUntilInvalid(handle, range)) scanner.add(chunk)
    const { offset } = scanner
    const rest = Buffer.allocUnsafeSlow(end - offset)
    const damage = findDamage(rest.subarray(0, await handle.read(rest, offset)), offset)
    return { ...scanner.result, ...(damage && { damage }) }
  } catch (error) {
    if (!isUnreadableError(error)) throw error
    return { ...scanner.result, damage: { offset: scanner.offset, lastRevision: 0 } }
  }
}

/** Returns the CRC of the first `size` bytes, or undefined if they cannot be read. */
async function readChecksum(handle: FileHandle, size: number): Promise<number | undefined> {
  const buffer = Buffer.allocUnsafeSlow(Math.min(size, defaultChunkSize))
  let checksum = 0
  try {
    for (let position = 0; position < size; position += buffer.length) {
      const bytes = buffer.subarray(0, size - position)
      if ((await handle.read(bytes, position)) < bytes.length) return undefined
      checksum = crc32c(bytes, checksum)
    }
  } catch (error) {
    if (!isUnreadableError(error)) throw error
    return undefined
  }
  return checksum
}

/** Examines `rest`, the bytes of a segment from its first invalid frame at `offset` on. */
function findDamage(rest: Buffer, offset: number): SegmentDamage | undefined {
  if (isInterruptedWrite(rest)) return undefined
  let lastRevision = 0
  for (const chunk of findLaterChunks(rest)) {
    for (const frame of chunk.frames) {
      if (isChangesFrame(frame)) lastRevision = Math.max(lastRevision, lastRevisionIn(chunk, frame))
    }
  }
  return { offset, lastRevision }
}

const emptyScan: SegmentScan = {
  validSize: 0,
  checksum: 0,
  lastRevision: 0,
  lastSamples: [],
  samplesEnd: 0,
  backwardSteps: [],
  samples: undefined,
  seekPoints: [],
}

/** Closer points would save no read. */
const minSeekDistance = defaultChunkSize / 2

class Scanner {
  /** The file offset after the last valid frame. */
  offset: number
  /** The CRC of the bytes before `offset`. */
  #runningChecksum: number
  #valid: Pick<SegmentScan, 'validSize' | 'checksum'>
  #lastRevision: number
  #samplesEnd: number
  readonly #lastSamples: RevisionSample[]
  readonly #backwardSteps: BackwardStep[]
  readonly #samples: PackedSamples | undefined
  readonly #seekPoints: SeekPoint[]

  /** Continues after the valid bytes of `start`, which is not modified. */
  constructor(start: SegmentScan, { keepsSamples }: ScanOptions) {
    const { validSize, checksum, lastRevision } = start
    this.offset = validSize
    this.#runningChecksum = checksum
    this.#valid = { validSize, checksum }
    this.#lastRevision = lastRevision
    this.#samplesEnd = start.samplesEnd
    this.#lastSamples = [...start.lastSamples]
    this.#backwardSteps = [...start.backwardSteps]
    this.#samples = keepsSamples ? (start.samples?.clone() ?? new PackedSamples()) : undefined
    this.#seekPoints = [...start.seekPoints]
  }

  add(chunk: FrameChunk): void {
    const { position, bytes, size } = chunk
    this.#addSeekPoint(position)
    let validEnd = 0
    for (const frame of chunk.frames) {
      const { kind, to } = frame
      if (kind !== frameKind.partialChanges) validEnd = to
      if (kind === frameKind.changes) this.#lastRevision = lastRevisionIn(chunk, frame)
      if (kind === frameKind.sample) this.#addSample(decodeSample(bytes, frame), position + to)
    }
    const checksum = crc32c(bytes, this.#runningChecksum, validEnd)
    if (validEnd > 0) this.#valid = { validSize: position + validEnd, checksum }
    this.#runningChecksum = crc32c(bytes.subarray(validEnd, size), checksum)
    this.offset = position + size
  }

  #addSeekPoint(position: number): void {
    const distance = position - (this.#seekPoints.at(-1)?.position ?? 0)
    // A reader can start here only if no revision continues from the previous chunk.
    if (this.#valid.validSize === position && distance >= minSeekDistance) {
      this.#seekPoints.push({ position, lastRevision: this.#lastRevision })
    }
  }

  #addSample(sample: RevisionSample, endOffset: number): void {
    const { time, revision } = sample
    const lastSamples = this.#lastSamples
    const last = lastSamples.at(-1)
    if (last !== undefined && time < last.time) this.#backwardSteps.push({ from: last, to: sample })
    if (last?.revision === revision) lastSamples[lastSamples.length - 1] = sample
    else lastSamples.push(sample)
    while (lastSamples[1] && lastSamples[1].revision <= this.#lastRevision) lastSamples.shift()
    this.#samples?.push({ time, revision, offset: this.#samplesEnd })
    this.#samplesEnd = endOffset
  }

  get result(): SegmentScan {
    return {
      ...this.#valid,
      lastRevision: this.#lastRevision,
      lastSamples: this.#lastSamples,
      samplesEnd: this.#samplesEnd,
      backwardSteps: this.#backwardSteps,
      samples: this.#samples,
      seekPoints: this.#seekPoints,
    }
  }
}
