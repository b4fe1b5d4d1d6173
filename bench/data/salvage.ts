// This benchmark salvages a data directory with a 1 GB database and a purged log, after each of
// three kinds of damage. The baselines are the last release, and `snapshot restore` of the
// undamaged database.
import { closeSync, cpSync, fsyncSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs'
import path from 'node:path'
import { readMetas, readTree } from '../../test/simulation/salvage/bbolt-image.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { clientEnv, measureRun, type RunMetrics, tsctl } from '../harness/processes.js'
import { findSides, takeTurns } from '../harness/turns.js'
import { writeKilledDirectory } from './salvage-directory.js'

/** The database size. For a quick run: BENCH_FILE_BYTES=5e7 npm run bench -- salvage */
const databaseBytes = Number(process.env.BENCH_FILE_BYTES ?? 1e9)

/** An undamaged data directory to copy, which saves the minutes that etcd needs to write one. */
const preparedDir = process.env.BENCH_SALVAGE_DIR

const rounds = Number(process.env.BENCH_SALVAGE_RUNS ?? 2)
const env = clientEnv(0)

interface Page {
  readonly offset: number
  readonly bytes: Buffer
}

interface Damage {
  readonly name: string
  /** The pages to zero, with their original content. */
  readonly pages: readonly Page[]
  readonly exitCodes: readonly number[]
}

export async function benchSalvage({ dir, print }: BenchContext): Promise<void> {
  const dataDir = path.join(dir, 'killed')
  const database = path.join(dataDir, 'member/snap/db')
  const output = path.join(dir, 'salvage-output')
  const restoreArgs = ['restore', database, '--skip-hash-check', `--data-dir=${output}`]
  const salvageArgs = ['save', output, `--from=${dataDir}`, '--salvage']
  const restore = { ...tsctl, name: 'restore' }
  const sides = findSides(restore)

  if (preparedDir === undefined) await writeKilledDirectory(dataDir, databaseBytes)
  else cpSync(preparedDir, dataDir, { recursive: true })
  for (const { name, pages, exitCodes } of planDamage(readFileSync(database))) {
    const zeroedPages = pages.map((page) => ({ ...page, bytes: Buffer.alloc(page.bytes.length) }))
    const salvages: RunMetrics[] = []
    const printRow = await takeTurns({ rounds, sides, print }, async (program) => {
      const isSalvage = program !== restore
      if (isSalvage) writePages(database, zeroedPages)
      const args = ['snapshot', ...(isSalvage ? salvageArgs : restoreArgs)]
      const metrics = await measureRun(program, args, { env, exitCodes })
      writePages(database, pages)
      rmSync(output, { recursive: true })
      if (program === sides.ours) salvages.push(metrics)
      return metrics.wallMs
    })
    printRow(`salvage after ${name}`, (wallMs) => wallMs, { digits: 0, unit: 'ms', goal: 'held' })
    print(comparePeaks(salvages))
  }
  rmSync(dataDir, { recursive: true })
}

function planDamage(image: Buffer): Damage[] {
  const [last, previous] = readMetas(image)
  const { pages } = readTree(image, last)
  const olderPages = readTree(image, previous).pages
  const olderIds = new Set(olderPages.map(({ id }) => id))
  // Both commits lose their root, or this damage would be repaired like a lost last commit.
  const roots = [pages, olderPages].flatMap(
    (all) => all.find(({ bucket }) => bucket === 'key') ?? [],
  )
  const leaves = pages.filter(({ bucket, kind }) => bucket === 'key' && kind === 'leaf')
  // The log no longer covers the revisions of this leaf.
  const oldLeaf = leaves.slice(Math.floor(leaves.length / 4)).slice(0, 1)
  const lastCommit = pages.filter(({ id }) => !olderIds.has(id))
  const copyPage = ({ id }: { id: number }): Page => {
    const offset = id * last.pageBytes
    return { offset, bytes: Buffer.from(image.subarray(offset, offset + last.pageBytes)) }
  }
  return [
    { name: 'a lost last commit', pages: lastCommit.map(copyPage), exitCodes: [0] },
    { name: 'a zeroed leaf', pages: oldLeaf.map(copyPage), exitCodes: [0, 7] },
    { name: 'a lost root of the keys', pages: roots.map(copyPage), exitCodes: [0, 7] },
  ]
}

function writePages(file: string, pages: readonly Page[]): void {
  const descriptor = openSync(file, 'r+')
  for (const { offset, bytes } of pages) writeSync(descriptor, bytes, 0, bytes.length, offset)
  fsyncSync(descriptor)
  closeSync(descriptor)
}

const comparePeaks = (salvages: readonly RunMetrics[]) =>
  compareSamples(
    '  its peak memory',
    { name: 'salvage', samples: salvages.map(({ peakBytes }) => peakBytes / 2 ** 20) },
    { name: 'budget', samples: [budgets.salvagePeakMebibytes] },
    { digits: 0, unit: 'MiB', goal: { atMost: 1 } },
  )
