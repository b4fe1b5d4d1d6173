// Tests the limit on the nesting of YAML. The line of the error shows where parsing has stopped.
import { expect, test } from 'vitest'
import { detectSyntax } from '../../../src/cli/commands/edit/value-syntax.js'
import { parseYaml } from '../../../src/data/documents/yaml.js'
import { lastLine, run } from '../../support/cli/run.js'

const nestedBlocks = (depth: number): string =>
  `${Array.from({ length: depth }, (_, level) => `${' '.repeat(level)}a:`).join('\n')} 1\n`

test.each([
  ['blocks', nestedBlocks],
  ['brackets', (depth: number) => `${'{a: '.repeat(depth)}1${'}'.repeat(depth)}`],
  ['pairs in lists', (depth: number) => `${'[a: '.repeat(depth / 2)}1${']'.repeat(depth / 2)}`],
])('%s may have 500 levels', (_kind, nest) => {
  expect(() => parseYaml(nest(500))).not.toThrow()
  for (const depth of [502, 1000, 1004])
    expect(() => parseYaml(nest(depth))).toThrow('nesting exceeds 500 levels')
})

/** It opens one level on each line. The library would also object that none of them is closed. */
const deepValue = '[\n    '.repeat(100_000)

test.each([
  ['settings', `a: ${deepValue}`, 502],
  ['settings with a closing quote on its own line', `b: 'x\n\n'\na: ${deepValue}`, 505],
  ['an export', `tsctlExport: 1\ncount: 1\nkeys:\n- key: a\n  value: ${deepValue}\nend: 1\n`, 505],
])('import stops parsing %s at the limit', async (_kind, stdin, line) => {
  expect(lastLine(await run(['import', '-'], { stdin }))).toBe(
    `Error: standard input, line ${line}: nesting exceeds 500 levels`,
  )
})

test('edit treats a value that is nested too deeply as plain text', async () => {
  expect(await detectSyntax(Buffer.from(nestedBlocks(500)))).toMatchObject({ name: 'YAML' })
  expect(await detectSyntax(Buffer.from(nestedBlocks(510)))).toBeUndefined()
})
