// This module has values as people store them. Each comes in two versions that differ far from
// their start, where a report that cuts values would hide the change.
import { createHash } from 'node:crypto'

export interface RealisticValue {
  readonly name: string
  readonly kind: 'text' | 'json' | 'binary'
  readonly before: Buffer
  readonly after: Buffer
  /** The text of the old and the new version that a report of the change must contain. */
  readonly changed: readonly [before: string, after: string]
  readonly isLarge: boolean
}

function versionsOf(
  name: string,
  kind: RealisticValue['kind'],
  changed: RealisticValue['changed'],
  build: (part: string) => string,
): RealisticValue {
  const before = Buffer.from(build(changed[0]))
  const after = Buffer.from(build(changed[1]))
  return { name, kind, before, after, changed, isLarge: before.length > 100_000 }
}

const base64Line = (seed: number): string =>
  createHash('sha384').update(String(seed)).digest('base64')

const repeat = (count: number, line: (index: number) => string): string[] =>
  Array.from({ length: count }, (_, index) => line(index))

const sentences = {
  chinese: '你好\u3000世界，欢迎使用本服务。',
  french: 'Le prix est de 10\u00a0€ par mois\u202f! ',
  persian: 'من به مدرسه می\u200cروم. ',
  hindi: 'क्\u200dष और श्री नमस्ते। ',
  emoji: 'on call: 👩\u200d💻 ❤\ufe0f 🫩 ',
}

export const realisticValues: readonly RealisticValue[] = [
  versionsOf(
    'json',
    'json',
    ['1.10', '1.20'],
    (release) =>
      '{"pages":{"503":"busy","404":"gone"},"amount":12345678.123456789012,"huge":1e400,' +
      `"zero":-0,"id":18446744073709551615,"app":{"hosts":["a","b"],"release":${release}}}`,
  ),
  versionsOf('indented-json', 'json', ['1717', '4242'], (size) => {
    const pool = { host: 'db1.internal.example.com', port: 5432, name: '注文', size: Number(size) }
    return `${JSON.stringify({ pool }, undefined, 4)}\n`
  }),
  versionsOf(
    'yaml',
    'text',
    ['250m', '750m'],
    (cpu) => `${repeat(12, (n) => `setting${n}: true`).join('\n')}\nlimits:\n  cpu: ${cpu}\n`,
  ),
  versionsOf('pem', 'text', ['AAAA', 'ZZZZ'], (end) =>
    [
      '-----BEGIN CERTIFICATE-----',
      ...repeat(18, base64Line),
      base64Line(18).slice(0, 60) + end,
      '-----END CERTIFICATE-----\r\n',
    ].join('\r\n'),
  ),
  ...Object.entries(sentences).map(([script, sentence]) =>
    versionsOf(script, 'text', ['1717', '4242'], (number) => sentence.repeat(4) + number),
  ),
  // This record is valid UTF-8 without a zero byte.
  versionsOf(
    'protobuf',
    'binary',
    ['live', 'test'],
    (mode) => `\x08\x01\x12\x40${base64Line(0)}\x1a\x04${mode}`,
  ),
  versionsOf('large-json', 'json', ['1717', '4242'], (last) => {
    const items = repeat(10_000, (n) => `{"id":${n},"note":"${'x'.repeat(72)}","n":1.0}`)
    return `{"items":[${items.join(',')}],"last":${last}}`
  }),
  versionsOf('large-line', 'text', ['1717', '4242'], (end) => '界'.repeat(333_000) + end),
  versionsOf(
    'large-text',
    'text',
    ['1717', '4242'],
    (end) => repeat(10_000, (n) => `${n} ${'é'.repeat(46)}\n`).join('') + end,
  ),
]
