// Tests the wire format of both peer stream types, against bytes captured from real etcd members
// and with the input split at every offset.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type Entry, Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import {
  ByteFeed,
  type ByteParser,
  createAppendEncoder,
  createMessageEncoder,
  decodeMessage,
  encodeMessage,
  parseAppends,
  parseMessages,
  readLengthPrefixed,
  type StreamEncoder,
} from '../../../src/server/peer/message-stream.js'
import { raftMessage } from './test-members.js'

const from = 0xfedcba9876543210n
const to = 0x10bbd00daf2ae0e1n

const hex = (text: string): Buffer => Buffer.from(text.replace(/\s/g, ''), 'hex')
const entry = (Term: number, Index: number, data?: string): Entry => {
  return data === undefined
    ? { Type: 0, Term, Index }
    : { Type: 0, Term, Index, Data: Buffer.from(data) }
}
const append = (fields: Partial<Message>): Message =>
  raftMessage({ from, to, type: MessageType.MsgApp, ...fields })

function encodeAll(encoder: StreamEncoder, messages: readonly Message[]): Buffer {
  return Buffer.concat(messages.flatMap((message) => encoder.encode(message)))
}

/** Returns the messages that a parser produces from these chunks. */
function read(
  chunks: readonly Buffer[],
  createParser: (onMessage: (message: Message) => void) => ByteParser,
): Message[] {
  const messages: Message[] = []
  const feed = new ByteFeed(createParser((message) => messages.push(message)))
  for (const chunk of chunks) feed.push(chunk)
  return messages
}

const readAppends = (chunks: readonly Buffer[]): Message[] =>
  read(chunks, (onMessage) => parseAppends({ from, to }, onMessage))
const readMessages = (chunks: readonly Buffer[]): Message[] => read(chunks, parseMessages)

/** Re-encodes messages for comparison, so that absent and empty bytes fields are equal. */
const canonical = (messages: readonly Message[]) =>
  messages.map((message) => Buffer.from(encodeMessage(message)).toString('hex'))

describe('a single message', () => {
  test('is encoded with all scalar fields and an empty snapshot, as etcd 3.4 does', () => {
    const message = append({ term: 2, logTerm: 2, index: 5, commit: 5, entries: [entry(2, 6)] })
    const ids = Buffer.from([0x10, ...varint(to), 0x18, ...varint(from)])
    const rest = hex(`2002 2802 3005 3a06 0800 1002 1806 4005
                      4a0a12080a022800 10001800 5000 5800`)
    expect(Buffer.from(encodeMessage(message))).toEqual(Buffer.concat([hex('0803'), ids, rest]))
  })

  test('decodes an empty snapshot as no snapshot', () => {
    const bytes = Buffer.from(encodeMessage(append({})))
    expect(Message.decode(bytes).snapshot).toBeDefined()
    expect(decodeMessage(bytes).snapshot).toBeUndefined()
  })

  test('can be decoded from the sparse encoding of etcd 3.7, or with unknown fields', () => {
    const sparse = decodeMessage(hex('0808'))
    expect(sparse).toMatchObject({ type: MessageType.MsgHeartbeat, to: 0n, from: 0n, term: 0 })
    const later = decodeMessage(hex('0808 10 01 18 02 68 00 7202 0808'))
    expect(later).toMatchObject({ type: MessageType.MsgHeartbeat, to: 1n, from: 2n })
  })
})

describe('the message stream', () => {
  test('uses the 30-byte link heartbeat of etcd 3.4', () => {
    expect(Buffer.from(createMessageEncoder().heartbeat).toString('hex')).toBe(
      hex(`00 00 00 00 00 00 00 1e 08 08 10 00 18 00 20 00 28 00 30 00 40 00
           4a 0a 12 08 0a 02 28 00 10 00 18 00 50 00 58 00`).toString('hex'),
    )
  })

  test.each([
    ['3.4', '000000000000001e 08081000180020002800300040004a0a12080a02280010001800 50005800'],
    ['3.6', '0000000000000014 0808100018002000280030004000500058006800'],
    ['3.7', '0000000000000002 0808'],
  ])('does not deliver the link heartbeat of etcd %s as a message', (_, heartbeat) => {
    const real = raftMessage({ from, to, term: 3 })
    const bytes = Buffer.concat([
      hex(heartbeat),
      encodeAll(createMessageEncoder(), [real]),
      hex(heartbeat),
    ])
    expect(canonical(readMessages([bytes]))).toEqual(canonical([real]))
  })

  test('is parsed the same wherever it is split', () => {
    const messages = [
      raftMessage({ from, to, type: MessageType.MsgVote, term: 7, logTerm: 6, index: 100 }),
      raftMessage({
        from,
        to,
        type: MessageType.MsgAppResp,
        term: 7,
        index: 2 ** 40,
        reject: true,
      }),
      append({ term: 7, entries: [entry(7, 1, 'x'.repeat(300))] }),
    ]
    const bytes = encodeAll(createMessageEncoder(), messages)
    for (let at = 0; at <= bytes.length; at++) {
      const chunks = [bytes.subarray(0, at), bytes.subarray(at)]
      expect(canonical(readMessages(chunks)), `cut at ${at}`).toEqual(canonical(messages))
    }
    const single = Array.from(bytes, (_, at) => bytes.subarray(at, at + 1))
    expect(canonical(readMessages(single))).toEqual(canonical(messages))
  })

  test('rejects a length above the limit', () => {
    expect(() => readMessages([hex('0000000020000001')])).toThrow('exceeds the limit')
    expect(() => readMessages([hex('ffffffffffffffff')])).toThrow('exceeds the limit')
  })

  test('rejects a frame with a malformed message', () => {
    expect(() => readMessages([hex('0000000000000002 ffff')])).toThrow()
  })
})

