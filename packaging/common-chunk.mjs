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

const awsSdk = /node_modules[\\/]@(aws-sdk|smithy)[\\/]/

export const commonChunk = {
  name: 'common-chunk',
  setup(context) {
    const root = context.initialOptions.absWorkingDir
    const withCommon = (file) => ({
      path: path.relative(root, file).replaceAll(path.sep, '/'),
      namespace: 'with-common',
    })
    context.onResolve({ filter: /^\./ }, ({ path: id, kind, importer, resolveDir }) => {
      const isTarget = kind === 'dynamic-import' || kind === 'entry-point'
      if (!isTarget || importer.includes('node_modules') || fastPath.test(importer + id))
        return undefined
      return withCommon(path.join(resolveDir, id))
    })
    // The AWS SDK has its own `import()` targets, which share built-in modules with our code.
    context.onResolve({ filter: /^(\.|@aws-sdk|@smithy)/ }, async ({ path: id, ...args }) => {
      if (args.kind !== 'dynamic-import' || !awsSdk.test(args.importer)) return undefined
      const options = { kind: 'import-statement', resolveDir: args.resolveDir }
      return withCommon((await context.resolve(id, options)).path)
    })
    context.onLoad({ filter: /.*/, namespace: 'with-common' }, ({ path: source }) => {
      const imports = commonModules.map((name) => `import './${name}'\n`).join('')
      return { contents: `${imports}export * from './${source}'`, resolveDir: root }
    })
  },
}
