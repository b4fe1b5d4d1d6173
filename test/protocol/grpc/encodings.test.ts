// Tests the small encodings and mappings of gRPC: timeouts, percent-encoded status messages,
// protocol detection, backoff and status codes.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { dialBackoffMs } from '../../../src/protocol/grpc/client/backoff.js'
import {
  encodeTimeout,
  parseTimeout,
  percentDecode,
  percentEncode,
} from '../../../src/protocol/grpc/header-fields.js'
import { detectProtocol } from '../../../src/protocol/grpc/server/listener.js'
import { RpcError, Status, statusFromHttp, statusName } from '../../../src/protocol/grpc/status.js'

test('encodes a timeout in the finest unit that fits eight digits, rounded up', () => {
  const cases: [number, string][] = [
    [5000, '5000m'],
    [0.2, '1m'],
    [-3, '1m'],
    [1000.1, '1001m'],
    [99_999_999, '99999999m'],
    [100_000_000, '100000S'],
    [1e11, '1666667M'],
    [1e13, '2777778H'],
  ]
  for (const [ms, text] of cases) expect(encodeTimeout(ms)).toBe(text)
})

test('parses every timeout unit and rejects malformed timeouts', () => {
  const cases: [string, number | undefined][] = [
    ['1H', 3_600_000],
    ['2M', 120_000],
    ['3S', 3000],
    ['4m', 4],
    ['5000u', 5],
    ['6000000n', 6],
    ['99999999S', 99_999_999_000],
    ['', undefined],
    ['m', undefined],
    ['5', undefined],
    ['-5m', undefined],
    ['5x', undefined],
    ['1.5S', undefined],
    ['123456789m', undefined],
  ]
  for (const [text, ms] of cases) expect(parseTimeout(text), text).toEqual(ms)
})

test('any status message round-trips through percent-encoding', () => {
  expect(percentEncode('etcdserver: key not found')).toBe('etcdserver: key not found')
  expect(percentEncode('100 % größer\n')).toBe('100 %25 gr%C3%B6%C3%9Fer%0A')
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const encoded = percentEncode(text)
      expect(encoded).toMatch(/^[ -~]*$/)
      expect(percentDecode(encoded)).toBe(text)
    }),
  )
})

test('leaves an invalid percent escape unchanged', () => {
  for (const text of ['%', '%4', 'a%zz', '100% of it', '%%']) {
    expect(percentDecode(text)).toBe(text)
  }
  expect(percentDecode('%41%4')).toBe('A%4')
})

test('detects the protocol from the first three bytes', () => {
  const cases: [string | number[], string | undefined][] = [
    ['', undefined],
    ['P', undefined],
    ['PR', undefined],
    ['PRI', 'http2'],
    ['PUT', 'http1'],
    ['GET / HTTP/1.1', 'http1'],
    ['get', 'unknown'],
    [[0x16], 'tls'],
    [[0], 'unknown'],
    ['P\0\0', 'unknown'],
  ]
  for (const [bytes, protocol] of cases) {
    const first = typeof bytes === 'string' ? Buffer.from(bytes) : Buffer.from(bytes)
    expect(detectProtocol(first), String(bytes)).toBe(protocol)
  }
})

test('reconnect backoff grows, has jitter and is capped', () => {
  const middle = { below: () => 500, bytes: (count: number) => Buffer.alloc(count) }
  const low = { ...middle, below: () => 0 }
  const delaysMs = [1, 2, 3, 9, 10, 1000].map((failures) =>
    Math.round(dialBackoffMs(failures, middle)),
  )
  expect(delaysMs).toEqual([100, 160, 256, 4295, 5000, 5000])
  expect(dialBackoffMs(1, low)).toBe(80)
})

test('an RpcError message names its code as grpc-go does', () => {
  const error = new RpcError(Status.invalidArgument, 'etcdserver: key is not provided')
  expect(error.message).toBe(
    'rpc error: code = InvalidArgument desc = etcdserver: key is not provided',
  )
  expect(statusName(Status.ok)).toBe('OK')
  expect(statusName(Status.unauthenticated)).toBe('Unauthenticated')
})

test('maps HTTP statuses to gRPC statuses as the specification requires', () => {
  const cases = { 400: 13, 401: 16, 403: 7, 404: 12, 429: 14, 502: 14, 503: 14, 504: 14, 500: 2 }
  for (const [http, code] of Object.entries(cases)) expect(statusFromHttp(Number(http))).toBe(code)
})
