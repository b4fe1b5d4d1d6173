// Bundles the CLI with rolldown, for Node and for the single executable. The code is split into a
// chunk at every `import()`, so that a command evaluates only the chunks that it uses.
//
// The other bundles are made by esbuild. It cannot split CommonJS, and has no way to group modules.
import { createRequire } from 'node:module'
import path from 'node:path'
import { build } from 'rolldown'
import { buildConstants, root } from './options.mjs'
import { embeddedPage } from './page.mjs'

/**
 * Nearly every command loads these modules and their static imports, so they share one chunk. By
 * default there is a chunk for each distinct set of importers, which would make fifty of them.
 */
const commonModules = [
  'src/cli/main.ts',
  'src/connection/connect.ts',
  'src/cli/output/formats/simple.ts',
  // Many commands load these small modules, and each separate file takes as long as 10 kB of code.
  'src/cli/command-line/flags/decode-flags.ts',
  'src/cli/command-line/flags/range-flags.ts',
  'src/cli/runtime/cluster/single-cluster.ts',
  'src/cli/command-line/flags/source-flag.ts',
  'src/cli/runtime/terminal/may-ask.ts',
  'src/cli/output/changes/load-comparer.ts',
  'src/cli/output/selection/select-rows.ts',
  'src/cli/output/terminal.ts',
  'src/connection/watch/workarounds/merge-guard.ts',
  'src/protocol/etcd/range-summary.ts',
  'src/protocol/etcd/version-numbers.ts',
]

/** A chunk that holds `modules` and those of their static imports that no earlier group has. */
function chunkGroup(name, modules) {
  const files = modules.map((file) => path.join(root, file))
  return { name, test: (id) => files.includes(path.normalize(id)) }
}

/**
 * Returns the groups of the full CLI: the common chunk, which also has the modules in
 * `moreModules`, and chunks for modules that short commands always load together.
 */
export function cliGroups(moreModules = []) {
  const { name, test } = chunkGroup('common', [...commonModules, ...moreModules])
  return [
    { name, test: (id) => test(id) || id.startsWith(lazyPrefix) },
    ...['auth', 'cluster', 'lease', 'maintenance'].map((service) =>
      chunkGroup(`${service}-codecs`, [`src/connection/codecs/${service}.ts`]),
    ),
    chunkGroup('cells', [
      'src/cli/output/columns/result-columns.ts',
      'src/cli/output/tables/table-cells.ts',
    ]),
    chunkGroup('rows', ['src/cli/output/row-list.ts']),
    chunkGroup('watch-checks', [
      'src/connection/watch/live/watch-checkpoint.ts',
      'src/connection/watch/restore/watch-history.ts',
      'src/connection/watch/live/watch-position.ts',
    ]),
    chunkGroup('location', ['src/cli/runtime/sources/location.ts']),
  ]
}

/** Returns the groups of the fast path, which is bundled apart from the full CLI. */
export const fastPathGroups = (entryPoint) => [
  chunkGroup('start', [entryPoint]),
  chunkGroup('single-call', ['src/cli/fast-path/run.ts']),
  chunkGroup('context-flags', [
    'src/cli/runtime/contexts/file.ts',
    'src/cli/fast-path/context-flags.ts',
  ]),
]

/**
 * Writes the chunks for the entry points in `input`, and returns them. `output` has rolldown's
 * output options.
 */
export async function bundleCli({ input, plugins = [], define = {}, output }) {
  const result = await build({
    cwd: root,
    input,
    platform: 'node',
    // The user installs these packages.
    external: ['etcd3', 'vitest'],
    // Only the ES modules of the AWS SDK let the bundler leave out unused operations.
    resolve: { mainFields: ['module', 'main'] },
    transform: { target: 'node20', define: { ...buildConstants, ...define } },
    // Without this, a chunk that imports gen/rpc.ts would load the codecs of every service.
    treeshake: { moduleSideEffects: [{ test: /[\\/]etcd[\\/]gen[\\/]/, sideEffects: false }] },
    preserveEntrySignatures: 'allow-extension',
    plugins: [...plugins, lazyBuiltins, withoutUnusedModules, asciiWidth, lazyWidth, embeddedPage],
    onLog(level, log, report) {
      report(level === 'warn' ? 'error' : level, log)
    },
    // Some modules are imported both lazily and statically, by different commands.
    checks: { ineffectiveDynamicImport: false, pluginTimings: false },
    output: {
      // Node reads ASCII as a one-byte string, without decoding it.
      charset: 'ascii',
      comments: false,
      // Functions and classes keep their names, because people read them in stack traces. Only
      // private methods lose theirs, which the minifier has no option to prevent.
      minify: {
        compress: { keepNames: { function: true, class: true } },
        mangle: { keepNames: true },
        codegen: { asciiOnly: true },
      },
      ...output,
    },
  })
  return result.output
}

