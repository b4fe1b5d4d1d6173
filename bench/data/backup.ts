// This benchmark measures the cost and the lag of the backup agent (`backup follow`) under full
// write load, compared with the same load without it. It also measures how fast a point in time can
// be read from a backup with a million keys and a million changes, and the agent's peak memory for
// a folder and for a bucket.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, mkdtemp, stat } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { writeRecords } from '../../scripts/generate/big-snapshot.js'
import { ChainWriter } from '../../src/data/backup/agent/chain-writer.js'
import { maxSegmentBytes } from '../../src/data/backup/agent/journal.js'
import { finishedFiles, readChain } from '../../src/data/backup/chain/chain.js'
import { frameKind, readFrameChunks } from '../../src/data/backup/format/frames.js'
import { openIndex, writeIndex } from '../../src/data/backup/format/key-index.js'
import { isChangesFrame, lastRevisionIn } from '../../src/data/backup/format/records.js'
import { decodeSample } from '../../src/data/backup/format/samples.js'
import type { RevisionSample } from '../../src/data/backup/format/segment-header.js'
import { createFolderStore, type Store } from '../../src/data/backup/store/store.js'
import { systemFiles as files } from '../../src/platform/files/files.js'
import { KeyValue } from '../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../src/protocol/etcd/key-value-view.js'
import { encodeRevision } from '../../src/storage/schema.js'
import { findProgram } from '../../test/support/programs/find-program.js'
import { checkout } from '../../test/support/programs/program.js'
import { startS3Server } from '../../test/support/s3/s3-server.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { findExecutable } from '../harness/last-release.js'
import {
  clientEnv,
  cpuSeconds,
  measureRun,
  type Program,
  peakResidentBytes,
  residentBytes,
  startProgram,
  tsctl,
} from '../harness/processes.js'
import { bundledServer, etcd, startServer } from '../harness/servers.js'
import { LoadGenerator, type LoadMetrics } from '../load/load.js'
import { RpcClients } from '../load/rpc-client.js'

export async function benchBackup(bench: BenchContext): Promise<void> {
  for (const kind of bench.hasEtcd ? [etcd, bundledServer] : [bundledServer]) {
    await measureBackupAgent(bench, kind)
  }
  await measureLargeBackupReads(bench)
  const executable = findExecutable({ name: '', folder: checkout })
  for (const program of executable ? [tsctl, executable] : [tsctl]) {
    await measurePeakMemory(bench, program)
  }
}

/** Two agents follow 150 MB of changes at 6 MB/s, which finishes two segments. */
async function measurePeakMemory({ dir, print }: BenchContext, program: Program): Promise<void> {
  const name = `${program.name}: peak memory of the backup agent`
  if (findProgram('weed') === undefined) return print(`${name}: skipped without SeaweedFS`)
  await using s3 = await startS3Server('weed')
  await s3.createBucket('backups')
  await using server = await startServer(bundledServer)
  await using clients = new RpcClients([server.port], 1)
  const env = {
    ...clientEnv(server.port),
    ...s3.env,
    AWS_ENDPOINT_URL: s3.endpoint,
    AWS_EC2_METADATA_DISABLED: 'true',
  }
  const locations = [await mkdtemp(path.join(dir, 'memory-')), 's3://backups/memory']
  const agents = locations.map((location) =>
    startProgram(program, ['backup', 'follow', location], { env, stdout: 'ignore' }),
  )
  const exits = agents.map((agent) => once(agent, 'exit'))
  await setTimeout(3000)
  const startMs = performance.now()
  let count = 0
  await clients.repeat({ total: 1500, inFlight: 1 }, async (client) => {
    await client.put({ key: Buffer.from(`k/${count++ % 300}`), value: randomBytes(100_000) })
    await setTimeout(Math.max(0, startMs + count * 16 - performance.now()))
  })
  // The last upload and the last index follow within this time.
  await setTimeout(8000)
  const [folder, bucket] = agents.map(({ pid = 0 }) => Math.round(peakResidentBytes(pid) / 2 ** 20))
  for (const agent of agents) agent.kill()
  await Promise.all(exits)
  print(`${name}: ${folder} MiB for a folder, ${bucket} MiB for a bucket`)
}

