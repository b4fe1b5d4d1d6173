// These tests check how --decode renders values as rows and as text, and that it decodes every
// Kubernetes object in the snapshot of a real cluster.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { formatJson } from '../../../../src/cli/output/columns/value.js'
import type { FormatSettings } from '../../../../src/cli/output/result.js'
import { createValueDecoder, decodeValue } from '../../../../src/cli/output/text/decode.js'
import { RangeResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { bytes } from '../../../support/bytes.js'
import { run } from '../../../support/cli/run.js'
import { jsonTexts, withoutLayout } from '../../../support/values/json-texts.js'
import { loadFormat } from '../planned.js'

const fixtures = path.join(import.meta.dirname, '../../../../fixtures/kubernetes')

test.each([
  ['JSON', '{"a":[1.0,{}]}', { text: '{"a":[1.0,{}]}' }],
  ['a number stays text', '80', undefined],
  ['invalid JSON stays text', '{"a":', undefined],
  ['text', 'a: 1\n', undefined],
  ['bytes', '\0\xff', undefined],
  [
    'encrypted',
    'k8s:enc:aescbc:v1:key1:\0\xff',
    'encrypted by Kubernetes: provider aescbc v1, key key1',
  ],
  [
    'a kind that is not built in',
    'k8s\0\n\x0b\n\x02v9\x12\x05Gizmo',
    { apiVersion: 'v9', kind: 'Gizmo' },
  ],
])('decodes a value: %s', (_what, value, expected) => {
  expect(decodeValue(bytes(value))).toEqual(expected)
})

test('escapes unprintable keys only on a terminal and only with --decode', async () => {
  const kvs = [{ key: bytes('/a\x1b[2J'), value: bytes('text') }]
  const response = RangeResponse.fromPartial({ kvs })
  const message = Buffer.from(RangeResponse.encode(response).finish())
  const printed = async (settings: Partial<FormatSettings>): Promise<string[]> => {
    const all = { hex: false, tableStyle: 'ascii', color: false, isTerminal: true } as const
    const format = await loadFormat('simple', { ...all, ...settings })
    const printer = await format.createRangePrinter({ valuesOnly: false })
    const chunks = [...printer.add(message)]
    const { stdout } = format.print({ kind: 'get', response })
    return [Buffer.concat(chunks).toString(), Buffer.from(stdout).toString()]
  }
  const raw = '/a\x1b[2J\ntext\n'
  const escaped = '"/a\\x1b[2J"\ntext\n'
  expect(await printed({ decodedText: createValueDecoder().renderText })).toEqual([
    escaped,
    escaped,
  ])
  expect(
    await printed({ decodedText: createValueDecoder().renderText, isTerminal: false }),
  ).toEqual([raw, raw])
  expect(await printed({})).toEqual([raw, raw])
})

describe('human-readable output', () => {
  test.each([
    [
      '{"a":[1,12345678901234567890],"b":{}}',
      '{\n  "a": [\n    1,\n    12345678901234567890\n  ],\n  "b": {}\n}\n',
    ],
    ['two\nlines', 'two\nlines\n'],
    ['ended\n', 'ended\n'],
    ['', '\n'],
    [
      'abc\0\xff\x1b[31mred, and more',
      '00000000  61 62 63 00 ff 1b 5b 33  31 6d 72 65 64 2c 20 61  |abc...[31mred, a|\n' +
        '00000010  6e 64 20 6d 6f 72 65                              |nd more|\n',
    ],
  ])('renders %j', (value, expected) => {
    expect(createValueDecoder().renderText(bytes(value), bytes('k'))).toBe(expected)
  })
})

test('changes only the white space of any JSON', () => {
  const { renderText } = createValueDecoder()
  fc.assert(
    fc.property(jsonTexts, (text) => {
      expect(withoutLayout(renderText(Buffer.from(text), bytes('k')))).toBe(withoutLayout(text))
    }),
  )
})

test('writes one line of valid JSON for any value in -w jsonl', async () => {
  const settings = { hex: false, tableStyle: 'ascii', color: false, decode: decodeValue } as const
  const format = await loadFormat('jsonl', settings)
  const print = (value: Buffer): string => {
    const response = RangeResponse.fromPartial({ kvs: [{ key: bytes('k'), value }] })
    const line = format.print({ kind: 'get', response }).stdout.toString()
    expect(line).toMatch(/^.*\n$/)
    return line
  }
  fc.assert(
    fc.property(jsonTexts, fc.uint8Array(), (text, other) => {
      expect(JSON.parse(print(Buffer.from(text))).value).toEqual(JSON.parse(text))
      expect(JSON.parse(print(Buffer.from(other))).key).toBe('k')
    }),
  )
  expect(formatJson([Number.POSITIVE_INFINITY])).toBe('["Infinity"]')
})

const snapshot = ['--snapshot', path.join(fixtures, 'cluster.db')]

test('decodes every object in the snapshot of a Kubernetes cluster', async () => {
  const recorded = readFileSync(path.join(fixtures, 'cluster.jsonl'), 'utf8').trimEnd().split('\n')
  const { stdout } = await run([
    'get',
    '/registry/',
    '--prefix',
    '--decode',
    '-w',
    'jsonl',
    ...snapshot,
  ])
  const printed = new Map<string, unknown>()
  for (const line of stdout.toString().trimEnd().split('\n')) {
    const { key, value } = JSON.parse(line)
    printed.set(key, value)
  }
  expect(recorded.length).toBe(196)
  for (const line of recorded) {
    const { key, object } = JSON.parse(line)
    expect(printed.get(key), key).toEqual(object)
  }
})

test('prints an object as kubectl does, and leaves -w json in the etcdctl format', async () => {
  const key = '/registry/configmaps/default/hello'
  const { stdout } = await run(['get', key, '--decode', ...snapshot])
  expect(stdout.toString()).toMatch(
    /^\/registry\/configmaps\/default\/hello\napiVersion: v1\ndata:\n {2}app.yaml: \|\n {4}a: 1\n/,
  )
  const [decoded, plain] = await Promise.all(
    [['--decode'], []].map((flags) => run(['get', key, '-w', 'json', ...flags, ...snapshot])),
  )
  expect(decoded?.stdout).toEqual(plain?.stdout)
})
