// key-lines.ts: a line of JSON for each key, as `get -w jsonl` prints them and scripts write them:
//
//     {"key":"app/a","value":"1"}
//     {"key":"app/b","valueBase64":"/w=="}
//
// Unlike an export, nothing says that all of them are there, and they come in any order. There may
// be millions, so the lines are read again each time, and never kept.

import { bytesOf, objectOf } from '../../../data/keyspace/export-file.js'
import { type Exported, exported, sideOf } from '../../../data/keyspace/exported.js'
import type { OpenText } from '../../../data/keyspace/open-export.js'
import { batchMax, newPair } from '../../../data/keyspace/pairs.js'
import { linesFrom, type Text } from '../../../data/keyspace/text-lines.js'
import { UsageError } from '../../framework/context.js'
import { readJson } from './json.js'
import { SeenKeys } from './seen-keys.js'
import type { Entry } from './written.js'

/** Undefined: it is something else. @throws SourceError, UsageError naming the line */
export async function keyLines(text: OpenText): Promise<Exported | undefined> {
  if (!(await isKeyLines(text))) return undefined
  const { name } = text
  const count = await checkedCount(text)
  return exported({
    ...{ name, level: { prefix: Buffer.alloc(0), separator: Buffer.from('/') }, revision: 0 },
    ...{ count, ttls: new Map(), close: () => text.close() },
    async *pairs(range) {
      for await (const entries of entriesIn(text)) {
        yield entries.filter(({ key }) => sideOf(key, range) === 0).map(newPair)
      }
    },
  })
}

/** An answer of `get -w json`, which is a single line, however long. */
const isOther = /^\ufeff?\s*([^\s{]|\{\s*"header")/

/** By the first line: an object of its own, with a key and a value. */
async function isKeyLines(text: Text): Promise<boolean> {
  const start = Buffer.alloc(64)
  await text.read(start, 0)
  if (isOther.test(start.toString())) return false
  for await (const { lines } of linesFrom(text)) {
    const first = lines.find((line) => line.trim() !== '')
    if (first === undefined) continue
    try {
      const row = objectOf(first, { name: text.name, line: 1 })
      return 'key' in row && ('value' in row || 'valueBase64' in row)
    } catch {
      return false
    }
  }
  return false
}

async function* entriesIn(text: Text): AsyncGenerator<Entry[], void, undefined> {
  const { name } = text
  for await (const { lines, line: first } of linesFrom(text)) {
    let entries: Entry[] = []
    for (const [at, one] of lines.entries()) {
      if (one.trim() === '') continue
      const line = first + at
      const row = objectOf(one, { name, line })
      const fail = (what: string) => new UsageError(`${name}, line ${line}: ${what}`, 1)
      const key = bytesOf(row, 'key') ?? numberIn(one, 'key')
      const value = bytesOf(row, 'value') ?? numberIn(one, 'value')
      if (key === undefined || key.length === 0) throw fail('there is no key')
      if (value === undefined) throw fail('the value is not text; was it written with --decode?')
      entries.push({ key, value, line })
      if (entries.length < batchMax) continue
      yield entries
      entries = []
    }
    if (entries.length > 0) yield entries
  }
}

/** Programs leave the quotes out around 5432 and true. What counts is what they wrote. */
function numberIn(line: string, field: string): Buffer | undefined {
  const row = readJson(line)
  const found = row.kind === 'names' ? row.values.get(field) : undefined
  const isWritten = found?.kind === 'text' && found.text !== 'null'
  return isWritten ? Buffer.from(found.text) : undefined
}

/** Reads all of it once, so that a broken line is refused before anything is done. */
async function checkedCount(text: Text): Promise<number> {
  const seen = new SeenKeys()
  const suspects = new Set<string>()
  let count = 0
  for await (const entries of entriesIn(text)) {
    for (const { key } of entries) if (seen.add(key)) suspects.add(key.toString('latin1'))
    count += entries.length
    if (suspects.size < suspectsMax) continue
    await refuseTwice(text, suspects)
    suspects.clear()
  }
  if (suspects.size > 0) await refuseTwice(text, suspects)
  return count
}

/** In memory at a time. */
const suspectsMax = 50_000

async function refuseTwice(text: Text, suspects: ReadonlySet<string>): Promise<void> {
  const lines = new Map<string, number>()
  for await (const entries of entriesIn(text)) {
    for (const { key, line } of entries) {
      const name = key.toString('latin1')
      if (!suspects.has(name)) continue
      const first = lines.get(name)
      if (first !== undefined) {
        const problem = `${key} is there twice, first in line ${first}`
        throw new UsageError(`${text.name}, line ${line}: ${problem}`, 1)
      }
      lines.set(name, line)
    }
  }
}
