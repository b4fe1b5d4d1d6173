// Tests gRPC messages that are malformed, too large or truncated: the server must return the same
// status as etcd, end the call and keep serving. Also tests well-formed requests with absurd field
// values. These go through the Raft log, so an entry that cannot be applied would crash the member
// at every start.
import { once } from 'node:events'
import http2 from 'node:http2'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Json } from '../../src/protocol/etcd/exact-json.js'
import { enums, messages, methods } from '../../src/protocol/etcd/gen/schema.js'
import { frameMessage } from '../../src/protocol/grpc/message-framing.js'
import { encodeFromJson } from '../../src/server/http/json.js'
import { outcomeOf } from '../support/clients/token-client.js'
import { firstSeeds, repetitions } from '../support/runner/repetitions.js'
import {
  connectToServer,
  describeOnBothServers,
  type ServerUnderTest,
} from '../support/servers/both-servers.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { versionDifferences } from '../support/servers/version-differences.js'
import { seededRandom } from '../support/values/seeded-random.js'

const range = '/etcdserverpb.KV/Range'
const watch = '/etcdserverpb.Watch/Watch'
const keepAlive = '/etcdserverpb.Lease/LeaseKeepAlive'
const request = Buffer.from('0a016b', 'hex') // RangeRequest{key: k}

function frameWithLength(length: number, { flag = 0, body = request } = {}): Buffer {
  const head = Buffer.of(flag, 0, 0, 0, 0)
  head.writeUInt32BE(length, 1)
  return Buffer.concat([head, body])
}

interface BadMessage {
  path?: string
  head?: Record<string, string>
  bytes: Buffer
  /** Whether the client half-closes the stream after `bytes`. */
  endsStream?: boolean
  status: string
  /**
   * The status of a real etcd since this release, whose libraries word it differently. The bundled
   * server keeps the earlier one.
   */
  changed?: { since: string; status: RegExp }
}

const unknownEncoding = '12 grpc: Decompressor is not installed for grpc-encoding "deflate"'
const tooLarge = (bytes: number) =>
  `8 grpc: received message larger than max (${bytes} vs. 2097152)`
const compressed = '13 grpc: compressed flag set with identity or empty encoding'
const unmarshalErrorPrefix = '13 grpc: error unmarshalling request: '

/** The protobuf library of etcd 3.7 puts either kind of space after its name. */
const invalidWireFormat = {
  since: '3.7',
  status:
    /^13 grpc: error unmarshalling request: proto:(\s|%C2%A0)cannot parse invalid wire-format data$/,
}

const badMessages: Record<string, BadMessage> = {
  'compressed without an encoding': { bytes: frameWithLength(3, { flag: 1 }), status: compressed },
  'compressed with an unknown encoding': {
    head: { 'grpc-encoding': 'deflate' },
    bytes: frameWithLength(3, { flag: 1 }),
    status: unknownEncoding,
  },
  'an unknown encoding, though not used': {
    head: { 'grpc-encoding': 'deflate' },
    bytes: frameMessage(request),
    status: unknownEncoding,
  },
  'an invalid compression flag': {
    bytes: frameWithLength(3, { flag: 2 }),
    status: '13 grpc: received unexpected payload format 2',
  },
  'longer than declared': {
    bytes: frameWithLength(2),
    status: `${unmarshalErrorPrefix}unexpected EOF`,
    changed: invalidWireFormat,
  },
  truncated: { bytes: frameWithLength(30), endsStream: true, status: '2 unexpected EOF' },
  'truncated within its head': {
    bytes: Buffer.alloc(2),
    endsStream: true,
    status: '2 unexpected EOF',
    // This depends on the version of grpc-go, which patch releases update.
    changed: { since: '3.5', status: /^2 (unexpected )?EOF$/ },
  },
  'no message at all': { bytes: Buffer.alloc(0), endsStream: true, status: '2 EOF' },
  'declared larger than the limit, and not sent': {
    bytes: frameWithLength(3_000_000),
    status: tooLarge(3_000_000),
  },
  'declared with the maximum length': {
    bytes: frameWithLength(0xffffffff),
    status: tooLarge(0xffffffff),
  },
  'a field cut off': {
    bytes: frameMessage(Buffer.from('0aff', 'hex')),
    status: `${unmarshalErrorPrefix}unexpected EOF`,
    changed: invalidWireFormat,
  },
  'an unterminated varint': {
    bytes: frameMessage(Buffer.from('18ffffffffffffffffffffff', 'hex')),
    status: `${unmarshalErrorPrefix}proto: integer overflow`,
    changed: invalidWireFormat,
  },
  'a field of another type': {
    bytes: frameMessage(Buffer.from('0801', 'hex')),
    status: `${unmarshalErrorPrefix}proto: wrong wireType = 0 for field Key`,
    changed: { since: '3.7', status: /^3 etcdserver: key is not provided$/ },
  },
  'a malformed LeaseRevoke request': {
    path: '/etcdserverpb.Lease/LeaseRevoke',
    bytes: frameMessage(Buffer.from('08', 'hex')),
    status: `${unmarshalErrorPrefix}unexpected EOF`,
    changed: invalidWireFormat,
  },
  'a truncated watch request': {
    path: watch,
    bytes: frameWithLength(30),
    endsStream: true,
    status: '13 unexpected EOF',
  },
  'a watch request that is too large': {
    path: watch,
    bytes: frameWithLength(3_000_000),
    status: tooLarge(3_000_000),
  },
}

