// These tests move a data directory from a real etcd to the bundled server and back, as left by a
// kill during writes and with a WAL of several segments. Every acknowledged write must be present,
// and both servers must treat unacknowledged writes the same way.
import { createHash } from 'node:crypto'
import { cp, readdir, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { connected } from '../support/clients/connecting.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { startServerProcess } from '../support/servers/server-process.js'
import { asRoot, changeMore, stateOf } from './moved-data.js'
import { fillEverything } from './whole-state.js'

/** A WAL segment holds 64 MB, so this needs a second one. */
const writtenBytes = 70_000_000
const valueBytes = 400_000
const writersCount = 8

interface Acknowledged {
  readonly key: string
  readonly revision: string
  readonly digest: string
}

const digestOf = (value: Buffer): string => createHash('sha256').update(value).digest('hex')

/** Writes concurrently until enough is acknowledged, then calls `kill` to kill the server. */
async function writeUntilKilled(
  endpoint: string,
  kill: () => Promise<unknown>,
): Promise<Acknowledged[]> {
  const acknowledged: Acknowledged[] = []
  let killing: Promise<unknown> | undefined
  // A put that was not sent before the kill would wait for the server forever.
  const afterKill = new AbortController()
  await asRoot(endpoint, async ({ kv }) => {
    const writer = async (writerId: number): Promise<void> => {
      for (let round = 0; killing === undefined; round++) {
        const key = `writer/${writerId}/${round}`
        const value = Buffer.alloc(valueBytes, `${key} `)
        const { header } = await kv.put(
          { key: Buffer.from(key), value },
          { signal: afterKill.signal },
        )
        acknowledged.push({ key, revision: header?.revision ?? '', digest: digestOf(value) })
        if (acknowledged.length * valueBytes >= writtenBytes)
          killing ??= kill().finally(() => afterKill.abort())
      }
    }
    // Writes in flight are expected to fail, but may also succeed.
    const writers = Array.from({ length: writersCount }, (_, writerId) => writer(writerId))
    await Promise.allSettled(writers)
    await killing
  })
  return acknowledged
}

async function expectAll(endpoint: string, acknowledged: readonly Acknowledged[]): Promise<void> {
  expect(acknowledged.length).toBeGreaterThanOrEqual(writtenBytes / valueBytes)
  await asRoot(endpoint, async ({ kv }) => {
    for (const { key, revision, digest } of acknowledged) {
      const { kvs } = await kv.range({ key: Buffer.from(key) })
      const [stored] = kvs
      expect([stored?.mod_revision, stored && digestOf(stored.value)]).toEqual([revision, digest])
    }
  })
}

/** Copies the data directory of a stopped server for a second server to open. */
async function copyDataDir(etcd: RealEtcd): Promise<string> {
  const copy = `${etcd.dir}/copy`
  await cp(`${etcd.dir}/data`, copy, { recursive: true })
  await rm(`${copy}/member/tsctl.lock`, { force: true })
  return copy
}

async function segmentCount(dataDir: string): Promise<number> {
  const names = await readdir(`${dataDir}/member/wal`)
  return names.filter((name) => name.endsWith('.wal')).length
}

describeWithEtcd('a directory', () => {
  test('moves from a killed etcd to the bundled server and back', async () => {
    await using etcd = await startRealEtcd()
    const dataDir = `${etcd.dir}/data`
    {
      await using connection = await connected(etcd.endpoint)
      await fillEverything(connection, 2000)
    }
    const acknowledged = await writeUntilKilled(etcd.endpoint, () => etcd.stop('SIGKILL'))
    expect(await segmentCount(dataDir)).toBeGreaterThan(1)
    await using embedded = await startEmbedded({ dataDir: await copyDataDir(etcd) })
    await expectAll(embedded.endpoint, acknowledged)
    await etcd.start()
    expect(await stateOf(embedded.endpoint)).toEqual(await stateOf(etcd.endpoint))

    await asRoot(embedded.endpoint, changeMore)
    const changed = await stateOf(embedded.endpoint)
    await embedded.stop()
    await etcd.stop()
    await rm(dataDir, { recursive: true })
    await cp(embedded.dataDir, dataDir, { recursive: true })
    await etcd.start()
    expect(await stateOf(etcd.endpoint)).toEqual(changed)
  })

  test('moves from a killed bundled server to etcd and back', async () => {
    await using etcd = await startRealEtcd()
    await etcd.stop()
    const dataDir = `${etcd.dir}/data`
    await rm(dataDir, { recursive: true })
    {
      // The WAL holds password hashes, which etcd 3.4 ignores because it hashes passwords when it
      // applies an entry. Users must therefore be in the database before etcd takes over.
      await using first = await startServerProcess([`--data-dir=${dataDir}`])
      await using connection = await connected(first.endpoint)
      await fillEverything(connection, 2000)
      await first.stop('SIGTERM')
    }
    await using bundled = await startServerProcess([`--data-dir=${dataDir}`])
    const acknowledged = await writeUntilKilled(bundled.endpoint, () => bundled.stop('SIGKILL'))
    const copy = await copyDataDir(etcd)
    await etcd.start()
    await expectAll(etcd.endpoint, acknowledged)
    await using embedded = await startEmbedded({ dataDir: copy })
    expect(await stateOf(etcd.endpoint)).toEqual(await stateOf(embedded.endpoint))
    await embedded.stop()

    await asRoot(etcd.endpoint, changeMore)
    const changed = await stateOf(etcd.endpoint)
    await etcd.stop('SIGKILL')
    await using back = await startEmbedded({ dataDir })
    expect(await stateOf(back.endpoint)).toEqual(changed)
  })
})
