// This module bundles a simulation, and injects a bug by replacing text in the source
// while it is bundled.
import assert from 'node:assert'
import { readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'
import type { Simulate, Simulation } from './seed-runner.js'

export interface SourceMutation {
  readonly name: string
  /** The path of the file, relative to `src/data/`. */
  readonly file: string
  readonly original: string
  readonly replacement: string
}

interface SimulationSource {
  /** The module, and the name under which it exports its `Simulate` function. */
  readonly entryPoint: string
  readonly exportName: string
  readonly mutations: readonly SourceMutation[]
  /** The files that replace modules with real I/O, by the end of the path that imports them. */
  readonly models?: Readonly<Record<string, string>>
}

const replaceModule = ([importEnd, file]: [string, string]): Plugin => ({
  name: 'model',
  setup: ({ onResolve }) =>
    onResolve({ filter: new RegExp(`${importEnd}$`) }, () => ({ path: path.resolve(file) })),
})

const mutate = ({ file, original, replacement }: SourceMutation): Plugin => ({
  name: 'mutation',
  setup: ({ onLoad }) =>
    onLoad(
      { filter: new RegExp(`${path.join('src/data', file).replace(/\W/g, '.')}$`) },
      async (source) => {
        const text = await readFile(source.path, 'utf8')
        assert(text.includes(original), `${file} no longer contains: ${original}`)
        return { contents: text.replace(original, () => replacement), loader: 'ts' }
      },
    ),
})

let bundleCount = 0

/** Bundles and loads the simulation. The bundle also runs faster than the source under tsx. */
async function loadSimulation(
  { entryPoint, exportName, models = {} }: SimulationSource,
  mutation?: SourceMutation,
): Promise<Simulate> {
  // The bundle is as deep as `version.ts`, which finds package.json by a relative path.
  const outfile = path.resolve(`node_modules/.cache/sim/${process.pid}-${bundleCount++}.mjs`)
  await build({
    entryPoints: [entryPoint],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    packages: 'external',
    plugins: [
      ...Object.entries(models).map(replaceModule),
      ...(mutation ? [mutate(mutation)] : []),
    ],
  })
  return (await import(pathToFileURL(outfile).href).finally(() => rm(outfile)))[exportName]
}

export const bundledSimulation = (source: SimulationSource): Simulation<SourceMutation> => ({
  mutations: source.mutations,
  load: (mutation) => loadSimulation(source, mutation),
})