describeOnBothServers({}, (ground, { isRealEtcd }) => {
  test.each(Object.entries(badMessages))(
    "returns etcd's status for a bad message: %s",
    async (_name, testCase) => {
      const { changed } = testCase
      const status = await statusOf(ground(), testCase)
      if (isRealEtcd && changed && isEtcdSince(changed.since))
        expect(status).toMatch(changed.status)
      else expect(status).toBe(testCase.status)
      expect(await ground().client.outcome('Put', { key: Buffer.from('k') })).toBe('ok')
    },
  )

  test.each([
    [watch, '0aff'],
    [keepAlive, '08'],
  ])('%s rejects a malformed request', async (path, hex) => {
    const status = await statusOf(ground(), { path, bytes: frameMessage(Buffer.from(hex, 'hex')) })
    if (isRealEtcd && isEtcdSince('3.7'))
      expect(status).toMatch(
        /^13 grpc: failed to unmarshal the received message: proto:.+cannot parse/,
      )
    else expect(status).toBe(`13 ${ground().forVersion(versionDifferences.malformedInStream)}`)
    expect(await ground().client.outcome('Range', { key: Buffer.from('k') })).toBe('ok')
  })
})

/** Sends a call with the given headers and bytes, and returns its gRPC status code and message. */
async function statusOf(
  { port }: ServerUnderTest,
  testCase: Omit<BadMessage, 'status'>,
): Promise<string> {
  const session = http2.connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => session.destroy())
  const head = { ':method': 'POST', ':path': testCase.path ?? range, te: 'trailers' }
  const stream = session.request({ ...head, 'content-type': 'application/grpc', ...testCase.head })
  stream.on('error', () => {})
  if (testCase.endsStream) stream.end(testCase.bytes)
  else stream.write(testCase.bytes)
  const [headers] = await once(stream, 'response')
  return `${headers['grpc-status']} ${headers['grpc-message']}`
}

describe('well-formed requests with absurd fields', () => {
  const server = suiteServer({ storage: 'disk' })
  let ground: ServerUnderTest & AsyncDisposable
  let fatalError: Error | undefined
  beforeAll(async () => {
    // `failed` resolves with the error, and never rejects.
    void server.server.failed.then((error) => {
      fatalError = error
    })
    ground = await connectToServer(server.port)
  })
  afterAll(() => ground?.[Symbol.asyncDispose]())

  // Methods that block by design, or that would lock out later requests.
  const excludedMethods = /AuthEnable|Lock\/Lock|Campaign|Member(Add|Remove|Update)/
  const paths = Object.keys(methods).filter(
    (path) => methods[path]?.kind === 'unary' && !excludedMethods.test(path),
  )

  test.each(firstSeeds(repetitions({ always: 1, all: 4 })))(
    'get a response and leave the server healthy (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const outcomes = new Map<string, number>()
      for (let round = 0; round < 8; round++) {
        for (const path of paths) {
          const type = methods[path]?.request ?? ''
          const message = encodeFromJson(type, absurdMessage(type, random, 0))
          const outcome = await outcomeOf(
            ground.channel.unary(path, message, { deadlineMs: 5_000 }),
          )
          outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1)
        }
      }
      expect(fatalError).toBeUndefined()
      expect(outcomes.get('ok')).toBeGreaterThan(paths.length)
      // An Unknown status must carry one of etcd's texts, not the message of an exception in our
      // decoder.
      const unknown = [...outcomes.keys()].filter((outcome) => outcome.startsWith('Unknown'))
      const etcdErrorPattern =
        /^Unknown: (etcdserver: |election: |bcrypt: |"leader" field must be provided)/
      expect(unknown.filter((outcome) => !etcdErrorPattern.test(outcome))).toEqual([])
      expect(await ground.client.outcome('Put', { key: Buffer.from('k') })).toBe('ok')
    },
  )

  test('leave a log that can be replayed after a restart', async () => {
    await server.restart()
    await using again = await connectToServer(server.port)
    expect(await again.client.outcome('Put', { key: Buffer.from('k') })).toBe('ok')
  })
})

const numbers = ['0', '1', '-1', String(2n ** 53n), String(2n ** 63n - 1n), String(-(2n ** 63n))]
const texts = ['', '\0', 'a', '/', '\u00ff'.repeat(300)]

/** A message in the gateway's JSON, with at most a few levels of messages within. */
function absurdMessage(type: string, random: (limit: number) => number, depth: number): Json {
  const message = new Map<string, Json>()
  for (const [name, text] of Object.entries(messages[type] ?? {})) {
    if (random(3) === 0) continue
    const element = text.replace(/^repeated /, '')
    const randomElement = (): Json => absurdValue(element, random, depth)
    if (messages[element] !== undefined && depth > 2) continue
    message.set(
      name,
      element === text ? randomElement() : Array.from({ length: random(4) }, randomElement),
    )
  }
  return message
}

function absurdValue(type: string, random: (limit: number) => number, depth: number): Json {
  const oneOf = <T>(list: readonly T[]): T => list[random(list.length)] as T
  if (messages[type] !== undefined) return absurdMessage(type, random, depth + 1)
  if (enums[type] !== undefined) return oneOf([0, 1, 2, 3, 99, -1])
  if (type === 'bool') return random(2) === 0
  if (type === 'string') return oneOf(texts)
  if (type === 'bytes') return Buffer.from(oneOf(texts)).toString('base64')
  if (type === 'int64') return oneOf(numbers)
  return oneOf(['0', '1', type.endsWith('64') ? String(2n ** 64n - 1n) : '7'])
}
