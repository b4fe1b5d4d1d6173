// This module bundles the CLI for the single executable, with Bun's versions of some modules.
import fs from 'node:fs'
import path from 'node:path'
import { transform } from 'esbuild'
import { bundleCli, cliGroups, fastPathGroups, replacedImport } from './cli-bundle.mjs'
import { root } from './options.mjs'

const v8Replacement = `export const getHeapStatistics = () => {
  const allowedBytes = process.constrainedMemory() || Infinity
  const limitBytes = Math.min(require('node:os').totalmem(), allowedBytes)
  return { heap_size_limit: limitBytes, used_heap_size: 0 }
}
export const getHeapSpaceStatistics = () => []`

/** The rolldown plugins that substitute bun-specific versions of some modules. */
const bunVariants = [
  // commander's `Command` extends EventEmitter only for its own parser, which tsctl does not run,
  // and bun has no limit on the listeners of a signal.
  replacedImport({
    name: 'unused-events',
    filter: /^node:events$/,
    importer: /(commander.lib.command\.js|runtime.command-run\.ts)$/,
    source: `export class EventEmitter { on() { return this } }
      export function setMaxListeners() {}`,
  }),
  replacedImport({ name: 'process', filter: /^node:process$/, source: 'module.exports = process' }),
  // bun has no heap limit and reports ten times the current usage as one, so use the machine's
  // memory instead.
  replacedImport({ name: 'v8', filter: /^node:v8$/, source: v8Replacement }),
  // A file `x-bun.ts` replaces the file `x.ts` beside it.
  {
    name: 'bun-files',
    load: {
      filter: { id: /\.ts$/ },
      handler(file) {
        const variant = `${path.basename(file, '.ts')}-bun`
        const hasVariant = fs.existsSync(path.join(path.dirname(file), `${variant}.ts`))
        return hasVariant ? `export * from './${variant}.js'` : null
      },
    },
  },
]

/** The bundle of the entry point imports the bundle of the full CLI as a separate file. */
const separateFullCli = {
  name: 'separate-full-cli',
  resolveId: {
    filter: { id: /^\.\/executable-cli\.js$/ },
    handler: () => ({ id: './executable-cli.mjs', external: true }),
  },
}

/** Returns the WebAssembly module of the checksum in base64. Its source file has no imports. */
async function assembleCrcModule() {
  const source = fs.readFileSync(path.join(root, 'src/storage/crc32c-wasm.ts'))
  const { code } = await transform(source, { loader: 'ts' })
  const { moduleBytes } = await import(`data:text/javascript,${encodeURIComponent(code)}`)
  return Buffer.from(moduleBytes()).toString('base64')
}

/**
 * Writes the bundles to `dir`, and returns the file that starts the program. Each entry point is
 * bundled alone, so that the fast path has only the functions it calls.
 * @type {(dir: string) => Promise<string>}
 */
export async function bundleExecutable(dir) {
  const define = {
    'import.meta.url': '"file:///tsctl"',
    BUILT_CRC_MODULE: JSON.stringify(await assembleCrcModule()),
  }
  const bundleEntryPoint = (name, { plugins = [], codeSplitting }) =>
    bundleCli({
      input: `src/cli/${name}.ts`,
      plugins: [...plugins, ...bunVariants],
      define,
      output: {
        dir,
        format: 'esm',
        entryFileNames: '[name].mjs',
        chunkFileNames: '[name]-[hash].mjs',
        polyfillRequire: false,
        postBanner: 'const require = import.meta.require;',
        codeSplitting,
      },
    })
  await bundleEntryPoint('executable', {
    plugins: [separateFullCli],
    codeSplitting: { groups: fastPathGroups('src/cli/executable.ts') },
  })
  await bundleEntryPoint('executable-cli', {
    codeSplitting: { groups: cliGroups(['src/cli/executable-cli.ts']) },
  })
  return path.join(dir, 'executable.mjs')
}
