// This script generates a snapshot file of any size without a server: `npx tsx
// scripts/generate/big-snapshot.ts FILE [MEGABYTES]` (default 1000). The contents depend only on
// the size. Values are 1 KiB, every 10th record overwrites a key and every 50th is a deletion, so
// the file has a history. Memory use is constant.
import '../../test/support/s3/aws-isolation.mjs'
import { setImmediate } from 'node:timers/promises'
import { readDigest } from '../../src/data/snapshot/file/digest.js'
import { systemFiles as files } from '../../src/platform/files/files.js'
import { KeyValue } from '../../src/protocol/etcd/gen/kv.js'
import { type BucketStream, type Item, writeDatabase } from '../../src/storage/bbolt/writer.js'
import { bucketNames, encodeMember, encodeRevision, metaKey } from '../../src/storage/schema.js'

const valueBytes = 1024
const recordsPerBatch = 1024
/** The space that one 1 KiB value takes, including its record, revision key and page overhead. */
const bytesPerRecord = 1350
const firstRevision = 2

/** Pseudorandom bytes. Values are slices of this buffer, so they cost nothing to generate. */
const pool = pseudorandomBytes(1 << 20)

function pseudorandomBytes(size: number): Buffer {
  const bytes = Buffer.alloc(size)
  let state = 0x9e3779b9
  for (let position = 0; position < size; position++) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    bytes[position] = state >>> 24
  }
  return bytes
}

function recordOf(index: number): Item {
  const revision = firstRevision + index
  const isDeletion = index % 50 === 49
  const isOverwrite = index % 10 === 9
  const key = Buffer.from(`big/${String(isOverwrite ? index >> 1 : index).padStart(12, '0')}`)
  if (isDeletion) {
    return { key: encodeRevision(revision, 0, true), value: encodeKeyValue({ key }) }
  }
  const start = (index * 8191) % (pool.length - valueBytes)
  const value = pool.subarray(start, start + valueBytes)
  const version = isOverwrite ? '2' : '1'
  const createRevision = isOverwrite ? firstRevision + (index >> 1) : revision
  const revisions = { create_revision: `${createRevision}`, mod_revision: `${revision}` }
  return {
    key: encodeRevision(revision, 0),
    value: encodeKeyValue({ key, value, version, ...revisions }),
  }
}

export const encodeKeyValue = (kv: Partial<KeyValue>): Uint8Array =>
  KeyValue.encode(KeyValue.fromPartial(kv)).finish()

async function* recordBatches({ count, recordOf }: Records): AsyncGenerator<Iterable<Item>> {
  for (let start = 0; start < count; start += recordsPerBatch) {
    const size = Math.min(recordsPerBatch, count - start)
    yield Array.from({ length: size }, (_, position) => recordOf(start + position))
    await setImmediate()
  }
}

async function* singleBatch(items: readonly Item[]): AsyncGenerator<Iterable<Item>> {
  yield items
}

const memberId = 0x8e9e05c52164694dn
const fixedBuckets: Readonly<Record<string, readonly Item[]>> = {
  members: [
    {
      key: Buffer.from(memberId.toString(16)),
      value: Buffer.from(
        encodeMember({
          id: memberId,
          name: 'default',
          isLearner: false,
          peerUrls: ['http://localhost:2380'],
          clientUrls: [],
        }),
      ),
    },
  ],
  meta: [{ key: metaKey.consistentIndex, value: Buffer.from('0000000000000004', 'hex') }],
}

export const writeBigSnapshot = (file: string, sizeBytes: number): Promise<void> =>
  writeRecords(file, { count: Math.ceil(sizeBytes / bytesPerRecord), recordOf })

/** The contents of the `key` bucket of a generated snapshot. */
export interface Records {
  count: number
  /** Returns the record at `index`. Records are in revision order, starting at revision 2. */
  recordOf(index: number): Item
}

/** Writes a snapshot file with the given key records. A million records take a few seconds. */
export async function writeRecords(file: string, keyRecords: Records): Promise<void> {
  const buckets: BucketStream[] = bucketNames.map((name) => ({
    name,
    batches: name === 'key' ? recordBatches(keyRecords) : singleBatch(fixedBuckets[name] ?? []),
  }))
  await files.remove(file)
  const handle = await files.open(file, 'create')
  try {
    const database = await writeDatabase(handle, buckets)
    const { computed } = await readDigest(handle)
    await handle.write([computed], database.sizeBytes)
    await handle.sync()
  } finally {
    await handle.close()
  }
}

async function main([file, megabytes = '1000']: readonly string[]): Promise<void> {
  if (file === undefined || !(Number(megabytes) > 0)) {
    process.stderr.write('usage: npx tsx scripts/generate/big-snapshot.ts FILE [MEGABYTES]\n')
    process.exitCode = 1
    return
  }
  await writeBigSnapshot(file, Number(megabytes) * 1e6)
}

if (process.argv[1] === import.meta.filename) await main(process.argv.slice(2))
