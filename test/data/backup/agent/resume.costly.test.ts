// Tests when a backup agent continues a history after a restart or a reconnect, on simulated time.
import { expect, test, vi } from 'vitest'
import { formatRangesTable } from '../../../../src/cli/commands/backup/ranges.js'
import type { BackupConnection } from '../../../../src/data/backup/cluster/cluster-queries.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import type { BackupCluster } from '../../../simulation/backup/cluster.js'
import { createBucket, createFolder, type Storage } from '../../../simulation/backup/storage.js'
import { simulateAgent } from '../simulated-agent.js'

/** Returns a backup that ends at revision 6, with the agent still running. */
async function backUp(storage: Storage, alter = (_: BackupConnection): void => {}) {
  const simulation = simulateAgent(storage)
  const { cluster, start, idle } = simulation
  const kill = start({ alter })
  await idle(3)
  for (const key of 'abcde') cluster.put(key, { isLeased: false })
  await idle(2)
  const count = (text: string) => simulation.logLines.filter((line) => line.includes(text)).length
  const countHistories = async () => (await simulation.readBackup()).histories.length
  return { ...simulation, kill, count, countHistories }
}

const put = (cluster: BackupCluster): void => cluster.put('z', { isLeased: false })

const laterEvents: [string, (cluster: BackupCluster) => void][] = [
  ['nothing follows', () => {}],
  ['a write follows', put],
  ['the last revision is compacted', (cluster) => cluster.compact(6)],
  [
    'the last revision is compacted and a write follows',
    (cluster) => {
      cluster.compact(6)
      put(cluster)
    },
  ],
]

test.each(laterEvents)('a restore with the same last write is detected if %s', async (_, event) => {
  const { cluster, kill, start, idle, restore, countHistories } = await backUp(await createFolder())
  kill()
  cluster.restore(3, { isVisible: false, refill: 'identical' })
  event(cluster)
  start()
  await idle(8)
  expect(await countHistories()).toBe(2)
  expect((await restore())?.matches).toEqual([cluster.position])
})

test.each(laterEvents)('a restart needs no snapshot if %s', async (_, event) => {
  const { cluster, kill, start, idle, restore, count } = await backUp(await createFolder())
  kill()
  event(cluster)
  start()
  await idle(8)
  expect([count('backup resumed after-revision=6'), count('took a snapshot')]).toEqual([1, 1])
  expect((await restore())?.matches).toEqual([cluster.position])
})

test('a second restore is detected although the first was followed by no write', async () => {
  const { cluster, idle, restore, countHistories } = await backUp(await createBucket())
  cluster.restore(5, { isVisible: true, refill: 'none' })
  await idle(10)
  cluster.restore(2, { isVisible: false, refill: 'different' })
  await idle(10)
  expect(await countHistories()).toBe(3)
  expect((await restore())?.matches).toEqual([cluster.position])
})

test.each([true, false])(
  'a silent query of the compaction ends; restored: %s',
  async (isRestored) => {
    const { cluster, kill, start, idle, restore, count } = await backUp(await createFolder())
    kill()
    cluster.compact(4)
    cluster.watchesStalledUntilMs = cluster.now() + 18_000
    start()
    await idle(6)
    if (isRestored) cluster.restore(6, { isVisible: false, refill: 'none' })
    put(cluster)
    await idle(25)
    expect(count('restored while its last compaction')).toBe(Number(isRestored))
    expect((await restore())?.matches).toEqual([cluster.position])
  },
)

test('a compaction while the agent connects does not hide a restore', async () => {
  const { cluster, kill, start, idle, restore } = await backUp(await createFolder())
  kill()
  cluster.restore(3, { isVisible: false, refill: 'identical' })
  put(cluster)
  start({
    alter(connection) {
      const { changeStream } = connection
      vi.spyOn(connection, 'changeStream').mockImplementationOnce((options) => {
        cluster.compact(7)
        return changeStream(options)
      })
    },
  })
  await idle(8)
  expect((await restore())?.matches).toEqual([cluster.position])
})

test('a restore is detected that only a snapshot ahead of the changes shows', async () => {
  const { cluster, kill, start, idle, restore, count } = await backUp(await createFolder())
  kill()
  const killSecond = start({
    snapshotEveryMs: 1,
    alter(connection) {
      const { snapshot } = connection
      vi.spyOn(connection, 'snapshot').mockImplementationOnce((options) => {
        // The watch stalls, and without a response, the polls do too.
        cluster.watchesStalledUntilMs = cluster.now() + 8000
        vi.spyOn(connection, 'rangeRaw').mockReturnValue(new Promise(() => {}))
        put(cluster)
        return snapshot(options)
      })
    },
  })
  await idle(8)
  killSecond()
  cluster.restore(6, { isVisible: false, refill: 'none' })
  start()
  await idle(8)
  expect(count('the cluster is at revision 6, but the backup has reached 7')).toBe(1)
  expect((await restore())?.matches).toEqual([cluster.position])
})

