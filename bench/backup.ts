// backup.ts: what a follower costs and how far it is behind under full write load, beside the same
// load without one; and how fast a moment is there above a million keys and a million changes.
import { once } from 'node:events'
import { mkdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { writeRecords } from '../scripts/big-snapshot.js'
import type { Heard } from '../src/data/backup/begin.js'
import { finishedFiles, heardIn, readChain } from '../src/data/backup/chain.js'
import { frameKind, readPieces } from '../src/data/backup/frames.js'
import { fileSizeMax } from '../src/data/backup/journal.js'
import { openIndex, writeIndex } from '../src/data/backup/key-index.js'
import { isOfChanges, lastRevisionIn } from '../src/data/backup/records.js'
import { folderStore, type Store } from '../src/data/backup/store.js'
import { ChainWriter } from '../src/data/backup/writer.js'
import { systemFiles as files } from '../src/platform/files.js'
import { KeyValue } from '../src/protocol/etcd/gen/kv.js'
import { type Change, Pair } from '../src/protocol/etcd/pair.js'
import { encodeRevision } from '../src/storage/schema.js'
import { compared } from './figures.js'
import { type Bench, type Loaded, load } from './parts.js'
import { clientEnv, cpuSeconds, measured, residentBytes, start, tsctl } from './processes.js'
import { bundledServer, etcd, startServer } from './servers.js'

export async function backups(bench: Bench): Promise<void> {
  for (const kind of bench.hasEtcd ? [etcd, bundledServer] : [bundledServer]) {
    await follow(bench, kind)
  }
  await readLarge(bench)
}

const rounds = 3

async function follow({ dir, print }: Bench, kind: typeof etcd): Promise<void> {
  await using server = await startServer(kind)
  const folder = path.join(dir, `backup-${server.name}`)
  const loads = async () => {
    await load(server, 'put')
    const loaded: Loaded[] = []
    for (let round = 0; round < rounds; round++) loaded.push(await load(server, 'put'))
    return loaded
  }
  const alone = await loads()
  const env = clientEnv(server.port)
  const follower = start(tsctl, ['backup', 'follow', folder], { env, stdout: 'ignore' })
  const pid = follower.pid ?? 0
  // Whatever a start takes is over by then.
  await load(server, 'put')
  const before = cpuSeconds(pid)
  const followed = await loads()
  const puts = followed.reduce((sum, { calls }) => sum + calls, 0)
  const costUs = ((cpuSeconds(pid) - before) * 1e6) / puts
  const memory = residentBytes(pid) / 2 ** 20
  follower.kill()
  await once(follower, 'exit')
  const sides = (samples: (loaded: Loaded) => number) =>
    [
      { name: 'followed', samples: followed.map(samples) },
      { name: 'alone', samples: alone.map(samples) },
    ] as const
  const rates = sides(({ rate }) => rate)
  const costs = sides((loaded) => loaded.costUs)
  print(compared(`${server.name}: puts a second`, ...rates, { digits: 0, unit: '/s' }))
  print(compared(`${server.name}: server's time for a put`, ...costs, { digits: 0, unit: 'us' }))
  const lag = Math.max(...(await lagsOf(folderStore(folder, files))))
  const lagText = `${(lag / 1000).toFixed(2)} s behind at most (goal: below 1 s)`
  const cost = `${costUs.toFixed(0)} us of a processor for a change, ${memory.toFixed(0)} MiB`
  print(`${server.name}: the follower was ${lagText}, and took ${cost}`)
}

/** Resolves when there is a snapshot with its index. */
export async function startFollower(port: number, folder: string): Promise<AsyncDisposable> {
  const words = ['backup', 'follow', folder]
  const follower = start(tsctl, words, { env: clientEnv(port), stdout: 'ignore' })
  const store = folderStore(folder, files)
  const isReady = async (): Promise<boolean> => {
    if (!(await files.exists(folder))) return false
    const finished = finishedFiles((await readChain(store)).runs)
    const snapshot = finished.find(({ name }) => name.endsWith('.db'))
    const index = snapshot && (await openIndex(store, snapshot))
    await index?.close()
    return index !== undefined
  }
  while (!(await isReady())) await setTimeout(50)
  return {
    async [Symbol.asyncDispose]() {
      follower.kill()
      await once(follower, 'exit')
    },
  }
}

/** For each question where the cluster is: how long until all up to there was written. */
async function lagsOf(store: Store): Promise<number[]> {
  const lags: number[] = [0]
  let open: Heard[] = []
  let last = 0
  for (const { name, end } of (await readChain(store)).runs.flatMap((run) => run.files)) {
    const handle = await store.open(name)
    for await (const piece of readPieces(handle, { file: name, end })) {
      for (const frame of piece.frames) {
        if (frame.kind === frameKind.heard) {
          const heard = heardIn(piece.bytes, frame)
          if (heard.revision > last) open.push(heard)
        }
        if (!isOfChanges(frame)) continue
        last = lastRevisionIn(piece, frame)
        for (const { time, revision } of open) if (revision <= last) lags.push(frame.time - time)
        open = open.filter(({ revision }) => revision > last)
      }
    }
    await handle.close()
  }
  return lags
}

const million = 1_000_000
const batchSize = 1000

/** A million keys, and as many changes since, with their indexes. Gives a moment near the end. */
export async function writeLarge(folder: string): Promise<string> {
  await mkdir(folder)
  const store = folderStore(folder, files)
  let now = Date.now() - 3_600_000
  const writer = new ChainWriter(store, await readChain(store), () => now)
  const made = await writer.create('db')
  await made.close()
  const recordOf = (index: number) => {
    const { pair } = changeOf(index)
    return { key: encodeRevision(index + 2, 0), value: pair.bytes }
  }
  await writeRecords(path.join(folder, made.name), { count: million, recordOf })
  const { size } = await stat(path.join(folder, made.name))
  const auth = { isEnabled: false, revision: 0 }
  const revision = million + 1
  const snapshot = { file: made.name, size, revision, compacted: -1, time: now, auth }
  const about = { history: 'large', cluster: '1' }
  await writer.begin({ ...about, after: revision, snapshot })
  for (let from = million; from < 2 * million; from += batchSize) {
    const changes = Array.from({ length: batchSize }, (_, at) => changeOf(from + at))
    await writer.append(changes, { isWhole: true })
    now += 1000
    const heard = { time: now, revision: from + batchSize + 1, compacted: -1 }
    await writer.heard(heard)
    if (writer.size > fileSizeMax) await writer.begin({ ...about, after: heard.revision, heard })
  }
  await writer.close()
  for (const finished of finishedFiles((await readChain(store)).runs)) {
    await writeIndex(store, finished, { from: store, signal: new AbortController().signal })
  }
  return `${folder}@${new Date(now - 5000).toISOString()}`
}

async function readLarge({ dir, print }: Bench): Promise<void> {
  const moment = await writeLarge(path.join(dir, 'large'))
  const saved = path.join(dir, 'moment.db')
  const commands: readonly (readonly [goal: string, ...words: string[]])[] = [
    ['2 s and 200 MiB', 'ls'],
    ['200 MiB', 'find', '/registry', '--name', 'pod-77'],
    ['200 MiB', 'history', '/registry/pods/7/pod-7'],
    ['10 s and 200 MiB', 'snapshot', 'save', saved],
  ]
  for (const [goal, ...words] of commands) {
    const env = clientEnv(0)
    const { wallMs, cpuMs, peakBytes } = await measured(tsctl, [...words, '--from', moment], {
      env,
    })
    const [wall, cpu] = [wallMs, cpuMs].map((ms) => `${(ms / 1000).toFixed(1)} s`)
    const memory = `${(peakBytes / 2 ** 20).toFixed(0)} MiB`
    const name = words.filter((word) => word !== saved).join(' ')
    print(`${name} --from TIME: ${wall}, ${cpu} of a processor, ${memory} (goal: ${goal})`)
  }
}

/** Each key twice, with a value of 200 bytes. */
function changeOf(index: number): Change {
  const revision = index + 2
  const name = `/registry/pods/${index % 50}/pod-${index % million}`
  const first = String((index % million) + 2)
  const bytes = Buffer.from(
    KeyValue.encode({
      ...{ key: Buffer.from(name), value: Buffer.alloc(200, 'v'), lease: '0' },
      ...{ create_revision: first, mod_revision: `${revision}`, version: '1' },
    }).finish(),
  )
  return { revision, isDeletion: false, pair: new Pair(bytes, 0, bytes.length) }
}
