// Tests which header and trailer fields are valid in a request, and how repeated fields are joined.
// node:http2 is the reference for joining.
import { describe, expect, test } from 'vitest'
import {
  type FieldSection,
  validateRequestHeaders,
  validateTrailers,
} from '../../../../src/protocol/grpc/h2/field-section.js'
import { HpackDecoder } from '../../../../src/protocol/grpc/h2/hpack-decoder.js'
import { type Fields, literals, seenByServer } from './raw-peer.js'

function sectionOf(fields: Fields): FieldSection {
  const block = literals(fields)
  return new HpackDecoder({ maxHeaderListBytes: 64 * 1024 }).decode(block, 0, block.length)
}

const method = [':method', 'POST'] as const
const scheme = [':scheme', 'http'] as const
const path = [':path', '/a.B/C'] as const
const authority = [':authority', 'localhost:2379'] as const
const post: Fields = [method, scheme, path, authority]

describe('a request is malformed', () => {
  const cases: readonly (readonly [name: string, fields: Fields, fault: string])[] = [
    ['without :method', [scheme, path], 'no :method'],
    ['without :scheme', [method, path], 'no :scheme'],
    ['without :path', [method, scheme], 'no :path'],
    ['with an empty :path', [method, scheme, [':path', '']], 'an empty :path'],
    ['with no header at all', [], 'no :method'],
    ...post.map((one) => [`with two ${one[0]}`, [...post, one], `duplicate ${one[0]}`] as const),
    [
      'with a pseudo header after another',
      [method, scheme, ['te', 'trailers'], path],
      ':path after regular header fields',
    ],
    ['with a pseudo header of responses', [...post, [':status', '200']], ':status in a request'],
    [
      'with an unknown pseudo header',
      [...post, [':protocol', 'websocket']],
      'invalid header field name ":protocol"',
    ],
    ['with a name in upper case', [...post, ['Te', 'trailers']], 'invalid header field name "Te"'],
    ['with an empty name', [...post, ['', 'x']], 'invalid header field name ""'],
    ['with a space in a name', [...post, ['a b', 'x']], 'invalid header field name "a b"'],
    ['with bytes over ASCII in a name', [...post, ['\xe9', 'x']], 'invalid header field name "é"'],
    [
      'with a line break in a value',
      [...post, ['a', 'x\r\nb: y']],
      'invalid value of header field a',
    ],
    ['with a NUL in a value', [...post, ['a', 'x\0']], 'invalid value of header field a'],
    [
      'with a line break in a pseudo header',
      [method, scheme, [':path', '/\n']],
      'invalid value of header field :path',
    ],
    ...['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade'].map(
      (name) =>
        [
          `with ${name}`,
          [...post, [name, 'x']],
          `connection-specific header field ${name}`,
        ] as const,
    ),
    [
      'with te other than trailers',
      [...post, ['te', 'gzip']],
      'header field te must have the value "trailers"',
    ],
    [
      'with CONNECT and a :path',
      [[':method', 'CONNECT'], authority, path],
      'CONNECT must have :authority and neither :scheme nor :path',
    ],
    [
      'with CONNECT and no :authority',
      [[':method', 'CONNECT']],
      'CONNECT must have :authority and neither :scheme nor :path',
    ],
  ]
  test.each(cases)('%s', (_name, fields, fault) => {
    expect(validateRequestHeaders(sectionOf(fields))).toBe(fault)
  })

  test('also when the invalid field comes from the HPACK table', () => {
    const decoder = new HpackDecoder({ maxHeaderListBytes: 1000 })
    const [name, value] = ['keep-alive', 'x']
    const entry = Buffer.concat([
      Buffer.from([0x40, name.length]),
      Buffer.from(`${name}\x01${value}`),
    ])
    decoder.decode(entry, 0, entry.length)
    const first = Buffer.from([0x83, 0x86, 0x84])
    const named = Buffer.concat([first, Buffer.from([0x0f, 62 - 15, 1, 0x79])])
    const indexed = Buffer.concat([first, Buffer.from([0xbe])])
    const twice = Buffer.from([0x83, 0x86, 0x84, 0x84])
    const fault = 'connection-specific header field keep-alive'
    expect(validateRequestHeaders(decoder.decode(first, 0, 3))).toBeUndefined()
    for (const block of [indexed, named]) {
      expect(validateRequestHeaders(decoder.decode(block, 0, block.length))).toBe(fault)
    }
    // A cached block is not validated again, but it must keep its error.
    for (const _ of [1, 2]) {
      expect(validateRequestHeaders(decoder.decode(indexed, 0, indexed.length))).toBe(fault)
      expect(validateRequestHeaders(decoder.decode(twice, 0, 4))).toBe('duplicate :path')
    }
  })
})

