// A chaos test for backups. Three members receive random writes (transactions, range deletions,
// leases and compactions) while members and the backup agent are killed. Sometimes the agent stays
// down until changes have been compacted.
//
// Afterwards the backup must match what the cluster returned at each sampled revision: every key as
// `get --rev` returned it, and the same HashKV. Anything that is missing must lie in a gap of
// compacted changes.
import { type ChildProcess, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '../../../src/connection/connection.js'
import { type Chain, lastSegment, readChain } from '../../../src/data/backup/chain/chain.js'
import { isRestorable } from '../../../src/data/backup/chain/ranges.js'
import { verifyBackup } from '../../../src/data/backup/maintenance/verify.js'
import { momentAt, openMomentRecords } from '../../../src/data/backup/read/moment.js'
import { revisionAtTime } from '../../../src/data/backup/read/timeline.js'
import { BucketStore } from '../../../src/data/backup/store/bucket-store.js'
import { createFolderStore, type Store } from '../../../src/data/backup/store/store.js'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { loadBucketSettings } from '../../../src/data/s3/settings.js'
import { hashRecords } from '../../../src/data/snapshot/checks/hashkv.js'
import { KeyReader } from '../../../src/data/snapshot/keys/key-reader.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { connected } from '../../support/clients/connecting.js'
import { programArgv } from '../../support/programs/program.js'
import { eventually, type ProcessCluster } from '../../support/servers/cluster.js'
import { seededRandom } from '../../support/values/seeded-random.js'

export interface ChaosOptions {
  /** The location of the backup, as it is given on the command line. */
  place: string
  /** The store through which the backup is read. */
  store: Store
  /** Environment variables for the backup agent. */
  env?: Readonly<Record<string, string>>
  /** Called before each write to inject additional faults. */
  disturb?(): Promise<void>
  writes: number
  random: (limit: number) => number
}

type BackupTarget = Pick<ChaosOptions, 'place' | 'store' | 'env'>

export const folderTarget = (place: string): BackupTarget => ({
  place,
  store: createFolderStore(place, systemFiles),
})

/** Returns a backup target in a bucket. `env` supplies the S3 endpoint and credentials. */
export async function bucketTarget(
  { bucket: name, prefix }: { bucket: string; prefix: string },
  env: Readonly<Record<string, string>>,
): Promise<BackupTarget> {
  const machine = { files: systemFiles, clock: systemClock, random: systemRandom, env }
  const bucket = openBucket(name, await loadBucketSettings(machine))
  const store = new BucketStore(bucket, prefix)
  return { place: `s3://${name}/${prefix}`, store, env }
}

export interface ChaosReport {
  revisions: number
  memberKills: number
  followerKills: number
  compactions: number
  /**
   * The numbers of states and hashes sampled from the cluster, and how many of them the backup
   * matches.
   */
  states: number
  sameStates: number
  hashes: number
  sameHashes: number
  /** The numbers of samples that lie in a gap of the backup. */
  statesInGaps: number
  hashesInGaps: number
  gaps: number
  snapshots: number
  problems: string[]
}

/**
 * The average number of writes between two events of each kind. Each event occurs at least once.
 */
const memberKillEvery = 150
const followerKillEvery = 300
const compactionEvery = 300
/** After one kill in `absenceEvery`, the agent stays down for `absentWrites` writes. */
const absenceEvery = 4
const absentWrites = 60
/** The maximum number of revisions by which a sample or a compaction lies in the past. */
const backMax = 100
/** The target number of samples of each kind. At most one is taken per write. */
const samples = 220
const deadMsMax = 1500
const deadlineMs = 10_000

interface StateSample {
  time: number
  /** The revision of the cluster at that time. */
  newest: number
  revision: number
  digest: string
}

interface HashSample {
  revision: number
  compactRevision: number
  hash: number
}

/** Runs the chaos test against `cluster` and reports how the backup compares with the samples. */
export async function runBackupChaos(
  cluster: ProcessCluster,
  options: ChaosOptions,
): Promise<ChaosReport> {
  const { store, writes, random } = options
  await using connection = await connected(cluster.endpoints)
  /**
   * Returns a separate generator for work that consumes a varying amount of random numbers, so that
   * the main sequence stays reproducible.
   */
  const forkRandom = () => seededRandom(random(2 ** 31))
  const agent = new AgentProcess(cluster.endpoints, options)
  const [states, hashes]: [StateSample[], HashSample[]] = [[], []]
  let [newest, compacted, compactions, memberKills, absent] = [1, 0, 0, 0, 0]
  let killing = Promise.resolve()
  const compact = async (revision: number) => {
    await connection.kv.compact({ revision: String(revision) }, { deadlineMs })
    compacted = revision
    compactions++
  }
  agent.start()
  try {
    await eventually('a first snapshot', async () => {
      return (
        (await readChain(store)).runs.some(({ snapshots }) => snapshots.length > 0) || undefined
      )
    })
    for (let count = 0; count < writes; count++) {
      const isDue = (every: number, part: number) =>
        random(every) === 0 || count === Math.floor(writes * part)
      await options.disturb?.()
      await ignoreErrors(write(connection, forkRandom()))
      if (count % Math.ceil(writes / samples) === 0) {
        const state = await ignoreErrors(sampleState(connection, random(backMax)))
        if (state !== undefined) states.push(state)
        newest = state?.newest ?? newest
        const hash = await ignoreErrors(sampleHash(connection))
        if (hash !== undefined) hashes.push(hash)
      }
      const back = newest - random(Math.min(newest, backMax))
      if (isDue(compactionEvery, 0.4) && back > compacted) await ignoreErrors(compact(back))
      if (isDue(memberKillEvery, 0.5)) {
        // Never kill two members at the same time.
        await killing
        killing = killAndRestartMember(cluster, forkRandom())
        memberKills++
      }
      if (absent > 0 && --absent === 0) {
        await ignoreErrors(compact(newest))
        agent.start()
      } else if (absent === 0 && isDue(followerKillEvery, 0.6)) {
        await agent.stop('SIGKILL')
        if (random(absenceEvery) === 0) absent = absentWrites
        else agent.start()
      }
    }
    await killing
    if (absent > 0) agent.start()
    const last = await eventually('an answer', () => sampleState(connection, 0))
    states.push(last)
    hashes.push(await eventually('a hash', () => sampleHash(connection)))
    await eventually('a backup of everything', async () => {
      const chain = await readChain(store)
      return momentAt(chain, { history: historyOf(chain), revision: last.revision })
    })
  } finally {
    await killing
    await agent.stop('SIGTERM')
  }
  const { snapshotCount, problems } = await verifyBackup({ store, wall: Date.now })
  const comparison = await compareWithSamples(store, { states, hashes, compacted })
  return {
    revisions: newest,
    memberKills,
    followerKills: agent.kills,
    compactions,
    ...comparison,
    snapshots: snapshotCount,
    problems: [...problems, ...comparison.problems],
  }
}

const ignoreErrors = <T>(work: Promise<T>): Promise<T | undefined> => work.catch(() => undefined)

async function write(
  { kv, lease }: Connection,
  random: (limit: number) => number,
): Promise<unknown> {
  const key = () => Buffer.from(`/k/${random(500)}`)
  const put = (leaseId = '0') => ({
    request_put: { key: key(), value: Buffer.alloc(random(300), `${random(1e6)}`), lease: leaseId },
  })
  const kind = random(100)
  if (kind < 60) return kv.txn({ success: [put()] }, { deadlineMs })
  if (kind < 75) {
    const extraPut = { request_put: { key: Buffer.from(`/x/${random(9)}`), value: openEnd } }
    const success = [
      put(),
      extraPut,
      { request_delete_range: { key: Buffer.from(`/y/${random(9)}`) } },
    ]
    return kv.txn({ success }, { deadlineMs })
  }
  if (kind < 88) return kv.deleteRange({ key: key() }, { deadlineMs })
  if (kind < 92) {
    const from = `/k/${random(50)}`
    const range = { key: Buffer.from(from), range_end: Buffer.from(`${from}~`) }
    return kv.deleteRange(range, { deadlineMs })
  }
  const { ID } = await lease.leaseGrant({ TTL: String(1 + random(30)) }, { deadlineMs })
  await kv.txn({ success: [put(ID)] }, { deadlineMs })
  return random(3) === 0 && lease.leaseRevoke({ ID }, { deadlineMs })
}

/**
 * Samples all keys at `back` revisions before the newest, or at the newest revision if that one has
 * been compacted.
 */
async function sampleState({ kv }: Connection, back: number): Promise<StateSample> {
  const time = Date.now()
  const { header } = await kv.range({ key: openEnd }, { deadlineMs })
  const newest = Number(header?.revision)
  const all = { key: openEnd, range_end: openEnd }
  const at = async (revision: number): Promise<StateSample> => {
    const { kvs } = await kv.range({ ...all, revision: String(revision) }, { deadlineMs })
    return { time, newest, revision, digest: digestOf(kvs.map(formatKeyValue)) }
  }
  return at(Math.max(newest - back, 1)).catch(() => at(newest))
}

async function sampleHash({ maintenance }: Connection): Promise<HashSample> {
  const { header, compact_revision, hash } = await maintenance.hashKV({}, { deadlineMs })
  return { revision: Number(header?.revision), compactRevision: Number(compact_revision), hash }
}

interface KeyValueFields {
  key: Uint8Array
  value: Uint8Array
  create_revision: string
  mod_revision: string
  version: string
  lease: string
}

const formatKeyValue = (kv: KeyValueFields): string =>
  [
    ...[Buffer.from(kv.key).toString('hex'), Buffer.from(kv.value).toString('hex')],
    ...[kv.create_revision, kv.mod_revision, kv.version, kv.lease],
  ].join(' ')

const digestOf = (texts: readonly string[]): string =>
  createHash('sha256').update(texts.join('\n')).digest('hex')

async function killAndRestartMember(
  { members }: ProcessCluster,
  random: (limit: number) => number,
) {
  const member = members[random(members.length)]
  await member?.stop('SIGKILL')
  await sleep(random(deadMsMax))
  await member?.start()
}

/** Runs the backup agent as a separate process, so that it can be killed. */
class AgentProcess {
  kills = 0
  readonly #args: readonly string[]
  readonly #env: NodeJS.ProcessEnv
  #child: ChildProcess | undefined

  constructor(endpoints: readonly string[], { place, env }: Pick<ChaosOptions, 'place' | 'env'>) {
    const intervalFlags = ['--snapshot-every', '1m', '--upload-every', '100ms']
    this.#args = ['--endpoints', endpoints.join(','), 'backup', 'follow', place, ...intervalFlags]
    this.#env = { ...process.env, ...env }
  }

  start(): void {
    const [command = '', ...programArgs] = programArgv()
    this.#child = spawn(command, [...programArgs, ...this.#args], {
      stdio: 'ignore',
      env: this.#env,
    })
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, 'exit')
    child.kill(signal)
    await ended
    if (signal === 'SIGKILL') this.kills++
  }
}

