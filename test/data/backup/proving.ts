// proving.ts: a backup against a cluster that is killed all the time. Three members take random
// writes (transactions, deletions of many keys, leases, compactions), while members and the
// follower are killed; now and then the follower stays away until changes are compacted. Afterwards
// the backup has to have what the cluster said at each revision: every key as `get --rev` gave it,
// and the same HashKV. What it does not have has to be a gap of changes that were compacted.
import { type ChildProcess, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '../../../src/connection/connection.js'
import { openEnd } from '../../../src/connection/key-range.js'
import { BucketStore } from '../../../src/data/backup/bucket-store.js'
import { type Chain, lastSegment, readChain } from '../../../src/data/backup/chain.js'
import { momentAt, openMomentRecords } from '../../../src/data/backup/moment.js'
import { gapsOf } from '../../../src/data/backup/status.js'
import { folderStore, type Store } from '../../../src/data/backup/store.js'
import { revisionAtTime } from '../../../src/data/backup/timeline.js'
import { verifyBackup } from '../../../src/data/backup/verify.js'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { BucketFiles } from '../../../src/data/s3/files.js'
import { loadBucketSettings } from '../../../src/data/s3/settings.js'
import { hashRecords } from '../../../src/data/snapshot/hashkv.js'
import { KeyReader } from '../../../src/data/snapshot/key-reader.js'
import { systemClock } from '../../../src/platform/clock.js'
import { type Files, systemFiles } from '../../../src/platform/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { connected } from '../../connection/connecting.js'
import { eventually, type ProcessCluster } from '../../support/cluster.js'
import { seededRandom } from '../../support/fake-files.js'
import { programWords } from '../../support/program.js'

export interface ProofOptions {
  /** Where the backup is written, for the command line. */
  place: string
  /** The same, to be read. */
  store: Store
  /** Reads snapshot files there. */
  files: Files
  /** Of the follower. */
  env?: Readonly<Record<string, string>>
  /** Called before each write, for whatever else can go wrong. */
  disturb?(): Promise<void>
  writes: number
  random: (limit: number) => number
}

type Place = Pick<ProofOptions, 'place' | 'store' | 'files' | 'env'>

export const inFolder = (place: string): Place => ({
  place,
  store: folderStore(place, systemFiles),
  files: systemFiles,
})

/** `env` says where the bucket is, and who asks. */
export async function inBucket(
  { bucket: name, prefix }: { bucket: string; prefix: string },
  env: Readonly<Record<string, string>>,
): Promise<Place> {
  const machine = { files: systemFiles, clock: systemClock, random: systemRandom, env }
  const bucket = openBucket(name, await loadBucketSettings(machine))
  const files = new BucketFiles({ ...machine, bucket: async () => bucket })
  const store = new BucketStore(bucket, prefix)
  return { place: `s3://${name}/${prefix}`, store, files, env }
}

export interface Proof {
  revisions: number
  memberKills: number
  followerKills: number
  compactions: number
  /** What the cluster said, and what of it the backup says, too. */
  states: number
  sameStates: number
  hashes: number
  sameHashes: number
  /** What a gap has taken. */
  statesInGaps: number
  hashesInGaps: number
  gaps: number
  snapshots: number
  problems: string[]
}

/** Each happens about once in so many writes, and once at least. */
const memberKillEvery = 150
const followerKillEvery = 300
const compactionEvery = 300
/** One follower in so many stays away for so many writes. */
const absenceEvery = 4
const absentWrites = 60
/** How far back a state is asked for, or compacted. */
const backMax = 100
/** Of each kind, or one after each write. */
const samples = 220
const deadMsMax = 1500
const deadlineMs = 10_000

interface Told {
  time: number
  /** Of the cluster at that time. */
  newest: number
  revision: number
  digest: string
}

interface Hashed {
  revision: number
  compactRevision: number
  hash: number
}

export async function proveBackup(cluster: ProcessCluster, options: ProofOptions): Promise<Proof> {
  const { store, files, writes, random } = options
  await using connection = await connected(cluster.endpoints)
  /** For what takes as many numbers as it comes to: what follows has the same ones every time. */
  const next = () => seededRandom(random(2 ** 31))
  const follower = new Follower(cluster.endpoints, options)
  const [states, hashes]: [Told[], Hashed[]] = [[], []]
  let [newest, compacted, compactions, memberKills, absent] = [1, 0, 0, 0, 0]
  let killing = Promise.resolve()
  const compact = async (revision: number) => {
    await connection.kv.compact({ revision: String(revision) }, { deadlineMs })
    compacted = revision
    compactions++
  }
  follower.start()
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
      await quietly(write(connection, next()))
      if (count % Math.ceil(writes / samples) === 0) {
        const state = await quietly(told(connection, random(backMax)))
        if (state !== undefined) states.push(state)
        newest = state?.newest ?? newest
        const hash = await quietly(hashed(connection))
        if (hash !== undefined) hashes.push(hash)
      }
      const back = newest - random(Math.min(newest, backMax))
      if (isDue(compactionEvery, 0.4) && back > compacted) await quietly(compact(back))
      if (isDue(memberKillEvery, 0.5)) {
        // Never two at a time.
        await killing
        killing = killed(cluster, next())
        memberKills++
      }
      if (absent > 0 && --absent === 0) {
        await quietly(compact(newest))
        follower.start()
      } else if (absent === 0 && isDue(followerKillEvery, 0.6)) {
        await follower.stop('SIGKILL')
        if (random(absenceEvery) === 0) absent = absentWrites
        else follower.start()
      }
    }
    await killing
    if (absent > 0) follower.start()
    const last = await eventually('an answer', () => told(connection, 0))
    states.push(last)
    hashes.push(await eventually('a hash', () => hashed(connection)))
    await eventually('a backup of everything', async () => {
      const chain = await readChain(store)
      return momentAt(chain, { history: historyOf(chain), revision: last.revision })
    })
  } finally {
    await killing
    await follower.stop('SIGTERM')
  }
  const { snapshotCount, problems } = await verifyBackup({ store, files, onStep: () => {} })
  const proof = await compared(store, { states, hashes, compacted })
  return {
    revisions: newest,
    memberKills,
    followerKills: follower.kills,
    compactions,
    ...proof,
    snapshots: snapshotCount,
    problems: [...problems, ...proof.problems],
  }
}

