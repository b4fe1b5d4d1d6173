// entry-points.mjs: what programs import from the package. A door is one line in the table below
// and one entry in the exports of package.json; its types are made by declarations.mjs.
//
//   index.ts     ──►  dist/index.js   for import     dist/types/index.d.mts
//                     dist/index.cjs  for require()  dist/types/index.d.ts
//
// A door that imports another one loads that file instead of taking in its code, so that classes
// and running servers are there once, however a program comes to them.
//
// Lines are short: when a program does not catch an error, Node prints the line that threw it.
import path from 'node:path'
import { build } from 'esbuild'
import { root } from './options.mjs'

/** Source by name. `importOnly`: require() of it could not work. */
export const entryPoints = {
  index: { source: 'src/sdk/index.ts' },
  client: { source: 'src/sdk/client/client.ts' },
  library: { source: 'src/sdk/test-server/library.ts' },
  vitest: { source: 'src/sdk/test-server/vitest.ts', importOnly: true },
  jest: { source: 'src/sdk/test-server/jest.ts' },
  'node-test': { source: 'src/sdk/test-server/node-test.ts' },
}

/** Runs the server of the library in a thread of its own; both forms of the library load it. */
const worker = 'src/sdk/test-server/worker.ts'

/** Packages that the user has to have: a client for the library, the test runner of a test. */
export const peerDependenciesExternal = {
  name: 'users-packages',
  setup(context) {
    context.onResolve({ filter: /^(etcd3|vitest)$/ }, ({ path: name }) => {
      return { path: name, external: true }
    })
  },
}

const otherEntryPointsExternal = (extension) => ({
  name: 'other-entry-points-external',
  setup(context) {
    context.onResolve({ filter: /^\..*\.js$/ }, ({ path: id, resolveDir }) => {
      const source = path.relative(root, path.join(resolveDir, id)).replace(/\.js$/, '.ts')
      const name = Object.keys(entryPoints).find((key) => entryPoints[key].source === source)
      return name && { path: `./${name}.${extension}`, external: true }
    })
  },
})

/** Builds all doors into `outdir`. `esm` and `cjs` are the options of esbuild for either form. */
export async function buildEntryPoints({ outdir, esm, cjs }) {
  const buildOne = (name, source, [extension, options]) =>
    build({
      ...options,
      lineLimit: 120,
      entryPoints: [source],
      outfile: path.join(outdir, `${name}.${extension}`),
      plugins: [peerDependenciesExternal, otherEntryPointsExternal(extension)],
    })
  const builds = Object.entries(entryPoints).flatMap(([name, { source, importOnly }]) => [
    buildOne(name, source, ['js', esm]),
    ...(importOnly ? [] : [buildOne(name, source, ['cjs', cjs])]),
  ])
  await Promise.all([...builds, buildOne('worker', worker, ['js', esm])])
}