const historyOf = (chain: Chain): string => lastSegment(chain)?.header.history ?? ''

async function compareWithSamples(
  store: Store,
  sampled: { states: readonly StateSample[]; hashes: readonly HashSample[]; compacted: number },
) {
  const { states, hashes, compacted } = sampled
  const chain = await readChain(store)
  const history = historyOf(chain)
  const gaps = (chain.histories.at(-1)?.ranges ?? [])
    .filter((range) => !isRestorable(range))
    .map(({ from, to = Number.POSITIVE_INFINITY }) => ({ from, to }))
  const problems: string[] = []
  let [sameStates, sameHashes, statesInGaps, hashesInGaps] = [0, 0, 0, 0]
  for (const { from, to } of gaps) {
    if (to > compacted) problems.push(`revisions ${from} to ${to} are missing for no reason`)
  }
  for (const { revision, digest } of states) {
    const moment = momentAt(chain, { history, revision })
    if (moment !== undefined) {
      if ((await digestAt(store, moment)) === digest) sameStates++
      else problems.push(`revision ${revision} has other keys`)
    } else if (gaps.some(({ from, to }) => from <= revision && revision <= to)) statesInGaps++
    else problems.push(`revision ${revision} is missing, and no gap says so`)
  }
  for (const { revision, compactRevision, hash } of hashes) {
    const moment = momentAt(chain, { history, revision })
    // A hash also covers history, which a snapshot taken after a gap lacks.
    if (moment === undefined || moment.snapshot.compactRevision > compactRevision) {
      hashesInGaps++
      continue
    }
    const records = await openMomentRecords(store, moment)
    const computed = await hashRecords(records, { compactRevision, maxRevision: revision })
    await records.close()
    if (computed.hash === hash) sameHashes++
    else problems.push(`revision ${revision} has hash ${computed.hash}, not ${hash}`)
  }
  problems.push(...(await checkTimeLookups(store, { chain, states })))
  const counts = { states: states.length, hashes: hashes.length, gaps: gaps.length }
  return { ...counts, sameStates, sameHashes, statesInGaps, hashesInGaps, problems }
}

