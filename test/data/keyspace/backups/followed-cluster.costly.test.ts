// Tests comparing a moment of a backup with its cluster by reading only the keys that changed in
// between. The result must equal a comparison of all values, whatever has happened to either side.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { takeSnapshot } from '../../../../src/data/backup/agent/take-snapshot.js'
import { finishedFiles, readChain } from '../../../../src/data/backup/chain/chain.js'
import { writeIndex } from '../../../../src/data/backup/format/key-index.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { openBackupSource } from '../../../../src/data/keyspace/backups/backup-source.js'
import { compareSources } from '../../../../src/data/keyspace/plans/compare.js'
import { createClusterSource } from '../../../../src/data/keyspace/sources/cluster-source.js'
import type { ComparableSource, Source } from '../../../../src/data/keyspace/sources/source.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { open } from '../../../support/clients/connecting.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { writeRandom } from '../../backup/random-writes.js'
import { countingConnection } from '../counting-connection.js'

const all = { key: openEnd, range_end: openEnd }
const { signal } = new AbortController()

/** Writes what a backup agent would write, but only on demand. */
class Recorder {
  readonly #files = new FakeFiles({ random: () => 0 })
  /** The revisions that the backup contains. */
  readonly covered: number[] = []
  readonly #store = createFolderStore('/backup', this.#files)
  readonly #connection: Connection
  #writer: ChainWriter | undefined
  #last = 0

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Starts a new run with a snapshot. Changes that were not recorded are lost. */
  async begin(): Promise<void> {
    await this.#files.makeDir('/backup')
    this.#writer ??= new ChainWriter(this.#store, await readChain(this.#store), clock.wall)
    const snapshotDeps = {
      store: this.#store,
      connection: this.#connection,
      signal,
      wall: clock.wall,
    }
    const snapshot = await takeSnapshot(await this.#writer.createFile('db'), snapshotDeps)
    this.#last = snapshot.revision
    this.covered.push(this.#last)
    await this.#startSegment({ snapshot })
  }

  async record(): Promise<void> {
    const { kv, pastEvents } = this.#connection
    const to = Number((await kv.range({ key: openEnd })).header?.revision)
    if (to === this.#last) return
    const span = { range: all, from: this.#last + 1, to, isLastKnown: true }
    for await (const changes of pastEvents(span)) {
      await this.#writer?.append(changes, { isComplete: true })
    }
    while (this.#last < to) this.covered.push(++this.#last)
  }

  /** Starts a new segment and writes the key index of the previous one. */
  async nextFile(): Promise<void> {
    await this.#startSegment({})
    const finished = finishedFiles((await readChain(this.#store)).runs).at(-1)
    if (finished) await writeIndex(this.#store, finished, { readStore: this.#store, signal })
  }

  at(revision: number | undefined): Promise<Source> {
    const deps = { files: this.#files, clock, openBucket: () => Promise.reject(new Error()) }
    return openBackupSource(deps, { path: '/backup', ...(revision && { revision }) })
  }

  async #startSegment(extraFields: object): Promise<void> {
    const { header } = await this.#connection.maintenance.status({})
    const cluster = BigInt(header?.cluster_id ?? 0).toString(16)
    await this.#writer?.startSegment({
      history: 'h',
      clusterId: cluster,
      after: this.#last,
      ...extraFields,
    })
  }
}

async function listDifferences(
  sides: { before: ComparableSource; after: ComparableSource },
  range = all,
) {
  const texts: string[] = []
  for await (const batch of compareSources(sides, range)) {
    texts.push(...batch.map(({ key, before, after }) => `${key}: ${text(before)}, ${text(after)}`))
  }
  return texts
}

const text = (kv: { value: Buffer; modRevision: number } | undefined): string =>
  kv === undefined ? '-' : `${kv.value}@${kv.modRevision}`

/** Wraps a source to hide its history, which forces a comparison of all values. */
const withoutHistory = (source: ComparableSource): ComparableSource => ({
  timeline: {},
  keyValues: (range, options) => source.keyValues(range, options),
  get: (keys) => source.get(keys),
})

async function fill({ kv }: Connection): Promise<void> {
  for (let part = 0; part < 10; part++) {
    const keys = Array.from({ length: 120 }, (_, at) => Buffer.from(`k/${part}/${at}`))
    await kv.txn({ success: keys.map((key) => ({ request_put: { key, value: key } })) })
  }
}

test('comparing a moment of a backup with its cluster gives the same result as comparing all values', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const counted = countingConnection(connection)
  await fill(connection)
  const step = fc.constantFrom(
    'write',
    'write',
    'record',
    'record',
    'file',
    'lease',
    'gap',
    'compact',
  )
  const steps = fc.array(step, { minLength: 5, maxLength: 20 })
  const keysRead: number[] = []
  await fc.assert(
    fc.asyncProperty(steps, fc.nat(), async (stepNames, seed) => {
      const random = seededRandom(seed)
      const recorder = new Recorder(connection)
      await recorder.begin()
      let compacted = 0
      const doStep = {
        write: async () => {
          for (let left = random(8); left > 0; left--) await writeRandom(connection, random)
        },
        record: () => recorder.record(),
        file: () => recorder.nextFile(),
        lease: async () => {
          const { ID } = await connection.lease.leaseGrant({ TTL: '60' })
          await connection.kv.put({ key: Buffer.from('k/leased'), value: openEnd, lease: ID })
          if (random(2) === 0) await connection.lease.leaseRevoke({ ID })
        },
        gap: async () => {
          await writeRandom(connection, random)
          await recorder.begin()
        },
        compact: async () => {
          compacted = recorder.covered.at(-1 - random(3)) ?? compacted
          await connection.kv.compact({ revision: `${compacted}` }).catch(() => {})
        },
      }
      for (const one of stepNames) await doStep[one]()
      const pick = (): number => recorder.covered[random(recorder.covered.length)] ?? 0
      const cluster = (to: Connection, revision?: number) =>
        createClusterSource({ connection: to, clock, call: {} }, { name: 'c', revision })
      const [older, newer] = [await recorder.at(pick()), await recorder.at(pick())]
      const past = pick()
      const range = random(2) === 0 ? all : prefixRange(Buffer.from('k'))
      const later = [
        cluster(counted.connection),
        cluster(connection, past < compacted ? undefined : past),
        newer,
      ]
      for (const one of later) {
        const [before, after] = random(2) === 0 ? [older, one] : [one, older]
        const expected = await listDifferences(
          { before: withoutHistory(before), after: withoutHistory(after) },
          range,
        )
        const read = counted.keysRead()
        expect(await listDifferences({ before, after }, range)).toEqual(expected)
        if (one === later[0]) keysRead.push(counted.keysRead() - read)
      }
    }),
    { seed: 24, numRuns: 8 },
  )
  // The other runs had a gap, or a compaction after the end of the backup, and had to read all
  // keys.
  expect(keysRead.filter((count) => count < 100).length).toBeGreaterThan(2)
  await connection.close()
})

test('a restored cluster with the same ID but another history is compared correctly', async () => {
  await using followed = await startEmbedded({ storage: 'memory' })
  await using restored = await startEmbedded({ storage: 'memory' })
  const connections = await Promise.all([followed, restored].map(({ endpoint }) => open(endpoint)))
  const [connection, other] = connections as [Connection, Connection]
  await Promise.all([fill(connection), fill(other)])
  const recorder = new Recorder(connection)
  await recorder.begin()
  const put = ({ kv }: Connection, key: string) => kv.put({ key: Buffer.from(key) })
  for (const key of ['k/a', 'k/b']) await put(connection, key)
  for (const key of ['k/c', 'k/d', 'k/e']) await put(other, key)
  await recorder.record()
  const before = await recorder.at(recorder.covered[0])
  const after = createClusterSource({ connection: other, clock, call: {} }, { name: 'c' })
  expect(await listDifferences({ before, after })).toEqual([
    'k/c: -, @12',
    'k/d: -, @13',
    'k/e: -, @14',
  ])
  for (const one of connections) await one.close()
})
