// This vitest plugin makes tests import the source as native JavaScript modules. vitest's own
// module runner transforms every file, and turns each use of an import into a getter call, which
// slows the simulations and the in-process servers.
//
// esbuild compiles src/ file by file into .compiled/ when vitest starts. Watch mode does not use
// this plugin.

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { build, type OutputFile } from 'esbuild'
import type { Plugin } from 'vitest/config'

const root = path.join(import.meta.dirname, '../../..')
const sourceDir = path.join(root, 'src')
const compiledDir = path.join(root, '.compiled')

/** Another run in this checkout may be importing the file, so it is never truncated. */
function writeIfChanged({ path: file, contents }: OutputFile): void {
  if (existsSync(file) && readFileSync(file).equals(contents)) return
  mkdirSync(path.dirname(file), { recursive: true })
  writeFileSync(`${file}.${process.pid}`, contents)
  renameSync(`${file}.${process.pid}`, file)
}

export const compiledSource: Plugin = {
  name: 'compiled-source',
  enforce: 'pre',
  async config() {
    const { outputFiles } = await build({
      entryPoints: readdirSync(sourceDir, { recursive: true, encoding: 'utf8' })
        .filter((name) => /\.tsx?$/.test(name))
        .map((name) => path.join(sourceDir, name)),
      outdir: compiledDir,
      format: 'esm',
      target: 'node20',
      sourcemap: true,
      write: false,
    })
    for (const file of outputFiles) writeIfChanged(file)
    return { test: { server: { deps: { external: [/\/\.compiled\//] } } } }
  },
  resolveId(specifier, importer) {
    if (importer === undefined || !specifier.startsWith('.')) return undefined
    const file = path.resolve(path.dirname(importer), specifier)
    if (!file.startsWith(sourceDir + path.sep)) return undefined
    return path.join(compiledDir, path.relative(sourceDir, file))
  },
}
