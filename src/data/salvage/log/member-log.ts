// `MemberLog` gives access to the requests that remain in a WAL, which may be purged, torn or
// damaged anywhere. It keeps only the locations of the entries in memory.
import type { Files } from '../../../platform/files/files.js'
import { Entry } from '../../../protocol/etcd/gen/raft.js'
import {
  decodeRecord,
  frameHeaderBytes,
  RecordType,
  readFrameHeader,
} from '../../../storage/wal/record.js'
import { decodeRequest } from '../../snapshot/wal/operations.js'
import type { LoggedRequest } from '../../snapshot/wal/replay.js'

/** Verified frames that are adjacent in one segment, and whose entries have consecutive indexes. */
export interface LogChunk {
  readonly file: string
  readonly start: number
  end: number
  readonly firstIndex: number
  /** The index of the last entry that a later leader has not replaced. */
  lastIndex: number
}

/** The entries with an index above `after`, up to and including `through`. */
export interface IndexRange {
  readonly after: number
  readonly through: number
}

export class MemberLog {
  readonly #chunks: readonly LogChunk[]
  readonly #files: Files
  /** The longest ranges in which no entry is missing. */
  readonly #runs: IndexRange[] = []
  /** Consecutive reads often need the same chunk. */
  #cache: { chunk: LogChunk; entries: readonly Buffer[] } | undefined

  constructor(chunks: readonly LogChunk[], files: Files) {
    this.#chunks = chunks
    this.#files = files
    for (const { firstIndex, lastIndex } of chunks) {
      const continued = this.#runs.at(-1)?.through === firstIndex - 1 ? this.#runs.pop() : undefined
      this.#runs.push({ after: continued?.after ?? firstIndex - 1, through: lastIndex })
    }
  }

  /** The index of the first entry, or 0 if there is none. */
  get firstIndex(): number {
    return this.#chunks[0]?.firstIndex ?? 0
  }

  /** The index of the last entry, or 0 if there is none. */
  get lastIndex(): number {
    return this.#runs.at(-1)?.through ?? 0
  }

  /** The size of the frames that hold the entries. */
  get sizeBytes(): number {
    return this.#chunks.reduce((sum, { start, end }) => sum + end - start, 0)
  }

  /** Returns the highest index such that no entry between `index` and it is missing. */
  contiguousThrough(index: number): number {
    return this.#runs.find((run) => run.after <= index && index < run.through)?.through ?? index
  }

  /** Returns the lowest index such that no entry after it, up to `index`, is missing. */
  contiguousAfter(index: number): number {
    return this.#runs.find((run) => run.after < index && index <= run.through)?.after ?? index
  }

  covers({ after, through }: IndexRange): boolean {
    return this.contiguousThrough(after) >= through
  }

  /** Returns the number of entries that the log has in the range. */
  count({ after, through }: IndexRange): number {
    const overlap = (run: IndexRange): number =>
      Math.max(0, Math.min(run.through, through) - Math.max(run.after, after))
    return this.#runs.reduce((sum, run) => sum + overlap(run), 0)
  }

  /** Yields the requests of the entries that the log has in the range, in batches. */
  async *requests({ after, through }: IndexRange): AsyncGenerator<readonly LoggedRequest[]> {
    for (const chunk of this.#chunks) {
      const last = Math.min(through, chunk.lastIndex)
      if (last <= after || chunk.firstIndex > through) continue
      if (this.#cache?.chunk !== chunk) this.#cache = { chunk, entries: await this.#read(chunk) }
      const first = Math.max(after + 1, chunk.firstIndex)
      const entries = this.#cache.entries.slice(
        first - chunk.firstIndex,
        last - chunk.firstIndex + 1,
      )
      yield entries.flatMap((data, offset) => {
        const request = decodeRequest(Entry.decode(data))
        return request === undefined ? [] : [{ request, index: first + offset }]
      })
    }
  }

  async requestAt(index: number): Promise<LoggedRequest['request'] | undefined> {
    for await (const [found] of this.requests({ after: index - 1, through: index }))
      return found?.request
    return undefined
  }

  /** Returns the encoded entries of a chunk. A repair needs only a few of them decoded. */
  async #read({ file, start, end }: LogChunk): Promise<Buffer[]> {
    await using handle = await this.#files.open(file, 'read')
    const bytes = Buffer.allocUnsafeSlow(end - start)
    await handle.read(bytes, start)
    const entries: Buffer[] = []
    for (let offset = 0; offset < bytes.length; ) {
      const { recordBytes = 0, padBytes = 0 } = readFrameHeader(bytes, offset) ?? {}
      offset += frameHeaderBytes
      const record = decodeRecord(bytes, offset, offset + recordBytes)
      offset += recordBytes + padBytes
      if (record?.type === RecordType.entry) entries.push(record.data)
    }
    return entries
  }
}
