// writer.ts: the one who writes a backup: frames behind frames, and a new file when the last one is
// long enough or a snapshot is finished. The order is the safety argument: a file is synced before
// the next one says how much of it counts, and a snapshot before a file names it.
import type { Change } from '../../protocol/etcd/pair.js'
import { type Begin, encodeBegin, type Heard, type Previous } from './begin.js'
import { type Chain, encodeHeard, lastFile } from './chain.js'
import { fileName, nextNumber, numberOf } from './file-names.js'
import { encodeFrame, frameKind } from './frames.js'
import { encodeLeases } from './leases.js'
import { encodeRecord } from './records.js'
import { type GrowingFile, SecondWriterError, type Store } from './store.js'

/** Of the content of a frame, unless one record is larger. */
const frameSizeMax = 1024 * 1024

/** The system says that it could not keep what it had taken: all since the last sync is lost. */
export class LostWritesError extends Error {
  override readonly name = 'LostWritesError'
}

export class ChainWriter {
  readonly #store: Store
  readonly #wall: () => number
  #number: number
  #file: GrowingFile | undefined
  /** What counts: up to the last revision that is complete, and how much of that is synced. */
  #whole: Previous | undefined
  #synced: Previous | undefined
  /** The last revision that was written, and how many records of it. */
  #at = { revision: 0, count: 0 }

  /** `wall` tells milliseconds since 1970. */
  constructor(store: Store, chain: Chain, wall: () => number) {
    this.#store = store
    this.#wall = wall
    this.#number = nextNumber(chain.stored)
    const last = lastFile(chain)
    this.#whole = last && { file: last.name, size: last.end, last: last.last }
  }

  /** Bytes in the file that is being written. */
  get size(): number {
    return this.#file?.size ?? 0
  }

  /** Of them, those that readers have. */
  get sentSize(): number {
    return this.#file?.sentSize ?? this.size
  }

  /** The last revision that was written as a whole. */
  get last(): number {
    return this.#whole?.last ?? 0
  }

  /** Begins the next file, and gives the finished one. When it fails, everything is as it was. */
  async begin(begin: Omit<Begin, 'previous'>): Promise<Previous | undefined> {
    const previous = await this.#finished()
    const file = await this.create('changes')
    try {
      const content = encodeBegin(previous === undefined ? begin : { ...begin, previous })
      await file.append(encodeFrame(frameKind.begin, this.#wall(), [content]))
      await file.sync()
    } catch (error) {
      await file.close()
      // Otherwise it is that of the other one.
      if (!(error instanceof SecondWriterError)) await this.#store.remove(file.name)
      throw error
    }
    await this.#file?.close()
    this.#file = file
    this.#synced = this.#whole = { file: file.name, size: file.size, last: begin.after }
    this.#at = { revision: begin.after, count: 0 }
    return previous
  }

  /** Makes the next file of the backup. Whoever asks for a snapshot file fills and closes it. */
  async create(kind: 'changes' | 'db'): Promise<GrowingFile> {
    const name = fileName(this.#number, this.#wall(), kind)
    const isTaken = nextNumber(await this.#store.list()) > this.#number
    const file = isTaken ? undefined : await this.#store.create(name).catch(unlessThere)
    if (file === undefined) throw new SecondWriterError(this.#store.name)
    // In a bucket, an earlier follower may have named it.
    this.#number = 1 + (numberOf(file.name) ?? this.#number)
    return file
  }

  /**
   * Changes in their order. With `isWhole` the last revision has no others. When it fails, nothing
   * of them counts, and the same may be tried again.
   */
  async append(changes: readonly Change[], { isWhole }: { isWhole: boolean }): Promise<void> {
    let { revision, count } = this.#at
    const time = this.#wall()
    const frames: Buffer[] = []
    let records: Buffer[] = []
    let size = 0
    for (const [index, change] of changes.entries()) {
      count = change.revision === revision ? count + 1 : 1
      revision = change.revision
      const record = encodeRecord(change, count - 1)
      records.push(...record)
      size += record.reduce((sum, { length }) => sum + length, 0)
      const next = changes[index + 1]
      if (next !== undefined && size < frameSizeMax) continue
      const isEnd = next === undefined ? isWhole : next.revision !== revision
      const kind = isEnd ? frameKind.changes : frameKind.part
      // In one piece, because a checksum of many short ones takes several times as long.
      frames.push(...encodeFrame(kind, time, [Buffer.concat(records)]))
      records = []
      size = 0
    }
    await this.#own.append([Buffer.concat(frames)])
    this.#at = { revision, count }
    if (isWhole) this.#grown(revision)
  }

  /** Not between the parts of a revision. */
  async heard({ time, ...heard }: Heard): Promise<void> {
    await this.#own.append(encodeFrame(frameKind.heard, time, [encodeHeard(heard)]))
    this.#grown(this.last)
  }

  /** Not between the parts of a revision, either. */
  async leases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    await this.#own.append(encodeFrame(frameKind.leases, this.#wall(), [encodeLeases(ttls)]))
    this.#grown(this.last)
  }

  /** Throws LostWritesError, and then goes on in another file behind what was synced before. */
  async sync(): Promise<void> {
    const [file, whole] = [this.#file, this.#whole]
    if (file === undefined) return
    try {
      await file.sync()
      this.#synced = whole
    } catch (error) {
      this.#whole = this.#synced
      this.#file = undefined
      await file.close()
      // A bucket has tried for long enough.
      if (this.#store.syncsItself) throw error
      throw new LostWritesError(`cannot sync ${file.name}`, { cause: error })
    }
  }

  async close(): Promise<void> {
    await this.sync()
    await this.#file?.close()
    this.#file = undefined
  }

  get #own(): GrowingFile {
    if (this.#file === undefined) throw new Error('begin() comes first')
    return this.#file
  }

  #grown(last: number): void {
    const { name: file, size } = this.#own
    this.#whole = { file, size, last }
  }

  /** What counts of the last file, lastingly. */
  async #finished(): Promise<Previous | undefined> {
    if (this.#file !== undefined) await this.sync()
    else if (this.#whole !== undefined) {
      // A process that was killed may have left it to the system to write.
      await using left = await this.#store.open(this.#whole.file)
      await left.sync()
    }
    return this.#whole
  }
}

function unlessThere(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'EEXIST') return undefined
  throw error
}