/**
 * Returns a plugin that replaces the imports that match `filter` with the given source text. If
 * `importer` is set, only the imports in matching files are replaced.
 */
export function replacedImport({ name, filter, importer = /./, source }) {
  const id = `\0${name}`
  return {
    name,
    resolveId: { filter: { id: filter }, handler: (_, from) => (importer.test(from) ? id : null) },
    load: { filter: { id: new RegExp(`^${id}$`) }, handler: () => source },
  }
}

/**
 * The built-in modules that are loaded when one of their exports is first used. A short command
 * imports several that it never uses, and each takes up to 2 ms. A module that a library calls or
 * extends, such as `events`, cannot be listed.
 */
const lazyBuiltinNames = [
  ...['buffer', 'child_process', 'crypto', 'dns/promises', 'fs', 'fs/promises', 'https?', 'net'],
  ...['os', 'path', 'stream', 'stream/promises', 'tls', 'tty', 'url', 'util', 'v8'],
  ...['worker_threads', 'zlib'],
]

const lazyPrefix = '\0lazy:'

const lazyBuiltins = {
  name: 'lazy-builtins',
  resolveId: {
    filter: { id: new RegExp(`^(node:)?(${lazyBuiltinNames.join('|')})$`) },
    handler(id, importer, { kind }) {
      // An `import()` is lazy already, and the proxy has no named exports.
      const isDirect = importer.startsWith(lazyPrefix) || kind === 'dynamic-import'
      return isDirect ? { id, external: true } : lazyPrefix + id.replace('node:', '')
    },
  },
  load: {
    filter: { id: new RegExp(`^${lazyPrefix}`) },
    // The proxy is the prototype, because an importer copies the own properties of the module. An
    // export becomes an own property of that copy, so only its first use is slow.
    handler: (id) => `function get(_, name, importer) {
        if (name === '__esModule') return undefined
        const value = require('node:${id.slice(lazyPrefix.length)}')[name]
        Object.defineProperty(importer, name, { value, configurable: true })
        return value
      }
      module.exports = Object.create(new Proxy({}, { get }))`,
  },
}

const resolveFrom = (importer, id) => createRequire(importer).resolve(id)
const tableStringWidth = resolveFrom(resolveFrom(import.meta.url, 'cli-table3'), 'string-width')

/**
 * cli-table3 measures every cell with its own version of string-width, which first compiles a large
 * expression for emoji. Printable ASCII is as wide as it is long.
 */
const asciiWidth = replacedImport({
  name: 'ascii-width',
  filter: /^string-width$/,
  importer: /cli-table3.src.utils\.js$/,
  source: `module.exports = (text) =>
    /^[ -~]*$/.test(text) ? text.length : require(${JSON.stringify(tableStringWidth)})(text)`,
})

/**
 * Tables are drawn synchronously, so they cannot import string-width when they meet the first text
 * that needs it. `require()` makes the bundler defer the evaluation of the library instead.
 */
const lazyWidth = replacedImport({
  name: 'lazy-width',
  filter: /^string-width$/,
  importer: /text-width\.ts$/,
  source: `export default (text) =>
    require(${JSON.stringify(resolveFrom(import.meta.url, 'string-width'))}).default(text)`,
})

const binaryEncoding = 'node_modules/@bufbuild/protobuf/dist/esm/wire/binary-encoding.js'

/** Leaves out modules that packages import and tsctl never runs. */
const withoutUnusedModules = [
  // The RPC clients of etcd3 need `./util` only for streams, which use our own transport.
  replacedImport({
    name: 'etcd3-util',
    filter: /^\.\/util$/,
    importer: /etcd3.lib.rpc\.js$/,
    source: 'module.exports = {}',
  }),
  // commander holds the declarations, but tsctl formats its own help and suggestions.
  replacedImport({
    name: 'commander-help',
    filter: /^\.\/(lib\/)?(help\.js|suggestSimilar)$/,
    importer: /commander.(index|lib.command)\.js$/,
    source: 'module.exports = {}',
  }),
  // The generated codecs use only the binary encoding; the package's entry point adds 20 KB.
  {
    name: 'protobuf-wire',
    resolveId: {
      filter: { id: /^@bufbuild\/protobuf\/wire$/ },
      handler() {
        return this.resolve(path.join(root, binaryEncoding))
      },
    },
  },
]
