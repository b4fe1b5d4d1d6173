// This module encodes and decodes Raft messages for etcd's two peer stream formats. The "message"
// stream carries any message type. Each message is preceded by its length as a big-endian 64-bit
// integer (u64):
//
//     u64 length, Message, u64 length, Message, ...
//
// Messages are encoded as etcd 3.4 and 3.5 encode them, because all versions can read that
// encoding. Every scalar is written even if it is zero, and an absent snapshot is written as an
// empty one.
//
// A link heartbeat (a heartbeat from ID 0 to ID 0) only keeps the connection alive and is never
// passed to Raft. The other format, the "msgappv2" stream, is described further down.

import { GeneralError } from '../../platform/operating-error.js'
import { Entry, Message, MessageType, Snapshot } from '../../protocol/etcd/gen/raft.js'
import { encodeUint64 } from '../../storage/schema.js'
import { entryHeaderBytesMax, writeEntryHeader } from '../../storage/wal/record.js'

/**
 * Encodes the messages of one stream. It may be stateful: the output can depend on earlier
 * messages.
 */
export interface StreamEncoder {
  /** Returns the chunks that encode `message`, in order. */
  encode(message: Message): Uint8Array[]
  /** The link heartbeat, which keeps an idle stream alive. */
  readonly heartbeat: Uint8Array
}

const emptySnapshot = Snapshot.fromPartial({ metadata: { conf_state: {} } })

/** Encodes a message without a length prefix, as in the body of a POST request. */
export function encodeMessage(message: Message): Uint8Array {
  const snapshot = message.snapshot ?? emptySnapshot
  return Message.encode({ ...message, snapshot }).finish()
}

/**
 * Decodes a message and removes the empty placeholder snapshot. Throws if the bytes are invalid.
 */
export function decodeMessage(bytes: Buffer): Message {
  const message = Message.decode(bytes)
  if (message.type !== MessageType.MsgSnap) message.snapshot = undefined
  return message
}

/** Encodes a message with its 64-bit length prefix. */
export function encodeFramed(message: Message): Uint8Array[] {
  const bytes = encodeMessage(message)
  return [encodeUint64(bytes.length), bytes]
}

const linkHeartbeat = Message.fromPartial({ type: MessageType.MsgHeartbeat, to: 0n, from: 0n })

const isLinkHeartbeat = ({ type, from, to }: Message): boolean =>
  type === MessageType.MsgHeartbeat && from === 0n && to === 0n

/** Creates the encoder for a "message" stream. */
export function createMessageEncoder(): StreamEncoder {
  return { encode: encodeFramed, heartbeat: Buffer.concat(encodeFramed(linkHeartbeat)) }
}

/**
 * Parses a "message" stream. Throws on invalid bytes, after which the rest of the stream is
 * unreadable.
 */
export function* parseMessages(onMessage: (message: Message) => void): ByteParser {
  for (;;) {
    const message = decodeMessage(yield* readLengthPrefixed(itemBytesMax))
    if (!isLinkHeartbeat(message)) onMessage(message)
  }
}

/**
 * The largest stream item that a peer may send, as in etcd. A greater length indicates corrupt
 * data.
 */
export const itemBytesMax = 512 * 1024 * 1024

/**
 * A parser written as a generator. It yields the number of bytes that it needs next and is resumed
 * with exactly that many. It can therefore be written as if all the input were already available.
 */
export type ByteParser = Generator<number, void, Buffer>

/**
 * Feeds a byte stream that arrives in chunks of any size to a `ByteParser`. The parser receives
 * views of the original chunks; bytes are copied only if a read spans several chunks.
 */
export class ByteFeed {
  readonly #parser: ByteParser
  /** The buffered chunks. The unconsumed bytes start at `#offset` in the first one. */
  #chunks: Buffer[] = []
  #offset = 0
  /** The total number of unconsumed bytes. */
  #bufferedBytes = 0
  #neededBytes: number
  #isDone: boolean

  constructor(parser: ByteParser) {
    this.#parser = parser
    const { value, done } = parser.next()
    this.#neededBytes = value ?? 0
    this.#isDone = done === true
  }

