// The parts of the page that compute: the address, the command below it, text of users, areas.
import { describe, expect, test } from 'vitest'
import { toDiffLines, toSideBySide } from '../../../../src/cli/ui/model/diff-lines.js'
import {
  equivalentCommand,
  type ViewLocation,
} from '../../../../src/cli/ui/model/equivalent-command.js'
import { escapeInvisible, formatSize } from '../../../../src/cli/ui/model/format.js'
import { indentForEditing } from '../../../../src/cli/ui/model/json-layout.js'
import { formatRoute, parseRoute, type Route } from '../../../../src/cli/ui/web/route.js'
import { layOutTreemap } from '../../../../src/cli/ui/web/treemap.js'

describe('an address', () => {
  test.each<[string, Route]>([
    ['#keys', { view: 'keys', in: '' }],
    ['#keys?in=/app/&key=/app/mode', { view: 'keys', in: '/app/', key: '/app/mode' }],
    ['#keys?key=a%26b%3Dc%20%23', { view: 'keys', in: '', key: 'a&b=c #' }],
    ['#keys?key=%ff/%C3%A4', { view: 'keys', in: '', key: '\udcff/ä' }],
    ['#space?in=/a/&at=12', { view: 'space', in: '/a/', at: '12' }],
    ['#keys?at=12&only=1', { view: 'keys', in: '', at: '12', isOnlyChanged: true }],
  ])('%s', (text, address) => {
    expect(parseRoute(text)).toEqual(address)
    expect(formatRoute(address)).toBe(text)
  })

  test('that makes no sense shows all keys', () => {
    expect(parseRoute('#nothing?%&in')).toEqual({ view: 'keys', in: '' })
  })
})

describe('the command that shows the same', () => {
  const cluster = { command: 'tsctl --context prod', from: undefined }
  const keys = { view: 'keys', in: '' } as const
  test.each<[string, ViewLocation]>([
    ['ls -l', keys],
    ['ls -l /app', { ...keys, in: '/app/' }],
    ['get /app/mode', { ...keys, in: '/app/', key: '/app/mode' }],
    ["get '/app/it'\\''s'", { ...keys, key: "/app/it's" }],
    ['diff /app/mode --from 12', { ...keys, key: '/app/mode', at: '12' }],
    ['diff a --from 3 --to 7', { ...keys, key: 'a', from: '3', to: '7' }],
    ["find /app --text 'a b'", { ...keys, in: '/app/', find: 'a b' }],
    ['du /app', { ...keys, view: 'space', in: '/app/' }],
    ['auth who-can write /a', { ...keys, view: 'access', who: '/a', may: 'write' }],
  ])('%s', (words, looking) => {
    expect(equivalentCommand(looking, cluster)).toBe(`tsctl --context prod ${words}`)
  })

  test('of a file', () => {
    const file = { command: 'tsctl', from: 'backup.db' }
    expect(equivalentCommand({ ...keys, at: '9' }, file)).toBe('tsctl ls -l --from backup.db@9')
    const key = { ...keys, key: 'a', at: '9' }
    expect(equivalentCommand(key, file)).toBe('tsctl get a --snapshot backup.db --rev 9')
  })
})

test('what would be invisible, or turn the text around, is seen', () => {
  expect(escapeInvisible('a\u202eb\u200bc\x1b[31m')).toBe('a\\u202eb\\u200bc\\x1b[31m')
  expect(escapeInvisible('\udcff 😀 <b>ä</b>')).toBe('\\xff 😀 <b>ä</b>')
})

test.each([
  [999, '999 B'],
  [1000, '1.0 kB'],
  [12_345, '12 kB'],
  [2.14e9, '2.1 GB'],
])('%i bytes are %s', (bytes, text) => {
  expect(formatSize(bytes)).toBe(text)
})

test('areas are as large as what they stand for, and fill the room without touching', () => {
  const sizes = [60, 25, 10, 3, 1, 1]
  const placed = layOutTreemap(sizes, (one) => one, { width: 400, height: 300 })
  expect(placed.map(([one]) => one)).toEqual(sizes)
  for (const [one, { x, y, width, height }] of placed) {
    expect(width * height).toBeCloseTo(one * 1200, 5)
    expect(x >= 0 && y >= 0 && x + width <= 400.001 && y + height <= 300.001).toBe(true)
    const others = placed.filter(([, other]) => other.x !== x || other.y !== y)
    for (const [, other] of others) {
      const [across, down] = [
        Math.min(x + width, other.x + other.width),
        Math.min(y + height, other.y + other.height),
      ]
      const isApart = across - Math.max(x, other.x) < 0.001 || down - Math.max(y, other.y) < 0.001
      expect(isApart).toBe(true)
    }
  }
})

describe('JSON on one line', () => {
  const long = '{"id":12345678901234567890,"z":[],"a":{"x, y":"[1,2]"},"b":[1.50,null]}'
  const laid = `{
  "id": 12345678901234567890,
  "z": [],
  "a": {
    "x, y": "[1,2]"
  },
  "b": [
    1.50,
    null
  ]
}`

  test('is laid out to be edited, and goes back as it was, to the last digit', () => {
    const found = indentForEditing(long)
    expect(found?.text).toBe(laid)
    expect(found?.toStored(laid)).toBe(long)
    const spaced = '{"a": 1, "b": [2, 3]}'
    expect(indentForEditing(spaced)?.toStored(indentForEditing(spaced)?.text ?? '')).toBe(spaced)
  })

  test('stays as it is typed when it is none, or has a layout of its own', () => {
    expect(indentForEditing(long)?.toStored('{"a":')).toBe('{"a":')
    expect([laid, 'text', '12', '{"a":1}\n'].map(indentForEditing)).toEqual([
      ...[undefined, undefined, undefined, undefined],
    ])
  })
})

test('lines that took the place of others stand beside them, and say what differs', () => {
  const lines = [
    ...['{', ' a', ' b', ' c', ' d'].map((text) => ({ mark: ' ' as const, text })),
    { mark: '-' as const, text: ' burst: 400,' },
    { mark: '+' as const, text: ' burst: 1200,' },
    { mark: '+' as const, text: ' queue: 64' },
    { mark: ' ' as const, text: '}' },
  ]
  expect(toDiffLines(lines).filter((line) => line?.pairedLine)).toEqual([])
  const found = toDiffLines([...lines.slice(0, 7), ...lines.slice(8)])
  expect(found.map((line) => line && line.mark + line.text)).toEqual([
    ...[undefined, '  b', '  c', '  d', '- burst: 400,', '+ burst: 1200,', ' }'],
  ])
  const [before, after] = [found[4], found[5]]
  expect([before?.pairedLine, after?.pairedLine]).toEqual([after, before])
  expect([before, after].map((line) => line?.text.slice(...(line.changedRange ?? [])))).toEqual([
    ...['400', '1200'],
  ])
  expect(toSideBySide(found)[4]).toEqual([before, after])
  // What has not changed is there to be read.
  expect(toDiffLines(lines.slice(0, 5)).map((line) => line?.text)).toEqual([
    ...['{', ' a', ' b', ' c', ' d'],
  ])
})