describe('the append stream', () => {
  test('sends the first append in full and later ones without their log position', () => {
    const encoder = createAppendEncoder()
    const first = append({ term: 2, logTerm: 1, index: 3, commit: 3, entries: [entry(2, 4)] })
    const noop = encoder.encode(first)
    expect(noop[0]).toEqual(Buffer.from([2]))
    const next = append({ term: 2, logTerm: 2, index: 4, commit: 4, entries: [entry(2, 5, 'ab')] })
    expect(encodeAll(encoder, [next]).toString('hex')).toBe(
      hex(
        `01 0000000000000001 000000000000000a 0800 1002 1805 2202 6162 0000000000000004`,
      ).toString('hex'),
    )
    const commitOnly = append({ term: 2, logTerm: 2, index: 5, commit: 5 })
    expect(encodeAll(encoder, [commitOnly]).toString('hex')).toBe(
      hex('01 0000000000000000 0000000000000005').toString('hex'),
    )
    expect(Buffer.from(encoder.heartbeat).toString('hex')).toBe('00')
  })

  test.each([
    ['after an election', { term: 3, logTerm: 2, index: 5 }],
    ['when it goes back', { term: 2, logTerm: 2, index: 4 }],
    ['when it leaves entries out', { term: 2, logTerm: 2, index: 6 }],
  ])('sends a full message %s', (_, position) => {
    const encoder = createAppendEncoder()
    encodeAll(encoder, [append({ term: 2, logTerm: 1, index: 4, entries: [entry(2, 5)] })])
    expect(encodeAll(encoder, [append(position)])[0]).toBe(2)
  })

  test('sends the first append in full even if it starts at the initial position', () => {
    const encoder = createAppendEncoder()
    expect(encodeAll(encoder, [append({ term: 1 })])[0]).toBe(2)
  })

  test('round-trips any sequence of appends, split anywhere', () => {
    fc.assert(
      fc.property(appendRun, fc.array(fc.nat(4000), { maxLength: 6 }), (messages, cuts) => {
        const bytes = encodeAll(createAppendEncoder(), messages)
        const at = [0, ...cuts.map((cut) => cut % (bytes.length + 1)), bytes.length]
        at.sort((x, y) => x - y)
        const chunks = at.slice(1).map((end, i) => bytes.subarray(at[i], end))
        expect(canonical(readAppends(chunks))).toEqual(canonical(messages))
      }),
    )
  })

  test('is parsed the same wherever it is split', () => {
    const encoder = createAppendEncoder()
    const messages = [
      append({ term: 2, logTerm: 1, index: 3, commit: 3, entries: [entry(2, 4)] }),
      append({
        term: 2,
        logTerm: 2,
        index: 4,
        commit: 4,
        entries: [entry(2, 5, 'a'), entry(2, 6)],
      }),
      append({ term: 2, logTerm: 2, index: 6, commit: 6 }),
    ]
    const bytes = Buffer.concat([
      encoder.heartbeat,
      encodeAll(encoder, messages),
      encoder.heartbeat,
    ])
    for (let at = 0; at <= bytes.length; at++) {
      const chunks = [bytes.subarray(0, at), bytes.subarray(at)]
      expect(canonical(readAppends(chunks)), `cut at ${at}`).toEqual(canonical(messages))
    }
  })

  test('rejects an unknown item type', () => {
    expect(() => readAppends([hex('03')])).toThrow('failed to parse type 3 in msgappv2 stream')
  })
})

test('bytes after the end of the parsed item are left unconsumed', () => {
  const feed = new ByteFeed(
    (function* () {
      yield* readLengthPrefixed(10)
    })(),
  )
  feed.push(hex('0000000000000002 aa'))
  expect(feed.isDone).toBe(false)
  feed.push(hex('bb cc dd'))
  expect(feed.isDone).toBe(true)
  expect(feed.rest()).toEqual(hex('ccdd'))
})

/** Generates appends from successive leaders, some of which move back or skip entries. */
const appendRun = fc
  .array(
    fc.record({
      isElection: fc.boolean(),
      back: fc.nat(2),
      sizes: fc.array(fc.nat(40), { maxLength: 3 }),
    }),
    { maxLength: 12 },
  )
  .map((steps) => {
    let term = 1
    let logTerm = 1
    let index = 10
    return steps.map(({ isElection, back, sizes }) => {
      if (isElection) term++
      const start = index - back
      const entries = sizes.map((size, i) => entry(term, start + 1 + i, 'z'.repeat(size)))
      const message = append({ term, logTerm, index: start, commit: start, entries })
      index = start + entries.length
      if (entries.length > 0) logTerm = term
      return message
    })
  })

function varint(value: bigint): number[] {
  return value < 0x80n ? [Number(value)] : [Number(value & 0x7fn) | 0x80, ...varint(value >> 7n)]
}
