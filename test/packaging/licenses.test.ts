// This test checks that the package includes the license of every library that the README lists as
// bundled.
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const root = path.join(import.meta.dirname, '../..')

test('every bundled library ships with its license and copyright notice', async () => {
  const program = path.join(root, 'packaging/licenses.mjs')
  const { stdout } = await promisify(execFile)(process.execPath, [program])
  const [, ...licenses] = stdout.split(/^(?=\S+ \d\S*: \S)/m)
  const licensedLibraries = licenses.map((text) => text.replace(/ .*/s, ''))
  const readme = await readFile(path.join(root, 'README.md'), 'utf8')
  const libraries = [...readme.matchAll(/^\| \[(\S+)\]\(https:\S+\) \|/gm)].map(([, name]) => name)
  expect(libraries).toContain('yaml')
  expect(licensedLibraries).toEqual(expect.arrayContaining(libraries))
  expect(licenses.filter((text) => !/copyright/i.test(text))).toEqual([])
})
