// Tests that the TTL of every lease that still exists reaches the backup, on simulated time.

import { expect, test, vi } from 'vitest'
import { LeaseRecorder } from '../../../../src/data/backup/agent/lease-recorder.js'
import type { BackupConnection } from '../../../../src/data/backup/cluster/cluster-queries.js'
import { silentLog } from '../../../../src/platform/log.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../../../src/protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { createFolder } from '../../../simulation/backup/storage.js'
import { encode } from '../../../simulation/etcd-model/messages.js'
import { simulateAgent } from '../simulated-agent.js'

type Simulation = ReturnType<typeof simulateAgent>

async function putLeasedKeys({ cluster, idle }: Simulation): Promise<void> {
  await idle(3)
  for (const key of 'abcde') cluster.put(key, { isLeased: true })
}

const countSnapshots = ({ logLines }: Simulation): number =>
  logLines.filter((line) => line.startsWith('took a snapshot')).length

test('a restarted agent fetches the TTLs that are missing, and until then a restore warns', async () => {
  const simulation = simulateAgent(await createFolder())
  const { start, idle, restore } = simulation
  const kill = start({
    alter: ({ lease }) => vi.spyOn(lease, 'leaseTimeToLive').mockReturnValue(new Promise(() => {})),
  })
  await putLeasedKeys(simulation)
  await idle(1)
  kill()
  expect((await restore())?.notices).toContainEqual(
    expect.stringContaining('5 leases get a TTL of 60 seconds'),
  )
  start()
  await idle(15)
  expect((await restore())?.leasesWithoutTtl).toEqual([])
  expect((await restore({ revision: 3 }))?.leasesWithoutTtl).toEqual([])
  expect(countSnapshots(simulation)).toBe(1)
})

test.each(['running', 'killed'])(
  'a lease ID that is granted again gets its new TTL: %s',
  async (state) => {
    const { cluster, start, idle, restore } = simulateAgent(await createFolder())
    let stall = (): unknown => undefined
    const kill = start({
      alter({ lease }) {
        stall = () => vi.spyOn(lease, 'leaseTimeToLive').mockReturnValue(new Promise(() => {}))
      },
    })
    await idle(3)
    cluster.put('a', { isLeased: true })
    await idle(8)
    if (state === 'killed') stall()
    cluster.regrant()
    await idle(1)
    if (state === 'killed') {
      kill()
      start()
    }
    await idle(12)
    expect(await restore()).toMatchObject({ leasesWithoutTtl: [], leasesWithOldTtl: [] })
    expect((await restore({ revision: 2 }))?.leasesWithOldTtl).toEqual([1])
  },
)

test('a grant that ended while no agent ran does not get the TTL of another grant', async () => {
  const { cluster, start, idle, restore } = simulateAgent(await createFolder())
  cluster.put('in-snapshot', { isLeased: true })
  const kill = start()
  await idle(5)
  kill()
  cluster.regrant()
  cluster.put('in-snapshot', { isLeased: false })
  cluster.put('new', { isLeased: true })
  cluster.regrant()
  start()
  await idle(15)
  const notices = expect.arrayContaining([expect.stringContaining('1 lease gets a TTL of 60')])
  expect(await restore({ revision: 4 })).toMatchObject({ leasesWithoutTtl: [1], notices })
  expect(await restore({ revision: 6 })).toMatchObject({ leasesWithoutTtl: [2], notices })
  expect(await restore()).toMatchObject({ leasesWithoutTtl: [], leasesWithOldTtl: [] })
})

test('a lease that has kept a key of the snapshot keeps its TTL', async () => {
  const { cluster, start, idle, restore } = simulateAgent(await createFolder())
  cluster.put('a', { isLeased: true })
  const kill = start()
  await idle(5)
  kill()
  cluster.renew('a')
  cluster.put('a', { isLeased: false })
  start()
  await idle(15)
  expect(await restore({ revision: 3 })).toMatchObject({ leasesWithoutTtl: [] })
})

test('a restore does not mention a lease without a TTL that has no keys any more', async () => {
  const { cluster, start, idle, restore } = simulateAgent(await createFolder())
  start()
  await idle(3)
  for (const isLeased of [true, false]) cluster.put('a', { isLeased })
  await idle(3)
  expect((await restore())?.notices).not.toContainEqual(expect.stringContaining('TTL'))
})

test('a failed request is repeated without ending the session', async () => {
  const simulation = simulateAgent(await createFolder())
  const { start, idle, restore, logLines } = simulation
  start({
    alter: ({ lease }) =>
      vi.spyOn(lease, 'leaseTimeToLive').mockRejectedValueOnce(new EtcdError('noLeader')),
  })
  await putLeasedKeys(simulation)
  await idle(10)
  expect((await restore())?.leasesWithoutTtl).toEqual([])
  expect(logLines).not.toContainEqual(expect.stringContaining('backup resumed'))
})

test('the leases that do not fit into the queue are saved by a snapshot', async () => {
  const simulation = simulateAgent(await createFolder())
  const { start, idle, restore } = simulation
  start({ maxPendingLeases: 2 })
  await putLeasedKeys(simulation)
  await idle(10)
  expect((await restore())?.leasesWithoutTtl).toHaveLength(3)
  await idle(60)
  expect((await restore())?.leasesWithoutTtl).toEqual([])
  expect(countSnapshots(simulation)).toBe(2)
})

test('a full queue is drained without a pause, except while a revision is incomplete', async () => {
  const count = 2000
  const written = new Set<bigint>()
  const controller = new AbortController()
  const after = vi.fn<typeof systemClock.after>((_, callback) => systemClock.after(0, callback))
  const writeLeases = vi.fn(async (ttls: ReadonlyMap<bigint, number>) => {
    for (const lease of ttls.keys()) written.add(lease)
    return true
  })
  const lease = { leaseTimeToLive: async () => ({ grantedTTL: '5' }) }
  const recorder = new LeaseRecorder({
    // The recorder calls only this method, and reads only this field.
    connection: { lease } as unknown as BackupConnection,
    journal: { writeLeases: writeLeases.mockResolvedValueOnce(false) },
    clock: { ...systemClock, after },
    log: silentLog,
  })
  function leasedPut(at: number): Change {
    const bytes = encode(KeyValue, { key: Buffer.from(`k${at}`), lease: String(at + 1) })
    return { revision: at + 2, isDeletion: false, pair: new KeyValueView(bytes, 0, bytes.length) }
  }
  recorder.add(Array.from({ length: count }, (_, at) => leasedPut(at)))
  after.mockImplementationOnce((_, callback) => systemClock.after(0, callback))
  // The second pause ends the recorder.
  after.mockImplementationOnce(() => systemClock.after(0, () => controller.abort()))
  await expect(recorder.run(controller.signal)).rejects.toThrow()
  expect(written.size).toBe(count)
})
