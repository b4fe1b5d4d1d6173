// records.ts: changes as a backup has them: records of etcd's `key` bucket, byte for byte, so that
// a database can be made of them and its hash is that of the cluster.
//
//     size:u32  revision  KeyValue          size: of both; bit 31 is set for a deletion
import { type Change, Pair } from '../../protocol/etcd/pair.js'
import { fieldAt, pairTag } from '../../protocol/etcd/wire.js'
import { CorruptionError } from '../../storage/errors.js'
import {
  decodeRevision,
  encodeRevision,
  revisionKeySize,
  tombstoneKeySize,
} from '../../storage/schema.js'
import type { RecordBlock } from '../snapshot/history.js'
import type { Heard } from './begin.js'
import { type Frame, frameKind, type Piece, readPieces } from './frames.js'
import type { Store } from './store.js'

const sizeSize = 4
const deletionBit = 0x8000_0000

/** `sub` counts the changes of one revision from 0. */
export function encodeRecord(change: Change, sub: number): Buffer[] {
  const { revision, isDeletion } = change
  const value = storedChange(change)
  const key = encodeRevision(revision, sub, isDeletion)
  const size = Buffer.allocUnsafe(sizeSize)
  size.writeUInt32LE(((key.length + value.length) | (isDeletion ? deletionBit : 0)) >>> 0, 0)
  return [size, key, value]
}

/** The KeyValue that etcd keeps of a change. */
export const storedChange = ({ isDeletion, pair: { bytes, from, to } }: Change): Buffer =>
  isDeletion ? keyFieldOf(bytes, from, to) : bytes.subarray(from, to)

/** etcd keeps nothing but the key of a deletion; the event has its revision, too. */
function keyFieldOf(bytes: Buffer, from: number, to: number): Buffer {
  const field = { tag: 0, from: 0, to: 0 }
  for (let at = from; at < to; at = field.to) {
    fieldAt(bytes, at, to, field)
    if (field.tag === pairTag.key) return bytes.subarray(at, field.to)
  }
  return Buffer.alloc(0)
}

/** Records of a piece, read in place. */
export class ChangeBlock implements RecordBlock {
  readonly bytes: Buffer
  readonly #place: number
  /** Of each: where its revision begins, and where it ends. */
  readonly #starts: number[] = []
  readonly #ends: number[] = []
  readonly #deletions: boolean[] = []

  /**
   * The records behind the revision `after`. `place` is what the first byte of the file counts as:
   * see Records.read().
   */
  constructor(
    piece: Piece,
    { after, place, file }: { after: number; place: number; file: string },
  ) {
    this.bytes = piece.bytes
    this.#place = place + piece.position
    for (const frame of piece.frames) {
      if (isOfChanges(frame)) this.#add(frame, { after, file, position: piece.position })
    }
  }

  #add(frame: Frame, { after, file, position }: { after: number; file: string; position: number }) {
    for (let at = frame.from; at < frame.to; ) {
      const sized = this.bytes.readUInt32LE(at)
      const start = at + sizeSize
      at = start + (sized & ~deletionBit)
      const isDeletion = sized >= deletionBit
      const revision = decodeRevision(this.bytes, start, start + keySize(isDeletion))
      if (revision === undefined || at > frame.to) {
        const expected = 'a record with its revision'
        throw new CorruptionError('backup', {
          ...{ file, offset: position + start, expected, found: 'something else' },
        })
      }
      if (revision.main <= after) continue
      this.#starts.push(start)
      this.#ends.push(at)
      this.#deletions.push(isDeletion)
    }
  }

  get count(): number {
    return this.#starts.length
  }

  offset(index: number): number {
    return this.#place + this.keyStart(index)
  }

  keyStart(index: number): number {
    return this.#starts[index] ?? 0
  }

  valueStart(index: number): number {
    return this.keyStart(index) + keySize(this.#deletions[index] === true)
  }

  valueEnd(index: number): number {
    return this.#ends[index] ?? 0
  }
}

export const revisionAt = (block: RecordBlock, at: number): number =>
  Number(block.bytes.readBigUInt64BE(block.keyStart(at)))

export function changeAt(block: RecordBlock, at: number): Change {
  const pair = new Pair(block.bytes, block.valueStart(at), block.valueEnd(at))
  const isDeletion = block.valueStart(at) - block.keyStart(at) === tombstoneKeySize
  return { revision: revisionAt(block, at), isDeletion, pair }
}

/** A place in a file, from which it can be read by who knows what was before. */
export interface Mark {
  readonly position: number
  /** All changes up to this revision. */
  readonly last: number
  /** Nothing that was written later. */
  readonly time: number
  readonly heard: Heard | undefined
}

interface File {
  readonly name: string
  readonly end: number
  readonly tail?: { readonly marks: readonly Mark[] }
}

/** Those of a file behind a revision. `place` is what its first byte counts as. */
export async function* changeBlocks(
  store: Store,
  { name, end, tail }: File,
  { after, place }: { after: number; place: number },
): AsyncGenerator<ChangeBlock, void, undefined> {
  const file = `${store.name}/${name}`
  await using handle = await store.open(name)
  const start = tail?.marks.findLast(({ last }) => last <= after)?.position
  for await (const piece of readPieces(handle, { file, end, start })) {
    const block = new ChangeBlock(piece, { after, place, file })
    if (block.count > 0) yield block
  }
}

const keySize = (isDeletion: boolean): number => (isDeletion ? tombstoneKeySize : revisionKeySize)

export const isOfChanges = ({ kind }: Frame): boolean =>
  kind === frameKind.changes || kind === frameKind.part

/** Of the last record in a frame of changes, which has one at least. */
export function lastRevisionIn({ bytes }: Piece, { from, to }: Frame): number {
  let last = 0
  for (let at = from; at < to; ) {
    last = at + sizeSize
    at = last + (bytes.readUInt32LE(at) & ~deletionBit)
  }
  return decodeRevision(bytes, last, last + revisionKeySize)?.main ?? 0
}
