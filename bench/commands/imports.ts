// This benchmark measures `import` and `export` of many keys on both servers. The baseline handles
// one key at a time over one connection. For writes it is a Go program, `etcdctl make-mirror`,
// which copies the existing keys that way; since it never exits, it is timed until the last key
// arrives. For reads it is a minimal client. The baselines process a tenth of the keys, and their
// times are multiplied by ten.
import { once } from 'node:events'
import path from 'node:path'
import { RangeRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { type Connection, connect } from '../../src/sdk/index.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import { clientEnv, etcdctl, measureRun, startProgram, tsctl } from '../harness/processes.js'
import { bundledServer, etcd, type MeasuredServer, startServer } from '../harness/servers.js'
import { RawClient } from '../load/raw-client.js'

/** The number of keys. For a quick run: BENCH_IMPORT_KEYS=1000 npm run bench -- import */
const count = Number(process.env.BENCH_IMPORT_KEYS ?? 100_000)
const tenthCount = Math.ceil(count / 10)
const valueBytes = 200
const rounds = 3

const [allPrefix, tenthPrefix] = ['bench/import/', 'bench/tenth/'] as const

export async function benchImportExport(bench: BenchContext): Promise<void> {
  await using source = await startServer(bundledServer)
  await loadDataset(source.port, { prefix: allPrefix, count, valueBytes })
  await loadDataset(source.port, { prefix: tenthPrefix, count: tenthCount, valueBytes })
  const files = { all: path.join(bench.dir, 'all.jsonl'), few: path.join(bench.dir, 'few.jsonl') }
  const sourceOptions = { env: clientEnv(source.port) }
  await measureRun(tsctl, ['export', allPrefix], { ...sourceOptions, file: files.all })
  await measureRun(tsctl, ['export', tenthPrefix], { ...sourceOptions, file: files.few })
  await measureFolderExport(bench, source)
  for (const kind of [bundledServer, etcd]) {
    await using target = await startServer(kind)
    await measureOnServer(bench, { source, target, files })
  }
}

/** Compares the processor time of `export --to-dir` for unchanged keys with that of a first one. */
async function measureFolderExport(
  { dir, print }: BenchContext,
  source: MeasuredServer,
): Promise<void> {
  const first = { name: 'first export', samples: [] as number[] }
  const repeated = { name: 'repeated export', samples: [] as number[] }
  for (let i = 0; i < rounds; i++) {
    const args = ['export', tenthPrefix, '--to-dir', path.join(dir, `folder-${i}`)]
    for (const { samples } of [first, repeated])
      samples.push((await measureRun(tsctl, args, { env: clientEnv(source.port) })).cpuMs)
  }
  const label = `export --to-dir of ${tenthCount.toLocaleString('en')} keys: processor time`
  print(compareSamples(label, repeated, first, { digits: 0, unit: 'ms' }))
}

interface ImportSetup {
  source: MeasuredServer
  target: MeasuredServer
  files: { all: string; few: string }
}

async function measureOnServer(
  { dir, print }: BenchContext,
  { source, target, files }: ImportSetup,
): Promise<void> {
  const targetOptions = { env: clientEnv(target.port) }
  const samples = { imports: [], exports: [], puts: [], gets: [] } as Record<string, number[]>
  const peaks: { import: number[]; export: number[] } = { import: [], export: [] }
  for (let i = 0; i < rounds; i++) {
    const importRun = await measureRun(
      tsctl,
      ['import', files.all, '--to-prefix', `run/${i}`],
      targetOptions,
    )
    const file = path.join(dir, 'exported')
    const exportRun = await measureRun(tsctl, ['export', `run/${i}`], { ...targetOptions, file })
    samples.imports?.push(importRun.wallMs)
    samples.exports?.push(exportRun.wallMs)
    peaks.import.push(importRun.peakBytes / 2 ** 20)
    peaks.export.push(exportRun.peakBytes / 2 ** 20)
  }
  // Run the baselines only once, because they take the longest and vary the least.
  samples.puts?.push(10 * (await timeMakeMirror(source, target, 'mirror/')))
  samples.gets?.push(10 * (await timeSequentialGets(target, 'run/0/')))
  const smallImportRun = await measureRun(
    tsctl,
    ['import', files.few, '--to-prefix', 'small'],
    targetOptions,
  )
  const label = `${count.toLocaleString('en')} keys, ${target.name}`
  const goal = { digits: 0, unit: 'ms', goal: { atMost: 0.1 } } as const
  const side = (name: string, seriesName: string) => ({ name, samples: samples[seriesName] ?? [] })
  print(compareSamples(`import of ${label}`, side('tsctl', 'imports'), side('puts', 'puts'), goal))
  print(compareSamples(`export of ${label}`, side('tsctl', 'exports'), side('gets', 'gets'), goal))
  const smallImportSeries = {
    name: 'import of a tenth',
    samples: [smallImportRun.peakBytes / 2 ** 20],
  }
  for (const [name, peak] of Object.entries(peaks)) {
    print(
      compareSamples(`${name}: memory`, { name, samples: peak }, smallImportSeries, {
        digits: 0,
        unit: 'MiB',
      }),
    )
  }
}

/** Returns the milliseconds that `etcdctl make-mirror` takes to copy a tenth of the keys. */
async function timeMakeMirror(
  source: MeasuredServer,
  target: MeasuredServer,
  prefix: string,
): Promise<number> {
  const connection = await connect({ endpoints: [`127.0.0.1:${target.port}`] })
  const startMs = performance.now()
  const args = ['make-mirror', `--prefix=${tenthPrefix}`, `--dest-prefix=${prefix}`]
  const child = startProgram(etcdctl, [...args, `127.0.0.1:${target.port}`], {
    env: clientEnv(source.port),
    stdout: 'ignore',
  })
  const exited = once(child, 'exit')
  try {
    while ((await countKeys(connection, prefix)) < tenthCount) {
      if (child.exitCode !== null) throw new Error('etcdctl make-mirror ended early')
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs))
    }
    return performance.now() - startMs
  } finally {
    child.kill('SIGKILL')
    await exited
    await connection.close()
  }
}

/** The interval for polling the number of copied keys. */
const pollIntervalMs = 20

async function countKeys({ kv }: Connection, prefix: string): Promise<number> {
  const range = { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix.slice(0, -1)}0`) }
  return Number((await kv.range({ ...range, count_only: true })).count)
}

/** Returns the milliseconds that it takes to read a tenth of the keys, one request at a time. */
async function timeSequentialGets({ port }: MeasuredServer, prefix: string): Promise<number> {
  const startMs = performance.now()
  await new Promise<void>((resolve, reject) => {
    const client = new RawClient(port, '/etcdserverpb.KV/Range', reject)
    const getNext = (index: number): void => {
      if (index === tenthCount) {
        client.close()
        resolve()
        return
      }
      const key = Buffer.from(prefix + String(index).padStart(9, '0'))
      const request = RangeRequest.encode(RangeRequest.fromPartial({ key })).finish()
      client.call(request, (isOk) =>
        isOk ? getNext(index + 1) : reject(new Error('get was rejected')),
      )
    }
    getNext(0)
  })
  return performance.now() - startMs
}
