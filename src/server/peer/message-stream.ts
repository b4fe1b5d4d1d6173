// message-stream.ts: raft messages as bytes, and the stream that carries every kind of them:
//
//     u64 BE length, Message, u64 BE length, Message, ...
//
// Messages are written as etcd 3.4 and 3.5 write them: every scalar even when it is zero, and a
// snapshot without content where there is none. All versions read that. A message from 0 to 0 is a
// sign of life that never reaches raft.
import { Entry, Message, MessageType, Snapshot } from '../../protocol/etcd/gen/raft.js'
import { encodeUint64 } from '../../storage/schema.js'
import { prefixRoomBytes, writeEntryHead } from '../../storage/wal/record.js'

/** Turns messages into the bytes of one stream; what it writes may depend on what it wrote. */
export interface StreamEncoder {
  /** The pieces of one item, in order. */
  encode(message: Message): Uint8Array[]
  /** What is sent when there is nothing to say. */
  readonly heartbeat: Uint8Array
}

const noSnapshot = Snapshot.fromPartial({ metadata: { conf_state: {} } })

/** A message as it stands alone, in the body of a POST. */
export function encodeMessage(message: Message): Uint8Array {
  const snapshot = message.snapshot ?? noSnapshot
  return Message.encode({ ...message, snapshot }).finish()
}

/** Reads a message; the stub that stands for no snapshot is taken off again. @throws */
export function decodeMessage(bytes: Buffer): Message {
  const message = Message.decode(bytes)
  if (message.type !== MessageType.MsgSnap) message.snapshot = undefined
  return message
}

export function framed(message: Message): Uint8Array[] {
  const bytes = encodeMessage(message)
  return [encodeUint64(bytes.length), bytes]
}

const linkHeartbeat = Message.fromPartial({ type: MessageType.MsgHeartbeat, to: 0n, from: 0n })

const isLinkHeartbeat = ({ type, from, to }: Message): boolean =>
  type === MessageType.MsgHeartbeat && from === 0n && to === 0n

export function newMessageEncoder(): StreamEncoder {
  return { encode: framed, heartbeat: Buffer.concat(framed(linkHeartbeat)) }
}

/** @throws on bytes that are no message: nothing after them can be read either */
export function* parseMessages(onMessage: (message: Message) => void): ByteParser {
  for (;;) {
    const message = decodeMessage(yield* lengthPrefixed(itemBytesMax))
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
  #pieces: Buffer[] = []
  #from = 0
  /** Of all that no item has used. */
  #size = 0
  #wanted: number
  /** The parser has ended: what was left over is in rest(). */
  isDone: boolean

  constructor(parser: ByteParser) {
    this.#parser = parser
    const { value, done } = parser.next()
    this.#wanted = value ?? 0
    this.isDone = done === true
  }

  /** Throws what the parser throws; nothing may be pushed after that. */
  push(bytes: Buffer): void {
    this.#pieces.push(bytes)
    this.#size += bytes.length
    while (!this.isDone && this.#size >= this.#wanted) {
      const { value, done } = this.#parser.next(this.#take(this.#wanted))
      this.#wanted = value ?? 0
      this.isDone = done === true
    }
  }

  /** Takes what no item has used yet. */
  rest(): Buffer {
    return this.#take(this.#size)
  }

  #take(count: number): Buffer {
    let [first = noBytes] = this.#pieces
    if (first.length - this.#from < count) {
      // Joined once when all of it is there: a long item costs one copy.
      first = Buffer.concat([first.subarray(this.#from), ...this.#pieces.slice(1)])
      this.#pieces = [first]
      this.#from = 0
    }
    const from = this.#from
    this.#from += count
    this.#size -= count
    const taken = first.subarray(from, this.#from)
    if (this.#from === first.length) {
      this.#pieces.shift()
      this.#from = 0
    }
    return taken
  }
}

const noBytes = Buffer.alloc(0)

/** A big-endian number of eight bytes. @throws when it is more than `max` */
function uint64At(bytes: Buffer, at: number, max: number): number {
  const value = bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4)
  if (value > max) throw new Error(`${value} exceeds the limit of ${max}`)
  return value
}

/** Bytes behind their length. */
export function* lengthPrefixed(max: number): Generator<number, Buffer, Buffer> {
  return yield uint64At(yield 8, 0, max)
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
const messageHead = Buffer.from([itemType.message])

/** More entries than fit into one append, each of which has a dozen bytes at the least. */
const entriesMax = 1024 * 1024

export function newAppendEncoder(): StreamEncoder {
  let term = 0
  let index = 0
  return {
    heartbeat: Buffer.from([itemType.heartbeat]),
    encode(message) {
      const { entries } = message
      const goesOn =
        message.index === index && message.logTerm === term && message.term === message.logTerm
      if (!goesOn) {
        term = message.term
        index = entries.at(-1)?.Index ?? message.index
        return [messageHead, ...framed(message)]
      }
      index += entries.length
      return [entriesItem(message)]
    },
  }
}

/** Written by hand, because every write to the store passes through, once for each follower. */
function entriesItem({ entries, commit }: Message): Buffer {
  let sizeMax = 1 + 8 + 8
  for (const { Data } of entries) sizeMax += 8 + prefixRoomBytes + (Data?.length ?? 0)
  const item = Buffer.allocUnsafe(sizeMax)
  item[0] = itemType.entries
  let at = writeUint64(item, 1, entries.length)
  for (const entry of entries) {
    const dataAt = writeEntryHead(item, at + 8, entry)
    if (entry.Data !== undefined) item.set(entry.Data, dataAt)
    const end = dataAt + (entry.Data?.length ?? 0)
    writeUint64(item, at, end - at - 8)
    at = end
  }
  return item.subarray(0, writeUint64(item, at, commit))
}

/** Returns the offset behind it. */
function writeUint64(into: Buffer, at: number, value: number): number {
  into.writeUInt32BE(Math.floor(value / 2 ** 32), at)
  return into.writeUInt32BE(value >>> 0, at + 4)
}

/** The two ends of a connection, as seen from the reader; items of type 1 do not name them. */
interface Ends {
  from: bigint
  to: bigint
}

/** @throws on bytes that are no item: nothing after them can be read either */
export function* parseAppends(ends: Ends, onMessage: (message: Message) => void): ByteParser {
  let term = 0
  let index = 0
  for (;;) {
    const [type] = yield 1
    if (type === itemType.heartbeat) continue
    if (type === itemType.entries) {
      const entries: Entry[] = []
      let left = uint64At(yield 8, 0, entriesMax)
      let room = itemBytesMax
      // Before each entry stands its size, and behind the last one the commit index: each is asked
      // for together with what stands before it, because to ask takes longer than to read.
      let next = uint64At(yield 8, 0, left > 0 ? room : Number.MAX_SAFE_INTEGER)
      while (left-- > 0) {
        const bytes = yield next + 8
        room -= next
        entries.push(Entry.decode(bytes, next))
        next = uint64At(bytes, next, left > 0 ? room : Number.MAX_SAFE_INTEGER)
      }
      onMessage(append(ends, { term, index, entries, commit: next }))
      index += entries.length
    } else if (type === itemType.message) {
      const message = decodeMessage(yield* lengthPrefixed(itemBytesMax))
      term = message.term
      index = message.entries.at(-1)?.Index ?? message.index
      onMessage(message)
    } else {
      throw new Error(`failed to parse type ${type} in msgappv2 stream`)
    }
  }
}

function append(
  { from, to }: Ends,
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
