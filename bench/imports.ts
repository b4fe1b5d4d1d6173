// imports.ts: many keys written by `import` and read by `export`, on both servers, beside a program
// that handles one key after the other over one connection. For writes that is a Go program,
// `etcdctl make-mirror`, which copies so what is there when it begins. It does not end by itself,
// so its time runs until the last key has arrived. For reads it is the least client that there can
// be. Both get a tenth of the keys, and their time counts ten times.
import { once } from 'node:events'
import path from 'node:path'
import { RangeRequest } from '../src/protocol/etcd/gen/rpc.js'
import { type Connection, connect } from '../src/sdk/index.js'
import { fill } from './dataset.js'
import { compared } from './figures.js'
import type { Bench } from './parts.js'
import { clientEnv, etcdctl, measured, start, tsctl } from './processes.js'
import { RawClient } from './raw-client.js'
import { bundledServer, etcd, type MeasuredServer, startServer } from './servers.js'

/** Fewer for a try: BENCH_IMPORT_KEYS=1000 npm run bench -- import */
const count = Number(process.env.BENCH_IMPORT_KEYS ?? 100_000)
const fewCount = Math.ceil(count / 10)
const valueBytes = 200
const runs = 3

const [all, tenth] = ['bench/import/', 'bench/tenth/'] as const

export async function imports(bench: Bench): Promise<void> {
  await using source = await startServer(bundledServer)
  await fill(source.port, { prefix: all, count, valueBytes })
  await fill(source.port, { prefix: tenth, count: fewCount, valueBytes })
  const files = { all: path.join(bench.dir, 'all.jsonl'), few: path.join(bench.dir, 'few.jsonl') }
  const there = { env: clientEnv(source.port) }
  await measured(tsctl, ['export', all], { ...there, file: files.all })
  await measured(tsctl, ['export', tenth], { ...there, file: files.few })
  for (const kind of [bundledServer, etcd]) {
    await using target = await startServer(kind)
    await onServer(bench, { source, target, files })
  }
}

interface Work {
  source: MeasuredServer
  target: MeasuredServer
  files: { all: string; few: string }
}

async function onServer({ dir, print }: Bench, { source, target, files }: Work): Promise<void> {
  const here = { env: clientEnv(target.port) }
  const samples = { imports: [], exports: [], puts: [], gets: [] } as Record<string, number[]>
  const peaks: { import: number[]; export: number[] } = { import: [], export: [] }
  for (let i = 0; i < runs; i++) {
    const written = await measured(tsctl, ['import', files.all, '--to-prefix', `run/${i}`], here)
    const file = path.join(dir, 'exported')
    const read = await measured(tsctl, ['export', `run/${i}`], { ...here, file })
    samples.imports?.push(written.wallMs)
    samples.exports?.push(read.wallMs)
    peaks.import.push(written.peakBytes / 2 ** 20)
    peaks.export.push(read.peakBytes / 2 ** 20)
  }
  // Once: they take the longest, and vary the least.
  samples.puts?.push(10 * (await mirrored(source, target, 'mirror/')))
  samples.gets?.push(10 * (await oneByOne(target, 'run/0/')))
  const small = await measured(tsctl, ['import', files.few, '--to-prefix', 'small'], here)
  const what = `${count.toLocaleString('en')} keys, ${target.name}`
  const goal = { digits: 0, unit: 'ms', goal: { atMost: 0.1 } } as const
  const side = (name: string, of: string) => ({ name, samples: samples[of] ?? [] })
  print(compared(`import of ${what}`, side('tsctl', 'imports'), side('puts', 'puts'), goal))
  print(compared(`export of ${what}`, side('tsctl', 'exports'), side('gets', 'gets'), goal))
  const few = { name: 'import of a tenth', samples: [small.peakBytes / 2 ** 20] }
  for (const [name, peak] of Object.entries(peaks)) {
    print(compared(`${name}: memory`, { name, samples: peak }, few, { digits: 0, unit: 'MiB' }))
  }
}

/** Milliseconds until a tenth of the keys is there. */
async function mirrored(
  source: MeasuredServer,
  target: MeasuredServer,
  prefix: string,
): Promise<number> {
  const connection = await connect({ endpoints: [`127.0.0.1:${target.port}`] })
  const started = performance.now()
  const words = ['make-mirror', `--prefix=${tenth}`, `--dest-prefix=${prefix}`]
  const child = start(etcdctl, [...words, `127.0.0.1:${target.port}`], {
    ...{ env: clientEnv(source.port), stdout: 'ignore' },
  })
  const ended = once(child, 'exit')
  try {
    while ((await arrived(connection, prefix)) < fewCount) {
      if (child.exitCode !== null) throw new Error('etcdctl make-mirror ended early')
      await new Promise((resolve) => setTimeout(resolve, lookMs))
    }
    return performance.now() - started
  } finally {
    child.kill('SIGKILL')
    await ended
    await connection.close()
  }
}

/** Between two looks at what has arrived. */
const lookMs = 20

async function arrived({ kv }: Connection, prefix: string): Promise<number> {
  const range = { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix.slice(0, -1)}0`) }
  return Number((await kv.range({ ...range, count_only: true })).count)
}

/** Milliseconds for a tenth of the keys, each asked for when the one before it is there. */
async function oneByOne({ port }: MeasuredServer, prefix: string): Promise<number> {
  const started = performance.now()
  await new Promise<void>((resolve, reject) => {
    const client = new RawClient(port, '/etcdserverpb.KV/Range', reject)
    const next = (at: number): void => {
      if (at === fewCount) {
        client.close()
        resolve()
        return
      }
      const key = Buffer.from(prefix + String(at).padStart(9, '0'))
      const request = RangeRequest.encode(RangeRequest.fromPartial({ key })).finish()
      client.call(request, (isOk) => (isOk ? next(at + 1) : reject(new Error('get was refused'))))
    }
    next(0)
  })
  return performance.now() - started
}
