// Tests listing the path segments under a prefix and their usage. The results are compared with
// naive splitting of each key, and must need few reads.
import { createHash } from 'node:crypto'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { KeyDirectory } from '../../../../src/data/keyspace/key-directory.js'
import { measureDirectory } from '../../../../src/data/keyspace/listing/directory-usage.js'
import { listDirectory } from '../../../../src/data/keyspace/listing/list-directory.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { type ListedKeys, listedKeys } from '../listed-keys.js'

const levelAt = (prefix: string, separator = '/'): KeyDirectory => ({
  prefix: Buffer.from(prefix),
  separator: Buffer.from(separator),
})

async function names(
  keys: readonly string[],
  level: KeyDirectory,
  depthMax = 1,
): Promise<string[]> {
  const all: string[] = []
  for await (const batch of listDirectory(listedKeys(keys), level, { depthMax })) {
    all.push(...batch.map(({ path }) => path.toString('latin1')))
  }
  return all
}

const keys = [
  '/app',
  '/app-x',
  '/app/db/host',
  '/app/db/port',
  '/app/log',
  '/application',
  'b',
  'c/d',
]

describe('listing path segments', () => {
  test.each([
    ['', ['/app', '/app-x', '/app/', '/application', 'b', 'c/']],
    ['/', ['app', 'app-x', 'app/', 'application']],
    ['/app', ['db/', 'log']],
    ['/app/', ['db/', 'log']],
    ['/app/db/host', []],
    ['c', ['d']],
    ['none', []],
  ])('below %j', async (prefix, expected) => {
    expect(await names(keys, levelAt(prefix))).toEqual(expected)
  })

  test('to a depth of several levels', async () => {
    const expected = ['app', 'app-x', 'app/', 'app/db/', 'app/db/host', 'app/db/port', 'app/log']
    expect(await names(keys, levelAt('/'), 3)).toEqual([...expected, 'application'])
    expect(await names(keys, levelAt('/'), 2)).toEqual(
      [...expected, 'application'].filter(
        (name) => !name.startsWith('app/db/') || name === 'app/db/',
      ),
    )
  })

  test('with a custom separator, including a multi-character one', async () => {
    expect(await names(['a:b:c', 'a:d'], levelAt('a', ':'))).toEqual(['b:', 'd'])
    expect(await names(['a::b::c', 'a:d'], levelAt('', '::'))).toEqual(['a:d', 'a::'].sort())
  })

  test('that begin with the separator or consist only of it', async () => {
    expect(await names(['/a//b/c', '/a//b/d', '/a/'], levelAt('/a'))).toEqual(['', '/b/'])
  })
})

const name = fc.constantFrom('a', 'ab', 'a-', '', '\u00ff', '0')
const key = fc
  .array(name, { minLength: 1, maxLength: 4 })
  .map((parts) => parts.join('/'))
  .filter((one) => !/^$|\/$/.test(one))

test('random keys give the same names and counts as splitting each key', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.uniqueArray(key, { maxLength: 300 }),
      fc.integer({ min: 1, max: 3 }),
      async (all, depthMax) => {
        const counts = new Map<string, number>()
        for (const one of [...all].sort()) {
          let path = ''
          for (let depth = 0; depth < depthMax && path !== one; depth++) {
            const end = one.indexOf('/', one[path.length] === '/' ? path.length + 1 : path.length)
            const isLast = end < 0
            path = isLast ? one : one.slice(0, end + 1)
            counts.set(path, (counts.get(path) ?? 0) + 1)
            if (isLast) break
          }
        }
        const level = levelAt('')
        expect(await names(all, level, depthMax)).toEqual([...counts.keys()])
        const usage = await measureDirectory(listedKeys(all), level, { depthMax })
        expect(
          new Map(usage.entries.map((one) => [one.path.toString('latin1'), one.keyCount])),
        ).toEqual(counts)
        expect(usage.total.keyCount).toBe(all.length)
      },
    ),
    { numRuns: repetitions({ always: 15, all: 200 }) },
  )
})

/** Names with very different numbers of keys under them, so that the listing skips over some. */
const unevenName = fc.record({
  name: fc.oneof(
    fc.constantFrom('a', 'a-', 'pods', 'podtemplates', '', '\u00ff', '\u00ff\u00ff', '\u0000'),
    fc.nat(120).map((number) => `name${String(number).padStart(2, '0')}`),
    fc.nat(30).map(String),
    fc.string({ unit: fc.constantFrom('0', '9', 'a', 'z', '\u0000', '\u00ff'), maxLength: 4 }),
  ),
  keyCount: fc.constantFrom(0, 1, 3, 40, 150, 1100),
})