type Moment = NonNullable<ReturnType<typeof momentAt>>

async function digestAt(store: Store, moment: Moment): Promise<string> {
  const records = await openMomentRecords(store, moment)
  const all = { from: Buffer.alloc(0), end: undefined }
  const texts: string[] = []
  const reader = new KeyReader(records, moment.revision)
  for await (const kvs of reader.keyValues(all, { withValues: true })) {
    for (const { key, value, createRevision, modRevision, version, lease } of kvs) {
      const numbers = { create_revision: `${createRevision}`, mod_revision: `${modRevision}` }
      texts.push(
        formatKeyValue({ key, value, ...numbers, version: `${version}`, lease: `${lease}` }),
      )
    }
  }
  await records.close()
  return digestOf(texts)
}

/** The backup must map a time to a revision with this precision, or report that it cannot. */
const spanMs = 10_000

async function checkTimeLookups(
  store: Store,
  { chain, states }: { chain: Chain; states: readonly StateSample[] },
): Promise<string[]> {
  const problems: string[] = []
  for (const { time } of states) {
    const lookup = await revisionAtTime(store, chain, { time, now: Date.now() })
    if (lookup.kind !== 'found') continue
    const from = states.findLast((state) => state.time < time - spanMs)?.newest ?? 0
    const to = states.find((state) => state.time > time + spanMs)?.newest ?? lookup.revision
    if (from <= lookup.revision && lookup.revision <= to) continue
    const span = `not one of ${from} to ${to}`
    problems.push(`revision ${lookup.revision} at ${new Date(time).toISOString()}, ${span}`)
  }
  return problems
}
