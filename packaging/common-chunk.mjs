// An esbuild plugin that keeps the modules which nearly every command loads in one chunk.
//
// esbuild makes a chunk for each distinct set of `import()` targets that reach a module. That
// spreads these modules over about fifty chunks, and loading them takes a tenth of a short
// command's time. If every target also imports all of them, they have the same set and share a
// chunk.
import path from 'node:path'

/** These modules and their static imports form the common chunk. */
const commonModules = [
  'src/cli/main.ts',
  'src/connection/connect.ts',
  'src/connection/codecs.ts',
  'src/cli/output/format.ts',
  'src/cli/output/simple.ts',
]

/** The fast path, and the executable's entry point that runs it, must not load the common chunk. */
const fastPath = /[\\/]fast-path[\\/]|[\\/]executable\.ts$/

export const commonChunk = {
  name: 'common-chunk',
  setup(context) {
    const root = context.initialOptions.absWorkingDir
    context.onResolve({ filter: /^\./ }, ({ path: id, kind, importer, resolveDir }) => {
      const isTarget = kind === 'dynamic-import' || kind === 'entry-point'
      if (!isTarget || importer.includes('node_modules') || fastPath.test(importer + id))
        return undefined
      const source = path.relative(root, path.join(resolveDir, id)).replaceAll(path.sep, '/')
      return { path: source, namespace: 'with-common' }
    })
    context.onLoad({ filter: /.*/, namespace: 'with-common' }, ({ path: source }) => {
      const imports = commonModules.map((name) => `import './${name}'\n`).join('')
      return { contents: `${imports}export * from './${source}'`, resolveDir: root }
    })
  },
}
