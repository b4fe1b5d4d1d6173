// This module is the command line of the backup and mirror simulations. It runs a range of seeds,
// or injects bugs into the source and checks that a seed detects each.
import assert from 'node:assert'
import { readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { build, type Plugin } from 'esbuild'

export interface SourceMutation {
  readonly name: string
  /** The file in `src/data/`. */
  readonly file: string
  readonly original: string
  readonly replacement: string
}

interface Simulation {
  /** The module, and the name under which it exports its `Simulate` function. */
  readonly entryPoint: string
  readonly exportName: string
  readonly mutations: readonly SourceMutation[]
}

type Simulate = (seed: number) => Promise<{
  failure: string | undefined
  trace: readonly string[]
  statistics: Record<string, number>
}>

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    mutations: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
  },
})

const first = Number(values.seed)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

/** The maximum number of seeds to try for detecting one mutation. */
const seedsPerMutationMax = 300

const mutate = ({ file, original, replacement }: SourceMutation): Plugin => ({
  name: 'mutation',
  setup: ({ onLoad }) =>
    onLoad({ filter: new RegExp(`src.data.${file.replace('/', '.')}$`) }, async (source) => {
      const text = await readFile(source.path, 'utf8')
      assert(text.includes(original), `${file} no longer contains: ${original}`)
      return { contents: text.replace(original, () => replacement), loader: 'ts' }
    }),
})

let bundleCount = 0

/** Bundles and loads the simulation. The bundle also runs faster than the source under tsx. */
async function loadSimulation(
  { entryPoint, exportName }: Simulation,
  mutation?: SourceMutation,
): Promise<Simulate> {
  const outfile = path.resolve(`node_modules/.cache/sim-${process.pid}-${bundleCount++}.mjs`)
  await build({
    entryPoints: [entryPoint],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    packages: 'external',
    plugins: mutation ? [mutate(mutation)] : [],
  })
  return (await import(pathToFileURL(outfile).href).finally(() => rm(outfile)))[exportName]
}

async function findMutation(
  simulation: Simulation,
  mutation: SourceMutation,
): Promise<string | undefined> {
  const simulate = await loadSimulation(simulation, mutation)
  for (let seed = first; seed < first + seedsPerMutationMax; seed++) {
    const { failure } = await simulate(seed)
    if (failure !== undefined) return `seed ${seed}: ${failure.split('\n')[0]}`
  }
  return undefined
}

async function runMutations(simulation: Simulation): Promise<void> {
  for (const mutation of simulation.mutations.filter(({ name }) => name.includes(values.only))) {
    const detection = await findMutation(simulation, mutation)
    print(`${mutation.name}\n    ${detection ?? 'NOT FOUND'}`)
    if (detection === undefined) process.exitCode = 1
  }
}

async function runSeeds(simulation: Simulation, count: number): Promise<void> {
  const simulate = await loadSimulation(simulation)
  const totals: Record<string, number> = {}
  let failureCount = 0
  for (let seed = first; seed < first + count; seed++) {
    const { failure, trace, statistics } = await simulate(seed)
    if (values.seeds === undefined) print(trace.join('\n'))
    for (const [name, value] of Object.entries(statistics))
      totals[name] = (totals[name] ?? 0) + value
    if (failure === undefined) continue
    failureCount++
    print(`seed ${seed} failed: ${failure}`)
  }
  print(`${count} seeds, ${failureCount} failed ${JSON.stringify(totals)}`)
  if (failureCount > 0) process.exitCode = 1
}

export const runSimulationScript = (simulation: Simulation): Promise<void> =>
  values.mutations ? runMutations(simulation) : runSeeds(simulation, Number(values.seeds ?? 1))