test('a reconnect costs one hash, also with changes that are not uploaded yet', async () => {
  const hashes = vi.fn()
  const { cluster, idle, count, countHistories } = await backUp(await createBucket(), (one) => {
    hashes.mockImplementation(one.maintenance.hashKV)
    Object.assign(one.maintenance, { hashKV: hashes })
  })
  put(cluster)
  await idle(0.2)
  // For the agent, a restore of the current state is a lost connection.
  cluster.restore(7, { isVisible: false, refill: 'none' })
  await idle(5)
  expect([count('backup resumed after-revision=7'), count('took a snapshot')]).toEqual([1, 1])
  expect([hashes.mock.calls.length, await countHistories()]).toEqual([1, 1])
})

test('a backup that is too damaged for the comparison starts a new history', async () => {
  const storage = await createFolder()
  const { cluster, kill, start, idle, restore, lastFile, count, readBackup } = await backUp(storage)
  kill()
  await storage.write(await lastFile('.db'), undefined)
  start()
  await idle(8)
  expect(count('to compare it with the cluster')).toBe(1)
  expect(formatRangesTable(await readBackup(), 0)).toContain('earlier files were damaged')
  expect((await restore())?.matches).toEqual([cluster.position])
})

test('a time is refused if its revision reached the backup only after a reconnect', async () => {
  const { cluster, kill, start, idle, restore, wall, count } = await backUp(await createFolder())
  // The watch stalls, so only the polls see revision 7.
  cluster.watchesStalledUntilMs = cluster.now() + 5000
  put(cluster)
  await idle(4)
  const time = new Date(wall() - 500).toISOString()
  kill()
  cluster.restore(6, { isVisible: false, refill: 'different' })
  start()
  await idle(8)
  expect(count('backup resumed after-revision=6')).toBe(1)
  expect(await restore({ time })).toBeUndefined()
  expect((await restore())?.matches).toEqual([cluster.position])
})

test('a restore that changes only the users is followed by a snapshot', async () => {
  const { cluster, idle, restore, count } = await backUp(await createFolder())
  const reconnect = async (): Promise<void> => {
    cluster.restore(6, { isVisible: false, refill: 'none' })
    await idle(20)
  }
  cluster.changeUsers()
  await reconnect()
  await reconnect()
  expect(count('took a snapshot')).toBe(2)
  cluster.replaceUsers()
  await reconnect()
  expect((await restore())?.users).toBe(cluster.users)
})

test('a snapshot is taken if the users cannot be compared', async () => {
  const { kill, start, idle, count } = await backUp(await createFolder())
  kill()
  start({ alter: ({ auth }) => vi.spyOn(auth, 'userList').mockRejectedValue(new Error('busy')) })
  await idle(10)
  expect(count('reason=users and roles could not be compared (busy)')).toBe(1)
})

test('enabling authentication causes a snapshot on etcd 3.4, which has no AuthStatus', async () => {
  const { cluster, idle, restore, count } = await backUp(await createFolder(), ({ auth }) => {
    vi.spyOn(auth, 'authStatus').mockRejectedValue(new Error('unknown method AuthStatus'))
  })
  cluster.changeUsers()
  await idle(8)
  expect([count('took a snapshot'), (await restore())?.users]).toEqual([2, cluster.users])
})

test('a restore asks only for a moment after authentication was last seen disabled', async () => {
  const { cluster, idle, restore, wall } = await backUp(await createFolder())
  const now = () => ({ time: new Date(wall()).toISOString() })
  const before = now()
  await idle(5)
  cluster.changeUsers()
  const after = now()
  await idle(8)
  expect(await restore(before)).toMatchObject({ users: 0, wasConsentAsked: false })
  expect(await restore(after)).toMatchObject({ users: 0, wasConsentAsked: true })
})

test('a series of changes to users causes one snapshot a minute', async () => {
  const { cluster, idle, restore, count } = await backUp(await createFolder())
  for (let change = 0; change < 5; change++) {
    cluster.changeUsers()
    await idle(10)
  }
  expect(count('reason=users or roles have changed')).toBe(1)
  await idle(20)
  expect((await restore())?.users).toBe(cluster.users)
})

const rejection = (code: 'authOldRevision' | 'permissionDenied') => new EtcdError(code)

test.each(['authOldRevision', 'permissionDenied'] as const)(
  'the agent retries a watch that a change of a role has failed with %s',
  async (code) => {
    const { count, countHistories } = await backUp(await createFolder(), (connection) => {
      vi.spyOn(connection, 'changeStream').mockRejectedValueOnce(rejection(code))
    })
    expect([count('ends'), count('took a snapshot'), await countHistories()]).toEqual([0, 1, 1])
  },
)

test('the agent ends if its token cannot be renewed', async () => {
  const { logLines } = await backUp(await createFolder(), (connection) => {
    vi.spyOn(connection, 'changeStream').mockRejectedValue(rejection('authOldRevision'))
    vi.spyOn(connection.auth, 'roleList').mockRejectedValue(rejection('authOldRevision'))
  })
  expect(logLines).toEqual(['ends: etcdserver: revision of auth store is old'])
})
