// This benchmark saves (from etcd), inspects, verifies and restores a 1 GB snapshot. Memory use
// must not depend on the file size, so the peak is also compared with that of a command that does
// nothing. With etcd 3.7, the baseline for file commands is etcdutl.
import { rmSync } from 'node:fs'
import path from 'node:path'
import { writeBigSnapshot } from '../../scripts/generate/big-snapshot.js'
import { type BenchContext, compareTools } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import {
  clientEnv,
  etcdctl,
  etcdutl,
  isInstalled,
  measureRun,
  measureRunExactly,
  type Program,
  tsctl,
} from '../harness/processes.js'
import { etcd, startServer } from '../harness/servers.js'

/** The snapshot size. For a quick run: BENCH_FILE_BYTES=5e7 npm run bench -- files */
const snapshotBytes = Number(process.env.BENCH_FILE_BYTES ?? 1e9)
const env = clientEnv(0)

/** The etcd tool that works on snapshot files. */
const baselineTool = isInstalled('etcdutl') ? etcdutl : etcdctl

export async function benchSnapshotFiles(bench: BenchContext): Promise<void> {
  const { dir, print } = bench
  const file = path.join(dir, 'big.db')
  await writeBigSnapshot(file, snapshotBytes)
  await compareTools('snapshot status of 1 GB', print, {
    theirs: baselineTool,
    measure: (program) => measureRunExactly(program, ['snapshot', 'status', file], { env }),
  })
  await compareTools('snapshot restore of 1 GB', print, {
    theirs: baselineTool,
    measure: async (program) => {
      const dataDir = path.join(dir, `restored-${program.name}`)
      const run = await measureRestore(program, file, dataDir)
      rmSync(dataDir, { recursive: true })
      return run
    },
  })
  await measureVerify(bench, file)
  await measureSave(bench, file)
  rmSync(file)
}

async function measureRestore(program: Program, file: string, dataDir: string) {
  const args = ['snapshot', 'restore', file, `--data-dir=${dataDir}`]
  return await measureRunExactly(program, args, { env })
}

/**
 * etcd's tools have no `verify` command. The closest baseline is the page check in `snapshot
 * status`.
 */
async function measureVerify({ print }: BenchContext, file: string): Promise<void> {
  const idle = await measureRun(tsctl, ['version'], { env })
  const ours = await measureRun(tsctl, ['snapshot', 'verify', file], { env })
  const status = await measureRun(baselineTool, ['snapshot', 'status', file], { env })
  const sides = [
    { name: 'tsctl', samples: [ours.wallMs] },
    { name: `${baselineTool.name} status`, samples: [status.wallMs] },
  ] as const
  print(compareSamples('snapshot verify of 1 GB', ...sides, { digits: 0, unit: 'ms' }))
  const peaks = [ours, idle].map(({ peakBytes }) => (peakBytes / 2 ** 20).toFixed(0))
  print(`  (its peak memory is ${peaks[0]} MiB, where tsctl version has ${peaks[1]})`)
}

/** Measures saving from a real etcd, whose data directory was restored by etcd's own tool. */
async function measureSave({ dir, print }: BenchContext, file: string): Promise<void> {
  const dataDir = path.join(dir, 'served')
  await measureRestore(baselineTool, file, dataDir)
  type ServerLocation = Parameters<typeof etcd.args>[0]
  const restoredServer = {
    ...etcd,
    args: (location: ServerLocation) => etcd.args({ ...location, dataDir }),
  }
  await using server = await startServer(restoredServer)
  await compareTools('snapshot save of 1 GB from etcd', print, {
    measure: async (program) => {
      const target = path.join(dir, `saved-${program.name}.db`)
      const run = await measureRunExactly(program, ['snapshot', 'save', target], {
        env: clientEnv(server.port),
      })
      rmSync(target)
      return run
    },
  })
  rmSync(dataDir, { recursive: true })
}
