// A command that writes to a pipe does not pay for the libraries that draw on a terminal, and the
// fast path does not pay for commander.
import path from 'node:path'
import { build } from 'esbuild'
import { expect, test } from 'vitest'

const { metafile } = await build({
  absWorkingDir: path.join(import.meta.dirname, '../../..'),
  entryPoints: ['src/cli/main.ts', 'src/cli/fast-path/start.ts'],
  outdir: 'unused',
  bundle: true,
  write: false,
  metafile: true,
  packages: 'external',
  platform: 'node',
  format: 'esm',
  logLevel: 'silent',
})

const filesMatching = (pattern: RegExp): string[] =>
  Object.keys(metafile.inputs).filter((file) => pattern.test(file))

/** The files and packages that are evaluated when these files are imported. */
function staticImports(files: readonly string[]): string[] {
  const found = new Set(files)
  for (const file of found) {
    for (const { path: imported, kind } of metafile.inputs[file]?.imports ?? []) {
      if (kind !== 'dynamic-import') found.add(imported)
    }
  }
  return [...found]
}

const drawingLibraries = (files: readonly string[]): string[] =>
  staticImports(files).filter((name) => /^(chalk|ora|cli-table3|string-width)$/.test(name))

test('no command but browse imports a drawing library statically', () => {
  const commands = filesMatching(/^src\/cli\/commands\/(?!browse)[^/]+$/)
  expect(commands.length).toBeGreaterThan(30)
  expect(drawingLibraries(['src/cli/main.ts', 'src/cli/output/simple.ts', ...commands])).toEqual([])
})

test('a table for a pipe needs only cli-table3', () => {
  expect(drawingLibraries(['src/cli/output/table.ts'])).toEqual(['cli-table3'])
})

test('the fast path does not import commander', () => {
  expect(staticImports(['src/cli/main.ts'])).toContain('commander')
  expect(staticImports(filesMatching(/^src\/cli\/fast-path\//))).not.toContain('commander')
})
