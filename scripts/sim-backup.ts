// This script runs one simulated backup per seed and prints the seeds that violate an invariant.
//
//     npm run sim:backup -- --seed 42      runs one seed and prints every event
//     npm run sim:backup -- --seeds 2000   runs seeds 1 to 2000 without the events
//     npm run sim:backup -- --mutations    injects bugs and checks that they are detected
//     npm run sim:backup -- --mutations --only TTL     only the bugs with this text in their name
import '../test/support/aws-isolation.mjs'
import assert from 'node:assert'
import { readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { build, type Plugin } from 'esbuild'
import { backupMutations, type SourceMutation } from '../test/simulation/backup/mutations.js'
import type { simulateBackup } from '../test/simulation/backup/simulation.js'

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
async function loadSimulation(mutation?: SourceMutation): Promise<typeof simulateBackup> {
  const outfile = path.resolve(`node_modules/.cache/sim-backup-${process.pid}-${bundleCount++}.mjs`)
  await build({
    entryPoints: ['test/simulation/backup/simulation.ts'],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    packages: 'external',
    plugins: mutation ? [mutate(mutation)] : [],
  })
  return (await import(pathToFileURL(outfile).href).finally(() => rm(outfile))).simulateBackup
}

async function findMutation(mutation: SourceMutation): Promise<string | undefined> {
  const simulate = await loadSimulation(mutation)
  for (let seed = first; seed < first + seedsPerMutationMax; seed++) {
    const { failure } = await simulate(seed)
    if (failure !== undefined) return `seed ${seed}: ${failure.split('\n')[0]}`
  }
  return undefined
}

async function runMutations(): Promise<void> {
  for (const mutation of backupMutations.filter(({ name }) => name.includes(values.only))) {
    const detection = await findMutation(mutation)
    print(`${mutation.name}\n    ${detection ?? 'NOT FOUND'}`)
    if (detection === undefined) process.exitCode = 1
  }
}

async function runSeeds(count: number): Promise<void> {
  const simulate = await loadSimulation()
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

await (values.mutations ? runMutations() : runSeeds(Number(values.seeds ?? 1)))
