// message-stream.ts: raft messages as bytes, and the stream that carries every kind of them:
//
//     u64 BE length, Message, u64 BE length, Message, ...
//
// Messages are written as etcd 3.4 and 3.5 write them: every scalar even when it is zero, and a
// snapshot without content where there is none. All versions read that. A message from 0 to 0 is a
// sign of life that never reaches raft.
import { Entry, Message, MessageType, Snapshot } from '../../protocol/etcd/gen/raft.js'
import { encodeUint64 } from '../../storage/schema.js'
import { entryHeaderBytesMax, writeEntryHeader } from '../../storage/wal/record.js'

/** Turns messages into the bytes of one stream; what it writes may depend on what it wrote. */
export interface StreamEncoder {
  /** The pieces of one item, in order. */
  encode(message: Message): Uint8Array[]
  /** What is sent when there is nothing to say. */
  readonly heartbeat: Uint8Array
}

const emptySnapshot = Snapshot.fromPartial({ metadata: { conf_state: {} } })

/** A message as it stands alone, in the body of a POST. */
export function encodeMessage(message: Message): Uint8Array {
  const snapshot = message.snapshot ?? emptySnapshot
  return Message.encode({ ...message, snapshot }).finish()
}

/** Reads a message; the stub that stands for no snapshot is taken off again. @throws */
export function decodeMessage(bytes: Buffer): Message {
  const message = Message.decode(bytes)
  if (message.type !== MessageType.MsgSnap) message.snapshot = undefined
  return message
}

export function encodeFramed(message: Message): Uint8Array[] {
  const bytes = encodeMessage(message)
  return [encodeUint64(bytes.length), bytes]
}

const linkHeartbeat = Message.fromPartial({ type: MessageType.MsgHeartbeat, to: 0n, from: 0n })

const isLinkHeartbeat = ({ type, from, to }: Message): boolean =>
  type === MessageType.MsgHeartbeat && from === 0n && to === 0n

export function newMessageEncoder(): StreamEncoder {
  return { encode: encodeFramed, heartbeat: Buffer.concat(encodeFramed(linkHeartbeat)) }
}

/** @throws on bytes that are no message: nothing after them can be read either */
export function* parseMessages(onMessage: (message: Message) => void): ByteParser {
  for (;;) {
    const message = decodeMessage(yield* readLengthPrefixed(itemBytesMax))
    if (!isLinkHeartbeat(message)) onMessage(message)
  }
}

/** The largest item a peer may send, as in etcd: what is longer is no message but noise. */
export const itemBytesMax = 512 * 1024 * 1024

export type ByteParser = Generator<number, void, Buffer>

/**
 * Reads items out of a stream of bytes that arrives in pieces of any size. A parser is a
 * generator: it yields how many bytes it wants next and is resumed with exactly those, so that it
 * reads like code over a whole buffer. Bytes are views of what arrived unless an item was torn.
 */
export class ByteFeed {
  readonly #parser: ByteParser
  /** What no item has used yet begins in the first of them, at #from. */
  #chunks: Buffer[] = []
  #offset = 0
  /** Of all that no item has used. */
  #bufferedBytes = 0
  #neededBytes: number
  /** The parser has ended: what was left over is in rest(). */
  isDone: boolean

  constructor(parser: ByteParser) {
    this.#parser = parser
    const { value, done } = parser.next()
    this.#neededBytes = value ?? 0
    this.isDone = done === true
  }

  /** Throws what the parser throws; nothing may be pushed after that. */
  push(bytes: Buffer): void {
    this.#chunks.push(bytes)
    this.#bufferedBytes += bytes.length
    while (!this.isDone && this.#bufferedBytes >= this.#neededBytes) {
      const { value, done } = this.#parser.next(this.#take(this.#neededBytes))
      this.#neededBytes = value ?? 0
      this.isDone = done === true
    }
  }

  /** Takes what no item has used yet. */
  rest(): Buffer {
    return this.#take(this.#bufferedBytes)
  }

