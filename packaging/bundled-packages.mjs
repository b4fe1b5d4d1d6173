// This module finds the third-party packages of which the bundles contain code. package.json cannot
// tell, because it lists them as development dependencies together with the tools.
import { build } from 'esbuild'
import { peerDependenciesExternal } from './entry-points.mjs'
import { common } from './options.mjs'

/** All bundled code is reachable from these files. */
const entryPoints = [
  ...[
    'src/cli/main.ts',
    'src/sdk/index.ts',
    'src/cli/commands/server.ts',
    'src/cli/ui/web/main.tsx',
  ],
  ...['worker', 'vitest', 'jest', 'node-test'].map((name) => `src/sdk/test-server/${name}.ts`),
]

/**
 * Returns the bundled files by the folder of their package, such as `node_modules/yaml`.
 * @returns {Promise<Map<string, string[]>>}
 */
export async function bundledPackages() {
  const folders = new Map()
  for (const file of await bundledFiles()) {
    // For nested packages, take the innermost one: node_modules/a/node_modules/@b/c/index.js.
    const folder = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(file)?.[1]
    if (folder !== undefined) folders.set(folder, [...(folders.get(folder) ?? []), file])
  }
  return folders
}

async function bundledFiles() {
  const { metafile } = await build({
    ...common,
    entryPoints,
    outdir: 'dist',
    plugins: [peerDependenciesExternal],
    format: 'esm',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    write: false,
    metafile: true,
  })
  const bundledInputs = Object.values(metafile.outputs).flatMap(({ inputs }) =>
    Object.entries(inputs),
  )
  const names = bundledInputs
    .filter(([, { bytesInOutput }]) => bytesInOutput > 0)
    .map(([name]) => name)
  return [...new Set(names)].sort()
}
