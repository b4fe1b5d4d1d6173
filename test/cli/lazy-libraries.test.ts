// These tests inspect the import graph. A command that writes to a pipe must not load the terminal
// rendering libraries, and the fast path must not load commander.
import path from 'node:path'
import { build } from 'esbuild'
import { expect, test } from 'vitest'

const { metafile } = await build({
  absWorkingDir: path.join(import.meta.dirname, '../..'),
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

/** Returns the files and packages that are evaluated when `files` are imported. */
function staticImports(files: readonly string[]): string[] {
  const reachable = new Set(files)
  for (const file of reachable) {
    for (const { path: imported, kind } of metafile.inputs[file]?.imports ?? []) {
      if (kind !== 'dynamic-import') reachable.add(imported)
    }
  }
  return [...reachable]
}

/** string-width is not listed, because the bundle defers it. `test/packaging/` checks that. */
const drawingLibraries = (files: readonly string[]): string[] =>
  staticImports(files).filter((name) => /^(chalk|ora|cli-table3)$/.test(name))

test('no command except browse imports a rendering library statically', () => {
  const commands = filesMatching(/^src\/cli\/commands\/(?!browse)[^/]+$/)
  expect(commands.length).toBeGreaterThan(30)
  expect(
    drawingLibraries(['src/cli/main.ts', 'src/cli/output/formats/simple.ts', ...commands]),
  ).toEqual([])
})

test('the table format statically imports only cli-table3', () => {
  expect(drawingLibraries(['src/cli/output/formats/table.ts'])).toEqual(['cli-table3'])
})

test('the fast path does not import commander', () => {
  expect(staticImports(['src/cli/main.ts'])).toContain('commander')
  expect(staticImports(filesMatching(/^src\/cli\/fast-path\//))).not.toContain('commander')
})
