// Tests the mapping of keys to file names: every key round-trips, and every name is valid on all
// operating systems.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  disambiguateName,
  fileNamesToKey,
  isIgnoredName,
  keyToFileNames,
} from '../../../../src/data/keyspace/export/file-names.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { anyCharacter } from '../../../support/values/generated-text.js'

const separator = Buffer.from('/')
const level = { keyPrefix: Buffer.from('app/'), separator }

test.each([
  ['db/host', 'db/host'],
  ['', '%empty'],
  ['a//b/', 'a/%empty/b/%empty'],
  ['.env', '%2Eenv'],
  ['draft~', 'draft%7E'],
  ['a.', 'a%2E'],
  ['a:b*c', 'a%3Ab%2Ac'],
  ['100%', '100%25'],
  ['nul.txt', '%6Eul.txt'],
  ['CONIN$', '%43ONIN$'],
  ['com¹ .x', '%63om¹ .x'],
  ['longna~1', 'longna%7E1'],
  [`${'a'.repeat(276)}con`, `${'a'.repeat(138)}%more/${'a'.repeat(138)}%more/%63on`],
  ['grün', 'grün'],
  ['Größe/Ä', 'Grö%C3%9Fe/%C3%84'],
  ['a\u0308', 'a%CC%88'],
  ['%value', '%25value'],
])('the key %s maps to the path %s', (key, names) => {
  expect(keyToFileNames(Buffer.from(key), separator).join('/')).toBe(names)
})

test('the key that equals the directory prefix has a reserved file name', () => {
  expect(keyToFileNames(undefined, separator)).toEqual(['%value'])
  expect(fileNamesToKey(['%value'], level)).toEqual(Buffer.from('app'))
  expect(fileNamesToKey(['a', '%value'], level)).toEqual(Buffer.from('app/a'))
  expect(fileNamesToKey(['%value'], { ...level, keyPrefix: Buffer.alloc(0) })).toBeUndefined()
})

const part = fc.oneof(
  fc.string({ maxLength: 8, unit: anyCharacter }).map((text) => Buffer.from(text)),
  fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
  fc.constantFrom('', '.', '~', 'con', 'COM1.x', '%', '%41', '%more', 'A', 'a'.repeat(700)),
)
const anyKey = fc
  .array(part, { minLength: 1, maxLength: 4 })
  .map((parts) => Buffer.concat(parts.flatMap((one) => [separator, Buffer.from(one)]).slice(1)))

test('every key round-trips, even on a file system that decomposes Unicode (NFD)', () => {
  fc.assert(
    fc.property(anyKey, (key) => {
      const names = keyToFileNames(key, separator)
      const fullKey = Buffer.concat([level.keyPrefix, key])
      expect(fileNamesToKey(names, level)).toEqual(fullKey)
      expect(
        fileNamesToKey(
          names.map((one) => one.normalize('NFD')),
          level,
        ),
      ).toEqual(fullKey)
      for (const name of names) {
        expect(name).toMatch(/^[^/<>:"\\|?*\p{Cc}]*[^/<>:"\\|?*\p{Cc}. ~]$/u)
        expect(isIgnoredName(name)).toBe(false)
        expect(Buffer.byteLength(name)).toBeLessThanOrEqual(143)
      }
    }),
    { seed: 14, numRuns: repetitions({ always: 150, all: 500 }) },
  )
})

describe('a name that differs from another only in case', () => {
  test.each([
    ['app', 'App', '%61pp'],
    ['aPP', 'aPp', 'aP%50'],
    ['%2Ea', '%2EA', '%2E%61'],
  ])('%s next to %s is escaped as %s', (name, other, expected) => {
    expect(disambiguateName(name, other)).toEqual([expected])
    expect(fileNamesToKey([expected], level)).toEqual(fileNamesToKey([name], level))
  })

  test.each(['a'.repeat(143), `${'a'.repeat(138)}%more`])(
    'is split if it gets too long',
    (name) => {
      const names = disambiguateName(name, `A${name.slice(1)}`)
      expect(Math.max(...names.map(({ length }) => length))).toBe(143)
      expect(fileNamesToKey([...names, 'x'], level)).toEqual(fileNamesToKey([name, 'x'], level))
    },
  )
})
