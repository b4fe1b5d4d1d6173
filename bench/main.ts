// This script runs the benchmarks that compare tsctl with etcd and etcdctl (`npm run bench`).
// Arguments select benchmarks: `npm run bench -- latency etcd-tool`. The results never fail a test.
// If etcd is not installed, the benchmarks that need it are reported as skipped.
//
// `get` is a quick sample of the rows of other benchmarks, so it runs only if it is named.
//
// The mixed loads take minutes and gigabytes, so they run only if they are named. --megabytes,
// --seconds and --compact-every (in seconds) change their size.
//
// The baselines are the last release and the first etcd on the PATH. NEWER_ETCDCTL=FILE adds a
// second etcdctl. TSCTL_CHECKOUT=FOLDER measures the build of another checkout. OTHER_TSCTL=FOLDER
// names such a build that replaces the last release, and leaves out etcd in most rows.
// OTHER_NODE=FILE names the Node on which short commands run the packed tarball.
//
// Most benchmarks run tsctl on Node, and some on both runtimes. BENCH_RUNTIME=executable or node
// selects one. `get` and `short-commands` always run the executable, and `latency` and `watch-exec`
// always run both.
import '../test/support/s3/aws-isolation.mjs'
import { mkdtempSync, rmSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { benchClients } from './client/client.js'
import { benchBrowse } from './commands/browse.js'
import { benchFields } from './commands/fields.js'
import { benchFormats } from './commands/formats.js'
import { benchGrowth } from './commands/growth.js'
import { benchImportExport } from './commands/imports.js'
import { benchLatency } from './commands/latency.js'
import { benchLiveStreams, benchLiveWatch } from './commands/live-watch.js'
import { benchPutSet } from './commands/put-set.js'
import { benchReports } from './commands/reports.js'
import { benchRollback } from './commands/rollback.js'
import { benchSample } from './commands/sample.js'
import { benchSelectedDeletion } from './commands/selected-deletion.js'
import { benchShortCommands } from './commands/short-commands.js'
import { benchSorting } from './commands/sorting.js'
import { benchWatchExec } from './commands/watch-exec.js'
import {
  type BenchContext,
  benchLargeGet,
  benchManyPuts,
  benchReplay,
  benchServerStart,
  benchSnapshotSave,
  largeKeys,
} from './core-benchmarks.js'
import { benchAgedBackup } from './data/aged-backup.js'
import { benchBackup } from './data/backup.js'
import { benchMirror } from './data/mirror.js'
import { benchSalvage } from './data/salvage.js'
import { benchSnapshotFiles } from './data/snapshot-files.js'
import { formatComparison, meetsGoal, type Print } from './harness/comparison.js'
import { loadDataset } from './harness/dataset.js'
import { ensureOwnBuild } from './harness/own-build.js'
import { isInstalled } from './harness/processes.js'
import { bundledServer, startServer } from './harness/servers.js'
import type { MixedLoadOptions } from './load/mixed-load.js'
import { benchEtcdTool } from './server/etcd-tool.js'
import { benchCluster, benchFollowerLoad } from './server/loads.js'
import { benchLogins } from './server/logins.js'
import { benchMixedLoad, benchMixedLoadOnCluster } from './server/mixed.js'
import { benchTerminalUi } from './ui/terminal-ui.js'
import { benchWebUi } from './ui/web-ui.js'

interface Benchmark {
  run(bench: BenchContext): Promise<void>
  needsEtcd: boolean
  runsOnlyByName?: true
}

const benchmarks: Readonly<Record<string, Benchmark>> = {
  get: { run: benchSample, needsEtcd: false, runsOnlyByName: true },
  'short-commands': { run: benchShortCommands, needsEtcd: false },
  latency: { run: benchLatency, needsEtcd: true },
  follower: { run: benchFollowerLoad, needsEtcd: true },
  logins: { run: benchLogins, needsEtcd: true },
  'etcd-tool': { run: benchEtcdTool, needsEtcd: true },
  mixed: { run: benchMixedLoad, needsEtcd: true, runsOnlyByName: true },
  'mixed-cluster': { run: benchMixedLoadOnCluster, needsEtcd: false, runsOnlyByName: true },
  client: { run: benchClients, needsEtcd: false },
  cluster: { run: benchCluster, needsEtcd: true },
  start: { run: benchServerStart, needsEtcd: true },
  puts: { run: benchManyPuts, needsEtcd: true },
  'put-set': { run: benchPutSet, needsEtcd: true },
  large: { run: benchLargeGet, needsEtcd: true },
  fields: { run: benchFields, needsEtcd: true },
  sorting: { run: benchSorting, needsEtcd: false },
  formats: { run: benchFormats, needsEtcd: true },
  reports: { run: benchReports, needsEtcd: true },
  watch: { run: (bench) => benchLiveWatch(bench).then(() => benchReplay(bench)), needsEtcd: true },
  streams: { run: benchLiveStreams, needsEtcd: true },
  snapshot: { run: benchSnapshotSave, needsEtcd: true },
  files: { run: benchSnapshotFiles, needsEtcd: true },
  salvage: { run: benchSalvage, needsEtcd: true },
  import: { run: benchImportExport, needsEtcd: true },
  del: { run: benchSelectedDeletion, needsEtcd: true },
  'watch-exec': { run: benchWatchExec, needsEtcd: false },
  browse: { run: benchBrowse, needsEtcd: false },
  page: { run: benchWebUi, needsEtcd: false },
  screen: { run: benchTerminalUi, needsEtcd: false },
  growth: { run: benchGrowth, needsEtcd: false },
  rollback: { run: benchRollback, needsEtcd: false },
  backup: { run: benchBackup, needsEtcd: false },
  'aged-backup': { run: benchAgedBackup, needsEtcd: false },
  mirror: { run: benchMirror, needsEtcd: true },
}

/** @throws if a flag is unknown or its value is not a positive number */
function parseCommandLine(args: string[]): {
  names: string[]
  mixedLoad: Partial<MixedLoadOptions>
} {
  const flag = { type: 'string' } as const
  const options = { megabytes: flag, seconds: flag, 'compact-every': flag }
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true })
  for (const [name, text] of Object.entries(values)) {
    if (!(Number(text) > 0)) throw new Error(`--${name} must be a positive number, not '${text}'`)
  }
  const { megabytes, seconds, 'compact-every': interval } = values
  const defaultNames = Object.keys(benchmarks).filter((name) => !benchmarks[name]?.runsOnlyByName)
  return {
    names: positionals.length > 0 ? positionals : defaultNames,
    mixedLoad: {
      ...(megabytes && { megabytes: Number(megabytes) }),
      ...(seconds && { seconds: Number(seconds) }),
      ...(interval && { compactionIntervalSeconds: Number(interval) }),
    },
  }
}