const rounds = 3

async function measureBackupAgent({ dir, print }: BenchContext, kind: typeof etcd): Promise<void> {
  await using server = await startServer(kind)
  const folder = path.join(dir, `backup-${server.name}`)
  using generator = await LoadGenerator.open(server, { kind: 'put', inFlight: 128 })
  const runLoad = async () => {
    await generator.run(2)
    return generator.takeMetrics()
  }
  const runLoadRounds = async () => {
    await runLoad()
    const results: LoadMetrics[] = []
    for (let round = 0; round < rounds; round++) results.push(await runLoad())
    return results
  }
  const withoutAgent = await runLoadRounds()
  const env = clientEnv(server.port)
  const agent = startProgram(tsctl, ['backup', 'follow', folder], { env, stdout: 'ignore' })
  const pid = agent.pid ?? 0
  // Run one load first, so that the agent's startup cost is not measured.
  await runLoad()
  const cpuSecondsBefore = cpuSeconds(pid)
  const withAgent = await runLoadRounds()
  const puts = withAgent.reduce((sum, { calls }) => sum + calls, 0)
  const costUs = ((cpuSeconds(pid) - cpuSecondsBefore) * 1e6) / puts
  const memory = residentBytes(pid) / 2 ** 20
  agent.kill()
  await once(agent, 'exit')
  const sides = (samples: (result: LoadMetrics) => number) =>
    [
      { name: 'followed', samples: withAgent.map(samples) },
      { name: 'alone', samples: withoutAgent.map(samples) },
    ] as const
  const rates = sides(({ rate }) => rate)
  const costs = sides((result) => result.costUs)
  print(compareSamples(`${server.name}: puts per second`, ...rates, { digits: 0, unit: '/s' }))
  print(
    compareSamples(`${server.name}: server CPU time per put`, ...costs, { digits: 0, unit: 'us' }),
  )
  const lag = Math.max(...(await measureLagsMs(createFolderStore(folder, files))))
  const lagText = `${(lag / 1000).toFixed(2)} s behind at most (goal: below 1 s)`
  const cost = `${costUs.toFixed(0)} us of CPU time per change, ${memory.toFixed(0)} MiB`
  print(`${server.name}: the backup agent was ${lagText}, and used ${cost}`)
}

/** Starts `backup follow` and resolves once it has written a snapshot and its index. */
export async function startBackupAgent(port: number, folder: string): Promise<AsyncDisposable> {
  const args = ['backup', 'follow', folder]
  const agent = startProgram(tsctl, args, { env: clientEnv(port), stdout: 'ignore' })
  const store = createFolderStore(folder, files)
  const isReady = async (): Promise<boolean> => {
    if (!(await files.exists(folder))) return false
    const finishedFileList = finishedFiles((await readChain(store)).runs)
    const snapshot = finishedFileList.find(({ name }) => name.endsWith('.db'))
    const index = snapshot && (await openIndex(store, snapshot))
    await index?.close()
    return index !== undefined
  }
  while (!(await isReady())) await setTimeout(50)
  return {
    async [Symbol.asyncDispose]() {
      agent.kill()
      await once(agent, 'exit')
    },
  }
}

/**
 * Returns the lag for each sample of the cluster's revision: the time until the backup had written
 * all changes up to that revision.
 */
async function measureLagsMs(store: Store): Promise<number[]> {
  const lags: number[] = [0]
  let pendingSamples: RevisionSample[] = []
  let lastRevision = 0
  for (const segment of (await readChain(store)).runs.flatMap((run) => run.segments)) {
    for await (const chunk of readFrameChunks(store, segment)) {
      for (const frame of chunk.frames) {
        if (frame.kind === frameKind.sample) {
          const sample = decodeSample(chunk.bytes, frame)
          if (sample.revision > lastRevision) pendingSamples.push(sample)
        }
        if (!isChangesFrame(frame)) continue
        lastRevision = lastRevisionIn(chunk, frame)
        for (const { time, revision } of pendingSamples)
          if (revision <= lastRevision) lags.push(frame.time - time)
        pendingSamples = pendingSamples.filter(({ revision }) => revision > lastRevision)
      }
    }
  }
  return lags
}