  /** Whether the parser has finished. `rest()` returns the bytes that it did not consume. */
  get isDone(): boolean {
    return this.#isDone
  }

  /**
   * Adds a chunk and runs the parser. Rethrows the parser's errors, after which nothing more may be
   * pushed.
   */
  push(bytes: Buffer): void {
    this.#chunks.push(bytes)
    this.#bufferedBytes += bytes.length
    while (!this.#isDone && this.#bufferedBytes >= this.#neededBytes) {
      const { value, done } = this.#parser.next(this.#take(this.#neededBytes))
      this.#neededBytes = value ?? 0
      this.#isDone = done === true
    }
  }

  /** Removes and returns all unconsumed bytes. */
  rest(): Buffer {
    return this.#take(this.#bufferedBytes)
  }

  #take(count: number): Buffer {
    let [first = noBytes] = this.#chunks
    if (first.length - this.#offset < count) {
      // Concatenate only once all the bytes have arrived, so that a long item is copied once.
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

/** Reads a big-endian 64-bit integer. Throws if it exceeds `max`. */
function readUint64(bytes: Buffer, offset: number, max: number): number {
  const value = bytes.readUInt32BE(offset) * 2 ** 32 + bytes.readUInt32BE(offset + 4)
  if (value > max) throw new GeneralError(`${value} exceeds the limit of ${max}`)
  return value
}

/** Reads a 64-bit length of at most `max`, and returns that many following bytes. */
export function* readLengthPrefixed(max: number): Generator<number, Buffer, Buffer> {
  return yield readUint64(yield 8, 0, max)
}

// The "msgappv2" stream (its name in etcd's logs) carries only a leader's appends. Both ends
// remember the log position where the last item ended, so that the next item can omit it. Each item
// starts with a type byte:
//
//     type   contents                                        meaning
//     0      none                                            link heartbeat
//     1      u64 n, n times (u64 size, Entry), u64 commit    continues the previous item
//     2      u64 size, Message                               any append, in full
//
// The remembered position is the leader's term and the index of the last entry, both 0 on a new
// connection. A type 1 item advances the index by n, and a type 2 item sets both. Nothing is
// retransmitted within a connection, so recovering from an error requires a new one.

const itemType = { heartbeat: 0, entries: 1, message: 2 } as const
const messageItemHeader = Buffer.from([itemType.message])

/**
 * The limit on the entry count of one item. A real append never reaches it, because appends are
 * limited in size and each entry takes at least 12 bytes.
 */
const entriesMax = 1024 * 1024

/** Creates the encoder for one connection of a "msgappv2" stream. */
export function createAppendEncoder(): StreamEncoder {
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

/**
 * Encodes a type 1 item. It is hand-written for speed, because it runs once per follower for every
 * write to the store.
 */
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

/** Writes a big-endian 64-bit integer and returns the offset after it. */
function writeUint64(target: Buffer, offset: number, value: number): number {
  target.writeUInt32BE(Math.floor(value / 2 ** 32), offset)
  return target.writeUInt32BE(value >>> 0, offset + 4)
}

/**
 * The sender and receiver of a stream. The reader has to supply them because type 1 items omit
 * them.
 */
interface StreamEnds {
  from: bigint
  to: bigint
}

/**
 * Parses a "msgappv2" stream. Throws on invalid bytes, after which the rest of the stream is
 * unreadable.
 */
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
      // Each entry is followed by a u64: the size of the next entry or, after the last one, the
      // commit index. Read this u64 together with the entry, because a yield costs more than the
      // decoding.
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
      onMessage(createAppendMessage(ends, { term, index, entries, commit: sizeOrCommit }))
      index += entries.length
    } else if (type === itemType.message) {
      const message = decodeMessage(yield* readLengthPrefixed(itemBytesMax))
      term = message.term
      index = message.entries.at(-1)?.Index ?? message.index
      onMessage(message)
    } else {
      throw new GeneralError(`failed to parse type ${type} in msgappv2 stream`)
    }
  }
}

function createAppendMessage(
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
