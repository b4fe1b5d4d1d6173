// This script estimates what a day of `backup follow` costs in S3: requests, bytes uploaded and
// objects stored. It uses an in-memory bucket and a simulated clock. It includes the checks of the
// monitor, but neither snapshots nor key indexes.
//
//     npx tsx scripts/simulate/bucket-day.ts --changes 2 --value-bytes 1000 --upload-every 5

import { silentLog } from '../../src/platform/log.js'
import { captureLog } from '../../test/support/capture-log.js'
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { ChainWriter } from '../../src/data/backup/agent/chain-writer.js'
import { maxSegmentBytes } from '../../src/data/backup/agent/journal.js'
import { BackupMonitor } from '../../src/data/backup/agent/monitor.js'
import { readChain } from '../../src/data/backup/chain/chain.js'
import { BucketStore } from '../../src/data/backup/store/bucket-store.js'
import type { Bucket } from '../../src/data/s3/bucket.js'
import { changesFrom } from '../../test/data/backup/changes.js'
import { createManualClock } from '../../test/support/clocks/manual-clock.js'
import { seededRandom } from '../../test/support/disks/fake-files.js'
import { FakeBucket } from '../../test/support/s3/fake-bucket.js'

const { values } = parseArgs({
  options: {
    changes: { type: 'string', default: '2' },
    'value-bytes': { type: 'string', default: '1000' },
    'upload-every': { type: 'string', default: '5' },
    seed: { type: 'string', default: '1' },
  },
})
const random = seededRandom(Number(values.seed))
const value = 'x'.repeat(Number(values['value-bytes']))
const partSizeBytes = 8 * 1024 * 1024

const counts = { PUT: 0, LIST: 0, GET: 0, DELETE: 0, sentBytes: 0 }
let inFlightCount = 0
const fake = new FakeBucket({ random })
const inMemory = fake.newClient()
const trackInFlight = async <T>(work: Promise<T>): Promise<T> => {
  inFlightCount++
  return work.finally(() => inFlightCount--)
}
const bucket: Bucket = {
  ...inMemory,
  list(prefix) {
    counts.LIST++
    return trackInFlight(inMemory.list(prefix))
  },
  read(...args) {
    counts.GET++
    return trackInFlight(inMemory.read(...args))
  },
  write(name, content, options) {
    // A multipart upload costs one request per part, plus two to start and complete it.
    counts.PUT += content.length > partSizeBytes ? Math.ceil(content.length / partSizeBytes) + 2 : 1
    counts.sentBytes += content.length
    return trackInFlight(inMemory.write(name, content, options))
  },
  createUpload(name) {
    const parts: Uint8Array[] = []
    const append = async (chunks: readonly Uint8Array[]) => void parts.push(Buffer.concat(chunks))
    const finish = () => bucket.write(name, Buffer.concat(parts))
    return Object.assign(inMemory.createUpload(name), { append, finish })
  },
  remove(names) {
    counts.DELETE += names.length
    return trackInFlight(inMemory.remove(names))
  },
}

const clock = createManualClock()
const { signal } = new AbortController()
const everyMs = Number(values['upload-every']) * 1000
const store = new BucketStore(bucket, 'day', {
  clock,
  intervalMs: everyMs,
  signal,
  log: captureLog(console.log),
})
const writer = new ChainWriter(store, await readChain(store), clock.wall)
const startSegment = (after: number) => writer.startSegment({ history: 'h', clusterId: 'c', after })
await startSegment(1)
const journal = {
  position: undefined,
  progress: undefined,
  checkIsOnlyWriter: async () => {},
  async discardSnapshot() {},
}
// The tasks never finish. If one fails, the unhandled rejection ends this script.
void Promise.all(new BackupMonitor(journal, { store, clock, signal, log: silentLog }).start())
let revision = 1
for (let second = 0; second < 86_400; second++) {
  for (let remaining = random(2 * Number(values.changes) + 1); remaining > 0; remaining--) {
    revision++
    await writer.append(changesFrom(revision, `k=${value}`), { isComplete: true })
  }
  await writer.appendSample({ time: clock.wall(), revision, compactRevision: -1 })
  if (writer.size > maxSegmentBytes) await startSegment(revision)
  clock.advance(1000)
  do await new Promise(setImmediate)
  while (inFlightCount > 0)
}
await writer.close()
await store.close()
console.log(JSON.stringify({ ...counts, changes: revision, objects: fake.objects.size }))
