// This benchmark measures what the code cache in the user's folder costs a first run of the
// package, and what it saves the later runs.
import path from 'node:path'
import { checkout } from '../../test/support/programs/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, median, pairedRatios } from '../harness/comparison.js'
import { findRelease } from '../harness/last-release.js'
import { timeCommandsMs } from '../harness/launcher.js'
import { cacheEnv, unpackPackage } from '../harness/packed-build.js'

export async function benchUserCache(
  { dir, print }: BenchContext,
  { args, env }: { args: readonly string[]; env: NodeJS.ProcessEnv },
): Promise<void> {
  const { release, firstRun, laterRuns } = budgets.userCache
  const builds = [{ name: '', folder: checkout }, findRelease(release)]
  const [ours, theirs] = builds.map((build) => build && unpackPackage(build, dir))
  if (ours === undefined || theirs === undefined) return
  const caches = cacheEnv(dir)
  const folder = path.join(dir, `tsctl-code-cache-${process.geteuid?.()}`)
  const rows = [
    { runs: 'the first run', goal: firstRun, prepare: ['rm', '-rf', folder] },
    { runs: 'later runs', goal: laterRuns, prepare: ['true'] },
  ]
  for (const { runs, goal, prepare } of rows) {
    const commands = [ours, theirs].map(({ argv }) => [...argv, ...args])
    const samples = await timeCommandsMs(commands, { env: { ...env, ...caches }, dir, prepare })
    const comparison = compareSamples(
      `get --prefix, ${runs}`,
      { name: ours.name, samples: samples[0] ?? [] },
      { name: theirs.name, samples: samples[1] ?? [] },
      { digits: 1, unit: 'ms', goal },
    )
    print({ ...comparison, ratio: median(pairedRatios(samples)) })
  }
}