async function main(args: string[]): Promise<void> {
  const { names, mixedLoad } = parseCommandLine(args)
  const unknownName = names.find((arg) => benchmarks[arg] === undefined)
  if (unknownName !== undefined) {
    console.error(
      `unknown benchmark ${unknownName}; choose from: ${Object.keys(benchmarks).join(', ')}`,
    )
    process.exitCode = 1
    return
  }
  ensureOwnBuild()
  const hasEtcd = isInstalled('etcd') && isInstalled('etcdctl')
  const dir = mkdtempSync(path.join(tmpdir(), 'tsctl-bench-files-'))
  try {
    await using server = await startServer(bundledServer)
    const outcomes: boolean[] = []
    const print: Print = (line) => {
      if (typeof line === 'string') return console.log(line)
      if (line.goal !== undefined) outcomes.push(meetsGoal(line.ratio, line.goal))
      console.log(formatComparison(line))
    }
    let largeKeysLoading: Promise<void> | undefined
    const ensureLargeKeys = () => {
      largeKeysLoading ??= loadDataset(server.port, largeKeys)
      return largeKeysLoading
    }
    const bench: BenchContext = { hasEtcd, dir, server, ensureLargeKeys, mixedLoad, print }
    print(`Node ${process.version}, ${cpus().length} processors, data in ${tmpdir()}`)
    print(
      'Values are medians (min-max); x is the median ratio of the first to the second in a round.',
    )
    for (const name of names) {
      const benchmark = benchmarks[name]
      if (benchmark === undefined) continue
      if (benchmark.needsEtcd && !hasEtcd)
        print(`${name}: SKIPPED, etcd and etcdctl are not installed`)
      else await runBenchmark(name, benchmark, bench)
    }
    if (outcomes.length > 0)
      print(`${outcomes.filter(Boolean).length} of ${outcomes.length} goals are met`)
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
