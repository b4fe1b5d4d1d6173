// These tests replay the recordings of etcdctl on a build in which every module of src/cli/advice/
// is empty. They show that advice changes neither standard output nor an exit code.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { bundleCli, cliGroups, replacedImport } from '../../packaging/cli-bundle.mjs'
import { root } from '../../packaging/options.mjs'
import { ignoreStalls } from '../support/clocks/stalls.js'
import { tsctlNamed } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

ignoreStalls()

// The build must lie in the checkout, so that it finds the packages that are not bundled.
mkdirSync(path.join(root, '.cache'), { recursive: true })
const dir = mkdtempSync(path.join(root, '.cache', 'without-advice-'))
afterAll(() => rmSync(dir, { recursive: true }))

const chunks = await bundleCli({
  input: { main: 'src/cli/main.ts' },
  plugins: [
    replacedImport({
      name: 'stub',
      filter: /\.\.?\/advice\//,
      importer: /cli.(?!commands.export)/,
      source: 'module.exports = {}',
    }),
  ],
  output: {
    dir,
    format: 'cjs',
    entryFileNames: '[name].cjs',
    chunkFileNames: '[name]-[hash].cjs',
    dynamicImportInCjs: false,
    codeSplitting: { groups: cliGroups() },
  },
})
const launcher = path.join(dir, 'start.cjs')
writeFileSync(launcher, "require('./main.cjs').runProcess({})")
const { main } = createRequire(launcher)('./main.cjs')

test('the build has nothing from src/cli/advice/', () => {
  const files = chunks.flatMap(({ moduleIds }) => moduleIds.map((id) => path.relative(root, id)))
  const hasFileIn = (folder: string) => files.some((it) => it.startsWith(path.normalize(folder)))
  expect([hasFileIn('src/cli/runtime/'), hasFileIn('src/cli/advice/')]).toEqual([true, false])
})

describeGolden(tsctlNamed('etcdctl', { main, argv: [process.execPath, launcher] }), 'bundled')
