// Tests reading export files with many keys: a read starts near the requested range, and both
// formats (JSON lines and YAML) return what was written.
import { truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { formatYaml } from '../../../../src/cli/output/formats/yaml.js'
import {
  createExportSource,
  type ExportSource,
} from '../../../../src/data/keyspace/export/export-source.js'
import { openExport, openExportText } from '../../../../src/data/keyspace/export/open-export.js'
import { PipedText } from '../../../../src/data/keyspace/export/piped-text.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'

/** A file must be longer than the chunks of 256 KiB in which it is read. */
const count = repetitions({ always: 3000, all: 4000 })
const keyOf = (at: number): string => `k/${String(at).padStart(5, '0')}`
/** Some values span several lines in YAML and resemble the structure around them. */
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
  'YAML that another program has reformatted': `# saved\n---\n${yaml
    .replace(items, items.replace(/^(?=.)/gm, '  '))
    .replace('keys:', 'keys: # all')}`,
  'JSON lines with a BOM and CRLF': `\ufeff${lines.replaceAll('\n', '\r\n')}`,
}

const dir = suiteDir()

async function openContent(content: string): Promise<ExportSource> {
  const file = path.join(dir, 'export')
  await writeFile(file, content)
  const found = await openExport(file, { files, mayLackFiles: false })
  if (found === undefined) throw new Error('it is no export')
  return found
}

/** The chunks have a size that no read is aligned with. */
function openPiped(content: Buffer): Promise<ExportSource | undefined> {
  const chunks = Array.from({ length: Math.ceil(content.length / 999) }, (_, at) =>
    content.subarray(at * 999, (at + 1) * 999),
  )
  return openExportText(new PipedText('x', Readable.from(chunks)))
}

const readRange = async (source: ExportSource, from: string, end: string): Promise<string[][]> => {
  const range = { key: Buffer.from(from), range_end: Buffer.from(end) }
  const found: string[][] = []
  for await (const kvs of source.keyValues(range, { detail: 'values' })) {
    found.push(...kvs.map(({ key, value }) => [`${key}`, `${value}`]))
  }
  return found
}

describe.each(Object.keys(texts))('%s', (kind) => {
  test('returns any range of keys', async () => {
    const source = await openContent(texts[kind] ?? '')
    expect([source.keyCount, await source.revision()]).toEqual([count, 9])
    const position = fc.integer({ min: -1, max: count })
    await fc.assert(
      fc.asyncProperty(position, fc.nat({ max: 700 }), async (from, size) => {
        const inRange = rows.slice(Math.max(0, from), Math.max(0, from + size))
        const start = from < 0 ? '\0' : keyOf(from)
        const end = from + size >= count ? '\0' : keyOf(from + size)
        const expected = end === '\0' ? rows.slice(Math.max(0, from)) : inRange
        const found =
          size === 0 ? await readRange(source, start, '') : await readRange(source, start, end)
        const one = rows.filter((row) => row.key === start)
        expect(found).toEqual((size === 0 ? one : expected).map(({ key, value }) => [key, value]))
      }),
      { numRuns: repetitions({ always: 3, all: 15 }), seed: 14 },
    )
    await source.close()
  })
})

test('a file that is truncated while it is open causes an error instead of missing keys', async () => {
  const source = await openContent(lines)
  await truncate(path.join(dir, 'export'), lines.length - 5000)
  await expect(readRange(source, '\0', '\0')).rejects.toThrow('was changed while it was read')
  await source.close()
})

test.each([
  ['a value without quotes', yaml.replace(/value: "?1{20}"?\n/, 'value: 5432\n'), /quotes missing/],
  ['a duplicate field', yaml.replace('\n  value', '\n  key: x\n  value'), /line 8: .*unique/],
  ['bytes of another code page', lines.replace('"1111', '"\xe4'), /line 3: the line is not UTF-8/],
])('rejects %s and reports its line', async (_what, content, message) => {
  const encoding = content.includes('\xe4') ? 'latin1' : 'utf8'
  await expect(openPiped(Buffer.from(content, encoding))).rejects.toThrow(message)
})

test('counts the keys of many ranges in one pass', async () => {
  const source = await openPiped(Buffer.from(lines))
  if (source === undefined) throw new Error('it is no export')
  let passCount = 0
  const { name, directory, close } = source
  const counting = createExportSource({
    name,
    directory,
    close,
    keyCount: count,
    revision: 9,
    ttls: new Map(),
    keyValues(range, options) {
      passCount++
      return source.keyValues(range, options)
    },
  })
  const position = fc.nat({ max: count })
  const span = fc.tuple(position, fc.option(position, { nil: undefined }))
  await fc.assert(
    fc.asyncProperty(fc.array(span, { minLength: 1, maxLength: 40 }), async (spans) => {
      const ranges = spans.map(([from, to]) => ({
        key: Buffer.from(keyOf(from)),
        range_end: Buffer.from(to === undefined ? '' : keyOf(to)),
      }))
      const counts = spans.map(([from, to = Math.min(from + 1, count)]) => Math.max(0, to - from))
      passCount = 0
      expect(await counting.countKeys(ranges)).toEqual(counts)
      expect(passCount).toBe(1)
    }),
    { numRuns: repetitions({ always: 3, all: 15 }), seed: 14 },
  )
  expect(await counting.countKeys([{ key: openEnd, range_end: openEnd }])).toEqual([count])
})

test.each([
  ['a key', lines.replace(/\n.*\n/, '\n'), `it has ${count - 1} keys instead of ${count};`],
  ['the last line', lines.replace(/.*\n$/, ''), 'its last line is missing;'],
  [
    'the count of the last line',
    lines.replace(/:\d+}\n$/, ':7}\n'),
    `it has ${count} keys, but its last line says 7;`,
  ],
])('an export that lacks %s is reported as incomplete', async (_what, content, message) => {
  await expect(openPiped(Buffer.from(content))).rejects.toThrow(`x is not complete: ${message}`)
})
