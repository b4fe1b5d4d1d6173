// This module lets a real etcd write a large data directory, and kills it.
import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import path from 'node:path'
import type { Connection } from '../../src/connection/connection.js'
import { Compare_CompareTarget } from '../../src/protocol/etcd/gen/rpc.js'
import { connected } from '../../test/support/clients/connecting.js'
import { eventually } from '../../test/support/servers/cluster.js'
import { seededRandom } from '../../test/support/values/seeded-random.js'
import { etcd, startServer } from '../harness/servers.js'

const writesInFlight = 128
const writesPerRound = 10_000
const valueBytesMin = 200
const valueBytesMax = 4000

/** The default of --max-wals. etcd removes older segments every 30 seconds. */
const segmentCountMax = 5

export async function writeKilledDirectory(dataDir: string, databaseBytes: number): Promise<void> {
  await using server = await startServer({
    ...etcd,
    // This is the snapshot count of kubeadm, and etcd's default since 3.6.
    args: (location) => [...etcd.args({ ...location, dataDir }), '--snapshot-count=10000'],
  })
  await using connection = await connected(`127.0.0.1:${server.port}`)
  const write = createWriter(connection)
  const growTo = async (sizeBytes: number) => {
    for (;;) {
      const { dbSize, header } = await connection.maintenance.status()
      if (Number(dbSize) >= sizeBytes) return header?.revision ?? '0'
      await write(writesPerRound)
    }
  }
  await connection.kv.compact({ revision: await growTo(databaseBytes * 0.8), physical: true })
  await growTo(databaseBytes)
  await eventually('etcd purges its log', async () => {
    const names = readdirSync(path.join(dataDir, 'member/wal'))
    return names.filter((name) => name.endsWith('.wal')).length <= segmentCountMax || undefined
  })
  await write(writesPerRound / 10)
}

/** Sends conditional transactions as Kubernetes does. A quarter of them are updates. */
function createWriter({ kv }: Connection): (count: number) => Promise<void> {
  const below = seededRandom(1)
  const content = randomBytes(2 ** 20)
  const revisions: string[] = []
  const writeObject = async (): Promise<void> => {
    const updates = revisions.length > 0 && below(4) === 0
    const id = updates ? below(revisions.length) : revisions.push('0') - 1
    const key = Buffer.from(`/registry/pods/namespace-${id % 100}/pod-${id}`)
    const start = below(content.length - valueBytesMax)
    const value = content.subarray(
      start,
      start + valueBytesMin + below(valueBytesMax - valueBytesMin),
    )
    const { succeeded, header } = await kv.txn({
      compare: [{ key, target: Compare_CompareTarget.MOD, mod_revision: revisions[id] }],
      success: [{ request_put: { key, value } }],
      failure: updates ? [{ request_range: { key } }] : [],
    })
    if (succeeded && header) revisions[id] = header.revision
  }
  return async (count) => {
    let remaining = count
    const worker = async (): Promise<void> => {
      while (remaining-- > 0) await writeObject()
    }
    await Promise.all(Array.from({ length: writesInFlight }, worker))
  }
}