const quietly = <T>(work: Promise<T>): Promise<T | undefined> => work.catch(() => undefined)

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
    const own = { request_put: { key: Buffer.from(`/x/${random(9)}`), value: openEnd } }
    const success = [put(), own, { request_delete_range: { key: Buffer.from(`/y/${random(9)}`) } }]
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

/** All keys at a revision that many before the newest, or at the newest where that is gone. */
async function told({ kv }: Connection, back: number): Promise<Told> {
  const time = Date.now()
  const { header } = await kv.range({ key: openEnd }, { deadlineMs })
  const newest = Number(header?.revision)
  const all = { key: openEnd, range_end: openEnd }
  const at = async (revision: number): Promise<Told> => {
    const { kvs } = await kv.range({ ...all, revision: String(revision) }, { deadlineMs })
    return { time, newest, revision, digest: digestOf(kvs.map(textOf)) }
  }
  return at(Math.max(newest - back, 1)).catch(() => at(newest))
}

async function hashed({ maintenance }: Connection): Promise<Hashed> {
  const { header, compact_revision, hash } = await maintenance.hashKV({}, { deadlineMs })
  return { revision: Number(header?.revision), compactRevision: Number(compact_revision), hash }
}

interface Stored {
  key: Uint8Array
  value: Uint8Array
  create_revision: string
  mod_revision: string
  version: string
  lease: string
}

const textOf = (pair: Stored): string =>
  [
    ...[Buffer.from(pair.key).toString('hex'), Buffer.from(pair.value).toString('hex')],
    ...[pair.create_revision, pair.mod_revision, pair.version, pair.lease],
  ].join(' ')

const digestOf = (texts: readonly string[]): string =>
  createHash('sha256').update(texts.join('\n')).digest('hex')

async function killed({ members }: ProcessCluster, random: (limit: number) => number) {
  const member = members[random(members.length)]
  await member?.stop('SIGKILL')
  await sleep(random(deadMsMax))
  await member?.start()
}

/** A process of its own, so that it can be killed. */
class Follower {
  kills = 0
  readonly #args: readonly string[]
  readonly #env: NodeJS.ProcessEnv
  #child: ChildProcess | undefined

  constructor(endpoints: readonly string[], { place, env }: Pick<ProofOptions, 'place' | 'env'>) {
    const often = ['--snapshot-every', '1m', '--upload-every', '100ms']
    this.#args = ['--endpoints', endpoints.join(','), 'backup', 'follow', place, ...often]
    this.#env = { ...process.env, ...env }
  }

  start(): void {
    const [command = '', ...words] = programWords()
    this.#child = spawn(command, [...words, ...this.#args], { stdio: 'ignore', env: this.#env })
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

async function compared(
  store: Store,
  asked: { states: readonly Told[]; hashes: readonly Hashed[]; compacted: number },
) {
  const { states, hashes, compacted } = asked
  const chain = await readChain(store)
  const history = historyOf(chain)
  const gaps = gapsOf(chain, history)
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
    // A hash is of the past, too, which a snapshot that was taken after a gap lacks.
    if (moment === undefined || moment.snapshot.compacted > compactRevision) {
      hashesInGaps++
      continue
    }
    const records = await openMomentRecords(store, moment)
    const made = await hashRecords(records, { compactRevision, limit: revision })
    await records.close()
    if (made.hash === hash) sameHashes++
    else problems.push(`revision ${revision} has hash ${made.hash}, not ${hash}`)
  }
  problems.push(...(await wrongTimes(store, { chain, states })))
  const counts = { states: states.length, hashes: hashes.length, gaps: gaps.length }
  return { ...counts, sameStates, sameHashes, statesInGaps, hashesInGaps, problems }
}

type Moment = NonNullable<ReturnType<typeof momentAt>>

async function digestAt(store: Store, moment: Moment): Promise<string> {
  const records = await openMomentRecords(store, moment)
  const all = { from: Buffer.alloc(0), end: undefined }
  const texts: string[] = []
  const reader = new KeyReader(records, moment.revision)
  for await (const pairs of reader.pairs(all, { withValues: true })) {
    for (const { key, value, createRevision, modRevision, version, lease } of pairs) {
      const numbers = { create_revision: `${createRevision}`, mod_revision: `${modRevision}` }
      texts.push(textOf({ key, value, ...numbers, version: `${version}`, lease: `${lease}` }))
    }
  }
  await records.close()
  return digestOf(texts)
}

/** So exact are times, or the backup says that it does not know. */
const spanMs = 10_000

async function wrongTimes(
  store: Store,
  { chain, states }: { chain: Chain; states: readonly Told[] },
): Promise<string[]> {
  const problems: string[] = []
  for (const { time } of states) {
    const found = await revisionAtTime(store, chain, time)
    if (found.kind !== 'found') continue
    const from = states.findLast((state) => state.time < time - spanMs)?.newest ?? 0
    const to = states.find((state) => state.time > time + spanMs)?.newest ?? found.revision
    if (from <= found.revision && found.revision <= to) continue
    const span = `not one of ${from} to ${to}`
    problems.push(`revision ${found.revision} at ${new Date(time).toISOString()}, ${span}`)
  }
  return problems
}
