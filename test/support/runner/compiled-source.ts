// This vitest plugin makes tests import the source as native JavaScript modules. vitest's own
// module runner transforms every file, and turns each use of an import into a getter call, which
// slows the simulations and the in-process servers.
//
// When vitest starts, esbuild compiles the changed files of src/ one by one into .compiled/. Watch
// mode does not use this plugin.

import { mkdirSync, readdirSync, renameSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { build, type OutputFile } from 'esbuild'
import type { Plugin } from 'vitest/config'

const root = path.join(import.meta.dirname, '../../..')
const sourceDir = path.join(root, 'src')
const compiledDir = path.join(root, '.compiled')

/** A change of one of these files can change the output for every source file. */
const settingsFiles = [
  'package-lock.json',
  'tsconfig.json',
  'src/cli/ui/web/tsconfig.json',
  'test/support/runner/compiled-source.ts',
]

/** Unlike the modification time, this time is also new if an older file is moved into place. */
const changedAtMs = (file: string): number => statSync(file).ctimeMs

/** Covers file systems that round times, and clocks that the kernel reads only once a tick. */
const timeMarginMs = 2000

function listChangedSources(): string[] {
  const settingsMs = Math.max(...settingsFiles.map((file) => changedAtMs(path.join(root, file))))
  return readdirSync(sourceDir, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .filter((name) => {
      const output = path.join(compiledDir, name.replace(/\.tsx?$/, '.js'))
      const compiledAtMs = statSync(output, { throwIfNoEntry: false })?.mtimeMs ?? 0
      return compiledAtMs <= Math.max(settingsMs, changedAtMs(path.join(sourceDir, name)))
    })
    .map((name) => path.join(sourceDir, name))
}

/** Another run in this checkout may be importing the file, so it is never truncated. */
function writeOutput({ path: file, contents }: OutputFile, compiledAt: Date): void {
  const temporary = `${file}.${process.pid}`
  mkdirSync(path.dirname(file), { recursive: true })
  writeFileSync(temporary, contents)
  utimesSync(temporary, compiledAt, compiledAt)
  renameSync(temporary, file)
}

export const compiledSource: Plugin = {
  name: 'compiled-source',
  enforce: 'pre',
  async config() {
    // The outputs get the time of the start, so that an edit during the compilation is newer.
    const compiledAt = new Date(Date.now() - timeMarginMs)
    const { outputFiles } = await build({
      entryPoints: listChangedSources(),
      outbase: sourceDir,
      outdir: compiledDir,
      format: 'esm',
      target: 'node20',
      sourcemap: true,
      write: false,
    })
    for (const file of outputFiles) writeOutput(file, compiledAt)
    return { test: { server: { deps: { external: [/\/\.compiled\//] } } } }
  },
  resolveId(specifier, importer) {
    if (importer === undefined || !specifier.startsWith('.')) return undefined
    const file = path.resolve(path.dirname(importer), specifier)
    if (!file.startsWith(sourceDir + path.sep)) return undefined
    return path.join(compiledDir, path.relative(sourceDir, file))
  },
}
