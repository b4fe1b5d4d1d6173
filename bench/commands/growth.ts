// This benchmark measures how commands scale, on both servers, with three store sizes that each
// differ by a factor of ten. A command's time may grow linearly with the data that it works on
// (usually a tenth of the keys), but not quadratically, and not with the rest of the store. Its
// memory use must stay constant.
import { createWriteStream, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { encodeKeyValue, type Records, writeRecords } from '../../scripts/generate/big-snapshot.js'
import { formatRevisionRanges } from '../../src/cli/runtime/plans/undo.js'
import { operationsMax } from '../../src/data/keyspace/sources/key-lookup.js'
import { type Connection, connect } from '../../src/sdk/index.js'
import { encodeRevision } from '../../src/storage/schema.js'
import type { BenchContext } from '../core-benchmarks.js'
import { startBackupAgent } from '../data/backup.js'
import { clientEnv, measureRun, type RunMetrics, tsctl } from '../harness/processes.js'
import { bundledServer, etcd, startServer } from '../harness/servers.js'

/** The largest store size. For a quick run: BENCH_GROWTH_KEYS=10000 npm run bench -- growth */
const keysMax = Number(process.env.BENCH_GROWTH_KEYS ?? 1_000_000)
const sizes = [keysMax / 100, keysMax / 10, keysMax]

const memoryBytesMax = 200 * 2 ** 20

/** The limits on the growth from one size to the next, and on the time at the largest size. */
interface ScalingGoal {
  /** The maximum factor by which the time may grow. */
  readonly growthMax: number
  readonly wallMaxMs?: number
  readonly peakBytesMax?: number
}

/** For a command whose input grows tenfold, with a margin for noise. */
const linearGoal: ScalingGoal = { growthMax: 12 }
/** For a command whose input stays the same while the store grows tenfold. */
const constantGoal: ScalingGoal = { growthMax: 2 }
/** A server sends the changes of 1,000 transactions in one message, which is 70 MB here. */
const undeleteGoal: ScalingGoal = { ...linearGoal, peakBytesMax: 350 * 2 ** 20 }
/** The time limit for a small undo, which a user waits for. rollback.ts holds a large one. */
const interactiveLimit = { wallMaxMs: 5_000 }

interface Measurement {
  readonly run: RunMetrics
  readonly goal: ScalingGoal
}

const firstRevision = 2
const value = Buffer.from('a value of some seventy-five bytes, as settings and small objects have')

/**
 * Returns a store with a tenth of its keys under /app/ and the rest in 50 directories under /reg/.
 */
const storeOf = (count: number): Records => ({
  count,
  recordOf(index) {
    const revision = firstRevision + index
    const name = `name${String(Math.floor((index * 50) / count)).padStart(2, '0')}`
    const directory = index % 10 === 0 ? 'app' : `reg/${name}`
    const key = Buffer.from(`/${directory}/${String(index).padStart(8, '0')}`)
    const revisions = { create_revision: `${revision}`, mod_revision: `${revision}` }
    return {
      key: encodeRevision(revision, 0),
      value: encodeKeyValue({ key, value, version: '1', ...revisions }),
    }
  },
})

export async function benchGrowth({ dir, hasEtcd, print }: BenchContext): Promise<void> {
  for (const kind of hasEtcd ? [bundledServer, etcd] : [bundledServer]) {
    const resultsBySize: ReadonlyMap<string, Measurement>[] = []
    for (const size of sizes) {
      const file = path.join(dir, 'growing.db')
      const dataDir = path.join(dir, 'growing')
      await writeRecords(file, storeOf(size))
      const args = ['snapshot', 'restore', file, `--data-dir=${dataDir}`]
      await measureRun(tsctl, args, { env: clientEnv(0) })
      type ServerLocation = Parameters<typeof kind.args>[0]
      const restoredServer = {
        ...kind,
        args: (location: ServerLocation) => kind.args({ ...location, dataDir }),
      }
      {
        await using server = await startServer(restoredServer)
        resultsBySize.push(await measureCommands(server.port, { dir, size }))
      }
      for (const tempPath of [file, dataDir]) rmSync(tempPath, { recursive: true })
    }
    const sizesText = sizes.map((size) => size.toLocaleString('en')).join(', ')
    const workload = `a tenth of ${sizesText} keys on ${kind.program.name}`
    print(`${workload}, and the peak memory at the largest size`)
    for (const label of resultsBySize[0]?.keys() ?? []) {
      print(
        formatGrowth(
          label,
          resultsBySize.flatMap((results) => results.get(label) ?? []),
        ),
      )
    }
  }
}

/** Formats one result line: `find --from 304 ms 522 ms (1.7 x) 740 ms (1.4 x) 55 MiB`. */
function formatGrowth(label: string, rows: readonly Measurement[]): string {
  const {
    growthMax,
    wallMaxMs = Number.POSITIVE_INFINITY,
    peakBytesMax = memoryBytesMax,
  } = rows[0]?.goal ?? linearGoal
  const runs = rows.map(({ run }) => run)
  const ratios = runs.map(({ wallMs }, index) => wallMs / (runs[index - 1]?.wallMs ?? wallMs))
  const times = runs.map(({ wallMs }, index) => {
    const ratio = index === 0 ? '' : ` (${(ratios[index] ?? 0).toFixed(1)} x)`
    return `${wallMs.toFixed(0)} ms${ratio}`.padStart(18)
  })
  const peakBytes = runs.at(-1)?.peakBytes ?? 0
  const isWithinTimeLimit = (runs.at(-1)?.wallMs ?? 0) <= wallMaxMs
  const isMet = Math.max(...ratios) <= growthMax && peakBytes <= peakBytesMax && isWithinTimeLimit
  const memory = `${(peakBytes / 2 ** 20).toFixed(0)} MiB`.padStart(10)
  const timeLimitText = Number.isFinite(wallMaxMs) ? `, ${wallMaxMs / 1000} s` : ''
  const goals = `${growthMax} x, ${peakBytesMax / 2 ** 20} MiB${timeLimitText}`
  const goal = `goal ${goals}: ${isMet ? 'met' : 'MISSED'}`
  return `${label.padEnd(32)}${times.join('')}${memory}   ${goal}`
}

async function measureCommands(
  port: number,
  { dir, size }: { dir: string; size: number },
): Promise<ReadonlyMap<string, Measurement>> {
  const env = { ...clientEnv(port), ETCDCTL_COMMAND_TIMEOUT: '60s' }
  const results = new Map<string, Measurement>()
  const run = async (label: string, args: readonly string[], goal = linearGoal) => {
    results.set(label, { run: await measureRun(tsctl, args, { env }), goal })
  }
  const connection = await connect({ endpoints: [`127.0.0.1:${port}`] })
  // A production cluster compacts history that is more than a few minutes old.
  await connection.kv.compact({ revision: `${firstRevision + size - 1}` })
  const smallDeleteRevision = await deleteKeys(connection, '/reg/name01/', '/reg/name02/')
  await run('find --from', [
    'find',
    '/reg',
    '--name',
    'zzz',
    '--from',
    `${smallDeleteRevision - 1}`,
  ])
  const largeDeleteRevision = await deleteKeys(connection, '/app/', '/app0')
  await run('history', ['history', '/app/'])
  await run('rollback', ['rollback', '--changes', `${largeDeleteRevision}`])
  const [first, third] = [1, 3].map((index) => String(size / 25 + index).padStart(8, '0'))
  const twoKeyDeleteRevision = await deleteKeys(
    connection,
    `/reg/name02/${first}`,
    `/reg/name02/${third}`,
  )
  await run('rollback of two keys', ['rollback', '--changes', `${twoKeyDeleteRevision}`], {
    ...constantGoal,
    ...interactiveLimit,
  })
  await run('diff of two keys', ['diff', '--from', `${twoKeyDeleteRevision - 1}`], constantGoal)
  await run('diff --from', ['diff', '--from', `${largeDeleteRevision}`])
  await run('diff --from --keys-only', ['diff', '--keys-only', '--from', `${largeDeleteRevision}`])
  for (const [label, othersCount] of [['quiet', 0] as const, ['busy', 25] as const]) {
    const changes = await simulateImport(connection, { size, othersCount })
    const undo = ['rollback', '/app/', '--changes', changes]
    await run(`undo of an import, ${label}`, undo)
  }
  const middleRevision = await writeLargeValuesTwice(connection, size / 10_000)
  await run('diff of values of 1.4 MB', ['diff', '--from', `${middleRevision}`])
  await run('find with a glob', ['find', '--name', '*1*1*1*1*1*1*1*x'])
  await run('find with an expression', ['find', '--regex', '([0-9]+)+x'])
  const folder = path.join(dir, 'followed')
  {
    await using _ = await startBackupAgent(port, folder)
    const { header } = await connection.kv.put({ key: Buffer.from('/app/new') })
    const moment = `${folder}@${Number(header?.revision) - 1}`
    const tenth = String((size * 3) / 50 + 10).padStart(8, '0')
    await deleteKeys(connection, '/reg/name03/', `/reg/name03/${tenth}`)
    await run('diff with a moment', ['diff', '--from', moment], constantGoal)
    await run('rollback to a moment', ['rollback', '', '--from', moment], {
      ...constantGoal,
      ...interactiveLimit,
    })
  }
  rmSync(folder, { recursive: true })
  await connection.close()
  const file = path.join(dir, 'import')
  const names = Array.from({ length: size / 10 }, (_, index) => [`name${index}`, `${index}`])
  writeFileSync(file, JSON.stringify(Object.fromEntries(names)))
  await run('import of an object', ['import', file, '--to-prefix', '/object'])
  for (const count of [1_000, 1_001]) {
    await writeLines(file, count, (index) => `${'az'[index % 2]}${count}/${index}`)
    await run(`import of ${count.toLocaleString('en')} lines`, ['import', file], constantGoal)
  }
  await writeLines(file, size, (index) => `name${index}`)
  await run('import of JSON Lines with one key per line', ['import', file, '--to-prefix', '/lines'])
  // The values of the largest size exceed the memory for deleted keys.
  await writeLines(file, size / 5, (index) => `name${index}`, 500)
  await run('import of values of 500 bytes', ['import', file, '--to-prefix', '/deleted'])
  await measureRun(tsctl, ['del', '/deleted/', '--prefix'], { env })
  await run('find --deleted', ['find', '/deleted', '--deleted'], undeleteGoal)
  await run('rollback --deleted', ['rollback', '/deleted', '--deleted', '--yes'], undeleteGoal)
  rmSync(file)
  return results
}

/** Writes JSON Lines in the format of `export`. */
async function writeLines(
  file: string,
  count: number,
  keyOf: (index: number) => string,
  valueBytesMin = 0,
) {
  const lines = function* () {
    for (let index = 0; index < count; index++)
      yield `${JSON.stringify({ key: keyOf(index), value: `${index}`.padEnd(valueBytesMin) })}\n`
  }
  await pipeline(Readable.from(lines()), createWriteStream(file))
}

/** Deletes a key range and returns the revision of the deletion. */
async function deleteKeys({ kv }: Connection, from: string, end: string): Promise<number> {
  const range = { key: Buffer.from(from), range_end: Buffer.from(end) }
  return Number((await kv.deleteRange(range)).header?.revision)
}

/**
 * Rewrites the keys under /app/ as an import would, with `othersCount` unrelated writes after each
 * transaction. Returns the revision ranges that undo the import.
 */
async function simulateImport(
  { kv }: Connection,
  { size, othersCount }: { size: number; othersCount: number },
): Promise<string> {
  const puts = Array.from({ length: size / 10 }, (_, index) => {
    const key = Buffer.from(`/app/${String(10 * index).padStart(8, '0')}`)
    return { request_put: { key, value: Buffer.concat([value, Buffer.from('!')]) } }
  })
  const revisions: number[] = []
  for (let index = 0; index < puts.length; index += operationsMax) {
    const { header } = await kv.txn({ success: puts.slice(index, index + operationsMax) })
    revisions.push(Number(header?.revision))
    await Promise.all(Array.from({ length: othersCount }, () => kv.put({ key: unrelatedKey })))
  }
  return formatRevisionRanges(revisions)
}

const unrelatedKey = Buffer.from('/other')

/**
 * Writes `count` values of nearly the maximum size, twice each. Returns the revision between the
 * two passes.
 */
async function writeLargeValuesTwice({ kv }: Connection, count: number): Promise<number> {
  let middleRevision = 0
  for (const byte of ['a', 'b']) {
    for (let index = 0; index < count; index++) {
      const value = Buffer.alloc(1.4e6, byte)
      const { header } = await kv.put({ key: Buffer.from(`/large/${index}`), value })
      if (byte === 'a') middleRevision = Number(header?.revision)
    }
  }
  return middleRevision
}
