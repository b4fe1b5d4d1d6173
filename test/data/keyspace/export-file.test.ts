// Exports of many keys: whatever range is asked for, reading begins near it, and what was written
// in either format comes back.
import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { formatYaml } from '../../../src/cli/output/yaml.js'
import { openEnd } from '../../../src/connection/key-range.js'
import { createExportSource, type ExportSource } from '../../../src/data/keyspace/export-source.js'
import { openExport, openExportFromBuffer } from '../../../src/data/keyspace/open-export.js'
import { systemFiles as files } from '../../../src/platform/files.js'

const count = 4000
const keyOf = (at: number): string => `k/${String(at).padStart(5, '0')}`
/** Some take several lines in YAML, and look like what stands around them. */
const longValue = (at: number): string =>
  at % 7 === 0 ? `- key: ${at}\nkeys:\nend: 1\n` : `${at}`.repeat(20)

const header = { tsctlExport: 1, prefix: 'k', separator: '/', revision: 9, count }
const rows = Array.from({ length: count }, (_, at) => ({ key: keyOf(at), value: longValue(at) }))

const lines = [header, ...rows, { end: count }].map((row) => `${JSON.stringify(row)}\n`).join('')
const items = rows.map((row) => formatYaml([row])).join('')
const yaml = `${formatYaml(header)}keys:\n${items}${formatYaml({ end: count })}`
const texts: Readonly<Record<string, string>> = {
  lines,
  yaml,
  'YAML that a program has laid out anew': `# saved\n---\n${yaml
    .replace(items, items.replace(/^(?=.)/gm, '  '))
    .replace('keys:', 'keys: # all')}`,
  'lines from Windows': `\ufeff${lines.replaceAll('\n', '\r\n')}`,
}

let dir = ''
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'export-file-'))
})
afterAll(() => rm(dir, { recursive: true }))

async function opened(content: string): Promise<ExportSource> {
  const file = path.join(dir, 'export')
  await writeFile(file, content)
  const found = await openExport(file, { files, mayLackFiles: false })
  if (found === undefined) throw new Error('it is no export')
  return found
}

const allOf = async (source: ExportSource, from: string, end: string): Promise<string[][]> => {
  const range = { key: Buffer.from(from), range_end: Buffer.from(end) }
  const found: string[][] = []
  for await (const pairs of source.pairs(range, { detail: 'values' })) {
    found.push(...pairs.map(({ key, value }) => [`${key}`, `${value}`]))
  }
  return found
}

describe.each(Object.keys(texts))('%s', (kind) => {
  test('gives any range of keys', async () => {
    const source = await opened(texts[kind] ?? '')
    expect([source.count, await source.revision()]).toEqual([count, 9])
    const place = fc.integer({ min: -1, max: count })
    await fc.assert(
      fc.asyncProperty(place, fc.nat({ max: 700 }), async (from, size) => {
        const wanted = rows.slice(Math.max(0, from), Math.max(0, from + size))
        const start = from < 0 ? '\0' : keyOf(from)
        const end = from + size >= count ? '\0' : keyOf(from + size)
        const expected = end === '\0' ? rows.slice(Math.max(0, from)) : wanted
        const found = size === 0 ? await allOf(source, start, '') : await allOf(source, start, end)
        const one = rows.filter((row) => row.key === start)
        expect(found).toEqual((size === 0 ? one : expected).map(({ key, value }) => [key, value]))
      }),
      { numRuns: 15, seed: 14 },
    )
    await source.close()
  })
})

test('a file that becomes shorter meanwhile is an error, not fewer keys', async () => {
  const source = await opened(lines)
  await truncate(path.join(dir, 'export'), lines.length - 5000)
  await expect(allOf(source, '\0', '\0')).rejects.toThrow(/was changed while|not a JSON object/)
  await source.close()
})

test.each([
  ['a value without quotes', yaml.replace(/value: "?1{20}"?\n/, 'value: 5432\n'), /lack quotes/],
  [
    'a field that is there twice',
    yaml.replace('\n  value', '\n  key: x\n  value'),
    /line 8: .*unique/,
  ],
  ['bytes of another code page', lines.replace('"1111', '"\xe4'), /line 3: it is not UTF-8/],
])('%s is refused with its line', async (_what, content, why) => {
  const encoding = content.includes('\xe4') ? 'latin1' : 'utf8'
  await expect(openExportFromBuffer('x', Buffer.from(content, encoding))).rejects.toThrow(why)
})

test('the keys of any ranges are counted in one reading', async () => {
  const source = await openExportFromBuffer('x', Buffer.from(lines))
  if (source === undefined) throw new Error('it is no export')
  let readings = 0
  const { name, directory, close } = source
  const counting = createExportSource({
    name,
    directory,
    close,
    count,
    revision: 9,
    ttls: new Map(),
    pairs(range, options) {
      readings++
      return source.pairs(range, options)
    },
  })
  const place = fc.nat({ max: count })
  const span = fc.tuple(place, fc.option(place, { nil: undefined }))
  await fc.assert(
    fc.asyncProperty(fc.array(span, { minLength: 1, maxLength: 40 }), async (spans) => {
      const ranges = spans.map(([from, to]) => ({
        key: Buffer.from(keyOf(from)),
        range_end: Buffer.from(to === undefined ? '' : keyOf(to)),
      }))
      const counts = spans.map(([from, to = Math.min(from + 1, count)]) => Math.max(0, to - from))
      readings = 0
      expect(await counting.counts(ranges)).toEqual(counts)
      expect(readings).toBe(1)
    }),
    { numRuns: 15, seed: 14 },
  )
  expect(await counting.counts([{ key: openEnd, range_end: openEnd }])).toEqual([count])
})

test.each([
  ['a key', lines.replace(/\n.*\n/, '\n'), `it has ${count - 1} keys of ${count};`],
  ['the last line', lines.replace(/.*\n$/, ''), 'its last line is missing;'],
  [
    'the count of the last line',
    lines.replace(/:\d+}\n$/, ':7}\n'),
    `it has ${count} keys, and its last line counts 7;`,
  ],
])('an export that lacks %s is not complete', async (_what, content, why) => {
  await expect(openExportFromBuffer('x', Buffer.from(content))).rejects.toThrow(
    `x is not complete: ${why}`,
  )
})
