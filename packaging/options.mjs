// The esbuild options and plugins that the bundles for Node and for the single executable share.
import path from 'node:path'

export const root = path.join(import.meta.dirname, '..')

/**
 * Whitespace and comments are removed, because V8 parses a whole bundle when it rejects the code
 * cache. Identifiers stay, because people read them in stack traces.
 */
export const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node20',
  // Only the ES modules of the AWS SDK let esbuild leave out unused operations.
  mainFields: ['module', 'main'],
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
  logLevel: 'warning',
}

/** In these bundles, a module that is only loaded by `import()` is evaluated at that `import()`. */
export const commonJs = { ...common, format: 'cjs', supported: { 'dynamic-import': false } }

/**
 * Loads each of the named built-in modules when one of its exports is first used, instead of when
 * it is imported. A short command imports several that it never uses, and each takes up to 2 ms.
 */
export const lazyBuiltins = (names) => ({
  name: 'lazy-builtins',
  setup(context) {
    const filter = new RegExp(`^(node:)?(${names.join('|')})$`)
    // An `import()` is lazy already, and a chunk made from the proxy would have no named exports.
    context.onResolve({ filter }, ({ path: id, namespace, kind }) =>
      namespace === 'lazy' || kind === 'dynamic-import'
        ? { path: id, external: true }
        : { path: id, namespace: 'lazy' },
    )
    // The proxy is the prototype, because esbuild copies the own properties of an imported module.
    // An export becomes an own property of the importer's copy, so only its first use is slow.
    context.onLoad({ filter: /.*/, namespace: 'lazy' }, ({ path: id }) => ({
      contents: `function get(_, name, importer) {
          if (name === '__esModule') return undefined
          const value = require('${id}')[name]
          Object.defineProperty(importer, name, { value, configurable: true })
          return value
        }
        module.exports = Object.create(new Proxy({}, { get }))`,
    }))
  },
})

/** Leaves out modules that packages import and tsctl never runs. */
export const withoutUnusedModules = {
  name: 'without-unused-modules',
  setup(context) {
    // The RPC clients of etcd3 need `./util` only for streams, which use our own transport.
    context.onResolve({ filter: /^\.\/util$/ }, ({ importer }) => {
      return /etcd3.lib.rpc\.js$/.test(importer) ? { path: 'util', namespace: 'empty' } : undefined
    })
    context.onLoad({ filter: /.*/, namespace: 'empty' }, () => ({ contents: '' }))
    // The generated codecs use only the binary encoding; the package's entry point adds 20 KB.
    context.onResolve({ filter: /^@bufbuild\/protobuf\/wire$/ }, async () => {
      const wire = await context.resolve('./binary-encoding.js', {
        kind: 'import-statement',
        resolveDir: path.join(root, 'node_modules/@bufbuild/protobuf/dist/esm/wire'),
      })
      return { ...wire, sideEffects: false }
    })
  },
}