const million = 1_000_000
const batchSize = 1000

/**
 * Writes a backup with a snapshot of a million keys, a million later changes, and their indexes.
 * Returns a `FOLDER@TIME` argument for a time near the end.
 */
export async function writeLargeBackup(folder: string): Promise<string> {
  await mkdir(folder)
  const store = createFolderStore(folder, files)
  let now = Date.now() - 3_000_000
  const writer = new ChainWriter(store, await readChain(store), () => now)
  const snapshotFile = await writer.createFile('db')
  await snapshotFile.close()
  const recordOf = (index: number) => {
    const { pair } = changeOf(index)
    return { key: encodeRevision(index + 2, 0), value: pair.bytes }
  }
  await writeRecords(path.join(folder, snapshotFile.name), { count: million, recordOf })
  const { size } = await stat(path.join(folder, snapshotFile.name))
  const auth = { isEnabled: false, revision: 0 }
  const revision = million + 1
  const snapshot = { file: snapshotFile.name, size, revision, compactRevision: -1, time: now, auth }
  const identity = { history: 'large', clusterId: '1' }
  await writer.startSegment({ ...identity, after: revision, snapshot })
  for (let from = million; from < 2 * million; from += batchSize) {
    const changes = Array.from({ length: batchSize }, (_, offset) => changeOf(from + offset))
    await writer.append(changes, { isComplete: true })
    now += 1000
    const sample = { time: now, revision: from + batchSize + 1, compactRevision: -1 }
    await writer.appendSample(sample)
    if (writer.size > maxSegmentBytes)
      await writer.startSegment({ ...identity, after: sample.revision, sample })
  }
  await writer.close()
  for (const finishedFile of finishedFiles((await readChain(store)).runs)) {
    await writeIndex(store, finishedFile, {
      readStore: store,
      signal: new AbortController().signal,
    })
  }
  return `${folder}@${new Date(now - 5000).toISOString()}`
}

async function measureLargeBackupReads({ dir, print }: BenchContext): Promise<void> {
  const moment = await writeLargeBackup(path.join(dir, 'large'))
  const snapshotPath = path.join(dir, 'moment.db')
  const commands: readonly (readonly [goal: string, ...words: string[]])[] = [
    ['2 s and 200 MiB', 'ls'],
    ['200 MiB', 'find', '/registry', '--name', 'pod-77'],
    ['200 MiB', 'history', '/registry/pods/7/pod-7'],
    ['5 s and 200 MiB', 'find', '--deleted', '--since', '1h'],
    ['10 s and 200 MiB', 'snapshot', 'save', snapshotPath],
  ]
  for (const [goal, ...args] of commands) {
    const env = clientEnv(0)
    const { wallMs, cpuMs, peakBytes } = await measureRun(tsctl, [...args, '--from', moment], {
      env,
    })
    const [wall, cpu] = [wallMs, cpuMs].map((ms) => `${(ms / 1000).toFixed(1)} s`)
    const memory = `${(peakBytes / 2 ** 20).toFixed(0)} MiB`
    const name = args.filter((arg) => arg !== snapshotPath).join(' ')
    print(`${name} --from TIME: ${wall}, ${cpu} of CPU time, ${memory} (goal: ${goal})`)
  }
}

/**
 * Returns the change at `index`. Each key is written with a 200-byte value. Later, every eleventh
 * key is deleted, and the others are written again.
 */
function changeOf(index: number): Change {
  const revision = index + 2
  const name = `/registry/pods/${index % 50}/pod-${index % million}`
  const createRevision = String((index % million) + 2)
  const isDeletion = index >= million && index % 11 === 0
  const bytes = Buffer.from(
    KeyValue.encode({
      key: Buffer.from(name),
      value: Buffer.alloc(200, 'v'),
      lease: '0',
      create_revision: createRevision,
      mod_revision: `${revision}`,
      version: '1',
    }).finish(),
  )
  return { revision, isDeletion, pair: new KeyValueView(bytes, 0, bytes.length) }
}
