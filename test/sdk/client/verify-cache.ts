// This helper verifies a client `Cache` against the store that it mirrors. Keys change at random,
// connections are cut, history is compacted while the cache is disconnected, and the cluster is
// replaced by one that was restored from a backup and has reached the same revision.
import { createWriteStream } from 'node:fs'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { restoreSnapshot } from '../../../src/data/snapshot/public-api.js'
import { type Cache, Etcd } from '../../../src/sdk/client/client.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import type { StartServer } from './on-both-servers.js'

export interface CacheVerificationOptions {
  start: StartServer
  /** The number of single-key changes to make. */
  changeCount: number
  /** The most keys that one transaction changes. */
  perTransaction: number
  random: (limit: number) => number
}

export interface CacheVerification {
  changes: number
  cuts: number
  compactions: number
  restores: number
  /**
   * The number of full comparisons of the cache with the store. `wrongKeys` counts the keys that
   * differed.
   */
  comparisons: number
  wrongKeys: number
  /** The number of times that the permanent key was missing from the cache. */
  gaps: number
}

const keyCount = 5000
const permanentKey = 'live/always'

export async function verifyCache(options: CacheVerificationOptions): Promise<CacheVerification> {
  const { start, changeCount, perTransaction, random } = options
  const { dir, removeDir } = temporaryDir('cache-')
  const counts = { changes: 0, cuts: 0, compactions: 0, restores: 0 }
  const findings = { comparisons: 0, wrongKeys: 0, gaps: 0 }
  const first = await start()
  const target = { host: '127.0.0.1', port: first.port }
  await using proxy = await startCuttingProxy({ target })
  await using proxiedClient = new Etcd({ endpoints: `127.0.0.1:${proxy.port}`, timeout: '60s' })
  let server = first
  let etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
  const longTimeout = { timeout: '60s' }
  try {
    await etcd.put(permanentKey, 'there')
    await using cache = await proxiedClient.cache('live/')

    const compare = async (): Promise<void> => {
      let revision = 0
      const all = await etcd.getAll('live/', {
        onResponse: (response) => ({ revision } = response),
      })
      await cache.reaches(revision, longTimeout)
      findings.comparisons++
      findings.wrongKeys += countDifferences(all, cache)
    }
    const change = async (isDeleting = true): Promise<void> => {
      counts.changes += await changeKeys(etcd, { random, perTransaction, isDeleting })
      if (!cache.has(permanentKey)) findings.gaps++
    }
    /**
     * Replaces the cluster with a restored one. The cache stays connected until the old server is
     * stopped.
     */
    const replaceCluster = async (): Promise<void> => {
      const backup = path.join(dir, 'backup.db')
      const { snapshot } = await etcd.services()
      await pipeline(blobs(snapshot()), createWriteStream(backup))
      const changeCountOfBoth = 20
      for (let at = 0; at < changeCountOfBoth; at++) await change(false)
      await compare()
      proxy.refuse()
      await etcd.close()
      await server[Symbol.asyncDispose]()
      const { dataDir } = await restoreSnapshot(backup, { dataDir: path.join(dir, 'restored') })
      server = await start(dataDir)
      etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
      for (let at = 0; at < changeCountOfBoth; at++) await change(false)
      target.port = server.port
      proxy.resume()
      counts.restores++
      // Only the restored cluster has this key, so the cache has switched over once it contains the
      // key.
      await etcd.put('live/restored', 'value')
      await untilHas(cache, 'live/restored')
      await compare()
    }

    const half = changeCount / 2
    while (counts.changes < changeCount) {
      if (counts.changes >= half && counts.restores === 0) await replaceCluster()
      for (let at = 0; at < 10; at++) await change()
      const roll = random(10)
      if (roll < 5) {
        proxy.cut()
        counts.cuts++
      } else if (roll === 5) {
        // The cache stays disconnected until the history that it needs has been compacted.
        proxy.refuse()
        for (let at = 0; at < 10; at++) await change()
        await compact(etcd)
        counts.compactions++
        proxy.resume()
      } else if (roll === 6) await compare()
    }
    await compare()
    return { ...counts, ...findings }
  } finally {
    await etcd.close()
    await server[Symbol.asyncDispose]()
    await removeDir()
  }
}

/**
 * Writes or deletes up to `perTransaction` random keys in one transaction, and returns their
 * number.
 */
async function changeKeys(
  etcd: Etcd,
  {
    random,
    perTransaction,
    isDeleting,
  }: { random: (limit: number) => number; perTransaction: number; isDeleting: boolean },
): Promise<number> {
  const names = new Set(Array.from({ length: perTransaction }, () => random(keyCount)))
  const txn = etcd.txn().then((t) => {
    for (const name of names) {
      if (isDeleting && random(4) === 0) t.delete(`live/${name}`)
      else t.put(`live/${name}`, String(random(1e9)))
    }
  })
  await txn.commit()
  return names.size
}

async function compact(etcd: Etcd): Promise<void> {
  let revision = 0
  await etcd.get(permanentKey, { onResponse: (response) => ({ revision } = response) })
  const { kv } = await etcd.services()
  await kv.compact({ revision: String(revision) })
}

async function* blobs(chunks: AsyncIterable<{ blob: Buffer }>): AsyncGenerator<Buffer> {
  for await (const { blob } of chunks) yield blob
}

async function untilHas(cache: Cache, key: string): Promise<void> {
  const changes = cache.changes()
  while (!cache.has(key)) await changes.next()
  await changes.return?.()
}

function countDifferences(all: ReadonlyMap<string, string>, cache: Cache): number {
  const keys = new Set([...all.keys(), ...cache.keys()])
  return [...keys].filter((key) => all.get(key) !== cache.get(key)).length
}