describe('a request is valid', () => {
  test.each<readonly [name: string, fields: Fields]>([
    [
      'with the usual gRPC headers',
      [...post, ['te', 'trailers'], ['content-type', 'application/grpc']],
    ],
    ['with its pseudo headers in any order', [authority, path, scheme, method]],
    ['without an authority', [method, scheme, path]],
    ['with a URL for an authority', [method, scheme, path, [':authority', 'http://[::1]:2379/x']]],
    ['with an empty value', [...post, ['a', '']]],
    ['with a tab, and bytes over ASCII, in a value', [...post, ['a', 'x\ty\xff']]],
    ['with Trailers in capitals', [...post, ['te', 'Trailers']]],
    ['with CONNECT', [[':method', 'CONNECT'], authority]],
    ['with every character that a name may have', [...post, ["!#$%&'*+-.^_`|~09az", 'x']]],
  ])('%s', (_name, fields) => {
    expect(validateRequestHeaders(sectionOf(fields))).toBeUndefined()
  })
})

test('trailers follow the rules for headers and must have no pseudo headers', () => {
  expect(validateTrailers(sectionOf([['a', 'b']]))).toBeUndefined()
  expect(validateTrailers(sectionOf([]))).toBeUndefined()
  expect(validateTrailers(sectionOf([['a', 'b'], path]))).toBe(':path after regular header fields')
  expect(validateTrailers(sectionOf([path]))).toBe('pseudo header fields in trailers')
  expect(validateTrailers(sectionOf([['A', 'b']]))).toBe('invalid header field name "A"')
})

describe('repeated fields', () => {
  /**
   * The first group has the names for which node:http2 keeps only the first value. The last two
   * lines have other names. content-encoding is tested apart, because Node 26 joins its values.
   */
  const names = [
    'access-control-allow-credentials access-control-max-age access-control-request-method age',
    'authorization content-language content-length content-location content-md5',
    'content-range content-type date dnt etag expires from host if-match if-modified-since',
    'if-none-match if-range if-unmodified-since last-modified location max-forwards',
    'proxy-authorization range referer retry-after tk upgrade-insecure-requests user-agent',
    'x-content-type-options',
    'accept accept-encoding accept-language cache-control cookie forwarded grpc-encoding',
    'grpc-timeout origin token vary via x-bin x-forwarded-for x-y',
  ].flatMap((line) => line.split(' '))

  test('are joined as node:http2 joins them', async () => {
    const values = (name: string) => (name === 'content-length' ? ['0', '0'] : ['a', 'b', 'a'])
    // nghttp2 rejects a request that repeats content-length or host, so those names are left out.
    const doubled = names.filter((name) => name !== 'content-length' && name !== 'host')
    const requests = doubled.map(
      (name): Fields => [...post, ...values(name).map((value) => [name, value] as const)],
    )
    const seen = await seenByServer(requests.map(literals))
    expect(seen).toHaveLength(requests.length)
    requests.forEach((fields, at) => {
      expect({ ...sectionOf(fields).headers }, doubled[at]).toEqual(seen[at])
    })
  })

  test('keep only the first content-encoding, as in Node 20', () => {
    const { headers } = sectionOf(['a', 'b'].map((value) => ['content-encoding', value] as const))
    expect({ ...headers }).toEqual({ 'content-encoding': 'a' })
  })

  test('are joined even when other fields come between them', () => {
    const { headers } = sectionOf([
      ['a', '1'],
      ['b', '2'],
      ['a', '3'],
      ['cookie', 'x'],
      ['a', ''],
    ])
    expect({ ...headers }).toEqual({ a: '1, 3, ', b: '2', cookie: 'x' })
  })
})
