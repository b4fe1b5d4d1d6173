// snapshot-files.ts: what is done with a snapshot of a gigabyte: saved from an etcd that holds it,
// looked into, verified, restored. Memory has to stay flat whatever the size, so the peak of each
// command stands beside that of a command that does nothing. Beside etcd 3.7 files are the business
// of etcdutl.
import { rmSync } from 'node:fs'
import path from 'node:path'
import { writeBigSnapshot } from '../scripts/big-snapshot.js'
import { compared } from './figures.js'
import { type Bench, sideBySide } from './parts.js'
import {
  clientEnv,
  etcdctl,
  etcdutl,
  isInstalled,
  measured,
  type Program,
  tsctl,
} from './processes.js'
import { etcd, startServer } from './servers.js'

/** Fewer for a try: BENCH_FILE_BYTES=5e7 npm run bench -- files */
const snapshotBytes = Number(process.env.BENCH_FILE_BYTES ?? 1e9)
const env = clientEnv(0)

/** What etcd has for files. */
const theirs = isInstalled('etcdutl') ? etcdutl : etcdctl

export async function snapshotFiles(bench: Bench): Promise<void> {
  const { dir, print } = bench
  const file = path.join(dir, 'big.db')
  await writeBigSnapshot(file, snapshotBytes)
  await sideBySide('snapshot status of 1 GB', print, {
    goals: { wall: { atMost: 1 } },
    theirs,
    measure: (program) => measured(program, ['snapshot', 'status', file], { env }),
  })
  await sideBySide('snapshot restore of 1 GB', print, {
    goals: { wall: { atMost: 1 } },
    theirs,
    measure: (program) => restored(program, file, path.join(dir, 'restored')),
  })
  await verifyAlone(bench, file)
  await saveBig(bench, file)
  rmSync(file)
}

async function restored(program: Program, file: string, dataDir: string) {
  rmSync(dataDir, { recursive: true, force: true })
  const words = ['snapshot', 'restore', file, `--data-dir=${dataDir}`]
  return await measured(program, words, { env })
}

/** etcd's tools cannot verify; their check of the pages is what comes next to it. */
async function verifyAlone({ print }: Bench, file: string): Promise<void> {
  const idle = await measured(tsctl, ['version'], { env })
  const ours = await measured(tsctl, ['snapshot', 'verify', file], { env })
  const status = await measured(theirs, ['snapshot', 'status', file], { env })
  const sides = [
    { name: 'tsctl', samples: [ours.wallMs] },
    { name: `${theirs.name} status`, samples: [status.wallMs] },
  ] as const
  print(compared('snapshot verify of 1 GB', ...sides, { digits: 0, unit: 'ms' }))
  const peaks = [ours, idle].map(({ peakBytes }) => (peakBytes / 2 ** 20).toFixed(0))
  print(`  (its peak memory is ${peaks[0]} MiB, where tsctl version has ${peaks[1]})`)
}

/** From a real etcd, on a directory that its own tool restored. */
async function saveBig({ dir, print }: Bench, file: string): Promise<void> {
  const dataDir = path.join(dir, 'served')
  await restored(theirs, file, dataDir)
  type At = Parameters<typeof etcd.args>[0]
  const there = { ...etcd, args: (at: At) => etcd.args({ ...at, dataDir }) }
  await using server = await startServer(there)
  await sideBySide('snapshot save of 1 GB from etcd', print, {
    goals: { wall: { atMost: 1 } },
    measure: async (program) => {
      const target = path.join(dir, 'saved.db')
      const run = await measured(program, ['snapshot', 'save', target], {
        env: clientEnv(server.port),
      })
      rmSync(target)
      return run
    },
  })
  rmSync(dataDir, { recursive: true })
}
