// These tests check that every export, field, method and option of a released version still exists.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { currentTypeGraph, missingNames, type TypeGraph } from './public-types.js'
import { releases } from './releases.js'

const recorded = releases
  .map(({ name, folder }) => ({ name, file: path.join(folder, 'types.json') }))
  .filter(({ file }) => existsSync(file))

let current: TypeGraph
beforeAll(() => {
  current = currentTypeGraph()
})

test.each(recorded)('the public types of $name keep all their names', ({ file }) => {
  expect(missingNames(JSON.parse(readFileSync(file, 'utf8')), current)).toEqual([])
})

test('every entry point of the package is inspected', () => {
  const manifest = readFileSync(path.join(import.meta.dirname, '../../package.json'), 'utf8')
  const entries = Object.keys(JSON.parse(manifest).exports).filter((key) => !key.endsWith('.json'))
  expect(Object.keys(current[0] ?? {})).toHaveLength(entries.length)
})

test('a renamed option is reported with its path, and a new one is not', () => {
  const released = [{ '.connect': 1 }, { '(0)': 2 }, { '.user': 3, '.tls': 3 }, {}]
  const renamed = [{ '.connect': 1 }, { '(0)': 2 }, { '.login': 3, '.tls': 3 }, {}]
  expect(missingNames(released, renamed)).toEqual(['.connect(0).user'])
})
