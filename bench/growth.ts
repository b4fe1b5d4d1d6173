// growth.ts: what commands take in stores of three sizes, each ten times the one before, on both
// servers. Time may grow with what a command is asked for, mostly a tenth of the keys, and never
// with its square, nor with what else is there; memory stays flat.
import { createWriteStream, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { encoded, type Records, writeRecords } from '../scripts/big-snapshot.js'
import { revisionRanges } from '../src/cli/framework/undo.js'
import { operationsMax } from '../src/data/keyspace/each-key.js'
import { type Connection, connect } from '../src/sdk/index.js'
import { encodeRevision } from '../src/storage/schema.js'
import { startFollower } from './backup.js'
import type { Bench } from './parts.js'
import { clientEnv, measured, type Run, tsctl } from './processes.js'
import { bundledServer, etcd, startServer } from './servers.js'

/** The largest; fewer for a try: BENCH_GROWTH_KEYS=10000 npm run bench -- growth */
const keysMax = Number(process.env.BENCH_GROWTH_KEYS ?? 1_000_000)
const sizes = [keysMax / 100, keysMax / 10, keysMax]

const memoryMax = 200 * 2 ** 20

/** What may happen from one size to the next, and at the last. */
interface Goal {
  /** So many times as long. */
  readonly growthMax: number
  readonly wallMaxMs?: number
}

/** Ten times as much is asked for; with room for what else varies. */
const inProportion: Goal = { growthMax: 12 }
/** As much is asked for, with ten times as much beside it. */
const flat: Goal = { growthMax: 2 }
/** Who undoes something waits for it. */
const soon = { wallMaxMs: 5_000 }

interface Row {
  readonly run: Run
  readonly goal: Goal
}

const firstRevision = 2
const value = Buffer.from('a value of some seventy-five bytes, as settings and small objects have')

/** A tenth of the keys below /app/, the others below fifty names of /reg/. */
const storeOf = (count: number): Records => ({
  count,
  recordOf(index) {
    const main = firstRevision + index
    const name = `name${String(Math.floor((index * 50) / count)).padStart(2, '0')}`
    const level = index % 10 === 0 ? 'app' : `reg/${name}`
    const key = Buffer.from(`/${level}/${String(index).padStart(8, '0')}`)
    const revisions = { create_revision: `${main}`, mod_revision: `${main}` }
    return {
      key: encodeRevision(main, 0),
      value: encoded({ key, value, version: '1', ...revisions }),
    }
  },
})

export async function growth({ dir, hasEtcd, print }: Bench): Promise<void> {
  for (const kind of hasEtcd ? [bundledServer, etcd] : [bundledServer]) {
    const found: ReadonlyMap<string, Row>[] = []
    for (const size of sizes) {
      const file = path.join(dir, 'growing.db')
      const dataDir = path.join(dir, 'growing')
      await writeRecords(file, storeOf(size))
      const words = ['snapshot', 'restore', file, `--data-dir=${dataDir}`]
      await measured(tsctl, words, { env: clientEnv(0) })
      type At = Parameters<typeof kind.args>[0]
      const there = { ...kind, args: (at: At) => kind.args({ ...at, dataDir }) }
      {
        await using server = await startServer(there)
        found.push(await runs(server.port, { dir, size }))
      }
      for (const one of [file, dataDir]) rmSync(one, { recursive: true })
    }
    const shown = sizes.map((size) => size.toLocaleString('en')).join(', ')
    print(`a tenth of ${shown} keys on ${kind.program.name}, and the memory at the last`)
    for (const what of found[0]?.keys() ?? []) {
      print(
        grown(
          what,
          found.flatMap((some) => some.get(what) ?? []),
        ),
      )
    }
  }
}

/** find --from    304 ms    522 ms (1.7 x)    740 ms (1.4 x)    55 MiB */
function grown(what: string, rows: readonly Row[]): string {
  const { growthMax, wallMaxMs = Number.POSITIVE_INFINITY } = rows[0]?.goal ?? inProportion
  const runs = rows.map(({ run }) => run)
  const ratios = runs.map(({ wallMs }, at) => wallMs / (runs[at - 1]?.wallMs ?? wallMs))
  const times = runs.map(({ wallMs }, at) => {
    const ratio = at === 0 ? '' : ` (${(ratios[at] ?? 0).toFixed(1)} x)`
    return `${wallMs.toFixed(0)} ms${ratio}`.padStart(18)
  })
  const peakBytes = runs.at(-1)?.peakBytes ?? 0
  const isSoon = (runs.at(-1)?.wallMs ?? 0) <= wallMaxMs
  const isMet = Math.max(...ratios) <= growthMax && peakBytes <= memoryMax && isSoon
  const memory = `${(peakBytes / 2 ** 20).toFixed(0)} MiB`.padStart(10)
  const within = Number.isFinite(wallMaxMs) ? `, ${wallMaxMs / 1000} s` : ''
  const goals = `${growthMax} x, ${memoryMax / 2 ** 20} MiB${within}`
  const goal = `goal ${goals}: ${isMet ? 'met' : 'MISSED'}`
  return `${what.padEnd(32)}${times.join('')}${memory}   ${goal}`
}

async function runs(
  port: number,
  { dir, size }: { dir: string; size: number },
): Promise<ReadonlyMap<string, Row>> {
  const env = { ...clientEnv(port), ETCDCTL_COMMAND_TIMEOUT: '60s' }
  const found = new Map<string, Row>()
  const run = async (what: string, words: readonly string[], goal = inProportion) => {
    found.set(what, { run: await measured(tsctl, words, { env }), goal })
  }
  const connection = await connect({ endpoints: [`127.0.0.1:${port}`] })
  // A cluster that is in use forgets what is older than some minutes.
  await connection.kv.compact({ revision: `${firstRevision + size - 1}` })
  const few = await deleted(connection, '/reg/name01/', '/reg/name02/')
  await run('find --from', ['find', '/reg', '--name', 'zzz', '--from', `${few - 1}`])
  const some = await deleted(connection, '/app/', '/app0')
  await run('history', ['history', '/app/'])
  await run('rollback', ['rollback', '--changes', `${some}`], { ...inProportion, ...soon })
  const [first, third] = [1, 3].map((at) => String(size / 25 + at).padStart(8, '0'))
  const two = await deleted(connection, `/reg/name02/${first}`, `/reg/name02/${third}`)
  await run('rollback of two keys', ['rollback', '--changes', `${two}`], { ...flat, ...soon })
  await run('diff of two keys', ['diff', '--from', `${two - 1}`], flat)
  await run('diff --from', ['diff', '--from', `${some}`])
  await run('diff --from --keys-only', ['diff', '--keys-only', '--from', `${some}`])
  for (const [what, othersCount] of [['quiet', 0] as const, ['busy', 25] as const]) {
    const changes = await rewritten(connection, { size, othersCount })
    const undo = ['rollback', '/app/', '--changes', changes]
    await run(`undo of an import, ${what}`, undo, { ...inProportion, ...soon })
  }
  const before = await changedLargely(connection, size / 10_000)
  await run('diff of values of 1.4 MB', ['diff', '--from', `${before}`])
  await run('find with a glob', ['find', '--name', '*1*1*1*1*1*1*1*x'])
  await run('find with an expression', ['find', '--regex', '([0-9]+)+x'])
  const folder = path.join(dir, 'followed')
  {
    await using _ = await startFollower(port, folder)
    const { header } = await connection.kv.put({ key: Buffer.from('/app/new') })
    const moment = `${folder}@${Number(header?.revision) - 1}`
    const tenth = String((size * 3) / 50 + 10).padStart(8, '0')
    await deleted(connection, '/reg/name03/', `/reg/name03/${tenth}`)
    await run('diff with a moment', ['diff', '--from', moment], flat)
    await run('rollback to a moment', ['rollback', '', '--from', moment], { ...flat, ...soon })
  }
  rmSync(folder, { recursive: true })
  await connection.close()
  const file = path.join(dir, 'import')
  const names = Array.from({ length: size / 10 }, (_, at) => [`name${at}`, `${at}`])
  writeFileSync(file, JSON.stringify(Object.fromEntries(names)))
  await run('import of an object', ['import', file, '--to-prefix', '/object'])
  for (const count of [1_000, 1_001]) {
    await writeLines(file, count, (at) => `${'az'[at % 2]}${count}/${at}`)
    await run(`import of ${count.toLocaleString('en')} lines`, ['import', file], flat)
  }
  await writeLines(file, size, (at) => `name${at}`)
  await run('import of a line for each key', ['import', file, '--to-prefix', '/lines'])
  rmSync(file)
  return found
}

/** The form in which `export` writes. */
async function writeLines(file: string, count: number, keyOf: (at: number) => string) {
  const lines = function* () {
    for (let at = 0; at < count; at++)
      yield `${JSON.stringify({ key: keyOf(at), value: `${at}` })}\n`
  }
  await pipeline(Readable.from(lines()), createWriteStream(file))
}

/** The revision that deleted them. */
async function deleted({ kv }: Connection, from: string, end: string): Promise<number> {
  const range = { key: Buffer.from(from), range_end: Buffer.from(end) }
  return Number((await kv.deleteRange(range)).header?.revision)
}

/**
 * Writes the keys below /app/ as an import does, while others write so many keys between two of its
 * transactions. Returns the revisions as its undo names them.
 */
async function rewritten(
  { kv }: Connection,
  { size, othersCount }: { size: number; othersCount: number },
): Promise<string> {
  const puts = Array.from({ length: size / 10 }, (_, at) => {
    const key = Buffer.from(`/app/${String(10 * at).padStart(8, '0')}`)
    return { request_put: { key, value: Buffer.concat([value, Buffer.from('!')]) } }
  })
  const revisions: number[] = []
  for (let at = 0; at < puts.length; at += operationsMax) {
    const { header } = await kv.txn({ success: puts.slice(at, at + operationsMax) })
    revisions.push(Number(header?.revision))
    await Promise.all(Array.from({ length: othersCount }, () => kv.put({ key: other })))
  }
  return revisionRanges(revisions)
}

const other = Buffer.from('/other')

/** Writes some of the largest values there may be, each twice; the revision between the two. */
async function changedLargely({ kv }: Connection, count: number): Promise<number> {
  let before = 0
  for (const byte of ['a', 'b']) {
    for (let at = 0; at < count; at++) {
      const value = Buffer.alloc(1.4e6, byte)
      const { header } = await kv.put({ key: Buffer.from(`/large/${at}`), value })
      if (byte === 'a') before = Number(header?.revision)
    }
  }
  return before
}
