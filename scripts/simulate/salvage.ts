// This script damages and salvages one data directory per seed, and prints the seeds that fail.
//
//     npm run sim -- salvage --seeds 1000   runs seeds 1 to 1000 and counts their outcomes
//     npm run sim -- salvage --seed 42      runs one seed and prints its damage and its report
//
//     --etcd PROGRAM      the etcd that writes and opens the directories
//     --workloads DIR     stores and reuses the recordings, which makes a seed exactly repeatable
//     --keep DIR          keeps the directory and the history of each seed that is printed
//     --restore-every N   starts etcd from the result of every Nth seed, or of none with 0
//     --skip-doctor       does not compare doctor with etcd
import '../../test/support/s3/aws-isolation.mjs'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { deserialize, serialize } from 'node:v8'
import type { Scenario } from '../../test/simulation/salvage/damage/scenario.js'
import { writeDirectory } from '../../test/simulation/salvage/directory.js'
import { simulateSalvage, workloadOfSeed } from '../../test/simulation/salvage/simulation.js'
import { describeSeed, OutcomeTable } from '../../test/simulation/salvage/summary.js'
import { type Recording, recordWorkload } from '../../test/simulation/salvage/workload/record.js'

const { values: flags } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    etcd: { type: 'string', default: 'etcd' },
    workloads: { type: 'string' },
    keep: { type: 'string' },
    'restore-every': { type: 'string', default: '5' },
    'skip-doctor': { type: 'boolean', default: false },
  },
})

function integerFlag(name: 'seed' | 'seeds' | 'restore-every'): number {
  if (!/^\d+$/.test(flags[name])) throw new Error(`--${name} must be a whole number`)
  return Number(flags[name])
}

const firstSeed = integerFlag('seed')
const seedCount = integerFlag('seeds')
const restoreInterval = integerFlag('restore-every')
const program = flags.etcd
const version = execFileSync(program, ['--version'], { encoding: 'utf8' }).match(/\d\S+/)?.[0]

async function loadRecording(workload: number): Promise<Recording> {
  if (flags.workloads === undefined) return recordWorkload(workload, program)
  const file = path.join(flags.workloads, `${version}-${workload}.v8`)
  if (!existsSync(file)) {
    mkdirSync(flags.workloads, { recursive: true })
    writeFileSync(`${file}.${process.pid}`, serialize(await recordWorkload(workload, program)))
    renameSync(`${file}.${process.pid}`, file)
  }
  return deserialize(readFileSync(file))
}

function keepScenario(dir: string, { files, undamaged, recording }: Scenario): void {
  rmSync(dir, { recursive: true, force: true })
  writeDirectory(path.join(dir, 'damaged'), files)
  writeFileSync(path.join(dir, 'undamaged.db'), undamaged)
  const lines = recording.steps.map((step) =>
    JSON.stringify({ ...step, keys: [...step.keys], settings: [...step.settings] }),
  )
  writeFileSync(path.join(dir, 'history.jsonl'), `${lines.join('\n')}\n`)
}

const table = new OutcomeTable()
const failedSeeds: number[] = []
let recording: Recording | undefined
for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
  if (recording === undefined || workloadOfSeed(seed) !== workloadOfSeed(seed - 1)) {
    recording = await loadRecording(workloadOfSeed(seed))
  }
  const result = await simulateSalvage(recording, {
    seed,
    program,
    checksDoctor: !flags['skip-doctor'],
    checksRestore: restoreInterval > 0 && (seedCount === 1 || seed % restoreInterval === 0),
  })
  table.add(result)
  if (result.outcome === 'failed') failedSeeds.push(seed)
  else if (seedCount > 1) continue
  console.log(describeSeed(seed, result))
  if (flags.keep) keepScenario(path.join(flags.keep, `${version}-seed-${seed}`), result.scenario)
}
if (seedCount > 1) console.log(table.format())
console.log(`etcd ${version}: ${seedCount} seeds, ${failedSeeds.length} failed`, ...failedSeeds)
if (failedSeeds.length > 0) process.exitCode = 1
