// Tests the rule that tells a dump from settings, with every combination of a key-value's fields.

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { InputError } from '../../../../src/data/documents/file-text.js'
import { openInput } from '../../../../src/data/keyspace/import/open-input.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'

const keyValueFields = ['key', 'create_revision', 'mod_revision', 'version', 'value', 'lease']
const fieldSets = [...keyValueFields, 'owner'].reduce<string[][]>(
  (sets, field) => sets.flatMap((set) => [set, [...set, field]]),
  [[]],
)

const shapes = {
  'one line': ([item]) => JSON.stringify(item),
  'two lines': (items) => items.map((it) => JSON.stringify(it)).join('\n'),
  'an array': (items) => JSON.stringify(items),
  '{kvs}': (kvs) => JSON.stringify({ kvs }),
}
const origins = ['standard input', 'a .json file', '--format json'] as const

interface Cell {
  readonly shape: keyof typeof shapes
  readonly origin: (typeof origins)[number]
  readonly fields: readonly string[]
  readonly isBase64: boolean
}

/** 'keys' are the real keys, and 'literal keys' have the text of `key` and `value` as it is. */
type Outcome = 'keys' | 'literal keys' | 'settings' | 'refused'

/** The first row whose condition holds gives the outcome of a cell. */
function expectedOutcome({ shape, origin, fields, isBase64 }: Cell): Outcome {
  const has = (...names: string[]) => names.every((name) => fields.includes(name))
  const hasRevision = has('key', 'mod_revision') || has('key', 'create_revision')
  const hasAllMetadata = has('key', 'create_revision', 'mod_revision', 'version')
  const hasFormat = origin === '--format json'
  const isPair = has('key', 'value')
  const asLines = isBase64 ? 'refused' : 'literal keys'
  const rows: Record<Cell['shape'], [boolean, Outcome][]> = {
    'one line': [
      [hasRevision && isPair, 'keys'],
      [hasFormat, 'settings'],
      [hasAllMetadata || (hasRevision && isBase64 && !has('owner')), 'refused'],
      [isPair && (origin === 'standard input' || fields.length === 2), asLines],
      [true, 'settings'],
    ],
    'two lines': [
      [hasRevision && isPair, 'keys'],
      [isPair && !hasFormat, asLines],
      [true, 'refused'],
    ],
    'an array': [[true, 'refused']],
    '{kvs}': [
      [hasRevision && isBase64, 'keys'],
      [isPair, 'refused'],
      [hasAllMetadata && !hasFormat, 'refused'],
      [true, 'settings'],
    ],
  }
  return rows[shape].find(([holds]) => holds)[1]
}

const pairs = [
  ['/app/mode', 'saved'],
  ['/app/port', '80'],
]

function createItems({ shape, fields, isBase64 }: Cell): Record<string, unknown>[] {
  const others = { create_revision: 2, mod_revision: 4, version: 3, lease: 7, owner: 'me' }
  return pairs.slice(0, shape === 'one line' ? 1 : 2).map((pair) => {
    const [key, value] = isBase64 ? pair.map((text) => btoa(text)) : pair
    const item = { key, value, ...others }
    return Object.fromEntries(fields.map((field) => [field, item[field]]))
  })
}

function expectedKeys(cell: Cell): object | 'refused' {
  const items = createItems(cell)
  switch (expectedOutcome(cell)) {
    case 'keys':
      return Object.fromEntries(
        items.map((item, index) => [pairs[index][0], 'value' in item ? pairs[index][1] : '']),
      )
    case 'literal keys':
      return Object.fromEntries(items.map(({ key, value }) => [key, value]))
    case 'settings':
      if (cell.shape === '{kvs}') return { kvs: JSON.stringify(items) }
      return Object.fromEntries(Object.entries(items[0]).map(([name, it]) => [name, `${it}`]))
    case 'refused':
      return 'refused'
  }
}

const dir = suiteDir()

async function readKeys(cell: Cell): Promise<object | 'refused'> {
  const text = `${shapes[cell.shape](createItems(cell))}\n`
  const file = cell.origin === 'a .json file' ? path.join(dir, 'input.json') : '-'
  if (file !== '-') await writeFile(file, text)
  try {
    const { source } = await openInput(
      { files: systemFiles, input: { allChunks: () => Readable.from([Buffer.from(text)]) } },
      {
        file,
        format: cell.origin === '--format json' ? 'json' : undefined,
        toPrefix: undefined,
        separator: Buffer.from('/'),
        acceptsPlainFolder: false,
        isWholeState: false,
      },
    )
    const keys = {}
    for await (const kvs of source.keyValues(prefixRange(Buffer.alloc(0)), { detail: 'values' }))
      for (const { key, value } of kvs) keys[`${key}`] = `${value}`
    await source.close()
    return keys
  } catch (error) {
    if (error instanceof InputError) return 'refused'
    throw error
  }
}

test.each(Object.keys(shapes).flatMap((shape) => origins.map((origin) => [shape, origin])))(
  'every combination of fields, as %s from %s',
  async (shape: Cell['shape'], origin: Cell['origin']) => {
    for (const fields of fieldSets) {
      for (const isBase64 of [true, false]) {
        const cell = { shape, origin, fields, isBase64 }
        expect(await readKeys(cell), JSON.stringify(cell)).toEqual(expectedKeys(cell))
      }
    }
  },
)
