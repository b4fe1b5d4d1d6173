// This script runs the benchmarks that compare tsctl with etcd and etcdctl (`npm run bench`).
// Arguments select benchmarks: `npm run bench -- get server`. The results never fail a test. If
// etcd is not installed, the benchmarks that need it are reported as skipped.
import '../test/support/aws-isolation.mjs'
import { mkdtempSync, rmSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import path from 'node:path'
import { benchBackup } from './backup.js'
import { benchBrowse } from './browse.js'
import { benchClients } from './client.js'
import { benchCluster } from './cluster.js'
import { formatComparison, type Print } from './comparison.js'
import {
  type BenchContext,
  benchLargeGet,
  benchManyPuts,
  benchServerLoad,
  benchServerStart,
  benchSnapshotSave,
  benchWatch,
  largeKeys,
} from './core-benchmarks.js'
import { loadDataset } from './dataset.js'
import { benchGrowth } from './growth.js'
import { benchImportExport } from './imports.js'
import { isInstalled } from './processes.js'
import { bundledServer, startServer } from './servers.js'
import { benchShortCommands } from './short-commands.js'
import { benchSnapshotFiles } from './snapshot-files.js'
import { benchTerminalUi } from './terminal-ui.js'
import { benchWebUi } from './web-ui.js'

interface Benchmark {
  run(bench: BenchContext): Promise<void>
  needsEtcd: boolean
}

const benchmarks: Readonly<Record<string, Benchmark>> = {
  get: { run: benchShortCommands, needsEtcd: false },
  server: { run: benchServerLoad, needsEtcd: true },
  client: { run: benchClients, needsEtcd: false },
  cluster: { run: benchCluster, needsEtcd: true },
  start: { run: benchServerStart, needsEtcd: true },
  puts: { run: benchManyPuts, needsEtcd: true },
  large: { run: benchLargeGet, needsEtcd: true },
  watch: { run: benchWatch, needsEtcd: true },
  snapshot: { run: benchSnapshotSave, needsEtcd: true },
  files: { run: benchSnapshotFiles, needsEtcd: true },
  import: { run: benchImportExport, needsEtcd: true },
  browse: { run: benchBrowse, needsEtcd: false },
  page: { run: benchWebUi, needsEtcd: false },
  screen: { run: benchTerminalUi, needsEtcd: false },
  growth: { run: benchGrowth, needsEtcd: false },
  backup: { run: benchBackup, needsEtcd: false },
}

async function main(names: readonly string[]): Promise<void> {
  const unknownName = names.find((arg) => benchmarks[arg] === undefined)
  if (unknownName !== undefined) {
    console.error(
      `unknown benchmark ${unknownName}; choose from: ${Object.keys(benchmarks).join(', ')}`,
    )
    process.exitCode = 1
    return
  }
  const hasEtcd = isInstalled('etcd') && isInstalled('etcdctl')
  const dir = mkdtempSync(path.join(tmpdir(), 'tsctl-bench-files-'))
  try {
    await using server = await startServer(bundledServer)
    const print: Print = (line) =>
      console.log(typeof line === 'string' ? line : formatComparison(line))
    let largeKeysLoading: Promise<void> | undefined
    const ensureLargeKeys = () => {
      largeKeysLoading ??= loadDataset(server.port, largeKeys)
      return largeKeysLoading
    }
    const bench: BenchContext = { hasEtcd, dir, server, ensureLargeKeys, print }
    print(`Node ${process.version}, ${cpus().length} processors, data in ${tmpdir()}`)
    print('Values are medians (min-max); x is the first divided by the second.')
    for (const name of names.length > 0 ? names : Object.keys(benchmarks)) {
      const benchmark = benchmarks[name]
      if (benchmark === undefined) continue
      if (benchmark.needsEtcd && !hasEtcd)
        print(`${name}: SKIPPED, etcd and etcdctl are not installed`)
      else await runBenchmark(name, benchmark, bench)
    }
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

/** Runs one benchmark. A failure is reported and does not stop the others. */
async function runBenchmark(
  name: string,
  benchmark: Benchmark,
  bench: BenchContext,
): Promise<void> {
  try {
    await benchmark.run(bench)
  } catch (error) {
    bench.print(`${name}: FAILED, ${(error as Error).message}`)
    process.exitCode = 1
  }
}

await main(process.argv.slice(2))