  #take(count: number): Buffer {
    let [first = noBytes] = this.#chunks
    if (first.length - this.#offset < count) {
      // Joined once when all of it is there: a long item costs one copy.
      first = Buffer.concat([first.subarray(this.#offset), ...this.#chunks.slice(1)])
      this.#chunks = [first]
      this.#offset = 0
    }
    const start = this.#offset
    this.#offset += count
    this.#bufferedBytes -= count
    const result = first.subarray(start, this.#offset)
    if (this.#offset === first.length) {
      this.#chunks.shift()
      this.#offset = 0
    }
    return result
  }
}

const noBytes = Buffer.alloc(0)

/** A big-endian number of eight bytes. @throws when it is more than `max` */
function readUint64(bytes: Buffer, offset: number, max: number): number {
  const value = bytes.readUInt32BE(offset) * 2 ** 32 + bytes.readUInt32BE(offset + 4)
  if (value > max) throw new Error(`${value} exceeds the limit of ${max}`)
  return value
}

/** Bytes behind their length. */
export function* readLengthPrefixed(max: number): Generator<number, Buffer, Buffer> {
  return yield readUint64(yield 8, 0, max)
}

// The stream that carries a leader's appends alone ("msgappv2" in etcd's logs).
// Both ends remember where the last item ended, so that the next one need not say where it begins:
//
//     0                                                   a sign of life
//     1   u64 n, n times (u64 size, Entry), u64 commit    goes on where the last item ended
//     2   u64 size, Message                               any append, in full
//
// The memory is the term and the index of the last entry, both 0 on a new connection. An item of
// type 1 moves the index by n; one of type 2 sets both. Nothing is repeated inside a connection:
// after an error only a new one helps.

const itemType = { heartbeat: 0, entries: 1, message: 2 } as const
const messageItemHeader = Buffer.from([itemType.message])

/** More entries than fit into one append, each of which has a dozen bytes at the least. */
const entriesMax = 1024 * 1024

export function newAppendEncoder(): StreamEncoder {
  let term = 0
  let index = 0
  return {
    heartbeat: Buffer.from([itemType.heartbeat]),
    encode(message) {
      const { entries } = message
      const isContinuation =
        message.index === index && message.logTerm === term && message.term === message.logTerm
      if (!isContinuation) {
        term = message.term
        index = entries.at(-1)?.Index ?? message.index
        return [messageItemHeader, ...encodeFramed(message)]
      }
      index += entries.length
      return [encodeEntriesItem(message)]
    },
  }
}

/** Written by hand, because every write to the store passes through, once for each follower. */
function encodeEntriesItem({ entries, commit }: Message): Buffer {
  let sizeMax = 1 + 8 + 8
  for (const { Data } of entries) sizeMax += 8 + entryHeaderBytesMax + (Data?.length ?? 0)
  const item = Buffer.allocUnsafe(sizeMax)
  item[0] = itemType.entries
  let offset = writeUint64(item, 1, entries.length)
  for (const entry of entries) {
    const dataOffset = writeEntryHeader(item, offset + 8, entry)
    if (entry.Data !== undefined) item.set(entry.Data, dataOffset)
    const end = dataOffset + (entry.Data?.length ?? 0)
    writeUint64(item, offset, end - offset - 8)
    offset = end
  }
  return item.subarray(0, writeUint64(item, offset, commit))
}

/** Returns the offset behind it. */
function writeUint64(target: Buffer, offset: number, value: number): number {
  target.writeUInt32BE(Math.floor(value / 2 ** 32), offset)
  return target.writeUInt32BE(value >>> 0, offset + 4)
}

/** The two ends of a connection, as seen from the reader; items of type 1 do not name them. */
interface StreamEnds {
  from: bigint
  to: bigint
}

/** @throws on bytes that are no item: nothing after them can be read either */
export function* parseAppends(ends: StreamEnds, onMessage: (message: Message) => void): ByteParser {
  let term = 0
  let index = 0
  for (;;) {
    const [type] = yield 1
    if (type === itemType.heartbeat) continue
    if (type === itemType.entries) {
      const entries: Entry[] = []
      let remainingCount = readUint64(yield 8, 0, entriesMax)
      let remainingBytes = itemBytesMax
      // Before each entry stands its size, and behind the last one the commit index: each is asked
      // for together with what stands before it, because to ask takes longer than to read.
      let sizeOrCommit = readUint64(
        yield 8,
        0,
        remainingCount > 0 ? remainingBytes : Number.MAX_SAFE_INTEGER,
      )
      while (remainingCount-- > 0) {
        const bytes = yield sizeOrCommit + 8
        remainingBytes -= sizeOrCommit
        entries.push(Entry.decode(bytes, sizeOrCommit))
        sizeOrCommit = readUint64(
          bytes,
          sizeOrCommit,
          remainingCount > 0 ? remainingBytes : Number.MAX_SAFE_INTEGER,
        )
      }
      onMessage(newAppendMessage(ends, { term, index, entries, commit: sizeOrCommit }))
      index += entries.length
    } else if (type === itemType.message) {
      const message = decodeMessage(yield* readLengthPrefixed(itemBytesMax))
      term = message.term
      index = message.entries.at(-1)?.Index ?? message.index
      onMessage(message)
    } else {
      throw new Error(`failed to parse type ${type} in msgappv2 stream`)
    }
  }
}

function newAppendMessage(
  { from, to }: StreamEnds,
  { term, index, entries, commit }: Pick<Message, 'term' | 'index' | 'entries' | 'commit'>,
): Message {
  return {
    type: MessageType.MsgApp,
    to,
    from,
    term,
    logTerm: term,
    index,
    entries,
    commit,
    reject: false,
    rejectHint: 0,
  }
}
