// Reads the examples of a page of the manual, and compares their output with the page.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { expectGolden } from '../support/runner/golden.js'
import { findExamples, replaceTranscripts } from './examples.js'
import { maskVariableParts } from './transcript.js'

const root = path.join(import.meta.dirname, '../..')

/** The pages whose examples also use a second cluster, `prod`, in the order in which they run. */
export const pagesWithProd = [
  'docs/guides/restore-keys.md',
  'docs/guides/recipes.md',
  'docs/guides/cluster-maintenance.md',
]

const textOf = (page: string): string => readFileSync(path.join(root, page), 'utf8')

export const inputsOf = (page: string): (readonly string[])[] =>
  findExamples(textOf(page)).map(({ input }) => input)

export function compareOrUpdate(page: string, printed: readonly string[]): void {
  const documented = findExamples(textOf(page)).map(({ shown }) => shown)
  const setupOutput = printed.filter((_, index) => documented[index] === undefined)
  expect(setupOutput.join(''), `the set-up of ${page}`).not.toMatch(/^Error: /m)
  const actual = documented.map((shown, index) => shown && printed[index])
  const masked = (text: string | undefined) => text && maskVariableParts(text)
  expect(printed, `the outputs of the examples of ${page}`).toHaveLength(documented.length)
  // An example that differs only in its variable parts, such as IDs, keeps its recorded text.
  const changed = actual.map((text, index) =>
    masked(text) === masked(documented[index]) ? undefined : text,
  )
  expectGolden(replaceTranscripts(textOf(page), changed), path.join(root, page))
}
