// These tests cover the pure functions of the web UI: URL fragments, the equivalent CLI command,
// the escaping of user text, the treemap layout, JSON formatting and diffs.
import { describe, expect, test } from 'vitest'
import { humanSize } from '../../../../src/cli/output/text/numbers.js'
import {
  equivalentCommand,
  type ViewLocation,
} from '../../../../src/cli/ui/model/equivalent-command.js'
import { escapeInvisible } from '../../../../src/cli/ui/model/format.js'
import { toDiffLines, toSideBySide } from '../../../../src/cli/ui/model/history/diff-lines.js'
import { formatRevisionAge } from '../../../../src/cli/ui/model/history/revision-times.js'
import { formatRoute, parseRoute, type Route } from '../../../../src/cli/ui/web/route.js'
import { layOutTreemap } from '../../../../src/cli/ui/web/treemap.js'
import { indentForEditing } from '../../../../src/data/values/json-layout.js'

describe('a URL fragment', () => {
  test.each<[string, Route]>([
    ['#keys', { view: 'keys', in: '' }],
    ['#keys?in=/app/&key=/app/mode', { view: 'keys', in: '/app/', key: '/app/mode' }],
    ['#keys?key=a%26b%3Dc%20%23', { view: 'keys', in: '', key: 'a&b=c #' }],
    ['#keys?key=%ff/%C3%A4', { view: 'keys', in: '', key: '\udcff/ä' }],
    ['#space?in=/a/&at=12', { view: 'space', in: '/a/', at: '12' }],
    ['#keys?at=12&only=1', { view: 'keys', in: '', at: '12', isOnlyChanged: true }],
  ])('round-trips: %s', (text, address) => {
    expect(parseRoute(text)).toEqual(address)
    expect(formatRoute(address)).toBe(text)
  })

  test('falls back to showing all keys if it is invalid', () => {
    expect(parseRoute('#nothing?%&in')).toEqual({ view: 'keys', in: '' })
  })
})

describe('the equivalent CLI command', () => {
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
    ['find --text a --deleted', { ...keys, in: '', find: 'a', matches: [{ mark: 'deleted' }] }],
    [
      'find --text a && tsctl --context prod find --text a --deleted',
      { ...keys, in: '', find: 'a', matches: [{}, { mark: 'deleted' }] },
    ],
    ['find /app --deleted -l', { ...keys, in: '/app/', showsDeleted: true }],
    ['du /app', { ...keys, view: 'space', in: '/app/' }],
    ['auth who-can write /a', { ...keys, view: 'access', who: '/a', may: 'write' }],
  ])('is `%s`', (expected, view) => {
    expect(equivalentCommand(view, cluster)).toBe(`tsctl --context prod ${expected}`)
  })

  test('names the file if the source is a snapshot', () => {
    const file = { command: 'tsctl', from: 'backup.db' }
    expect(equivalentCommand({ ...keys, at: '9' }, file)).toBe('tsctl ls -l --from backup.db@9')
    const key = { ...keys, key: 'a', at: '9' }
    expect(equivalentCommand(key, file)).toBe('tsctl get a --from backup.db@9')
  })
})

test('escapes invisible characters and bidirectional overrides', () => {
  expect(escapeInvisible('a\u202eb\u200bc\x1b[31m')).toBe('a\\u202eb\\u200bc\\x1b[31m')
  expect(escapeInvisible('\udcff 😀 <b>ä</b>')).toBe('\\xff 😀 <b>ä</b>')
})

test.each([
  [999, '999 B'],
  [1000, '1.0 kB'],
  [12_345, '12 kB'],
  [2.14e9, '2.1 GB'],
])('formats %i bytes as %s', (bytes, text) => {
  expect(humanSize(bytes)).toBe(text)
})

test('treemap rectangles are proportional to their sizes and fill the area without overlap', () => {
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

describe('single-line JSON', () => {
  const compact = '{"id":12345678901234567890,"z":[],"a":{"x, y":"[1,2]"},"b":[1.50,null]}'
  const pretty = `{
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

  test('is pretty-printed for editing and restored exactly, including large numbers', () => {
    const result = indentForEditing(compact)
    expect(result?.text).toBe(pretty)
    expect(result?.toStored(pretty)).toBe(compact)
    const spaced = '{"a": 1, "b": [2, 3]}'
    expect(indentForEditing(spaced)?.toStored(indentForEditing(spaced)?.text ?? '')).toBe(spaced)
  })

  test('is stored as typed if it is invalid, and is not reformatted if it has its own layout', () => {
    expect(indentForEditing(compact)?.toStored('{"a":')).toBe('{"a":')
    expect([pretty, 'text', '12'].map(indentForEditing)).toEqual([undefined, undefined, undefined])
  })
})

test('pairs replaced lines with their replacements and highlights the difference', () => {
  const lines = [
    ...['{', ' a', ' b', ' c', ' d'].map((text) => ({ mark: ' ' as const, text })),
    { mark: '-' as const, text: ' burst: 400,' },
    { mark: '+' as const, text: ' burst: 1200,' },
    { mark: '+' as const, text: ' queue: 64' },
    { mark: ' ' as const, text: '}' },
  ]
  expect(toDiffLines(lines).filter((line) => line?.pairedLine)).toEqual([])
  const result = toDiffLines([...lines.slice(0, 7), ...lines.slice(8)])
  expect(result.map((line) => line && line.mark + line.text)).toEqual([
    ...[undefined, '  b', '  c', '  d', '- burst: 400,', '+ burst: 1200,', ' }'],
  ])
  const [before, after] = [result[4], result[5]]
  expect([before?.pairedLine, after?.pairedLine]).toEqual([after, before])
  expect([before, after].map((line) => line?.text.slice(...(line.changedRange ?? [])))).toEqual([
    ...['400', '1200'],
  ])
  expect(toSideBySide(result)[4]).toEqual([before, after])
  // If nothing has changed, all lines are shown.
  expect(toDiffLines(lines.slice(0, 5)).map((line) => line?.text)).toEqual([
    ...['{', ' a', ' b', ' c', ' d'],
  ])
})

test('a change has no age if it may be from any time since the backup stopped', () => {
  const now = 600_000
  const observations = [
    { revision: 1, from: 0, to: 0 },
    { revision: 2, from: 1000, to: 1000 },
    { revision: 9, from: now, to: now },
  ]
  expect(formatRevisionAge(observations, 2, now)).toBe('10 min ago')
  expect(formatRevisionAge(observations, 5, now)).toBeUndefined()
})