test('querying many ranges at once finds the same names as reading all keys', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(unevenName, { maxLength: 25 }),
      fc.constantFrom('/', '::', '0', 'a'),
      fc.constantFrom('', 'p', '\u00ff'),
      fc.integer({ min: 1, max: 2 }),
      async (levels, separator, prefix, depthMax) => {
        const start = prefix === '' ? '' : prefix + separator
        const all = levels.flatMap(({ name, keyCount }) => [
          ...(keyCount % 2 === 0 ? [`${start}${name}`] : []),
          ...Array.from({ length: keyCount }, (_, at) => `${start}${name}${separator}${at}`),
        ])
        const unique = [...new Set(all)].filter((one) => one !== '')
        const level: KeyDirectory = {
          prefix: Buffer.from(prefix, 'latin1'),
          separator: Buffer.from(separator),
        }
        const listNames = async (source: ListedKeys): Promise<string[]> => {
          const names: string[] = []
          for await (const batch of listDirectory(source, level, { depthMax })) {
            for (const { path, depth } of batch) names.push(`${depth} ${path.toString('latin1')}`)
          }
          return names
        }
        const expected = new Set<string>()
        for (const one of [...unique].sort()) {
          for (const name of await listNames(listedKeys([one]))) expected.add(name)
        }
        expect(await listNames(listedKeys(unique, { isFar: true }))).toEqual([...expected])
        expect(await listNames(listedKeys(unique))).toEqual([...expected])
      },
    ),
    { numRuns: repetitions({ always: 15, all: 200 }) },
  )
})

const numbered = (count: number, width: number): string[] =>
  Array.from({ length: count }, (_, at) => String(at).padStart(width, '0'))

const hash = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 12)

const kinds =
  'configmaps deployments endpoints events ingresses jobs leases minions namespaces pods'

test.each([
  ['numbers', numbered(50, 2).map((one) => `name${one}`), 2],
  ['numbers without zeros', numbered(50, 0), 4],
  ['words', kinds.split(' '), 4],
  ['many names', numbered(300, 3), 8],
  ['names with a common prefix', numbered(200, 0).map((one) => `tenant-${hash(one)}`), 22],
])('%s: a remote source needs few calls, which overlap little', async (_what, names, callsMax) => {
  const source = listedKeys(
    names.flatMap((name) => numbered(1000, 3).map((key) => `/${name}/${key}`)),
    { isFar: true },
  )
  const actual: string[] = []
  for await (const batch of listDirectory(source, levelAt('/'), { depthMax: 1 })) {
    actual.push(...batch.map(({ path }) => path.toString()))
  }
  expect(actual).toEqual(names.map((name) => `${name}/`).sort())
  expect(source.calls).toBeLessThanOrEqual(callsMax)
  expect(source.pairsCounted).toBeLessThan(7 * names.length * 1000)
  expect(source.pairsRead).toBeLessThan(1000 + names.length * 40)
})

test('a remote source is read sequentially if its names have a hundred keys each', async () => {
  const keys = numbered(500, 0).flatMap((name) => numbered(100, 2).map((key) => `/${name}/${key}`))
  const source = listedKeys(keys, { isFar: true })
  const actual = []
  for await (const batch of listDirectory(source, levelAt('/'), { depthMax: 1 }))
    actual.push(...batch)
  expect([actual.length, source.pairsRead]).toEqual([500, keys.length])
})

test('a name with many keys costs one read, and names with few keys share reads', async () => {
  const large = Array.from({ length: 20 * 3000 }, (_, at) => `/${at % 20}/${at}`)
  const source = listedKeys(large)
  const actual = []
  for await (const batch of listDirectory(source, levelAt('/'), { depthMax: 1 }))
    actual.push(...batch)
  expect(actual).toHaveLength(20)
  expect(source.calls).toBeLessThanOrEqual(21)
  expect(source.pairsRead).toBeLessThanOrEqual(21 * 64)

  const small = listedKeys(Array.from({ length: 9000 }, (_, at) => `/${at >> 1}/${at}`))
  for await (const batch of listDirectory(small, levelAt('/'), { depthMax: 1 }))
    actual.push(...batch)
  expect(actual).toHaveLength(20 + 4500)
  expect(small.calls).toBeLessThan(15)
})

test('only the largest names are kept if there are too many', async () => {
  const source = listedKeys(['a/1', 'a/2', 'b', 'c/1', 'c/2', 'c/3', 'd', 'e', 'f'])
  const usage = await measureDirectory(source, levelAt(''), { depthMax: 1, entriesMax: 2 })
  expect(usage.entries.map(({ path }) => path.toString())).toEqual(['c/', 'a/'])
  expect(usage.total.keyCount).toBe(9)
})
